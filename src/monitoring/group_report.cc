#include "monitoring/group_report.h"

#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/error_info.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "groups/group_survey.h"
#include "groups/lag.h"
#include "groups/share/oldest_jobs.h"
#include "kafka/subscription.h"
#include "monitoring/group_offsets.h"

namespace cairn::monitoring {
namespace {

using GroupJson = nlohmann::ordered_json;

constexpr size_t kBytesPerName = (cluster::kMaxInquiryNameBytes - kGroupQuestion.size()) / 2;

struct PartitionOfGroup {
  std::optional<int64_t> committed;
  const std::string* member = nullptr;  // its current reader
};

// The partitions that are shown for a group. Members write the assignments, and may name any
// partition.
class PartitionsOfGroup {
 public:
  // When there is no room, returns null and counts the partition.
  PartitionOfGroup* At(const std::string& topic, int32_t partition) {
    const auto found = rows_.find({topic, partition});
    if (found != rows_.end()) return &found->second;
    if (rows_.size() < kMaxGroupPartitionsShown) return &rows_[{topic, partition}];
    ++left_out_;
    return nullptr;
  }
  const auto& rows() const { return rows_; }
  size_t left_out() const { return left_out_; }

 private:
  std::map<std::pair<std::string, int32_t>, PartitionOfGroup> rows_;
  size_t left_out_ = 0;
};

template <typename T>
GroupJson OrNull(const std::optional<T>& value) {
  return value ? GroupJson(*value) : GroupJson();
}

GroupJson DetailsJson(const groups::GroupDetails& details, const GroupOffsets& offsets,
                      const rpc::LogRanges& ranges) {
  const groups::GroupRecord& group = details.description.group;
  PartitionsOfGroup partitions;
  for (const auto& [place, committed] : offsets) {
    if (auto* row = partitions.At(place.first, place.second)) row->committed = committed;
  }
  // Other groups, such as Kafka Connect's, assign other things than partitions.
  const bool consumes =
      group.protocol_type == kafka::kConsumerProtocol || details.queue.has_value();
  GroupJson members = GroupJson::array();
  for (const groups::GroupMember& member : group.members) {
    GroupJson reads = GroupJson::array();
    // Members may write any bytes there. An unreadable assignment is not shown.
    const auto assignment = kafka::DecodeAssignment(consumes ? member.assignment : "");
    for (const kafka::TopicPartitions& assigned :
         assignment.value_or(std::vector<kafka::TopicPartitions>())) {
      GroupJson numbers = GroupJson::array();
      for (const int32_t partition : assigned.partitions) {
        auto* row = partitions.At(assigned.topic, partition);
        if (row == nullptr) continue;
        row->member = &member.id;
        numbers.push_back(partition);
      }
      if (!numbers.empty()) {
        reads.push_back({{"topic", assigned.topic}, {"partitions", std::move(numbers)}});
      }
    }
    members.push_back(
        {{"id", member.id},
         {"instance", member.instance.empty() ? GroupJson() : GroupJson(member.instance)},
         {"client_id", member.client_id},
         {"host", member.client_host},
         {"reads", std::move(reads)}});
  }
  GroupJson rows = GroupJson::array();
  for (const auto& [place, partition] : partitions.rows()) {
    const auto range = ranges.find(place);
    const bool known = range != ranges.end();
    rows.push_back(
        {{"topic", place.first},
         {"partition", place.second},
         {"committed", OrNull(partition.committed)},
         {"end", known ? GroupJson(range->second.end) : GroupJson()},
         {"lag",
          known ? GroupJson(groups::LagOf(partition.committed, range->second)) : GroupJson()},
         {"member", partition.member == nullptr ? GroupJson() : GroupJson(*partition.member)}});
  }
  return {{"group", group.id},
          {"state", details.description.state},
          {"protocol", group.protocol},
          {"generation", group.generation},
          {"members", std::move(members)},
          {"partitions", std::move(rows)},
          {"left_out", partitions.left_out()}};
}

GroupJson QueueRowJson(const groups::QueuePartition& one, const rpc::LogRanges& ranges,
                       int64_t now_ms) {
  const auto known = [](bool is_known, int64_t value) {
    return is_known ? GroupJson(value) : GroupJson();
  };
  const auto range = ranges.find({one.topic, one.partition});
  return {
      {"topic", one.topic},
      {"partition", one.partition},
      {"committed", one.start},
      {"end", range == ranges.end() ? GroupJson() : GroupJson(range->second.end)},
      {"lag", known(one.lag >= 0, one.lag)},
      {"member", one.holder.empty() ? GroupJson() : GroupJson(one.holder)},
      {"available", known(one.lag >= 0, one.available())},
      {"acquired", one.acquired},
      {"delayed", one.delayed},
      {"failed", one.failed},
      {"lost", one.lost},
      {"discarded", one.discarded.value_or(0)},
      {"dead_lettered", one.dead_lettered.value_or(0)},
      {"oldest_offset", known(one.oldest_offset >= 0, one.oldest_offset)},
      {"oldest_age_ms", known(one.oldest_ms >= 0, std::max<int64_t>(now_ms - one.oldest_ms, 0))},
      {"oldest_deliveries", one.deliveries}};
}

// Replaces the partitions of `report` by the backlog of the queue.
void ReportQueue(groups::Coordinators& coordinators, groups::QueueReport queue,
                 const rpc::LogRanges& ranges, GroupJson report, cluster::InquiryDone done) {
  const size_t shown = std::min(queue.partitions.size(), kMaxGroupPartitionsShown);
  report["left_out"] = queue.partitions.size() - shown;
  report["queue"] = {{"dead_letter_error", queue.dead_letter_error},
                     {"paused", queue.paused.has_value()},
                     {"warning", queue.warning.value_or("")}};
  report["partitions"] = GroupJson::array();
  queue.partitions.resize(shown);
  SetQueueRanges(ranges, queue.partitions);
  groups::FindOldestJobs(
      coordinators, std::move(queue.partitions),
      [ranges, now_ms = coordinators.node().clock().WallMs(), json = std::move(report),
       respond = std::move(done)](const std::vector<groups::QueuePartition>& all) mutable {
        for (const auto& one : all) json["partitions"].push_back(QueueRowJson(one, ranges, now_ms));
        respond(base::DumpJson(json));
      });
}

absl::Status MalformedQuestion() {
  return absl::InvalidArgumentError("a consumer group request has no group name");
}

}  // namespace

absl::StatusOr<cluster::Inquiry> InquiryAboutGroup(std::string_view group) {
  if (group.size() > kBytesPerName * cluster::kMaxInquiryNames) {
    return absl::InvalidArgumentError(base::StrCat("the group name has ", group.size(),
                                                   " bytes; the limit is ",
                                                   kBytesPerName * cluster::kMaxInquiryNames));
  }
  cluster::Inquiry inquiry{.what = cluster::Inquiry::What::kDiagnostics};
  for (size_t at = 0; at < group.size(); at += kBytesPerName) {
    inquiry.names.push_back(base::StrCat(
        kGroupQuestion, absl::BytesToHexString(base::AbslView(group.substr(at, kBytesPerName)))));
  }
  return inquiry;
}

absl::StatusOr<std::string> GroupOfInquiry(std::span<const std::string> names) {
  std::string group;
  for (const std::string_view name : names) {
    if (!name.starts_with(kGroupQuestion)) return MalformedQuestion();
    const auto part = base::BytesOfHex(name.substr(kGroupQuestion.size()));
    if (!part.has_value()) return MalformedQuestion();
    group += *part;
  }
  if (group.empty()) return MalformedQuestion();
  return group;
}

bool IsGroupReport(std::string_view answer) { return answer.starts_with("{\"group\":"); }

std::string HideTopics(const std::string& report,
                       absl::FunctionRef<bool(const std::string& topic)> may_see) {
  GroupJson json = base::ParseOrderedJson(report);
  if (!json.is_object()) return report;
  const auto hide = [&](GroupJson& rows) {
    if (!rows.is_array()) return;
    GroupJson shown = GroupJson::array();
    for (GroupJson& row : rows) {
      if (may_see(row.value("topic", ""))) shown.push_back(std::move(row));
    }
    rows = std::move(shown);
  };
  hide(json["partitions"]);
  for (GroupJson& member : json["members"]) hide(member["reads"]);
  return base::DumpJson(json);
}

void ReportGroup(groups::Coordinators& coordinators, cluster::Node& node, const std::string& group,
                 cluster::InquiryDone done) {
  groups::AskAboutGroup(
      coordinators, group,
      [&coordinators, &node, group,
       done = std::move(done)](const groups::GroupDetails& details) mutable {
        if (details.error != groups::ErrorCode::kNone) {
          return done(base::MakeError(absl::StatusCode::kUnavailable,
                                      base::StrCat(node.metadata()->metadata.NodeText(node.id()),
                                                   " is not the current coordinator of this group"),
                                      base::reason::kNotLeader));
        }
        if (details.description.state == "Dead") {
          return done(absl::NotFoundError("there is no such consumer group"));
        }
        const groups::GroupRecord& record = details.description.group;
        std::vector<std::string> assignments;
        for (const groups::GroupMember& member : record.members) {
          if (record.protocol_type != kafka::kConsumerProtocol) break;
          assignments.push_back(member.assignment);
        }
        GroupOffsets offsets =
            CurrentOffsets(node, record.protocol_type, details.offsets, assignments);
        std::set<rpc::TopicPartition> partitions;
        for (const auto& [place, committed] : offsets) partitions.insert(place);
        rpc::FetchLogRanges(node, partitions,
                            [&coordinators, details, committed = std::move(offsets),
                             respond = std::move(done)](const rpc::LogRanges& ranges) mutable {
                              GroupJson report = DetailsJson(details, committed, ranges);
                              if (!details.queue) return respond(base::DumpJson(report));
                              ReportQueue(coordinators, *details.queue, ranges, std::move(report),
                                          std::move(respond));
                            });
      });
}

}  // namespace cairn::monitoring
