#include "cairn/producer.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "client/callback.h"
#include "client/partition_sender.h"
#include "client/partitioner.h"
#include "client/sender_table.h"
#include "client/timeouts.h"

namespace cairn {
namespace {

using client::kMinBatchBytes;
using client::PartitionSender;
using client::SenderContext;
using client::SenderTable;
using client::SteadyTime;

// Half of what a broker remembers of a producer (its window of idempotence).
constexpr int kMaxInFlight = 256;
constexpr size_t kMaxBatchBytes = 32 << 20;
constexpr int64_t kMaxTimeMs = 24LL * 3600 * 1000;
// How long closing streams may take before the producer stops waiting for them.
constexpr auto kCloseTimeout = std::chrono::seconds(5);
// How often records that are too large make the producer ask for the topic's limits.
constexpr auto kLimitsAge = std::chrono::milliseconds(200);

absl::Status CheckRange(std::string_view option, int64_t value, int64_t low, int64_t high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat(option, " is ", value, "; expected ", low, " to ", high));
}

absl::Status Check(const ProducerOptions& options) {
  CAIRN_RETURN_IF_ERROR(CheckRange("linger_ms", options.linger_ms, 0, kMaxTimeMs));
  CAIRN_RETURN_IF_ERROR(CheckRange("batch_bytes", static_cast<int64_t>(options.batch_bytes),
                                   kMinBatchBytes, kMaxBatchBytes));
  CAIRN_RETURN_IF_ERROR(CheckRange("max_in_flight", options.max_in_flight, 1, kMaxInFlight));
  CAIRN_RETURN_IF_ERROR(CheckRange("buffer_bytes", static_cast<int64_t>(options.buffer_bytes),
                                   static_cast<int64_t>(options.batch_bytes), int64_t{1} << 40));
  CAIRN_RETURN_IF_ERROR(
      CheckRange("delivery_timeout_ms", options.delivery_timeout_ms, 1, kMaxTimeMs));
  if (options.codec != Codec::kNone && options.codec != Codec::kLz4 &&
      options.codec != Codec::kZstd) {
    return absl::InvalidArgumentError("codec is not one of none, lz4, zstd");
  }
  if (!options.idempotent && options.stop_at_failure) {
    return absl::InvalidArgumentError(
        "stop_at_failure and expected_offset require an idempotent producer: otherwise, batches "
        "after a failed one may be stored");
  }
  return absl::OkStatus();
}

absl::Status NeedsOnePartition(const std::string& topic, int32_t partition_count) {
  return absl::InvalidArgumentError(
      base::StrCat("expected_offset applies to one partition, but topic '", topic, "' has ",
                   partition_count, ": choose one with Partitioning::kFixed"));
}

int64_t NowMs() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

}  // namespace

class Producer::Impl {
 public:
  Impl(std::unique_ptr<SenderContext> context, std::optional<client::ProducerIdentity> identity)
      : context_(std::move(context)),
        table_(*context_, identity),
        buffered_record_bytes_(context_->options.buffer_bytes / 2),
        timer_([this] { RunTimer(); }) {}

  ~Impl() {
    for (PartitionSender* sender : table_.Freeze().senders) {
      sender->Abandon(absl::CancelledError("the producer was destroyed before Flush"), IsClosed());
    }
    context_->budget.Close();
    context_->open_calls->WaitForNone();
    {
      base::MutexLock lock(context_->timer_mutex);
      context_->timer_stops = true;
      context_->timer_alarm.NotifyOne();
    }
    timer_.join();
  }

  absl::Status Produce(const Record& record, SteadyTime deadline, DeliveryCallback done) {
    size_t size = (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
    const size_t payload = size;
    for (const Header& header : record.headers) {
      size += log::EncodedHeaderSize({.name = header.name, .value = header.value});
    }
    const size_t limit_bytes = context_->limits->record_bytes.load(std::memory_order_relaxed);
    if (size > std::min(limit_bytes, buffered_record_bytes_)) [[unlikely]] {
      return TooLarge(size, limit_bytes);
    }
    const size_t encoded_bytes = log::MaxEncodedRecordSize(payload, 0) + (size - payload);
    const int64_t timestamp_ms = record.timestamp_ms != 0 ? record.timestamp_ms : NowMs();
    // It is repeated only after a change of the partition count.
    for (const SenderTable::View* view = &table_.view();; view = &table_.AwaitView()) {
      const int32_t partition = Choose(record, view->partition_count);
      if (partition < 0 || partition >= view->partition_count) [[unlikely]] {
        return base::MakeError(absl::StatusCode::kInvalidArgument,
                               base::StrCat("the partitioner chose partition ", partition, " of ",
                                            view->partition_count),
                               base::reason::kUnknownPartition);
      }
      if (partition != 0 && expects_offsets_in_zero()) [[unlikely]] {
        return NeedsOnePartition(context_->options.topic, view->partition_count);
      }
      CAIRN_ASSIGN_OR_RETURN(
          const bool is_taken,
          view->senders[static_cast<size_t>(partition)]->Produce(
              record, encoded_bytes, timestamp_ms, view->version, deadline, done));
      if (is_taken) return absl::OkStatus();
    }
  }

  absl::Status Flush(int64_t timeout_ms) {
    CAIRN_RETURN_IF_ERROR(CheckMayWait());
    const SteadyTime deadline = client::DeadlineAfter(timeout_ms);
    const std::vector<PartitionSender*>& senders = table_.view().senders;
    std::vector<uint64_t> targets;
    targets.reserve(senders.size());
    for (PartitionSender* sender : senders) targets.push_back(sender->Seal());
    base::MutexLock lock(context_->settled_mutex);
    for (size_t i = 0; i < senders.size();) {
      if (senders[i]->DeliveredBelow(targets[i])) {
        ++i;
      } else if (!WaitUntil(deadline)) {
        return absl::DeadlineExceededError(
            base::StrCat("records are still awaiting acknowledgement after ", timeout_ms, " ms",
                         senders[i]->WhyWaiting()));
      }
    }
    return std::exchange(context_->first_failure, absl::OkStatus());
  }

  absl::Status Close(int64_t timeout_ms) {
    CAIRN_RETURN_IF_ERROR(CheckMayWait());
    const SteadyTime deadline = client::DeadlineAfter(timeout_ms);
    const std::vector<PartitionSender*>& senders = table_.Freeze().senders;
    for (PartitionSender* sender : senders) sender->StopAccepting(IsClosed());
    absl::Status status = Flush(timeout_ms);
    for (PartitionSender* sender : senders) sender->FinishStream();
    WaitForStreams(std::min(deadline, std::chrono::steady_clock::now() + kCloseTimeout));
    for (PartitionSender* sender : senders)
      sender->Abandon(absl::CancelledError("the producer was closed"), IsClosed());
    return status;
  }

  // The timer thread fails what there is, so that callbacks run where they always do.
  void Cancel() {
    context_->cancelled = true;
    context_->budget.Close();
    base::MutexLock lock(context_->timer_mutex);
    context_->timer_called = true;
    context_->timer_alarm.NotifyOne();
  }

  int32_t partition_count() const { return table_.view().partition_count; }

 private:
  static absl::Status IsClosed() { return absl::FailedPreconditionError("the producer is closed"); }

  absl::Status CheckMayWait() const {
    if (client::CallbackContext() != context_.get()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "Flush and Close cannot be called in a callback of their producer, because they wait for "
        "it");
  }

  absl::Status TooLarge(size_t size_bytes, size_t topic_limit_bytes) {
    const std::string& topic = context_->options.topic;
    const size_t limit_bytes = std::min(topic_limit_bytes, buffered_record_bytes_);
    const std::string limiter = size_bytes > topic_limit_bytes
                                    ? base::StrCat("topic '", topic, "'")
                                    : std::string("this producer's buffer_bytes");
    // The topic's limit may have been raised.
    context_->client->impl().brokers().RefreshIfOlder(topic, kLimitsAge);
    return base::MakeError(
        absl::StatusCode::kInvalidArgument,
        base::StrCat("the record has ", size_bytes, " bytes; ", limiter, " accepts at most ",
                     limit_bytes),
        base::reason::kRecordTooLarge,
        {{"limit_bytes", base::StrCat(limit_bytes)}, {"size_bytes", base::StrCat(size_bytes)}});
  }

  // The topic had one partition at the start, and the offsets are those of that partition.
  bool expects_offsets_in_zero() const {
    const ProducerOptions& options = context_->options;
    return options.expected_offset && options.partitioning != Partitioning::kFixed;
  }

  int32_t Choose(const Record& record, int32_t partition_count) {
    const ProducerOptions& options = context_->options;
    if (options.partitioner) {
      const int32_t chosen = client::CallBack(options.partitioner, record, partition_count);
      if (chosen != kDefaultPartition) return chosen;
    }
    if (options.partitioning == Partitioning::kFixed) return options.partition;
    if (options.partitioning == Partitioning::kKeyHash && record.key) {
      return client::PartitionForKey(*record.key, partition_count);
    }
    // It may have been chosen by another count.
    const int32_t sticky = context_->sticky_partition.load(std::memory_order_relaxed);
    return sticky < partition_count && !expects_offsets_in_zero() ? sticky : 0;
  }

  // False when `deadline` has passed.
  bool WaitUntil(SteadyTime deadline) CAIRN_REQUIRES(context_->settled_mutex) {
    if (deadline == SteadyTime::max()) {
      context_->settled.Wait(context_->settled_mutex);
      return true;
    }
    const auto left = deadline - std::chrono::steady_clock::now();
    if (left <= left.zero()) return false;
    context_->settled.WaitFor(context_->settled_mutex, left);
    return true;
  }

  void WaitForStreams(SteadyTime deadline) {
    const std::vector<PartitionSender*>& senders = table_.view().senders;
    base::MutexLock lock(context_->settled_mutex);
    for (size_t i = 0; i < senders.size();) {
      if (senders[i]->StreamClosed()) {
        ++i;
      } else if (!WaitUntil(deadline)) {
        return;
      }
    }
  }

  // Follows the partition count, ends lingering, reconnects, and fails what is overdue.
  void RunTimer() {
    bool abandoned = false;
    while (true) {
      context_->timer_wakes_at = SteadyTime::max();  // who calls from here on is heard below
      const SteadyTime now = std::chrono::steady_clock::now();
      if (context_->cancelled && !std::exchange(abandoned, true)) {
        const absl::Status why = client::CancelledByCaller();
        for (PartitionSender* sender : table_.Freeze().senders) sender->Abandon(why, why);
      }
      SteadyTime next = table_.Follow(now);
      for (PartitionSender* sender : table_.view().senders)
        next = std::min(next, sender->Tick(now));
      base::MutexLock lock(context_->timer_mutex);
      if (!context_->timer_called && !context_->timer_stops) {
        context_->timer_wakes_at = next;
        if (next == SteadyTime::max()) {
          context_->timer_alarm.Wait(context_->timer_mutex);
        } else {
          const auto left = next - std::chrono::steady_clock::now();
          if (left > left.zero()) context_->timer_alarm.WaitFor(context_->timer_mutex, left);
        }
      }
      context_->timer_called = false;
      if (context_->timer_stops) return;
    }
  }

  const std::unique_ptr<SenderContext> context_;
  SenderTable table_;
  const size_t buffered_record_bytes_;  // the largest record for which the buffer has room
  std::thread timer_;
};

absl::StatusOr<std::unique_ptr<Producer>> Producer::Create(std::shared_ptr<Client> client,
                                                           ProducerOptions options) {
  if (options.expected_offset) options.stop_at_failure = true;  // what is behind cannot be stored
  CAIRN_RETURN_IF_ERROR(Check(options));
  CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, Admin(client).DescribeTopic(options.topic));
  if (options.partitioning == Partitioning::kFixed &&
      (options.partition < 0 || options.partition >= topic.partition_count)) {
    return base::MakeError(absl::StatusCode::kNotFound,
                           base::StrCat("topic '", options.topic, "' has partitions 0 to ",
                                        topic.partition_count - 1, ", not ", options.partition),
                           base::reason::kUnknownPartition,
                           {{"partition_count", base::StrCat(topic.partition_count)}});
  }
  if (topic.partition_count < 1) {
    return absl::InternalError("the broker described a topic without partitions");
  }
  const bool is_one = options.partitioning == Partitioning::kFixed || topic.partition_count == 1;
  if (options.expected_offset && !is_one) {
    return NeedsOnePartition(options.topic, topic.partition_count);
  }
  std::optional<client::ProducerIdentity> identity;
  if (options.idempotent) {
    CAIRN_ASSIGN_OR_RETURN(identity, client::AllocateProducerId(client->impl(), options.topic));
  }
  const auto limits = client->impl().brokers().LimitsOf(options.topic);
  const size_t max_record_bytes = limits->record_bytes;
  // One record always fits, whatever the topic allows.
  options.buffer_bytes =
      std::max(options.buffer_bytes, log::MaxEncodedRecordSize(max_record_bytes, 0) * 2);

  auto context = std::make_unique<SenderContext>(std::move(client), std::move(options),
                                                 topic.partition_count, limits);
  return std::unique_ptr<Producer>(
      new Producer(std::make_unique<Impl>(std::move(context), identity)));
}

Producer::Producer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Producer::~Producer() = default;

absl::Status Producer::Produce(const Record& record) {
  return impl_->Produce(record, SteadyTime::max(), nullptr);
}
absl::Status Producer::Produce(const Record& record, DeliveryCallback done) {
  return impl_->Produce(record, SteadyTime::max(), std::move(done));
}
absl::Status Producer::ProduceFor(const Record& record, std::chrono::milliseconds timeout,
                                  DeliveryCallback done) {
  return impl_->Produce(record, client::DeadlineAfter(timeout.count()), std::move(done));
}
void Producer::Cancel() { impl_->Cancel(); }
absl::Status Producer::Flush(int64_t timeout_ms) { return impl_->Flush(timeout_ms); }
absl::Status Producer::Close(int64_t timeout_ms) { return impl_->Close(timeout_ms); }
int32_t Producer::partition_count() const { return impl_->partition_count(); }

}  // namespace cairn
