#include "rpc/produce_stream.h"

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "api/status_codec.h"
#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/trace_context.h"
#include "broker/topic.h"
#include "rpc/append_call.h"
#include "rpc/limits.h"
#include "rpc/produce_codec.h"
#include "rpc/stepped_stream.h"
#include "rpc/stream_call.h"

namespace cairn::rpc {
namespace {

using logapi::v1::ProduceRequest;
using logapi::v1::ProduceResponse;

// The operations that the stream can start.
struct ProduceWork {
  bool read = false;
  bool write = false;
  std::optional<absl::Status> finish;
  bool none() const { return !read && !write && !finish.has_value(); }
};

// Three kinds of event drive the stream: a request was read, an append was answered (on a shard's
// thread), a response was written.
class ProduceStream final : public SteppedStream<ProduceStream, ProduceWork,
                                                 StreamCall<ProduceRequest, ProduceResponse>> {
 public:
  ProduceStream(const ServiceContext& context, ServerCall& call)
      : SteppedStream(context.streams, call), context_(context), report_(context, call) {}

  void Start() {
    report_.Opened();
    Register();
    operations::WhenReadyToAppend(context_.node, context_.timers,
                                  [self = shared_from_this()] { self->StartReading(); });
  }

  void OnReadDone(bool ok) override {
    if (ok) return Accept();
    // The client has ended its requests, or is gone. In the second case a write fails.
    Advance([this]() CAIRN_REQUIRES(mutex_) {
      reading_ = false;
      reads_done_ = true;
    });
  }

  // Each request is checked as it comes.
  void Recheck() override {}

  void OnDone() override {
    absl::Status status;
    uint64_t requests = 0;
    uint64_t responses = 0;
    {
      base::MutexLock lock(mutex_);
      status = final_status_;
      requests = next_sequence_;
      responses = first_sequence_;
    }
    report_.Done(status, requests, responses);
    Deregister();
  }

 private:
  // A request that is traced.
  struct RequestSpan {
    RpcSpan span;
    std::string topic;
    int32_t partition = 0;
    uint32_t records = 0;
  };

  // A request that was accepted and whose response is not being written yet.
  struct Slot {
    bool error_in_band = false;
    size_t bytes = 0;
    std::optional<absl::StatusOr<broker::ProduceResult>> answer;
    std::unique_ptr<RequestSpan> span;  // null: not traced
  };

  void StartReading() {
    Advance([this]() CAIRN_REQUIRES(mutex_) { may_read_ = true; });
  }

  // Takes the request that was read into request_. Only one read is pending at a time, so its
  // handler owns request_, partition_ and the partition's name.
  void Accept() {
    std::unique_ptr<RequestSpan> span = context_.tracer == nullptr ? nullptr : BeginRequest();
    auto input = ReadRequest(span.get());
    Slot slot{.error_in_band = request_.errors_in_band()};
    if (input.ok()) {
      slot.bytes = input->batch.records.size();
      if (span != nullptr) {
        span->records = input->batch.record_count;
        input->batch.trace = span->span.context;
      }
      slot.span = std::move(span);
    } else {
      if (span != nullptr) EndRequest(*span, input.status());
      slot.answer = input.status();
    }
    uint64_t sequence = 0;
    bool accepted = false;
    {
      base::MutexLock lock(mutex_);
      accepted = !draining_ && !finished_ && !failed_;  // otherwise it is never answered
      if (accepted) {
        CAIRN_DCHECK(reading_ && slots_.size() < kMaxInFlightRequests, "a full stream is not read");
        sequence = next_sequence_++;
        bytes_in_flight_ += slot.bytes;
        if (!input.ok() && !slot.error_in_band) failed_ = true;
        slots_.push_back(std::move(slot));
      }
    }
    if (accepted && input.ok()) {
      CAIRN_DCHECK(partition_ != nullptr, "a caller without permission has no partition");
      input->batch.sender = sender_;
      partition_->Produce(std::move(input->batch), input->expected_offset,
                          [self = shared_from_this(), partition = partition_,
                           sequence](absl::StatusOr<broker::ProduceResult> result) {
                            self->OnAnswer(*partition, sequence, std::move(result));
                          });
    }
    Advance([this]() CAIRN_REQUIRES(mutex_) { reading_ = false; });
  }

  // Runs on the shard's thread. One commit answers many requests. Their follow-up work is started
  // once, so that their responses leave in one piece.
  void OnAnswer(broker::Partition& partition, uint64_t sequence,
                absl::StatusOr<broker::ProduceResult> result) {
    {
      base::MutexLock lock(mutex_);
      SetAnswer(sequence, std::move(result));
      if (std::exchange(advance_posted_, true)) return;
    }
    partition.PostBehindAnswers([self = shared_from_this()] { self->OnPosted(); });
  }

  // Begins the span of request_, or returns null if it is not traced. The request may name its own
  // trace, belong to the stream's trace, or begin a new trace. A stream may last for days, so only
  // its first requests belong to its trace.
  std::unique_ptr<RequestSpan> BeginRequest() {
    const RpcSpan& stream = report_.span();
    const auto named = request_.traceparent().empty()
                           ? std::nullopt
                           : base::ParseTraceparent(request_.traceparent());
    RpcSpan span;
    if (named || !stream.caller.valid()) {
      span = BeginSpan(*context_.tracer, named.value_or(base::TraceContext()),
                       context_.clock.MonotonicNs());
    } else if (stream.sampled() && traced_requests_ < kMaxTracedRequests) {
      ++traced_requests_;
      span = BeginPart(*context_.tracer, stream.context, context_.clock.MonotonicNs());
    }
    if (!span.sampled()) return nullptr;
    return std::make_unique<RequestSpan>(RequestSpan{
        .span = span,
        .topic = std::string(TopicName(request_.topic()).substr(0, broker::kMaxTopicNameBytes)),
        .partition = request_.partition()});
  }

  void EndRequest(const RequestSpan& request, const absl::Status& status) {
    auto attributes =
        MessagingAttributes("send", request.topic, request.partition, request.records);
    attributes.push_back({"rpc.system", std::string("grpc")});
    attributes.push_back({"rpc.service", std::string("log.v1.Log")});
    attributes.push_back({"rpc.method", std::string("ProduceStream")});
    attributes.push_back({"rpc.grpc.status_code", int64_t{status.raw_code()}});
    EndSpan(*context_.tracer, request.span, "log.v1.Log/ProduceStream request",
            telemetry::SpanKind::kServer, status, std::move(attributes),
            context_.clock.MonotonicNs());
  }

  absl::StatusOr<ProduceInput> ReadRequest(const RequestSpan* span) {
    if (absl::Status found = FindPartition(span); !found.ok()) return found;
    if (absl::Status may = AuthorizeAppend(context_.node, report_, AppendOf(request_)); !may.ok())
      return may;
    return ReadProduceRequest(request_, context_.clock.WallMs());
  }

  // The partition that request_ names. It is looked up again only when the name changes, the topic
  // was deleted, or the caller's rights may have changed.
  absl::Status FindPartition(const RequestSpan* span) {
    const std::string_view topic = TopicName(request_.topic());
    const PartitionId id(request_.partition());
    const bool stale = partition_gone_.exchange(false, std::memory_order_acquire);
    const uint64_t security_version = report_.guard().security_version();
    if (partition_ != nullptr && !stale && topic == topic_ && id == partition_id_ &&
        security_version == security_version_) {
      return absl::OkStatus();
    }
    if (absl::Status may = report_.Check(span == nullptr ? report_.span() : span->span,
                                         operations::kProduce, {request_.topic()});
        !may.ok()) {
      partition_ = nullptr;
      return may;
    }
    security_version_ = security_version;
    auto found = context_.broker.FindPartition(topic, id);
    if (!found.ok()) return found.status();
    partition_ = *std::move(found);
    topic_ = topic;
    partition_id_ = id;
    report_.SetPartition(topic, id.value());
    return absl::OkStatus();
  }

  void SetAnswer(uint64_t sequence, absl::StatusOr<broker::ProduceResult> result)
      CAIRN_REQUIRES(mutex_) {
    CAIRN_DCHECK(sequence >= first_sequence_ && sequence < next_sequence_,
                 "a request keeps its slot until it is answered");
    Slot& slot = slots_[sequence - first_sequence_];
    CAIRN_DCHECK(!slot.answer.has_value(), "a request has one answer");
    bytes_in_flight_ -= slot.bytes;
    slot.answer = std::move(result);
    if (slot.span != nullptr) EndRequest(*slot.span, slot.answer->status());
    if (slot.answer->ok()) return;
    if (slot.answer->status().code() == absl::StatusCode::kNotFound) {
      partition_gone_.store(true, std::memory_order_release);
    }
    if (!slot.error_in_band) failed_ = true;
  }

  void OnPosted() {
    Advance([this]() CAIRN_REQUIRES(mutex_) { advance_posted_ = false; });
  }

  void Perform(ProduceWork& work) override {
    if (work.read) StartRead(&request_);
    if (work.write) StartWrite(response_);
    if (work.finish.has_value()) Finish(*work.finish);
  }

  ProduceWork NextWork() override CAIRN_REQUIRES(mutex_) {
    ProduceWork work;
    if (finished_) return work;
    CAIRN_DCHECK(first_sequence_ + slots_.size() == next_sequence_,
                 "responses are in request order");
    if (!writing_) {
      if (broken_) return FinishWith(absl::CancelledError("the client disconnected"));
      if (slots_.empty() && draining_) {
        return FinishWith(base::MakeError(absl::StatusCode::kUnavailable,
                                          "the broker is shutting down",
                                          base::reason::kShuttingDown));
      }
      if (slots_.empty() && reads_done_ && !reading_) return FinishWith(absl::OkStatus());
      if (!slots_.empty() && slots_.front().answer.has_value()) {
        const Slot& slot = slots_.front();
        if (!slot.answer->ok() && !slot.error_in_band) return FinishWith(slot.answer->status());
        FillResponse(slot);
        slots_.pop_front();
        ++first_sequence_;
        writing_ = true;
        work.write = true;
      }
    }
    if (may_read_ && !reading_ && !reads_done_ && !draining_ && !failed_ && !broken_ &&
        slots_.size() < kMaxInFlightRequests && bytes_in_flight_ < kMaxInFlightBytes &&
        (slots_.empty() || !context_.IsCrowded())) {  // with slots, an answer brings us here again
      reading_ = true;
      work.read = true;
    }
    return work;
  }

  ProduceWork FinishWith(absl::Status status) CAIRN_REQUIRES(mutex_) {
    CAIRN_DCHECK(!finished_ && !writing_, "a stream ends once, after its earlier responses");
    finished_ = true;
    final_status_ = status;
    ProduceWork work;
    work.finish = std::move(status);
    return work;
  }

  void FillResponse(const Slot& slot) CAIRN_REQUIRES(mutex_) {
    response_.Clear();
    if (slot.answer->ok()) {
      WriteProduceResponse(**slot.answer, response_);
    } else {
      api::ToErrorMessage(slot.answer->status(), *response_.mutable_error());
    }
  }

  const ServiceContext& context_;
  CallReport report_;
  const base::PoolUser sender_ = report_.pool_user();

  // Owned by the one pending read.
  ProduceRequest request_;
  std::shared_ptr<broker::Partition> partition_;
  std::string topic_;
  PartitionId partition_id_;
  uint32_t traced_requests_ = 0;             // as parts of the stream's span
  uint64_t security_version_ = 0;            // the version at which the caller's right was checked
  std::atomic<bool> partition_gone_{false};  // set by an answer, taken by the next request

  ProduceResponse response_;  // of the one pending write

  std::deque<Slot> slots_ CAIRN_GUARDED_BY(mutex_);
  uint64_t first_sequence_ CAIRN_GUARDED_BY(mutex_) = 0;  // of slots_.front()
  uint64_t next_sequence_ CAIRN_GUARDED_BY(mutex_) = 0;
  size_t bytes_in_flight_ CAIRN_GUARDED_BY(mutex_) = 0;
  bool reading_ CAIRN_GUARDED_BY(mutex_) =
      false;  // a read is pending, or its request being accepted
  bool may_read_ CAIRN_GUARDED_BY(mutex_) = false;  // the node is ready to append
  bool reads_done_ CAIRN_GUARDED_BY(mutex_) = false;
  bool failed_ CAIRN_GUARDED_BY(mutex_) =
      false;  // an error that ends the stream waits among the slots
  bool advance_posted_ CAIRN_GUARDED_BY(mutex_) = false;
};

}  // namespace

void StartProduceStream(const ServiceContext& context, ServerCall& call) {
  std::make_shared<ProduceStream>(context, call)->Start();  // keeps itself alive until OnDone
}

}  // namespace cairn::rpc
