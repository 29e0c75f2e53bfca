#include "rpc/consume_call.h"

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "base/error_info.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/consume_start.h"
#include "rpc/limits.h"
#include "rpc/message_codec.h"
#include "rpc/response_builder.h"

namespace cairn::rpc {
namespace {

// The handle of a read, which one thread sets and another may use. Thread-safe.
class Cancellation {
 public:
  void Set(broker::Reading reading) {
    const base::MutexLock lock(mutex_);
    reading_ = std::move(reading);
  }
  void Cancel() {
    broker::Reading reading;
    {
      const base::MutexLock lock(mutex_);
      reading = reading_;
    }
    reading.Cancel();
  }

 private:
  base::Mutex mutex_;
  broker::Reading reading_ CAIRN_GUARDED_BY(mutex_);
};

class ConsumeCall final : public CallEvents {
 public:
  ConsumeCall(const ServiceContext& context, ServerCall& call)
      : context_(context), call_(call), report_(context, call), gate_(context.GateFor(call)) {
    call.TellTo(*this);
  }

  void Start(std::string_view request) {
    auto input = ParseConsumeRequest(request);
    if (!input.ok()) return End(input.status());
    report_.SetPartition(input->topic, input->partition.value());
    if (absl::Status may = report_.Check(operations::kConsume, {input->requested_topic});
        !may.ok()) {
      return End(std::move(may));
    }
    auto found = FindPartition(context_.broker, *input);
    if (!found.ok()) return End(found.status());
    input_ = *std::move(input);
    partition_ = *std::move(found);
    input_.stop_at_end = false;  // has no meaning for a unary call
    // One record needs one batch.
    const size_t max_bytes = input_.mode == ConsumeMode::kSingleRecord ? 1 : input_.max_bytes;
    // The call may end, and be deleted, before Read returns.
    const auto cancellation = cancellation_;
    cancellation->Set(
        partition_->Read(PlaceOf(input_), max_bytes,
                         {.end = EndNeededBy(input_),
                          .at_end = broker::ReadUntil::AtEnd::kConfirm,
                          .gaps = input_.gaps,
                          .gate = &gate_},
                         readers_, [this](absl::StatusOr<broker::FetchResult> fetched) {
                           End(fetched.ok() ? Build(*std::move(fetched)) : fetched.status());
                         }));
  }

  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool /*ok*/) override {}
  void OnCancel() override { cancellation_->Cancel(); }
  void OnDone() override {
    report_.Done(status_, 1, status_.ok() ? 1 : 0);
    delete this;
  }

 private:
  absl::Status Build(broker::FetchResult fetched) {
    const Offset from = fetched.from;
    // At the end of the log there is no record to return. The other modes answer without records
    // and tell the end.
    if (fetched.entries.empty() && input_.mode == ConsumeMode::kSingleRecord) {
      return OutOfRange(from, *partition_);
    }
    ResponseBuilder builder(input_, from, std::nullopt);
    builder.Add(std::move(fetched));
    std::deque<Message> responses;
    CAIRN_RETURN_IF_ERROR(builder.Build(responses, 1));
    report_.SetRecords(builder.CountConsumed(*partition_));
    response_ = responses.empty() ? builder.EmptyResponse() : std::move(responses.front());
    const size_t bytes = SizeOf(response_);
    env::HoldUntilSent(response_, gate_.Settle(bytes, builder.TakeMemoryBytes(bytes)));
    return absl::OkStatus();
  }

  void End(absl::Status status) {
    status_ = std::move(status);
    if (status_.ok()) return call_.Answer(std::move(response_));
    call_.Finish(status_);
  }

  const ServiceContext& context_;
  ServerCall& call_;
  CallReport report_;
  env::UserWorkers readers_ = report_.readers();
  ClientReadGate gate_;
  const std::shared_ptr<Cancellation> cancellation_ = std::make_shared<Cancellation>();
  Message response_;
  ConsumeInput input_;
  std::shared_ptr<broker::Partition> partition_;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<ConsumeInput> ParseConsumeRequest(std::string_view message) {
  logapi::v1::ConsumeRequest request;
  CAIRN_RETURN_IF_ERROR(ParseMessage(message, request));
  return ReadConsumeRequest(request);
}

void StartConsume(const ServiceContext& context, ServerCall& call, std::string_view request) {
  (new ConsumeCall(context, call))->Start(request);
}

}  // namespace cairn::rpc
