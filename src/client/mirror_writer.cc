#include "client/mirror_writer.h"

#include <chrono>
#include <deque>
#include <iterator>
#include <utility>

#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "client/open_calls.h"
#include "client/produce_stream.h"
#include "log/v1/log.pb.h"

namespace cairn::client {

class MirrorWriter::NodeStream final : private ProduceStream::Handler {
 public:
  NodeStream(const Client::Impl& client, const Broker& broker)
      : client_(client), address_(broker.address) {
    const base::MutexLock lock(mutex_);
    stream_ = ProduceStream::Start(broker.channel, *this, open_);
  }
  ~NodeStream() override {
    {
      const base::MutexLock lock(mutex_);
      if (stream_ != nullptr) stream_->Cancel();
    }
    open_->WaitForNone();
  }

  void Append(const std::string& topic_id, Answer sent, log::Batch batch) {
    ProduceStream* stream = nullptr;  // lives until OnWritten
    {
      const base::MutexLock lock(mutex_);
      WaitForFewer(kMaxBatchesInFlight);
      if (stream_ == nullptr) {
        sent.status = closed_by_;
        return answers_.push_back(std::move(sent));
      }
      stream = stream_;
      stream->BeginWrite();
      writing_ = true;
      if (sent_.empty()) last_progress_ = Clock::now();
      sent_.push_back(sent);
      sent_bytes_ += sent.bytes;
    }
    request_.set_topic(sent.topic);
    request_.set_partition(sent.partition);
    request_.set_mirror(topic_id);
    request_.set_expected_offset(sent.offset);
    request_.set_errors_in_band(true);
    logapi::v1::RecordBatch& to = *request_.mutable_batch();
    to.set_record_count(batch.record_count);
    to.set_removed_records(batch.removed);
    to.set_codec(static_cast<logapi::v1::Codec>(batch.codec));
    to.set_base_timestamp_ms(batch.base_timestamp_ms);
    to.set_max_timestamp_ms(batch.max_timestamp_ms);
    to.set_append_time(batch.append_time);
    to.set_records_crc(batch.records_crc ? *batch.records_crc : base::Crc32c(batch.records));
    to.set_records(std::move(batch.records));
    stream->Write(request_);
  }

  void Flush() {
    const base::MutexLock lock(mutex_);
    WaitForFewer(1);
  }

  bool is_closed() const {
    const base::MutexLock lock(mutex_);
    return stream_ == nullptr;
  }

  void MoveAnswersTo(std::vector<Answer>& to) {
    const size_t first = to.size();
    {
      const base::MutexLock lock(mutex_);
      CancelIfStalled();
      std::ranges::move(std::exchange(answers_, {}), std::back_inserter(to));
    }
    for (size_t i = first; i < to.size(); ++i) {
      if (to[i].status.ok() || !IsTransientForStream(to[i].status)) continue;
      if (base::GetErrorInfo(to[i].status)) {
        client_.brokers().Refused(address_, to[i].topic, to[i].partition, to[i].status);
      } else {
        client_.brokers().Failed(address_, to[i].topic, to[i].partition, to[i].status);
      }
    }
  }

 private:
  using Clock = std::chrono::steady_clock;

  // Enough for a disk that syncs many batches at once, and little memory.
  static constexpr size_t kMaxBatchesInFlight = 1024;
  static constexpr size_t kMaxBytesInFlight = 16 << 20;
  static constexpr auto kStallCheckInterval = std::chrono::milliseconds(100);

  // Returns when the stream can take a request and has fewer than `batches`, or has closed.
  void WaitForFewer(size_t batches) CAIRN_REQUIRES(mutex_) {
    while (stream_ != nullptr &&
           (broken_ || writing_ || sent_.size() >= batches || sent_bytes_ >= kMaxBytesInFlight)) {
      CancelIfStalled();
      changed_.WaitFor(mutex_, kStallCheckInterval);
    }
  }

  void CancelIfStalled() CAIRN_REQUIRES(mutex_) {
    const auto timeout = std::chrono::milliseconds(client_.options().timeout_ms);
    if (stream_ == nullptr || sent_.empty() || Clock::now() - last_progress_ < timeout) return;
    closed_by_ = absl::UnavailableError(
        base::StrCat(address_, " has stored nothing for ", timeout.count(), " ms"));
    stream_->Cancel();
  }

  void OnWritten(bool /*ok*/) override {
    const base::MutexLock lock(mutex_);
    writing_ = false;
    changed_.NotifyAll();
  }

  void OnResponse(const logapi::v1::ProduceResponse& response) override {
    const base::MutexLock lock(mutex_);
    if (sent_.empty()) return stream_->Cancel();
    Answer& answer = answers_.emplace_back(std::move(sent_.front()));
    sent_.pop_front();
    sent_bytes_ -= answer.bytes;
    if (response.has_error()) {
      const logapi::v1::Error& error = response.error();
      answer.status =
          base::MakeError(static_cast<absl::StatusCode>(error.code()), error.message(),
                          error.reason(), {error.metadata().begin(), error.metadata().end()});
    }
    last_progress_ = Clock::now();
    changed_.NotifyAll();
  }

  void OnBroken() override {
    const base::MutexLock lock(mutex_);
    broken_ = true;
  }

  void OnClosed(absl::Status status) override {
    if (status.ok()) status = absl::UnavailableError(base::StrCat(address_, " closed the stream"));
    const base::MutexLock lock(mutex_);
    stream_ = nullptr;
    if (closed_by_.ok()) closed_by_ = client_.Translate(std::move(status));
    for (Answer& answer : std::exchange(sent_, {})) {
      answer.status = closed_by_;
      answers_.push_back(std::move(answer));
    }
    changed_.NotifyAll();
  }

  const Client::Impl& client_;
  const std::string address_;
  const std::shared_ptr<OpenCalls> open_ = std::make_shared<OpenCalls>();
  logapi::v1::ProduceRequest request_;  // unchanged while it is written

  mutable base::Mutex mutex_;
  base::CondVar changed_;
  ProduceStream* stream_ CAIRN_GUARDED_BY(mutex_) = nullptr;  // null: it has closed
  bool writing_ CAIRN_GUARDED_BY(mutex_) = false;
  bool broken_ CAIRN_GUARDED_BY(mutex_) = false;
  absl::Status closed_by_ CAIRN_GUARDED_BY(mutex_);
  std::deque<Answer> sent_ CAIRN_GUARDED_BY(mutex_);
  size_t sent_bytes_ CAIRN_GUARDED_BY(mutex_) = 0;
  Clock::time_point last_progress_ CAIRN_GUARDED_BY(mutex_);
  std::vector<Answer> answers_ CAIRN_GUARDED_BY(mutex_);
};

MirrorWriter::MirrorWriter(const Client::Impl& client) : client_(client) {}
MirrorWriter::~MirrorWriter() = default;

void MirrorWriter::Append(const std::string& topic, const std::string& topic_id, int32_t partition,
                          log::StoredBatch batch) {
  const Broker broker = client_.brokers().Leader(topic, partition);
  std::unique_ptr<NodeStream>& stream = streams_[broker.address];
  if (stream != nullptr && stream->is_closed()) {
    stream->MoveAnswersTo(answers_);
    stream = nullptr;
  }
  if (stream == nullptr) stream = std::make_unique<NodeStream>(client_, broker);
  Answer sent{.topic = topic,
              .partition = partition,
              .offset = batch.base_offset,
              .end_offset = batch.end_offset(),
              .records = batch.batch.record_count - batch.batch.removed,
              .bytes = batch.batch.records.size()};
  stream->Append(topic_id, std::move(sent), std::move(batch.batch));
}

std::vector<MirrorWriter::Answer> MirrorWriter::TakeAnswers() {
  for (const auto& [address, stream] : streams_) stream->MoveAnswersTo(answers_);
  return std::exchange(answers_, {});
}

void MirrorWriter::Flush() {
  for (const auto& [address, stream] : streams_) stream->Flush();
}

}  // namespace cairn::client
