#include "rpc/consume_stream.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "api/status_codec.h"
#include "base/debug_check.h"
#include "base/error_info.h"
#include "rpc/consume_call.h"
#include "rpc/consume_start.h"
#include "rpc/response_builder.h"
#include "rpc/stepped_stream.h"

namespace cairn::rpc {
namespace {

// Smaller fetches would cost more in reads than they save in memory.
constexpr size_t kLeastFetchBytes = 32 << 10;

// The operations that the stream can start now.
struct ConsumeWork {
  bool write = false;
  bool fetch = false;
  bool send_headers = false;
  std::optional<broker::Reading> cancel_read;
  std::optional<absl::Status> finish;
  bool none() const {
    return !write && !fetch && !send_headers && !cancel_read.has_value() && !finish.has_value();
  }
};

// The stream has at most one write and one fetch under way. A fetch reads from the partition, may
// wait for records, and builds responses on a reader thread. Unless memory is short, the next fetch
// runs while a response is being written, so the stream holds the bytes of two fetches at most.
// While the client's window is closed, nothing runs.
class ConsumeStream final : public SteppedStream<ConsumeStream, ConsumeWork, CallEvents> {
 public:
  ConsumeStream(const ServiceContext& context, ServerCall& call)
      : SteppedStream(context.streams),
        context_(context),
        call_(call),
        report_(context, call),
        gate_(context.GateFor(call)) {
    call.TellTo(*this);
  }

  void Start(std::string_view request) {
    absl::Status opened = Open(request);
    report_.Opened();
    Register();
    Advance([&]() CAIRN_REQUIRES(mutex_) {
      if (!opened.ok()) end_status_ = std::move(opened);
    });
  }

  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}

  void OnWritten(bool ok) override {
    Advance([this, ok]() CAIRN_REQUIRES(mutex_) {
      writing_ = false;
      if (!ok) broken_ = true;
      if (position_ != nullptr && outgoing_end_.has_value()) position_->Set(*outgoing_end_);
    });
  }

  // Responses that are being sent were allowed when they were read.
  void Recheck() override {
    absl::Status may = report_.Check(operations::kConsume, {input_.requested_topic});
    if (may.ok()) return;
    Advance([&]() CAIRN_REQUIRES(mutex_) { denied_ = std::move(may); });
  }

  void OnDone() override {
    absl::Status status;
    uint64_t responses = 0;
    {
      base::MutexLock lock(mutex_);
      status = final_status_;
      responses = responses_;
      position_.reset();
    }
    report_.SetRecords(records_);
    report_.Done(status, 1, responses);
    Deregister();
  }

 private:
  struct Response {
    Message message;
    // Set in the last response of a fetch: the offset after it. A fetch counts as sent only when
    // all its responses are, so a client that reads nothing shows as lagging.
    std::optional<Offset> end;
    std::shared_ptr<void> memory = nullptr;  // of the whole fetch; likewise
  };

  absl::Status Open(std::string_view request) {
    auto input = ParseConsumeRequest(request);
    if (!input.ok()) return input.status();
    input_ = *std::move(input);
    report_.SetPartition(input_.topic, input_.partition.value());
    if (absl::Status may = Check(); !may.ok()) return may;
    auto partition = FindPartition(context_.broker, input_);
    if (!partition.ok()) return partition.status();
    partition_ = *std::move(partition);
    return absl::OkStatus();
  }

  absl::Status Check() {
    security_version_ = report_.guard().security_version();
    return report_.Check(operations::kConsume, {input_.requested_topic});
  }

  // The first fetch only finds the start of the stream. A fetch with entries left from the previous
  // one does the same, only to get onto a reader thread.
  broker::Reading Fetch() {
    CAIRN_DCHECK(partition_ != nullptr, "only a permitted caller reads");
    auto done = [self = shared_from_this()](absl::StatusOr<broker::FetchResult> fetched) {
      self->OnFetched(std::move(fetched));
    };
    if (!builder_.has_value()) {
      return partition_->Read(PlaceOf(input_), 0, {.end = EndNeededBy(input_)}, readers_,
                              std::move(done));
    }
    using AtEnd = broker::ReadUntil::AtEnd;
    // Compaction may have removed all records before `end_`, and only an answer shows that.
    const AtEnd at_end = end_.has_value() && !was_empty_ ? AtEnd::kAnswer : AtEnd::kWait;
    return partition_->Read(broker::LogPlace::At(next_fetch_), builder_->empty() ? FetchBytes() : 0,
                            {.at_end = at_end,
                             .on_wait = [self = shared_from_this()] { self->OnWait(); },
                             .gaps = input_.gaps,
                             .gate = &gate_},
                            readers_, std::move(done));
  }

  // Tells the client that its position is fixed, although there is nothing to send yet.
  void OnWait() {
    Advance([&]() CAIRN_REQUIRES(mutex_) { waited_ = true; });
  }

  void OnFetched(absl::StatusOr<broker::FetchResult> fetched) {
    std::deque<Message> built;
    absl::Status status = fetched.status();
    if (status.ok() && report_.guard().security_version() != security_version_) status = Check();
    if (status.ok()) {
      status = builder_.has_value() ? Build(*std::move(fetched), built) : Begin(*fetched);
    }
    size_t bytes = 0;
    for (const Message& response : built) bytes += SizeOf(response);
    auto memory = gate_.Settle(bytes, built.empty() ? 0 : builder_->TakeMemoryBytes(bytes));
    Advance([&]() CAIRN_REQUIRES(mutex_) {
      CAIRN_DCHECK(fetching_, "a fetch is answered once");
      CAIRN_DCHECK(ready_.empty(), "a stream holds the bytes of two fetches at most");
      fetching_ = false;
      for (Message& response : built) ready_.push_back({std::move(response), {}});
      if (!built.empty()) ready_.back().memory = std::move(memory);
      if (!input_.stop_at_end && builder_.has_value() && !finished_) {
        if (position_ == nullptr) {
          position_ = context_.positions.Follow(input_.topic, input_.partition, partition_, start_);
        }
        if (!built.empty()) ready_.back().end = builder_->position();
      }
      if (!status.ok() || (end_.has_value() && next_fetch_ >= *end_ && builder_->empty())) {
        end_status_ = std::move(status);
      }
    });
  }

  absl::Status Begin(const broker::FetchResult& place) {
    start_ = next_fetch_ = place.from;
    // An offset within an open transaction is in the log, too.
    const Offset log_end = std::max(place.high_watermark, partition_->ends().high_watermark);
    if ((input_.refuse_beyond_end || input_.stop_at_end) && start_ > log_end) {
      return OutOfRange(start_, *partition_);
    }
    if (input_.stop_at_end) end_ = place.high_watermark;
    builder_.emplace(input_, start_, end_);
    return absl::OkStatus();
  }

  absl::Status Build(broker::FetchResult fetched, std::deque<Message>& built) {
    if (builder_->empty()) {
      was_empty_ = fetched.entries.empty();
      next_fetch_ = was_empty_ ? fetched.from : fetched.entries.back().header.end_offset();
      builder_->Add(std::move(fetched));
    }
    if (builder_->empty()) return absl::OkStatus();
    absl::Status status = builder_->Build(built);
    records_ += builder_->CountConsumed(*partition_);
    return status;
  }

  void Perform(ConsumeWork& work) override {
    if (work.cancel_read.has_value()) work.cancel_read->Cancel();
    if (work.write) call_.Write(std::move(outgoing_));
    if (work.send_headers) call_.SendHeaders();
    if (work.fetch) {
      broker::Reading reading = Fetch();
      base::MutexLock lock(mutex_);
      reading_ = std::move(reading);
      advance_again_ = true;  // the stream may have ended before it could cancel the read
    }
    if (work.finish.has_value()) call_.Finish(*work.finish);
  }

  ConsumeWork NextWork() override CAIRN_REQUIRES(mutex_) {
    ConsumeWork work;
    if (finished_ || broken_ || draining_ || !denied_.ok()) {
      work.cancel_read = std::exchange(reading_, std::nullopt);
      if (!finished_ && !writing_) FinishEarly(work);
      return work;
    }
    if (!writing_) {
      if (!ready_.empty()) {
        outgoing_ = std::move(ready_.front().message);
        outgoing_end_ = ready_.front().end;
        env::HoldUntilSent(outgoing_, std::move(ready_.front().memory));
        ready_.pop_front();
        writing_ = true;
        ++responses_;
        work.write = true;
        headers_sent_ = true;
      } else if (end_status_.has_value()) {
        FinishWith(*end_status_, work);
        return work;
      }
    }
    if (waited_ && !std::exchange(headers_sent_, true)) work.send_headers = writing_ = true;
    if (ready_.empty() && !end_status_.has_value() && !fetching_ &&
        (!writing_ || !IsMemoryShort())) {
      fetching_ = true;
      work.fetch = true;
      send_room_bytes_ = call_.send_room_bytes();
    }
    return work;
  }

  // Then a stream reads only what its client can take. A slow one would hold the memory, or wait
  // for it, at the cost of the others.
  bool IsMemoryShort() const {
    const base::MemoryPool& memory = context_.node.response_memory();
    return memory.used_bytes() >= memory.limit_bytes() / 2;
  }

  size_t FetchBytes() const {
    if (!IsMemoryShort()) return input_.max_bytes;
    return std::min<size_t>(input_.max_bytes, std::max(send_room_bytes_, kLeastFetchBytes));
  }

  void FinishEarly(ConsumeWork& work) CAIRN_REQUIRES(mutex_) {
    if (broken_) return FinishWith(absl::CancelledError("the client disconnected"), work);
    if (!denied_.ok()) return FinishWith(denied_, work);
    FinishWith(base::MakeError(absl::StatusCode::kUnavailable, "the broker is shutting down",
                               base::reason::kShuttingDown),
               work);
  }

  void FinishWith(absl::Status status, ConsumeWork& work) CAIRN_REQUIRES(mutex_) {
    CAIRN_DCHECK(!finished_ && !writing_, "a stream ends once, after its last write");
    finished_ = true;
    ready_.clear();
    final_status_ = status;
    work.finish = std::move(status);
  }

  const ServiceContext& context_;
  ServerCall& call_;
  CallReport report_;
  env::UserWorkers readers_ = report_.readers();
  ClientReadGate gate_;  // used by the running fetch
  ConsumeInput input_;
  std::atomic<uint64_t> security_version_{0};  // the version of the last permission check
  std::shared_ptr<broker::Partition> partition_;

  // Used by the running fetch.
  std::optional<ResponseBuilder> builder_;
  size_t send_room_bytes_ = 0;
  std::optional<Offset> end_;
  Offset start_;
  Offset next_fetch_;
  bool was_empty_ = false;            // the last fetch brought no records
  std::atomic<uint64_t> records_{0};  // built into responses

  Message outgoing_;  // of the one pending write

  std::deque<Response> ready_ CAIRN_GUARDED_BY(mutex_);
  std::optional<Offset> outgoing_end_ CAIRN_GUARDED_BY(mutex_);
  // Ends the stream once all ready responses are written.
  std::optional<absl::Status> end_status_ CAIRN_GUARDED_BY(mutex_);
  std::optional<broker::Reading> reading_ CAIRN_GUARDED_BY(mutex_);  // of the last fetch
  bool fetching_ CAIRN_GUARDED_BY(mutex_) = false;
  bool waited_ CAIRN_GUARDED_BY(mutex_) = false;  // a fetch had to wait for records
  bool headers_sent_ CAIRN_GUARDED_BY(mutex_) = false;
  std::shared_ptr<ConsumerPositions::Position> position_ CAIRN_GUARDED_BY(mutex_);  // it follows
  absl::Status denied_ CAIRN_GUARDED_BY(mutex_);  // set when the caller has lost its right
  uint64_t responses_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace

void StartConsumeStream(const ServiceContext& context, ServerCall& call, std::string_view request) {
  std::make_shared<ConsumeStream>(context, call)->Start(request);  // keeps itself alive
}

}  // namespace cairn::rpc
