// Produce: appends batches to the partitions that this node leads. Batches for other leaders are
// forwarded for gateway clients, and for clients that fail to find the leader.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/strings.h"
#include "broker/bad_records.h"
#include "broker/batch_rules.h"
#include "env/scope.h"
#include "groups/groups_topic.h"
#include "kafka/record_batch.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/records/leader_endpoints.h"
#include "kafka_rpc/records/target.h"
#include "kafka_rpc/transactions/transactional_requests.h"
#include "operations/append.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using kafka::ProduceRequest;
using kafka::ProduceResponse;

// From this version on, a transactional batch adds its partition to the transaction.
constexpr int16_t kFirstVersionThatAdds = 12;
constexpr int16_t kFirstProduceWithTopicIds = 13;

size_t CountPartitions(const ProduceRequest& request) {
  size_t count = 0;
  for (const ProduceRequest::Topic& topic : request.topics) count += topic.partitions.size();
  return count;
}

// Explains why a record of a batch was rejected with `code` and `why`.
std::string_view BadRecordText(ErrorCode code, const absl::Status& why) {
  if (code == ErrorCode::kInvalidTimestamp) {
    return "the record's timestamp is outside the topic's bounds";
  }
  if (base::HasReason(why, base::reason::kInvalidSchemaId)) {
    return "the record lacks a schema ID of the topic's subject";
  }
  return "the record has no key, which a compacted topic requires";
}

// True for errors about the producer's state rather than the batch's content.
bool IsAboutProducer(ErrorCode code) {
  return code == ErrorCode::kOutOfOrderSequence || code == ErrorCode::kDuplicateSequence ||
         code == ErrorCode::kInvalidProducerEpoch || code == ErrorCode::kUnknownProducer;
}

// One running Produce request. Each partition's shard writes its result to a separate slot. The
// response is sent after the last result, or at the client's timeout.
class ProduceTask : public std::enable_shared_from_this<ProduceTask> {
 public:
  // `names` owns the topic names of a request that uses topic IDs, and is otherwise null.
  ProduceTask(const Services& services, CallPtr call, ProduceRequest request,
              std::shared_ptr<const TopicNames> names)
      : services_(services),
        call_(std::move(call)),
        names_(std::move(names)),
        request_(std::move(request)),
        outcomes_(CountPartitions(request_)) {
    for (const ProduceRequest::Topic& topic : request_.topics) {
      ProduceResponse::Topic& row = response_.topics.emplace_back();
      row.name = topic.name;
      row.topic_id = topic.topic_id;
      row.partitions.resize(topic.partitions.size());
    }
  }

  // Starts the client's timeout. A batch that times out may still be stored. Runs on the loop.
  void StartTimeout() {
    if (request_.acks == 0 || ended_ || call_->abandoned()) return;
    const int64_t timeout_ns = std::max(request_.timeout_ms, 0) * int64_t{1'000'000};
    call_->OnExpiry(call_->start_ns() + timeout_ns,
                    [self = shared_from_this()] { self->Expire(); });
  }

  // Runs on the loop or on a worker.
  void Run() {
    TargetFinder finder(services_, *call_);
    size_t slot = 0;
    for (size_t i = 0; i < request_.topics.size(); ++i) {
      const ProduceRequest::Topic& topic = request_.topics[i];
      if (names_ != nullptr) {
        finder.SetTopic(topic.name, topic.topic_id);
      } else {
        finder.SetTopic(topic.name);
      }

      for (size_t j = 0; j < topic.partitions.size(); ++j) {
        Append(finder, topic.partitions[j],
               {&response_.topics[i].partitions[j], &outcomes_[slot], topic.name});
        ++slot;
      }
    }
    CountDown();
  }

  // Records that the coordinator has confirmed the batches' transaction. Call it before Run.
  void SetTransaction(const transactions::Request& verified, int64_t number) {
    transaction_ = number;
    producer_ = {verified.producer.id, verified.producer.epoch};
    in_transaction_.insert(verified.partitions.begin(), verified.partitions.end());
  }

  // Rejects all partitions with the same error.
  void RefuseAll(ErrorCode code, std::string_view why) {
    for (ProduceResponse::Topic& topic : response_.topics) {
      call_->NoteRefused(topic.name, {code, std::string(why)});
      for (ProduceResponse::Partition& partition : topic.partitions) {
        partition.error = Code(code);
        partition.error_text = why;
      }
    }

    for (size_t i = 0; i < request_.topics.size(); ++i) {
      for (size_t j = 0; j < request_.topics[i].partitions.size(); ++j) {
        response_.topics[i].partitions[j].partition = request_.topics[i].partitions[j].partition;
        NoteRejected(request_.topics[i].name, request_.topics[i].partitions[j]);
      }
    }

    failed_ = true;
    CountDown();
  }

 private:
  struct Outcome {
    std::string text;  // It owns the response's error_text.
    std::atomic<bool> known{false};
  };
  struct Slot {
    ProduceResponse::Partition* row;
    Outcome* outcome;
    std::string_view topic;
    std::optional<BatchOrder::Batch> order = {};  // It is set for an idempotent producer.
  };

  // Updates the BatchOrder for a batch that is rejected before Append.
  void NoteRejected(std::string_view name, const ProduceRequest::Partition& from) const {
    const auto view = services_.node.metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(name);
    const auto number = static_cast<size_t>(from.partition);
    if (topic == nullptr || number >= topic->partitions.size() || !from.records) return;
    if (const auto batch = BatchOrder::Identify(topic->group(number), from.records->view)) {
      call_->batch_order().Begin(*batch, call_->start_ns());
      call_->batch_order().EndRejected(*batch, call_->start_ns());
    }
  }

  void Append(const TargetFinder& finder, const ProduceRequest::Partition& from, Slot slot) {
    slot.row->partition = from.partition;
    const Target target = finder.Find(from.partition);
    log::Batch batch;
    const std::string_view records = from.records ? from.records->view : std::string_view();
    if (target.partition != nullptr) slot.order = BatchOrder::Identify(target.group, records);
    bool is_oldest = false;
    if (slot.order) is_oldest = call_->batch_order().Begin(*slot.order, call_->start_ns());

    if (target.partition != nullptr) {
      const absl::Status permitted =
          operations::AuthorizeAppend(services_.node, call_->client(), {slot.topic, appender_});
      if (!permitted.ok()) {
        return Refuse(slot, {CodeOf(permitted), std::string(permitted.message())});
      }
    }

    // A producer continues its sequence when the partition has forgotten it, or the topic was
    // created again. With KIP-890, each transaction begins at sequence 0.
    const bool begins_at_0 = transaction_ != 0 && call_->header().version >= kFirstVersionThatAdds;
    const auto store = [&] {
      batch.may_begin_anywhere = is_oldest && !begins_at_0;
      Store(target, std::move(batch), slot);
    };

    const bool is_led_elsewhere =
        target.error == ErrorCode::kNotLeader && target.leads.leader.value() != 0;
    if (is_led_elsewhere) {
      const bool is_valid = !kafka::DecodeBatch(records, batch);
      if (is_valid &&
          call_->refused().ShouldForward(target.group, batch, services_.clock.MonotonicNs())) {
        return store();
      }
    }

    if (target.error != ErrorCode::kNone) {
      if (target.error == ErrorCode::kNotLeader && target.leads.leader.value() == 0) {
        call_->refused().StopForwarding(target.group, services_.clock.MonotonicNs());
      }
      slot.row->current_leader = target.CurrentLeader();
      if (slot.row->current_leader) {
        endpoints_.Add(services_.node, target.leads.leader, response_.node_endpoints);
      }
      return Refuse(slot, {target.error, ""});
    }

    // A rejected producer needs the log start too: it reads it before it begins a new epoch.
    slot.row->log_start = LogStart(target);
    if (auto refusal = kafka::DecodeBatch(records, batch)) return Refuse(slot, *std::move(refusal));
    store();
  }

  // The log start is unknown for a gateway client whose partition is led by another node.
  int64_t LogStart(const Target& target) const {
    if (services_.gateway != nullptr && !target.leads.serves_here) return kafka::kNoOffset;
    return static_cast<int64_t>(target.partition->log_start().value());
  }

  void Store(const Target& target, log::Batch batch, Slot slot) {
    batch.is_copy = appender_ == operations::Appender::kKafkaMirror &&
                    call_->client().May(operations::kProduceAsMirror, slot.topic);

    if (batch.transaction.role != log::TransactionRole::kNone) {
      if (!request_.transaction) {
        return Refuse(slot, {ErrorCode::kTransactionNotPermitted,
                             "a transactional batch needs a transactional id"});
      }
      if (!in_transaction_.contains(target.group)) {  // Its topic was created meanwhile.
        call_->refused().StopForwarding(target.group, services_.clock.MonotonicNs());
        return Refuse(slot, {ErrorCode::kNotEnoughReplicas, "the partition is new; try again"});
      }
      if (producer_ != kafka::BatchProducer{batch.producer_id, batch.producer_epoch}) {
        return Refuse(
            slot, {ErrorCode::kInvalidRecord, "the batches of a request have different producers"});
      }
      batch.transaction.number = transaction_;
    }

    pending_.fetch_add(1, std::memory_order_relaxed);
    if (!target.leads.leads_here) call_->refused().BeginForward(target.group);
    batch.sender = call_->client().pool_user();
    target.partition->Produce(
        std::move(batch), std::nullopt,
        [self = shared_from_this(), slot, target](absl::StatusOr<broker::ProduceResult> result) {
          if (result.ok()) {
            if (slot.order) self->call_->batch_order().EndStored(*slot.order);
            slot.row->base_offset = static_cast<int64_t>(result->base_offset.value());
            slot.row->log_start = self->LogStart(target);
            if (target.append_time) slot.row->append_time_ms = result->timestamp_ms;
            slot.outcome->known.store(true, std::memory_order_release);
          } else {
            self->OnAppendFailed(target.group, result.status(), slot);
          }
          if (!target.leads.leads_here) self->call_->refused().EndForward(target.group);
          self->CountDown();
        });
  }

  void OnAppendFailed(GroupId group, const absl::Status& why, Slot slot) {
    RefusedPartitions& refused = call_->refused();
    const int64_t now_ns = services_.clock.MonotonicNs();

    ErrorCode code = CodeOf(why);
    if (code == ErrorCode::kNotEnoughReplicas) call_->verified().Clear();
    if (code == ErrorCode::kNotLeader || code == ErrorCode::kNotEnoughReplicas) {
      refused.StopForwarding(group, now_ns);
    } else if (code == ErrorCode::kOutOfOrderSequence && refused.FollowsRefused(group, now_ns)) {
      code = ErrorCode::kNotLeader;  // The client is retrying the earlier batches.
    }

    for (const int32_t position : broker::BadRecordsOf(why)) {
      slot.row->bad_records.push_back({position, BadRecordText(code, why)});
    }
    Refuse(slot, {code, std::string(base::StdView(why.message()))});
  }

  void Refuse(Slot slot, kafka::Refusal refusal) {
    if (slot.order) call_->batch_order().EndRejected(*slot.order, services_.clock.MonotonicNs());
    if (kafka::IsForGood(refusal.code)) {
      call_->NoteRefused(base::StrCat(slot.topic, "/", slot.row->partition), refusal);
    }

    if (!IsAboutProducer(refusal.code)) slot.row->log_start = kafka::kNoOffset;
    slot.row->error = Code(refusal.code);
    slot.outcome->text = std::move(refusal.why);
    if (!slot.outcome->text.empty()) slot.row->error_text = slot.outcome->text;
    slot.outcome->known.store(true, std::memory_order_release);
    failed_.store(true, std::memory_order_relaxed);
  }

  void CountDown() {
    // The memory order makes all results visible to the thread that finishes last.
    const bool is_last = pending_.fetch_sub(1, std::memory_order_acq_rel) == 1;
    if (!is_last) return;
    const bool has_expired = ended_.exchange(true);
    if (has_expired) return;

    if (request_.acks != 0) return call_->Answer(response_);
    // With acks=0, closing the connection is the only way to report an error.
    if (failed_) return call_->Refuse(FirstError());
    call_->AnswerNothing();
  }

  void Expire() {
    const bool was_answered = ended_.exchange(true);
    if (was_answered) return;

    ProduceResponse response;
    const Outcome* outcome = outcomes_.data();
    for (size_t i = 0; i < request_.topics.size(); ++i) {
      ProduceResponse::Topic& row = response.topics.emplace_back();
      row.name = request_.topics[i].name;
      row.topic_id = request_.topics[i].topic_id;
      for (size_t j = 0; j < request_.topics[i].partitions.size(); ++j, ++outcome) {
        if (outcome->known.load(std::memory_order_acquire)) {
          row.partitions.push_back(response_.topics[i].partitions[j]);
        } else {
          row.partitions.push_back({.partition = request_.topics[i].partitions[j].partition,
                                    .error = Code(ErrorCode::kRequestTimedOut)});
        }
      }
    }

    call_->Answer(response);
  }

  std::string FirstError() const {
    for (const ProduceResponse::Topic& topic : response_.topics) {
      for (const ProduceResponse::Partition& partition : topic.partitions) {
        if (partition.error == 0) continue;
        return base::StrCat("Produce with acks 0 to ", topic.name, "/", partition.partition,
                            ": error ", partition.error, " ", partition.error_text.value_or(""));
      }
    }
    return "Produce with acks 0 failed";
  }

  const Services& services_;
  const CallPtr call_;
  const operations::Appender appender_ = call_->header().client_id == broker::kMirrorClientId
                                             ? operations::Appender::kKafkaMirror
                                             : operations::Appender::kProducer;
  const std::shared_ptr<const TopicNames> names_;  // Other requests share it.
  const ProduceRequest request_;
  ProduceResponse response_;
  LeaderEndpoints endpoints_;  // The response borrows from it.

  // Holds the outcomes of all partitions, in the order of the request.
  std::vector<Outcome> outcomes_;
  // Counts the outstanding results, plus one for Run.
  std::atomic<size_t> pending_{1};
  std::atomic<bool> failed_{false};
  std::atomic<bool> ended_{false};
  int64_t transaction_ = 0;  // It is 0 outside a transaction.
  kafka::BatchProducer producer_;
  std::set<GroupId> in_transaction_;
};

// True if the node compresses this topic's batches.
bool IsCompressedByNode(const Services& services, std::string_view name) {
  const auto view = services.node.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(name);
  return topic != nullptr && broker::BatchRulesOf(topic->settings).codec.has_value();
}

// True if validating the batches would block the event loop for too long.
bool NeedsWorker(const Services& services, const ProduceRequest& request) {
  constexpr size_t kCodecAt = 22;
  constexpr char kCodecBits = 7;

  size_t plain_bytes = 0;
  size_t compressed_bytes = 0;
  for (const ProduceRequest::Topic& topic : request.topics) {
    for (const ProduceRequest::Partition& partition : topic.partitions) {
      const std::string_view records = partition.records ? partition.records->view : "";
      const bool compressed = records.size() > kCodecAt && (records[kCodecAt] & kCodecBits) != 0;
      if (compressed) {
        compressed_bytes += records.size();
      } else {
        plain_bytes += records.size();
      }
    }
  }

  if (plain_bytes > kMaxPlainBytesOnLoop || compressed_bytes > kMaxPackedBytesOnLoop) return true;
  return plain_bytes > kMaxPackedBytesOnLoop &&
         std::ranges::any_of(request.topics, [&](const ProduceRequest::Topic& topic) {
           return IsCompressedByNode(services, topic.name);
         });
}

// The coordinator request that must succeed before transactional batches are stored. Omits the
// partitions that will be rejected anyway.
transactions::Request VerificationOf(const Services& services, const Call& call,
                                     const ProduceRequest& request) {
  const bool adds = call.header().version >= kFirstVersionThatAdds;
  transactions::Request verify{
      .operation = adds ? transactions::Operation::kAdd : transactions::Operation::kVerify,
      .id = std::string(*request.transaction)};

  const auto view = services.node.metadata();
  for (const ProduceRequest::Topic& topic : request.topics) {
    const cluster::Topic* const known = view->metadata.FindTopic(topic.name);
    const bool is_writable = known != nullptr && call.May(topic.name) &&
                             groups::CheckMayWrite(services.node, topic.name).ok();
    if (!is_writable) continue;

    for (const ProduceRequest::Partition& partition : topic.partitions) {
      const auto number = static_cast<size_t>(partition.partition);
      const auto producer =
          kafka::TransactionalProducerOf(partition.records ? partition.records->view : "");
      if (!producer || number >= known->partitions.size()) continue;
      verify.producer = {producer->id, producer->epoch};
      verify.partitions.push_back(known->group(number));
    }
  }
  return verify;
}

// Later requests wait until this one's batches reach their partitions, which preserves their order.
// The timeout starts no earlier, because its response would release them.
void RunInOrder(const Services& services, const CallPtr& call,
                const std::shared_ptr<ProduceTask>& task, bool needs_worker) {
  if (!needs_worker) {
    task->StartTimeout();
    task->Run();
    return call->AllowNext();
  }

  call->HoldNext();
  const bool queued = services.workers.Submit([call, task] {
    task->Run();
    call->loop().Post([call, task] {
      task->StartTimeout();
      call->AllowNext();
    });
  });

  if (queued) return;
  call->AllowNext();
  task->RefuseAll(ErrorCode::kRequestTimedOut, "the node is overloaded; try again");
}

void VerifyAndRun(const Services& services, const CallPtr& call,
                  const std::shared_ptr<ProduceTask>& task, const transactions::Request& verify,
                  bool needs_worker) {
  if (const int64_t number = call->verified().Find(verify); number != 0) {
    task->SetTransaction(verify, number);
    return RunInOrder(services, call, task, needs_worker);
  }

  call->HoldNext();
  services.transactions.Ask(
      verify, env::On(call->loop(), [&services, call, task, verify,
                                     needs_worker](const transactions::Answer& answer) {
        if (answer.error == ErrorCode::kNone) {
          if (verify.operation == transactions::Operation::kAdd) {
            call->verified().Add(verify, answer.number);
          }
          task->SetTransaction(verify, answer.number);
          return RunInOrder(services, call, task, needs_worker);
        }

        // Later batches get an error that the client retries.
        for (const GroupId partition : verify.partitions) {
          call->refused().StopForwarding(partition, services.clock.MonotonicNs());
        }
        task->RefuseAll(TransactionErrorFor(*call, answer.error),
                        "the transaction coordinator has not confirmed these partitions");
        call->AllowNext();
      }));
}

void RunWhenReady(const Services& services, const CallPtr& call,
                  const std::shared_ptr<ProduceTask>& task,
                  const std::optional<transactions::Request>& verify, bool needs_worker) {
  if (!operations::IsReadyToAppend(services.node) && !call->abandoned()) {
    call->HoldNext();
    call->loop().PostAfter(kNodeStartPollNs, [=, &services] {
      RunWhenReady(services, call, task, verify, needs_worker);
    });
  } else if (!verify || verify->partitions.empty()) {
    RunInOrder(services, call, task, needs_worker);
  } else {
    VerifyAndRun(services, call, task, *verify, needs_worker);
  }
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::ProduceRequest request) {
  std::shared_ptr<const TopicNames> names;
  if (call->header().version >= kFirstProduceWithTopicIds) {
    names = services.topic_ids.Names();
    for (ProduceRequest::Topic& topic : request.topics) topic.name = names->Find(topic.topic_id);
  }

  const bool may_transact =
      !request.transaction || call->Permits(operations::kTransact, *request.transaction);
  std::optional<transactions::Request> verify;
  if (request.transaction && may_transact) verify = VerificationOf(services, *call, request);

  const int16_t acks = request.acks;
  const bool needs_worker = NeedsWorker(services, request);
  const auto task =
      std::make_shared<ProduceTask>(services, call, std::move(request), std::move(names));

  if (!may_transact) {
    return task->RefuseAll(ErrorCode::kTransactionNotPermitted,
                           "no permission to produce with this transactional id");
  }

  // acks=1 behaves like acks=all: the leader always waits for a quorum.
  if (acks < -1 || acks > 1) {
    return task->RefuseAll(ErrorCode::kInvalidRequiredAcks, "acks must be 0, 1 or all");
  }
  RunWhenReady(services, call, task, verify, needs_worker);
}

}  // namespace cairn::kafka_rpc
