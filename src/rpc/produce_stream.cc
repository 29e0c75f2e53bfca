#include "rpc/produce_stream.h"

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/status_codec.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/outcome.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/trace_context.h"
#include "broker/topic.h"
#include "rpc/append_call.h"
#include "rpc/limits.h"
#include "rpc/produce_codec.h"
#include "rpc/produce_partition.h"
#include "rpc/produce_queue.h"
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
  std::vector<ProduceQueue::Append> appends;
  std::optional<int64_t> pause_ns;
  std::optional<absl::Status> finish;
  bool none() const { return !read && !write && appends.empty() && !pause_ns && !finish; }
};

// The ID of a node's run is random, so its numbers differ from those of other nodes and runs.
uint64_t NewChain(const ServiceContext& context) {
  const auto* run = reinterpret_cast<const char*>(context.node.run().bytes().data());
  return base::LoadLittleEndian<uint64_t>(run) + context.streams.NewNumber();
}

// When a call fails, grpc-js and other libraries drop the responses that the application has not
// read, so it cannot count them.
absl::Status WithAnsweredRequests(const absl::Status& status, uint64_t count) {
  if (status.ok()) return status;
  base::ErrorInfo info = base::GetErrorInfo(status).value_or(base::ErrorInfo());
  info.metadata["answered_requests"] = base::StrCat(count);
  return base::WithErrorInfo(status, info);
}

// Four kinds of event drive the stream: a request was read, an append was answered (on a shard's
// thread), a pause has ended, a response was written. Its ProduceQueue makes the decisions.
class ProduceStream final : public SteppedStream<ProduceStream, ProduceWork,
                                                 StreamCall<ProduceRequest, ProduceResponse>> {
 public:
  ProduceStream(const ServiceContext& context, ServerCall& call)
      : SteppedStream(context.streams, call),
        context_(context),
        report_(context, call),
        queue_(NewChain(context)) {}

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
      requests = queue_.next_sequence();
      responses = queue_.first_sequence();
      queue_.Clear();
      for (const auto& [sequence, span] : spans_) EndRequest(*span, status);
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

  void StartReading() {
    Advance([this]() CAIRN_REQUIRES(mutex_) { may_read_ = true; });
  }

  // Takes the request that was read into request_. Only one read is pending at a time, so its
  // handler owns request_, partition_ and the partition's name.
  void Accept() {
    std::unique_ptr<RequestSpan> span = context_.tracer == nullptr ? nullptr : BeginRequest();
    using Errors = ProduceQueue::Errors;
    const Errors errors = request_.errors_in_band() ? Errors::kInBand : Errors::kEndStream;
    auto request = ReadRequest(span.get());
    ReleaseRequest();

    // A request usually starts here, so that the shard's thread does not have to check it.
    std::optional<ProduceQueue::Append> append;
    {
      base::MutexLock lock(mutex_);
      if (!draining_ && !finished_) {  // otherwise it is never answered
        if (span != nullptr) spans_.emplace(queue_.next_sequence(), std::move(span));
        queue_.Add(std::move(request), errors);
        if (!appending_) append = queue_.TakeAppend();
        if (append) appending_ = true;
      }
    }
    const bool appends = append.has_value();
    if (appends) StartAppend(*append);

    Advance([&]() CAIRN_REQUIRES(mutex_) {
      if (appends) appending_ = false;
      reading_ = false;
    });
  }

  void StartAppend(ProduceQueue::Append& append) {
    broker::Partition& partition = *append.partition;
    partition.Produce(
        std::move(append.input.batch), append.input.expected_offset,
        [self = shared_from_this(), held = std::move(append.partition), sequence = append.sequence](
            ProduceQueue::Result result) { self->OnAnswer(*held, sequence, std::move(result)); });
  }

  // Runs on the shard's thread. One commit answers many requests. Their follow-up work is started
  // once, so that their responses leave in one piece.
  void OnAnswer(broker::Partition& partition, uint64_t sequence, ProduceQueue::Result result) {
    if (absl::IsNotFound(result.status())) partition_gone_.store(true, std::memory_order_release);
    {
      base::MutexLock lock(mutex_);
      if (finished_) return;
      queue_.Answer(sequence, std::move(result));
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

  absl::StatusOr<ProduceQueue::Request> ReadRequest(RequestSpan* span) {
    CAIRN_RETURN_IF_ERROR(FindPartition(span));
    CAIRN_RETURN_IF_ERROR(AuthorizeAppend(context_.node, report_, AppendOf(request_)));
    CAIRN_ASSIGN_OR_RETURN(ProduceInput input,
                           ReadProduceRequest(request_, context_.clock.WallMs()));

    input.batch.sender = sender_;
    if (span != nullptr) {
      span->partition = partition_id_.value();
      span->records = input.batch.record_count;
      input.batch.trace = span->span.context;
    }
    return ProduceQueue::Request{.partition = partition_,
                                 .partition_id = partition_id_,
                                 .partition_key = partition_key_,
                                 .input = std::move(input),
                                 .memory = TakeMessageMemory()};
  }

  // The partition that request_ names. It is looked up again only if it depends on the keys, or
  // when the name changes, the topic was deleted, or the caller's rights may have changed.
  absl::Status FindPartition(const RequestSpan* span) {
    const std::string_view topic = TopicName(request_.topic());
    const bool stale = partition_gone_.exchange(false, std::memory_order_acquire);
    const uint64_t security_version = report_.guard().security_version();
    if (partition_ != nullptr && !stale && topic == topic_ && HasFixedPartition(request_) &&
        PartitionId(request_.partition()) == partition_id_ &&
        security_version == security_version_) {
      return absl::OkStatus();
    }
    if (absl::Status may = report_.Check(span == nullptr ? report_.span() : span->span,
                                         operations::kProduce, {request_.topic()});
        !may.ok()) {
      partition_ = nullptr;
      return may;
    }
    partition_ = nullptr;  // The new version says nothing about the previous topic.
    security_version_ = security_version;
    CAIRN_ASSIGN_OR_RETURN(const PartitionId id, PartitionOf(context_, request_));
    auto found = context_.broker.FindPartition(topic, id);
    if (!found.ok()) return found.status();
    partition_ = *std::move(found);
    topic_ = topic;
    partition_id_ = id;
    partition_key_ = uint64_t{base::Crc32c(topic)} << 32 | static_cast<uint32_t>(id.value());
    report_.SetPartition(topic, id.value());
    return absl::OkStatus();
  }

  void OnPosted() {
    Advance([this]() CAIRN_REQUIRES(mutex_) { advance_posted_ = false; });
  }

  void Perform(ProduceWork& work) override {
    if (work.read) StartRead(&request_);
    if (work.write) StartWrite(response_);
    if (!work.appends.empty()) {
      for (ProduceQueue::Append& append : work.appends) StartAppend(append);
      base::MutexLock lock(mutex_);
      appending_ = false;
      advance_again_ = true;
    }
    if (work.pause_ns) {
      context_.timers.PostAfter(*work.pause_ns, [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->Resume();
      });
    }
    if (work.finish) Finish(*work.finish);
  }

  void Resume() {
    Advance([this]() CAIRN_REQUIRES(mutex_) { queue_.Resume(); });
  }

  ProduceWork NextWork() override CAIRN_REQUIRES(mutex_) {
    ProduceWork work;
    if (finished_) return work;
    if (!writing_) {
      if (broken_) return FinishWith(absl::CancelledError("the client disconnected"));
      work.write = FillResponse();
      writing_ = work.write;
    }
    if (!writing_) {
      const std::optional<absl::Status> end = EndStatus();
      if (end) return FinishWith(WithAnsweredRequests(*end, queue_.first_sequence()));
    }
    if (draining_ || broken_) return work;

    work.pause_ns = queue_.TakePause();
    if (!appending_) {
      while (auto append = queue_.TakeAppend()) work.appends.push_back(*std::move(append));
      appending_ = !work.appends.empty();
    }

    // With appends under way, an answer brings us here again.
    const bool yields = queue_.has_appends_under_way() && context_.IsCrowded();
    if (may_read_ && !reading_ && !reads_done_ && queue_.wants_request() && !yields) {
      reading_ = true;
      work.read = true;
    }
    return work;
  }

  // The status with which the stream ends now, if it does. Requires that no response is ready.
  std::optional<absl::Status> EndStatus() const CAIRN_REQUIRES(mutex_) {
    if (queue_.has_appends_under_way()) return std::nullopt;
    if (absl::Status failure = queue_.failure(); !failure.ok()) return failure;
    if (draining_) {
      const absl::Status stopping =
          base::MakeError(absl::StatusCode::kUnavailable, "the broker is shutting down",
                          base::reason::kShuttingDown);
      return queue_.MayHaveStored() ? base::WithUnknownOutcome(stopping) : stopping;
    }
    if (queue_.empty() && reads_done_ && !reading_) return read_error();
    return std::nullopt;
  }

  ProduceWork FinishWith(absl::Status status) CAIRN_REQUIRES(mutex_) {
    CAIRN_DCHECK(!finished_ && !writing_, "a stream ends once, after its earlier responses");
    finished_ = true;
    final_status_ = status;
    ProduceWork work;
    work.finish = std::move(status);
    return work;
  }

  // Returns false if the first request has no response yet.
  bool FillResponse() CAIRN_REQUIRES(mutex_) {
    const uint64_t sequence = queue_.first_sequence();
    const PartitionId partition = queue_.first_partition();
    const std::optional<ProduceQueue::Result> result = queue_.TakeResponse();
    if (!result) return false;
    if (const auto traced = spans_.extract(sequence))
      EndRequest(*traced.mapped(), result->status());

    response_.Clear();
    if (result->ok()) {
      WriteProduceResponse(**result, partition, response_);
    } else {
      api::ToErrorMessage(result->status(), *response_.mutable_error());
    }
    return true;
  }

  const ServiceContext& context_;
  CallReport report_;
  const base::PoolUser sender_ = report_.pool_user();

  // Owned by the one pending read.
  ProduceRequest request_;
  std::shared_ptr<broker::Partition> partition_;
  std::string topic_;
  PartitionId partition_id_;
  uint64_t partition_key_ = 0;
  uint32_t traced_requests_ = 0;             // as parts of the stream's span
  uint64_t security_version_ = 0;            // the version at which the caller's right was checked
  std::atomic<bool> partition_gone_{false};  // set by an answer, taken by the next request

  ProduceResponse response_;  // of the one pending write

  ProduceQueue queue_ CAIRN_GUARDED_BY(mutex_);
  std::map<uint64_t, std::unique_ptr<RequestSpan>> spans_ CAIRN_GUARDED_BY(mutex_);  // by sequence
  bool appending_ CAIRN_GUARDED_BY(mutex_) = false;  // one thread at a time, to keep the order
  bool reading_ CAIRN_GUARDED_BY(mutex_) =
      false;  // a read is pending, or its request being accepted
  bool may_read_ CAIRN_GUARDED_BY(mutex_) = false;  // the node is ready to append
  bool reads_done_ CAIRN_GUARDED_BY(mutex_) = false;
  bool advance_posted_ CAIRN_GUARDED_BY(mutex_) = false;
};

}  // namespace

void StartProduceStream(const ServiceContext& context, ServerCall& call) {
  std::make_shared<ProduceStream>(context, call)->Start();  // keeps itself alive until OnDone
}

}  // namespace cairn::rpc
