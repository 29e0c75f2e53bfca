#include "cluster/archive/archive_report.h"

#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::cluster {
namespace {

constexpr std::string_view kFlushName = "flush";
constexpr std::string_view kRepairName = "repair";
constexpr std::string_view kNeedName = "need";

absl::Status MalformedReport() {
  return absl::InvalidArgumentError("a node's archive report is malformed");
}

// Refuses negative numbers and other types: the members are offsets, sizes and ages.
bool TakeNumber(const nlohmann::json& json, const char* name, uint64_t& to) {
  const auto found = json.find(name);
  if (found == json.end() || !found->is_number_unsigned()) return false;
  to = found->get<uint64_t>();
  return true;
}

bool TakeText(const nlohmann::json& json, const char* name, std::string& to) {
  const auto found = json.find(name);
  if (found == json.end()) return true;
  if (!found->is_string()) return false;
  to = found->get<std::string>();
  return true;
}

absl::StatusOr<PartitionArchive> ReadPartitionArchive(const nlohmann::json& json) {
  PartitionArchive partition;
  uint64_t group = 0;
  uint64_t start = 0;
  uint64_t end = 0;
  uint64_t waiting_ms = 0;
  const bool valid = json.is_object() && TakeNumber(json, "group", group) &&
                     TakeNumber(json, "log_start", start) && TakeNumber(json, "end", end) &&
                     TakeNumber(json, "waiting_ms", waiting_ms) &&
                     TakeNumber(json, "waiting_bytes", partition.waiting_bytes) &&
                     TakeText(json, "trouble", partition.trouble);
  if (!valid) return MalformedReport();

  partition.group = GroupId(group);
  partition.log_start = Offset(start);
  partition.end = Offset(end);
  partition.waiting_ms = static_cast<int64_t>(waiting_ms);

  ArchivedRange& archived = partition.archived;
  if (uint64_t offset = 0; TakeNumber(json, "archived_start", offset)) {
    archived.start = Offset(offset);
  }
  if (uint64_t offset = 0; TakeNumber(json, "archived_end", offset)) archived.end = Offset(offset);
  if (uint64_t bytes = 0; TakeNumber(json, "archived_bytes", bytes)) archived.bytes = bytes;
  return partition;
}

absl::StatusOr<uint64_t> ReadNumber(const std::string& digits) {
  uint64_t number = 0;
  const char* const end = digits.data() + digits.size();
  const auto read = std::from_chars(digits.data(), end, number);
  if (read.ec == std::errc() && read.ptr == end) return number;
  return absl::InvalidArgumentError("an archive request is missing a numeric field");
}

}  // namespace

std::string Encode(const ArchiveReport& report) {
  nlohmann::json partitions = nlohmann::json::array();
  for (const PartitionArchive& one : report.partitions) {
    nlohmann::json row = {{"group", one.group.value()},
                          {"log_start", one.log_start.value()},
                          {"end", one.end.value()},
                          {"waiting_ms", static_cast<uint64_t>(one.waiting_ms)},
                          {"waiting_bytes", one.waiting_bytes}};
    if (one.archived.start) row["archived_start"] = one.archived.start->value();
    if (one.archived.end) row["archived_end"] = one.archived.end->value();
    if (one.archived.bytes) row["archived_bytes"] = *one.archived.bytes;
    if (!one.trouble.empty()) row["trouble"] = one.trouble;
    partitions.push_back(std::move(row));
  }
  nlohmann::json json = {{"partitions", std::move(partitions)}};
  if (!report.unusable.empty()) json["unusable"] = report.unusable;
  return base::DumpJson(json);
}

absl::StatusOr<ArchiveReport> DecodeArchiveReport(std::string_view text) {
  const auto json = base::ParseJson(text);
  if (!json.is_object()) return MalformedReport();
  ArchiveReport report;
  const auto partitions = json.find("partitions");
  if (partitions == json.end() || !partitions->is_array() ||
      !TakeText(json, "unusable", report.unusable)) {
    return MalformedReport();
  }
  for (const nlohmann::json& one : *partitions) {
    CAIRN_ASSIGN_OR_RETURN(PartitionArchive partition, ReadPartitionArchive(one));
    report.partitions.push_back(std::move(partition));
  }
  return report;
}

Inquiry InquiryAboutArchive(const ArchiveQuestion& question) {
  Inquiry inquiry{.what = Inquiry::What::kArchive, .names = {}};
  switch (question.action) {
    case ArchiveQuestion::Action::kNothing:
      break;
    case ArchiveQuestion::Action::kFlush:
      inquiry.names = {std::string(kFlushName)};
      break;
    case ArchiveQuestion::Action::kRepair:
      inquiry.names = {std::string(kRepairName), base::StrCat(question.group.value()),
                       base::StrCat(question.offset.value())};
      break;
    case ArchiveQuestion::Action::kNeed:
      inquiry.names = {std::string(kNeedName), question.topic};
      break;
  }
  return inquiry;
}

absl::StatusOr<ArchiveQuestion> ReadArchiveQuestion(const std::vector<std::string>& names) {
  if (names.empty()) return ArchiveQuestion{};
  if (names.front() == kFlushName && names.size() == 1) {
    return ArchiveQuestion{.action = ArchiveQuestion::Action::kFlush};
  }
  if (names.front() == kRepairName && names.size() == 3) {
    CAIRN_ASSIGN_OR_RETURN(const uint64_t group, ReadNumber(names[1]));
    CAIRN_ASSIGN_OR_RETURN(const uint64_t offset, ReadNumber(names[2]));
    return ArchiveQuestion{.action = ArchiveQuestion::Action::kRepair,
                           .group = GroupId(group),
                           .offset = Offset(offset)};
  }
  if (names.front() == kNeedName && names.size() == 2) {
    return ArchiveQuestion{.action = ArchiveQuestion::Action::kNeed, .topic = names[1]};
  }
  return absl::UnimplementedError("this node does not support that archive operation");
}

}  // namespace cairn::cluster
