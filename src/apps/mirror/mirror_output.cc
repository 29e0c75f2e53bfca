#include "apps/mirror/mirror_output.h"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "apps/output/interactive.h"
#include "apps/report.h"
#include "base/escaped_name.h"
#include "base/json.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

using MirrorJson = nlohmann::ordered_json;

MirrorJson OffsetJson(std::optional<uint64_t> offset) {
  return offset ? MirrorJson(*offset) : MirrorJson(nullptr);
}

MirrorJson ErrorJson(const absl::Status& error) {
  return error.ok() ? MirrorJson(nullptr) : MirrorJson(std::string(error.message()));
}

std::string OffsetText(std::optional<uint64_t> offset) {
  return offset ? WithCommas(*offset) : "-";
}

std::string Counted(uint64_t count, std::string_view noun) {
  return base::StrCat(WithCommas(count), " ", noun, count == 1 ? "" : "s");
}

void PrintStatusJson(const mirror::MirrorStatus& status) {
  MirrorJson partitions = MirrorJson::array();
  for (const mirror::PartitionStatus& row : status.partitions) {
    partitions.push_back({{"topic", row.topic},
                          {"partition", row.partition},
                          {"state", row.state},
                          {"source_end", OffsetJson(row.source_end)},
                          {"mirror_end", OffsetJson(row.mirror_end)},
                          {"lag", OffsetJson(row.lag)},
                          {"error", ErrorJson(row.error)}});
  }
  MirrorJson groups = MirrorJson::array();
  for (const mirror::GroupStatus& row : status.groups) {
    groups.push_back({{"group", base::EscapeName(row.group)},
                      {"topic", row.topic},
                      {"partition", row.partition},
                      {"source_offset", row.source_offset},
                      {"mirror_offset", OffsetJson(row.mirror_offset)},
                      {"lag", row.lag()}});
  }
  std::cout << base::DumpJson(MirrorJson{{"partitions", std::move(partitions)},
                                         {"groups", std::move(groups)},
                                         {"groups_error", ErrorJson(status.groups_error)}})
            << '\n';
}

}  // namespace

mirror::TopicStats TotalOf(const mirror::RunStats& stats) {
  mirror::TopicStats total;
  for (const mirror::TopicStats& topic : stats.topics) {
    total.partitions += topic.partitions;
    total.checked_partitions += topic.checked_partitions;
    total.stopped_partitions += topic.stopped_partitions;
    total.lag_offsets += topic.lag_offsets;
    total.lag_ms = std::max(total.lag_ms, topic.lag_ms);
    total.passed_offsets += topic.passed_offsets;
    total.records += topic.records;
    total.bytes += topic.bytes;
    total.lost_offsets += topic.lost_offsets;
    total.is_catching_up = total.is_catching_up || topic.is_catching_up;
    total.error.Update(topic.error);
  }
  return total;
}

std::string MirrorProgressLine(const mirror::TopicStats& total, double seconds) {
  std::string text = base::StrCat(HumanCount(static_cast<double>(total.records)), " records, lag ",
                                  WithCommas(total.lag_offsets));
  if (total.stopped_partitions > 0) {
    text += base::StrCat(", ", WithCommas(total.stopped_partitions), " STOPPED");
  }
  if (!total.is_catching_up) {
    return base::StrCat("following ", Counted(total.partitions, "partition"), ": ", text, " (",
                        HumanSeconds(static_cast<double>(total.lag_ms) / 1000), ")");
  }
  const uint64_t all = std::max<uint64_t>(total.passed_offsets + total.lag_offsets, 1);
  return ProgressBar(
      static_cast<double>(total.passed_offsets) / static_cast<double>(all),
      base::StrCat(text, ", ", HumanBytes(static_cast<double>(total.bytes) / seconds), "/s"));
}

void PrintMirrorSummary(const mirror::RunStats& stats, double seconds, const CommandResult& result,
                        OutputFormat format) {
  if (format == OutputFormat::kText) {
    const mirror::TopicStats total = TotalOf(stats);
    std::cout << "copied " << Counted(total.records, "record") << " ("
              << HumanBytes(static_cast<double>(total.bytes)) << ") of "
              << Counted(stats.topics.size(), "topic") << " in " << HumanSeconds(seconds) << '\n';
    return;
  }
  MirrorJson topics = MirrorJson::array();
  for (const mirror::TopicStats& topic : stats.topics) {
    topics.push_back({{"topic", topic.topic},
                      {"records", topic.records},
                      {"bytes", topic.bytes},
                      {"lag", topic.lag_offsets},
                      {"lost_offsets", topic.lost_offsets},
                      {"error", ErrorJson(topic.error)}});
  }
  std::cout << base::DumpJson(
                   result.AddedTo(MirrorJson{{"seconds", seconds}, {"topics", std::move(topics)}}))
            << '\n';
}

void PrintMirrorStatus(const mirror::MirrorStatus& status, OutputFormat format) {
  if (format == OutputFormat::kJson) return PrintStatusJson(status);
  TextRows partitions = {{"TOPIC", "PARTITION", "STATE", "SOURCE END", "MIRROR END", "LAG"}};
  for (const mirror::PartitionStatus& row : status.partitions) {
    partitions.push_back({row.topic, base::StrCat(row.partition), row.state,
                          OffsetText(row.source_end), OffsetText(row.mirror_end),
                          OffsetText(row.lag)});
  }
  std::cout << AlignedTable(partitions);
  TextRows groups = {{"GROUP", "TOPIC", "PARTITION", "SOURCE OFFSET", "MIRROR OFFSET", "LAG"}};
  for (const mirror::GroupStatus& row : status.groups) {
    groups.push_back({Printable(row.group), row.topic, base::StrCat(row.partition),
                      WithCommas(row.source_offset), OffsetText(row.mirror_offset),
                      WithCommas(row.lag())});
  }
  if (!status.groups.empty()) std::cout << '\n' << AlignedTable(groups);
  std::set<std::string> shown;
  for (const mirror::PartitionStatus& row : status.partitions) {
    const std::string why(row.error.message());
    if (row.error.ok() || !shown.insert(why).second) continue;
    std::cout << (shown.size() == 1 ? "\n" : "") << row.topic << '/' << row.partition << ": "
              << OneLine(why) << '\n';
  }
}

void PrintVerification(const mirror::Verification& verification, OutputFormat format) {
  uint64_t records = 0;
  MirrorJson partitions = MirrorJson::array();
  for (const mirror::VerifiedPartition& row : verification.partitions) {
    records += row.records;
    partitions.push_back({{"topic", row.topic},
                          {"partition", row.partition},
                          {"first_offset", row.range.start},
                          {"end_offset", row.range.end},
                          {"records", row.records}});
  }
  if (format == OutputFormat::kJson) {
    std::cout << base::DumpJson(MirrorJson{{"partitions", std::move(partitions)},
                                           {"differences", verification.differences},
                                           {"complete", verification.unchecked.empty()},
                                           {"unchecked", verification.unchecked},
                                           {"warnings", verification.warnings}})
              << '\n';
    return;
  }
  for (const std::string& difference : verification.differences) {
    std::cout << "DIFFERENT  " << OneLine(difference) << '\n';
  }
  std::cout << Counted(records, "equal record") << " in "
            << Counted(verification.partitions.size(), "partition") << ", "
            << Counted(verification.differences.size(), "difference");
  if (!verification.unchecked.empty())
    std::cout << "; INCOMPLETE: " << Counted(verification.unchecked.size(), "check") << " not made";
  std::cout << '\n';
}

void PrintPromoted(const std::vector<broker::TopicInfo>& topics, OutputFormat format) {
  MirrorJson rows = MirrorJson::array();
  for (const broker::TopicInfo& topic : topics) {
    rows.push_back({{"topic", topic.name}, {"end_offsets", topic.settings.mirror->promoted_ends}});
    if (format == OutputFormat::kText) std::cout << "promoted " << topic.name << '\n';
  }
  if (format == OutputFormat::kJson) {
    std::cout << base::DumpJson(MirrorJson{{"promoted", std::move(rows)}}) << '\n';
  }
}

}  // namespace cairn::apps
