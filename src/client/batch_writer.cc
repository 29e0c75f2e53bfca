#include "client/batch_writer.h"

#include <chrono>
#include <utility>

#include "base/strings.h"
#include "log/v1/log.pb.h"

namespace cairn::client {
namespace {

// Under way at a time: enough for a disk that syncs many batches at once, and little memory.
constexpr size_t kMaxSentBatches = 256;
constexpr size_t kMaxSentBytes = 16 << 20;

}  // namespace

BatchWriter::BatchWriter(std::shared_ptr<Client> client, std::string topic, int32_t partition,
                         uint64_t from)
    : client_(std::move(client)),
      topic_(std::move(topic)),
      partition_(partition),
      request_(std::make_unique<logapi::v1::ProduceRequest>()),
      acknowledged_end_(from) {
  const Broker broker = client_->impl().brokers().Leader(topic_, partition_);
  address_ = broker.address;
  const base::MutexLock lock(mutex_);
  stream_ = ProduceStream::Start(broker.channel, *this, open_);
}

BatchWriter::~BatchWriter() {
  {
    const base::MutexLock lock(mutex_);
    if (stream_ != nullptr) stream_->Cancel();
  }
  open_->WaitForNone();
}

bool BatchWriter::IsReached(Goal goal) const {
  if (writing_) return false;
  if (goal == Goal::kAllAcknowledged) return sent_.empty();
  return sent_.empty() || (sent_.size() < kMaxSentBatches && sent_bytes_ < kMaxSentBytes);
}

absl::Status BatchWriter::Await(Goal goal) {
  const auto patience = std::chrono::milliseconds(client_->impl().options().timeout_ms);
  uint64_t seen = acknowledged_end_;
  auto deadline = std::chrono::steady_clock::now() + patience;
  while (stream_ != nullptr && (broken_ || !IsReached(goal))) {
    if (std::exchange(seen, acknowledged_end_) != acknowledged_end_) {
      deadline = std::chrono::steady_clock::now() + patience;
    }
    const auto left = deadline - std::chrono::steady_clock::now();
    if (left <= left.zero()) {
      return absl::DeadlineExceededError(base::StrCat(address_, " has stored nothing for ",
                                                      patience.count() / 1'000, " s in topic '",
                                                      topic_, "', partition ", partition_));
    }
    changed_.WaitFor(mutex_, left);
  }
  return stream_ == nullptr ? status_ : absl::OkStatus();
}

absl::Status BatchWriter::Append(log::Batch batch, uint64_t offset) {
  ProduceStream* stream = nullptr;  // lives until OnWritten
  {
    const base::MutexLock lock(mutex_);
    if (absl::Status status = Await(Goal::kRoom); !status.ok()) return status;
    stream = stream_;
    stream->BeginWrite();
    writing_ = true;
    sent_.push_back({.offset = offset,
                     .end_offset = offset + batch.record_count,
                     .bytes = batch.records.size()});
    sent_bytes_ += batch.records.size();
  }
  request_->set_topic(topic_);
  request_->set_partition(partition_);
  request_->set_expected_offset(offset);
  logapi::v1::RecordBatch& to = *request_->mutable_batch();
  to.set_record_count(batch.record_count);
  to.set_removed_records(batch.removed);
  to.set_codec(static_cast<logapi::v1::Codec>(batch.codec));
  to.set_base_timestamp_ms(batch.base_timestamp_ms);
  to.set_max_timestamp_ms(batch.max_timestamp_ms);
  to.set_append_time(batch.append_time);
  to.set_records_crc(batch.records_crc.value_or(0));
  to.set_records(std::move(batch.records));
  stream->Write(*request_);
  return absl::OkStatus();
}

absl::Status BatchWriter::Flush() {
  const base::MutexLock lock(mutex_);
  return Await(Goal::kAllAcknowledged);
}

uint64_t BatchWriter::acknowledged_end() const {
  const base::MutexLock lock(mutex_);
  return acknowledged_end_;
}

void BatchWriter::OnWritten(bool /*ok*/) {
  const base::MutexLock lock(mutex_);
  writing_ = false;
  changed_.NotifyAll();
}

void BatchWriter::OnResponse(const logapi::v1::ProduceResponse& response) {
  const base::MutexLock lock(mutex_);
  // An answer to nothing, or another place than was asked for: whoever this is, it is not a broker.
  if (sent_.empty() || response.offset() != sent_.front().offset) return stream_->Cancel();
  acknowledged_end_ = sent_.front().end_offset;
  sent_bytes_ -= sent_.front().bytes;
  sent_.pop_front();
  changed_.NotifyAll();
}

void BatchWriter::OnBroken() {
  const base::MutexLock lock(mutex_);
  broken_ = true;
  changed_.NotifyAll();
}

void BatchWriter::OnClosed(absl::Status status) {
  if (status.ok()) status = absl::UnavailableError(base::StrCat(address_, " closed the stream"));
  if (IsTransientForStream(status)) {
    client_->impl().brokers().Failed(address_, topic_, partition_, status);
  }
  status = client_->impl().Translate(std::move(status));
  const base::MutexLock lock(mutex_);
  stream_ = nullptr;
  status_ = std::move(status);
  changed_.NotifyAll();
}

}  // namespace cairn::client
