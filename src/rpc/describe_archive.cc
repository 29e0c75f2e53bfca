#include "rpc/describe_archive.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "cluster/archive/archive_report.h"

namespace cairn::rpc {
namespace {

using cluster::ArchiveQuestion;
using cluster::ArchiveReport;
using cluster::PartitionArchive;

// The node may read and write an object of 64 MiB first.
constexpr int64_t kRepairTimeoutNs = 120'000'000'000;

// One running description: collects each node's report about the partitions that it leads.
class Surveying : public std::enable_shared_from_this<Surveying> {
 public:
  Surveying(const ServiceContext& context, std::string topic, v1::DescribeArchiveResponse& response,
            absl::AnyInvocable<void(absl::Status)> done)
      : context_(context), topic_(std::move(topic)), response_(response), done_(std::move(done)) {}

  void Start(const ArchiveQuestion& question) {
    std::vector<NodeId> nodes;
    const auto view = context_.node.metadata();
    for (const auto& [id, node] : view->metadata.nodes) {
      if (node.is_member()) nodes.push_back(id);
    }
    {
      const base::MutexLock lock(mutex_);
      unanswered_ = nodes.size();
    }
    for (const NodeId node : nodes) {
      context_.node.reports().Ask(
          node, cluster::InquiryAboutArchive(question),
          [self = shared_from_this(), node](const auto& answer) {
            self->Take(node, answer.ok() ? cluster::DecodeArchiveReport(*answer) : answer.status());
          });
    }
  }

 private:
  void Take(NodeId node, const absl::StatusOr<ArchiveReport>& report) {
    {
      const base::MutexLock lock(mutex_);
      if (!report.ok()) {
        silent_[node] = std::string(report.status().message());
      } else {
        if (!report->unusable.empty()) silent_[node] = report->unusable;
        for (const PartitionArchive& one : report->partitions) rows_[one.group][node] = one;
      }
      if (--unanswered_ > 0) return;
    }
    Write();
    done_(absl::OkStatus());
  }

  // Runs after the last answer, so no other thread uses the object.
  void Write() {
    const base::MutexLock lock(mutex_);
    const auto view = context_.node.metadata();
    for (const auto& [number, topic] : view->metadata.topics) {
      if (!topic_.empty() && topic.name != topic_) continue;
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        auto& row = *response_.add_partitions();
        row.set_topic(topic.name);
        row.set_partition(static_cast<int32_t>(i));
        WritePartition(topic.group(i), row);
      }
    }
  }

  void WritePartition(GroupId group, v1::ArchivedPartition& row) CAIRN_REQUIRES(mutex_) {
    const auto said = rows_.find(group);
    NodeId leader = context_.node.LeaderOf(group);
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

  const ServiceContext& context_;
  const std::string topic_;
  v1::DescribeArchiveResponse& response_;
  absl::AnyInvocable<void(absl::Status)> done_;

  base::Mutex mutex_;
  size_t unanswered_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::map<NodeId, std::string> silent_ CAIRN_GUARDED_BY(mutex_);  // why each node archives nothing
  std::map<GroupId, std::map<NodeId, PartitionArchive>> rows_ CAIRN_GUARDED_BY(mutex_);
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
  const auto deed =
      request.flush() ? ArchiveQuestion::Deed::kFlush : ArchiveQuestion::Deed::kNothing;
  std::make_shared<Surveying>(context, request.topic(), response, std::move(done))
      ->Start({.deed = deed});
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
      cluster::InquiryAboutArchive({.deed = ArchiveQuestion::Deed::kRepair,
                                    .group = group,
                                    .offset = Offset(request.offset())}),
      [done = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
        done(answer.status());
      },
      kRepairTimeoutNs);
}

}  // namespace cairn::rpc
