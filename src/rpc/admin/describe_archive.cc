#include "rpc/admin/describe_archive.h"

#include <map>
#include <string>
#include <utility>

#include "base/error_info.h"
#include "base/gather.h"
#include "base/strings.h"
#include "cluster/archive/archive_report.h"
#include "cluster/node/reports.h"

namespace cairn::rpc {
namespace {

using cluster::ArchiveQuestion;
using cluster::PartitionArchive;

// The node may read and write an object of 64 MiB first.
constexpr int64_t kRepairTimeoutNs = 120'000'000'000;

// Each node's report about the partitions that it leads.
class ArchiveSurvey {
 public:
  void Take(NodeId node, const absl::StatusOr<std::string>& answer) {
    const auto report = answer.ok() ? cluster::DecodeArchiveReport(*answer) : answer.status();
    if (!report.ok()) return void(silent_[node] = std::string(report.status().message()));
    if (!report->unusable.empty()) silent_[node] = report->unusable;
    for (const PartitionArchive& one : report->partitions) rows_[one.group][node] = one;
  }

  // An empty `name` means all topics.
  void Write(const cluster::Node& node, std::string_view name,
             v1::DescribeArchiveResponse& response) const {
    const auto view = node.metadata();
    for (const auto& [number, topic] : view->metadata.topics) {
      if (!name.empty() && topic.name != name) continue;
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        auto& row = *response.add_partitions();
        row.set_topic(topic.name);
        row.set_partition(static_cast<int32_t>(i));
        WritePartition(topic.group(i), node.LeaderOf(topic.group(i)), row);
      }
    }
  }

 private:
  void WritePartition(GroupId group, NodeId leader, v1::ArchivedPartition& row) const {
    const auto said = rows_.find(group);
    // A deposed leader may not know yet that it is deposed.
    if (said != rows_.end() && !said->second.contains(leader)) leader = said->second.begin()->first;
    row.set_leader(leader.value());
    const auto silent = silent_.find(leader);
    if (silent != silent_.end()) row.set_error(silent->second);
    if (said == rows_.end()) {
      if (row.error().empty()) {
        row.set_error(leader == NodeId() ? "the partition currently has no leader"
                                         : "its leader was only just elected");
      }
      return;
    }
    const PartitionArchive& partition = said->second.at(leader);
    row.set_log_start(partition.log_start.value());
    const cluster::ArchivedRange& archived = partition.archived;
    if (archived.start) row.set_archived_start(archived.start->value());
    if (archived.end) row.set_archived_end(archived.end->value());
    if (archived.bytes) row.set_archived_bytes(*archived.bytes);
    row.set_end(partition.end.value());
    row.set_waiting_ms(partition.waiting_ms);
    row.set_waiting_bytes(partition.waiting_bytes);
    if (row.error().empty()) row.set_error(partition.trouble);
  }

  std::map<NodeId, std::string> silent_;  // why each node archives nothing
  std::map<GroupId, std::map<NodeId, PartitionArchive>> rows_;
};

}  // namespace

void StartDescribeArchive(const ServiceContext& context, const v1::DescribeArchiveRequest& request,
                          v1::DescribeArchiveResponse& response,
                          absl::AnyInvocable<void(absl::Status)> done) {
  if (!request.topic().empty()) {
    if (auto known = context.broker.DescribeTopic(request.topic()); !known.ok()) {
      return done(known.status());
    }
  }
  const auto action =
      request.flush() ? ArchiveQuestion::Action::kFlush : ArchiveQuestion::Action::kNothing;
  const base::Gather<ArchiveSurvey> survey(
      [&context, topic = request.topic(), &response,
       then = std::move(done)](const ArchiveSurvey& all) mutable {
        all.Write(context.node, topic, response);
        then(absl::OkStatus());
      });
  const auto view = context.node.metadata();
  for (const auto& [id, node] : view->metadata.nodes) {
    if (!node.is_member()) continue;
    context.node.reports().Ask(id, cluster::InquiryAboutArchive({.action = action}),
                               survey.Part([from = id](ArchiveSurvey& all, const auto& answer) {
                                 all.Take(from, answer);
                               }));
  }
}

void StartRepairArchive(const ServiceContext& context, const v1::RepairArchiveRequest& request,
                        absl::AnyInvocable<void(absl::Status)> done) {
  const PartitionId partition(request.partition());
  if (auto found = context.broker.FindPartition(request.topic(), partition); !found.ok()) {
    return done(found.status());
  }
  const auto view = context.node.metadata();
  const cluster::Topic* topic = view->metadata.FindTopic(request.topic());
  const GroupId group =
      topic == nullptr ? GroupId() : topic->group(static_cast<size_t>(request.partition()));
  const NodeId leader = topic == nullptr ? NodeId() : context.node.LeaderOf(group);
  if (leader == NodeId()) {
    return done(base::MakeError(absl::StatusCode::kUnavailable,
                                "the partition currently has no leader", base::reason::kNotLeader));
  }
  context.node.reports().Ask(
      leader,
      cluster::InquiryAboutArchive({.action = ArchiveQuestion::Action::kRepair,
                                    .group = group,
                                    .offset = Offset(request.offset())}),
      [done = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
        done(answer.status());
      },
      kRepairTimeoutNs);
}

}  // namespace cairn::rpc
