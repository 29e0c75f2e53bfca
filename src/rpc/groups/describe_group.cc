#include "rpc/groups/describe_group.h"

#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/escaped_name.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/group_client.h"
#include "groups/group_errors.h"
#include "groups/share/oldest_jobs.h"
#include "kafka/subscription.h"
#include "rpc/groups/group_codec.h"

namespace cairn::rpc {
namespace {

using groups::CommittedOffset;
using groups::FindOffsetsCall;
using groups::FoundOffset;

void WriteBacklog(const groups::QueuePartition& from, v1::DescribeGroupResponse::Jobs& jobs) {
  jobs.set_available(static_cast<uint64_t>(from.available()));
  jobs.set_acquired(static_cast<uint64_t>(from.acquired));
  jobs.set_delayed(static_cast<uint64_t>(from.delayed));
  jobs.set_failed(static_cast<uint64_t>(from.failed));
  jobs.set_lost(static_cast<uint64_t>(from.lost));
  jobs.set_discarded(static_cast<uint64_t>(from.discarded.value_or(0)));
  jobs.set_dead_lettered(static_cast<uint64_t>(from.dead_lettered.value_or(0)));
  if (from.oldest_offset >= 0) jobs.set_oldest_offset(static_cast<uint64_t>(from.oldest_offset));
  if (from.oldest_ms >= 0) jobs.set_oldest_timestamp_ms(from.oldest_ms);
  jobs.set_oldest_deliveries(from.deliveries);
  jobs.set_oldest_holder(AsText(from.holder));
}

// One description on its way: the members, the offsets, and the ends of the logs.
class Describing : public std::enable_shared_from_this<Describing> {
 public:
  Describing(const ServiceContext& context, const CallReport& report, std::string group,
             v1::DescribeGroupResponse& response, absl::AnyInvocable<void(absl::Status)> done)
      : context_(context),
        report_(report),
        group_(std::move(group)),
        response_(response),
        done_(std::move(done)) {}

  void Start() {
    groups::Ask<groups::DescribeCall>(
        context_.groups, {.group = group_}, groups::kCallNs,
        [self = shared_from_this()](const absl::StatusOr<groups::DescribeAnswer>& answer) {
          self->TakeMembers(answer);
        });
  }

 private:
  void TakeMembers(const absl::StatusOr<groups::DescribeAnswer>& answer) {
    if (!answer.ok()) return done_(answer.status());
    const bool is_dead = answer->error == groups::ErrorCode::kNone && answer->state == "Dead";
    const auto error = is_dead ? groups::ErrorCode::kUnknownGroup : answer->error;
    if (error != groups::ErrorCode::kNone) return done_(groups::StatusOf(error, group_));
    response_.set_group(base::EscapeName(group_));
    response_.set_state(answer->state);
    response_.set_protocol_type(AsText(answer->group.protocol_type));
    response_.set_assignor(AsText(answer->group.protocol));
    for (const groups::GroupMember& member : answer->group.members) {
      auto& row = *response_.add_members();
      row.set_id(AsText(member.id));
      row.set_instance(AsText(member.instance));
      row.set_client_id(AsText(member.client_id));
      row.set_host(member.client_host);
      // Who shares something else than partitions assigns other bytes.
      if (answer->group.protocol_type != kafka::kConsumerProtocol) continue;
      const auto assigned = kafka::DecodeAssignment(member.assignment);
      if (!assigned.ok()) continue;
      for (const kafka::TopicPartitions& topic : *assigned) {
        for (const int32_t partition : topic.partitions) {
          if (IsVisible(topic.topic, partition))
            rows_[{topic.topic, partition}].set_member(row.id());
        }
      }
    }
    if (answer->queue) return TakeQueue(*answer->queue);
    ReadVisibleOffsets(
        context_, report_, {group_},
        [self = shared_from_this()](const auto& offsets) { self->TakeOffsets(offsets); });
  }

  bool IsVisible(const std::string& name, int32_t partition) const {
    const auto view = context_.node.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    return topic != nullptr && partition >= 0 &&
           static_cast<size_t>(partition) < topic->partitions.size() &&
           report_.May(operations::kDescribeTopic, name);
  }

  void TakeQueue(const groups::QueueReport& queue) {
    response_.set_dead_letter_error(AsText(queue.dead_letter_error));
    response_.set_paused(queue.paused.has_value());
    response_.set_warning(queue.warning.value_or(""));
    if (report_.May(operations::kDescribeGroupConfigs, group_)) {
      const auto settings = cluster::VisibleSettings(cluster::WithQueueDefaults(
          cluster::SettingsOfGroup(context_.node.metadata()->metadata.group_settings, group_)));
      response_.mutable_settings()->insert(settings.begin(), settings.end());
    }
    std::vector<CommittedOffset> starts;
    for (const groups::QueuePartition& one : queue.partitions) {
      if (!IsVisible(one.topic, one.partition)) continue;
      starts.push_back({one.topic, one.topic_id, one.partition, one.start});
      queue_.push_back(one);
    }
    TakeOffsets(starts);
  }

  void TakeOffsets(const absl::StatusOr<std::vector<CommittedOffset>>& offsets) {
    if (!offsets.ok()) return done_(offsets.status());
    // Its members shared whole topics, so their uncommitted partitions still have to be read.
    const bool lacks_members =
        rows_.empty() && response_.protocol_type() == kafka::kConsumerProtocol;
    std::set<std::string> topics;
    for (const CommittedOffset& one : *offsets) {
      rows_[{one.topic, one.partition}].set_committed(static_cast<uint64_t>(one.offset));
      if (lacks_members) topics.insert(one.topic);
    }
    for (const std::string& topic : topics) {
      const int32_t count = context_.node.PartitionCountOf(topic);
      for (int32_t partition = 0; partition < count; ++partition)
        rows_.try_emplace({topic, partition});
    }

    std::vector<FindOffsetsCall::Place> places;
    places.reserve(rows_.size());
    for (const auto& [place, row] : rows_) places.push_back({place.first, place.second});
    context_.groups.FindOffsets(
        places, -1, [self = shared_from_this()](const auto& found) { self->TakeEnds(found); });
  }

  void TakeEnds(const absl::StatusOr<std::vector<FoundOffset>>& found) {
    if (!found.ok()) return done_(found.status());
    auto next = found->begin();
    for (auto& [place, row] : rows_) {
      row.set_topic(place.first);
      row.set_partition(place.second);
      row.set_log_start(static_cast<uint64_t>(next->log_start));
      row.set_end(static_cast<uint64_t>(next->end));
      if (next->readable_end) row.set_readable_end(static_cast<uint64_t>(*next->readable_end));
      groups::LogRange without_gaps = next->range();
      without_gaps.gaps.clear();
      const auto committed = static_cast<int64_t>(row.committed());
      row.set_gap_offsets(static_cast<uint64_t>(groups::LagOf(committed, without_gaps) -
                                                groups::LagOf(committed, next->range())));
      *response_.add_partitions() = std::move(row);
      ++next;
    }
    for (size_t i = 0; i < queue_.size(); ++i) {
      const FoundOffset& log = found->at(i);
      queue_[i].SetRange(log.range());
    }
    groups::FindOldestJobs(
        context_.groups.coordinators(), std::move(queue_),
        [self = shared_from_this()](const auto& all) { self->TakeBacklog(all); });
  }

  void TakeBacklog(const std::vector<groups::QueuePartition>& partitions) {
    auto row = response_.mutable_partitions()->begin();
    for (const groups::QueuePartition& one : partitions)
      WriteBacklog(one, *(row++)->mutable_jobs());
    done_(absl::OkStatus());
  }

  const ServiceContext& context_;
  const CallReport& report_;
  const std::string group_;
  v1::DescribeGroupResponse& response_;
  absl::AnyInvocable<void(absl::Status)> done_;
  std::map<std::pair<std::string, int32_t>, v1::DescribeGroupResponse::Partition> rows_;
  std::vector<groups::QueuePartition> queue_;  // of a share group: one for each row
};

}  // namespace

void ReadVisibleOffsets(
    const ServiceContext& context, const CallReport& report, const groups::ReadOffsetsCall& asked,
    absl::AnyInvocable<void(absl::StatusOr<std::vector<CommittedOffset>>)> done) {
  groups::Ask<groups::ReadOffsetsCall>(
      context.groups, asked, groups::kCallNs,
      [&context, &report, group = asked.group,
       done = std::move(done)](absl::StatusOr<groups::OffsetsAnswer> answer) mutable {
        if (!answer.ok()) return done(answer.status());
        if (answer->error != groups::ErrorCode::kNone)
          return done(groups::StatusOf(answer->error, group));
        const auto view = context.node.metadata();
        std::erase_if(answer->offsets, [&](const CommittedOffset& one) {
          const cluster::Topic* topic = view->metadata.FindTopic(one.topic);
          // A topic that was made again begins without offsets.
          return topic == nullptr || topic->id != one.topic_id ||
                 static_cast<size_t>(one.partition) >= topic->partitions.size() ||
                 !report.May(operations::kDescribeTopic, one.topic);
        });
        done(std::move(answer->offsets));
      });
}

void StartDescribeGroup(const ServiceContext& context, const CallReport& report,
                        const std::string& group, v1::DescribeGroupResponse& response,
                        absl::AnyInvocable<void(absl::Status)> done) {
  std::make_shared<Describing>(context, report, group, response, std::move(done))->Start();
}

}  // namespace cairn::rpc
