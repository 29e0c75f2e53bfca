#include "rpc/queues/queue_codec.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/group_errors.h"
#include "groups/limits.h"
#include "log/records.h"
#include "rpc/groups/group_codec.h"

namespace cairn::rpc {
namespace {

// Well below the 4 MiB that gRPC clients accept by default.
constexpr int32_t kDefaultReceiveBytes = 1 << 20;
// A job that was just written or released through another node takes a moment to be known here.
constexpr int32_t kMinReceiveWaitMs = 100;
// Below the 30 s that the HTTP/1.1 server gives a handler.
constexpr int32_t kMaxReceiveWaitMs = 20'000;

absl::Status CheckQueueField(std::string_view what, int64_t value, int64_t low, int64_t high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat(what, " is ", value, "; expected ", low, " to ", high));
}

absl::StatusOr<groups::AckRange> ReadAckRange(const v1::Acknowledgement& ack) {
  if (ack.action() < v1::Acknowledgement::ACCEPT || ack.action() > v1::Acknowledgement::RENEW) {
    return absl::InvalidArgumentError("`action` must be ACCEPT, RELEASE, REJECT or RENEW");
  }
  if ((ack.has_delay_ms() || ack.uncounted()) && ack.action() != v1::Acknowledgement::RELEASE) {
    return absl::InvalidArgumentError(base::StrCat(ack.uncounted() ? "`uncounted`" : "`delay_ms`",
                                                   " requires the action RELEASE"));
  }
  if (ack.offset() >= INT64_MAX) return absl::InvalidArgumentError("`offset` is too large");
  CAIRN_RETURN_IF_ERROR(
      CheckQueueField("`delay_ms`", ack.delay_ms(), 0, cluster::kMaxShareDelayMs));
  CAIRN_RETURN_IF_ERROR(CheckQueueField("`delivery_count`", ack.delivery_count(), 0,
                                        cluster::kShareDeliveryLimit.high));
  const auto offset = static_cast<int64_t>(ack.offset());
  groups::AckRange range{.first = offset,
                         .end = offset + 1,
                         .type = static_cast<groups::AckType>(ack.action()),
                         .delay_ms = ack.has_delay_ms() ? ack.delay_ms() : -1,
                         .deliveries = static_cast<int16_t>(ack.delivery_count())};
  if (!ack.error().empty())
    range.error.emplace(base::CutText(ack.error(), groups::kMaxJobErrorBytes));
  if (ack.uncounted()) range.uncounted.emplace(true);
  return range;
}

class QueueRequestReader {
 public:
  QueueRequestReader(const ServiceContext& context, const CallReport& report)
      : context_(context), report_(report), view_(context.node.metadata()) {}

  // The fields that both requests have.
  template <typename Request>
  absl::Status ReadAcks(const Request& request) {
    asked_ = {.group = base::UnescapeName(request.group()),
              .worker = request.worker(),
              .user = report_.pool_user(),
              .subject = report_.guard().Subject(),
              .principals = report_.guard().principals()};
    CAIRN_RETURN_IF_ERROR(report_.Check(operations::kUseGroup, {.name = asked_.group}));
    CAIRN_RETURN_IF_ERROR(CheckQueueField("the length of `group`", std::ssize(asked_.group), 1,
                                          groups::kMaxShareNameBytes));
    CAIRN_RETURN_IF_ERROR(CheckQueueField("the length of `worker`", std::ssize(asked_.worker), 1,
                                          groups::kMaxShareNameBytes));
    CAIRN_RETURN_IF_ERROR(CheckQueueField("the number of `acknowledgements`",
                                          request.acknowledgements_size(), 0,
                                          groups::kMaxShareFetchRecords));
    CAIRN_RETURN_IF_ERROR(Require(view_->metadata, cluster::feature::kShareGroups));
    for (const v1::Acknowledgement& ack : request.acknowledgements()) {
      CAIRN_ASSIGN_OR_RETURN(const bool is_stale, IsOfDeletedTopic(ack));
      if (is_stale) {
        stale_acks_.push_back(static_cast<int32_t>(stale_acks_.size() + asked_.acks.size()));
        continue;
      }
      CAIRN_ASSIGN_OR_RETURN(const cluster::Topic* topic, FindTopic(ack.topic(), ack.partition()));
      CAIRN_ASSIGN_OR_RETURN(const groups::AckRange range, ReadAckRange(ack));
      asked_.acks.push_back({IndexOf(*topic, ack.partition()), {range}});
    }
    return absl::OkStatus();
  }

  absl::Status ReadFetch(const v1::ReceiveRequest& request) {
    for (const absl::Status& status :
         {CheckQueueField("the number of `topics`", request.topics_size(), 1, groups::kMaxTopics),
          CheckQueueField("`max_records`", request.max_records(), 0, groups::kMaxShareFetchRecords),
          CheckQueueField("`max_bytes`", request.max_bytes(), 0, groups::kMaxShareFetchBytes),
          CheckQueueField("`wait_ms`", request.wait_ms(), 0, kMaxReceiveWaitMs)}) {
      CAIRN_RETURN_IF_ERROR(status);
    }
    asked_.max_records = std::max(request.max_records(), 1);
    asked_.max_bytes = request.max_bytes() == 0 ? kDefaultReceiveBytes : request.max_bytes();
    asked_.wait_ms = std::max(request.wait_ms(), kMinReceiveWaitMs);
    asked_.may_read = [guard = report_.guard(), group = asked_.group](const std::string& topic) {
      return guard.May(operations::kUseGroup, group) &&
             guard.May(operations::kUseTopicInGroup, topic);
    };
    const auto settings = cluster::SettingsOfGroup(view_->metadata.group_settings, asked_.group);
    for (const std::string_view name :
         std::set<std::string_view>(request.topics().begin(), request.topics().end())) {
      CAIRN_ASSIGN_OR_RETURN(const cluster::Topic* topic, FindTopic(name, 0));
      CAIRN_RETURN_IF_ERROR(cluster::CheckQueueReads(settings, name));
      for (int32_t partition = 0; partition < std::ssize(topic->partitions); ++partition) {
        asked_.fetched.push_back(IndexOf(*topic, partition));
      }
      CAIRN_RETURN_IF_ERROR(CheckQueueField("the number of partitions", std::ssize(asked_.fetched),
                                            1, groups::kMaxSharePartitions));
    }
    return absl::OkStatus();
  }

  QueueRequest Take() { return {std::move(asked_), std::move(stale_acks_)}; }

 private:
  absl::StatusOr<const cluster::Topic*> FindTopic(std::string_view name, int32_t partition) {
    if (name.empty()) return absl::InvalidArgumentError("a topic name is empty");
    if (!permitted_.contains(name)) {
      CAIRN_RETURN_IF_ERROR(report_.Check(operations::kUseTopicInGroup, {.name = name}));
      permitted_.insert(name);
    }
    if (broker::IsInternalName(name)) {
      return absl::InvalidArgumentError(
          base::StrCat("a queue cannot read the internal topic ", name));
    }
    const cluster::Topic* const topic = view_->metadata.FindTopic(name);
    if (topic != nullptr && partition >= 0 && partition < std::ssize(topic->partitions))
      return topic;
    CAIRN_RETURN_IF_ERROR(context_.broker.FindPartition(name, PartitionId(partition)).status());
    return absl::UnavailableError("the topic has just been created; try again");
  }

  absl::StatusOr<bool> IsOfDeletedTopic(const v1::Acknowledgement& ack) {
    if (ack.topic_id().empty()) return false;
    const auto topic = FindTopic(ack.topic(), 0);
    if (absl::IsNotFound(topic.status())) return true;
    CAIRN_RETURN_IF_ERROR(topic.status());
    return (*topic)->id.ToString() != ack.topic_id();
  }

  int32_t IndexOf(const cluster::Topic& topic, int32_t partition) {
    const auto [index, is_new] = indexes_.try_emplace(topic.group(static_cast<size_t>(partition)),
                                                      static_cast<int32_t>(indexes_.size()));
    if (is_new) asked_.partitions.push_back({topic.name, topic.id, partition});
    return index->second;
  }

  const ServiceContext& context_;
  const CallReport& report_;
  const std::shared_ptr<const cluster::MetadataView> view_;
  groups::ShareRequest asked_;
  std::vector<int32_t> stale_acks_;
  std::set<std::string_view> permitted_;
  std::map<GroupId, int32_t> indexes_;
};

absl::Status StatusOfQueue(kafka::ErrorCode error, const std::string& group) {
  if (error == kafka::ErrorCode::kInconsistentProtocol) return groups::OtherGroupType(group);
  const bool timed_out = error == kafka::ErrorCode::kRequestTimedOut;
  return groups::StatusOf(timed_out ? kafka::ErrorCode::kCoordinatorLoading : error, group);
}

template <typename Response>
absl::Status WriteAckResults(const QueueNames& names, const groups::ShareResult& result,
                             Response& response) {
  response.set_lock_ms(result.lock_ms);
  auto next_error = result.ack_errors.begin();
  for (size_t i = 0; i < result.ack_errors.size() + names.stale_acks.size(); ++i) {
    const bool is_stale = std::ranges::binary_search(names.stale_acks, static_cast<int32_t>(i));
    if (!is_stale && next_error == result.ack_errors.end()) break;
    const kafka::ErrorCode error = is_stale ? kafka::ErrorCode::kInvalidRecordState : *next_error++;
    if (error == kafka::ErrorCode::kNone) continue;
    if (error == result.error) return StatusOfQueue(error, names.group);
    v1::RefusedAcknowledgement& refused = *response.add_refused();
    refused.set_index(static_cast<int32_t>(i));
    refused.set_reason(error == kafka::ErrorCode::kInvalidRecordState
                           ? v1::RefusedAcknowledgement::LOCK_LOST
                           : v1::RefusedAcknowledgement::NOT_DELIVERED);
  }
  return absl::OkStatus();
}

void WriteQueueRules(const cluster::GroupSettings& settings, v1::QueueRules& rules) {
  rules.set_delivery_limit(ValueOf(settings, cluster::kShareDeliveryLimit));
  rules.set_dead_letter_topic(TextOf(settings, cluster::kDeadLetterTopic));
  rules.set_discards_failed(cluster::DiscardsOf(settings) == cluster::Discards::kAll);
  rules.set_paused(TextOf(settings, cluster::kQueuePaused) == "true");
  rules.set_allows_renewals(TextOf(settings, cluster::kShareRenewals) == "true");
}

void WriteJobRecord(const log::RecordView& record, v1::Job& job) {
  job.set_timestamp_ms(record.timestamp_ms);
  if (record.key) job.set_key(std::string(*record.key));
  if (record.value) job.set_value(std::string(*record.value));
  for (const log::HeaderView& header : record.headers) {
    v1::Job::Header& added = *job.add_headers();
    added.set_name(AsText(header.name));
    if (header.value) added.set_value(std::string(*header.value));
  }
}

absl::Status WriteJobs(const groups::SharePartition& id, const groups::ShareResult::Partition& read,
                       v1::ReceiveResponse& response) {
  const std::string topic_id = id.topic_id.ToString();
  auto grant = read.acquired.begin();
  log::RecordView record;
  for (const log::Entry& batch : read.batches) {
    log::RecordsReader reader(batch.body(), batch.header.base_timestamp_ms);
    for (uint32_t i = 0; i < batch.header.records_left(); ++i) {
      CAIRN_RETURN_IF_ERROR(reader.Next(record).status());
      v1::Job& job = *response.add_jobs();
      job.set_topic(id.topic);
      job.set_topic_id(topic_id);
      job.set_partition(id.partition);
      job.set_offset(batch.header.base_offset.value() + reader.offset_delta());
      if (std::cmp_greater_equal(job.offset(), grant->end)) ++grant;
      job.set_delivery_count(grant->deliveries);
      WriteJobRecord(record, job);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<QueueRequest> ReadQueueRequest(const ServiceContext& context,
                                              const CallReport& report,
                                              const v1::ReceiveRequest& request) {
  QueueRequestReader reader(context, report);
  CAIRN_RETURN_IF_ERROR(reader.ReadAcks(request));
  CAIRN_RETURN_IF_ERROR(reader.ReadFetch(request));
  return reader.Take();
}

absl::StatusOr<QueueRequest> ReadQueueRequest(const ServiceContext& context,
                                              const CallReport& report,
                                              const v1::AcknowledgeRequest& request) {
  QueueRequestReader reader(context, report);
  CAIRN_RETURN_IF_ERROR(reader.ReadAcks(request));
  return reader.Take();
}

absl::Status WriteQueueResponse(const QueueNames& names, const groups::ShareResult& result,
                                v1::ReceiveResponse& response) {
  CAIRN_RETURN_IF_ERROR(WriteAckResults(names, result, response));
  response.set_may_have_more(result.may_have_more);
  response.set_created(result.created);
  WriteQueueRules(names.settings, *response.mutable_rules());
  absl::Status failure = StatusOfQueue(result.error, names.group);
  for (const auto& [index, read] : result.partitions) {
    CAIRN_RETURN_IF_ERROR(WriteJobs(names.partitions[static_cast<size_t>(index)], read, response));
    failure.Update(read.status);
  }
  // The worker must learn that its acknowledgements are done. Its next call gets the error.
  return response.jobs().empty() && result.ack_errors.empty() ? failure : absl::OkStatus();
}

absl::Status WriteQueueResponse(const QueueNames& names, const groups::ShareResult& result,
                                v1::AcknowledgeResponse& response) {
  return WriteAckResults(names, result, response);
}

}  // namespace cairn::rpc
