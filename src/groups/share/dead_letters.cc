#include "groups/share/dead_letters.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "cluster/node/node.h"
#include "cluster/plan/settings/dead_letter_rules.h"
#include "groups/share/job_reader.h"
#include "log/compression.h"

namespace cairn::groups {
namespace {

constexpr size_t kLetterBatchBytes = 512 << 10;

// Belongs to the reader's executor.
class LetterWriter : public std::enable_shared_from_this<LetterWriter> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<WrittenLetters>)>;

  LetterWriter(DeadLetters letters, Done done)
      : letters_(std::move(letters)), done_(std::move(done)) {}

  absl::Status Prepare(cluster::Node& node, env::Executor& executor) {
    const auto view = node.metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(letters_.topic);
    if (topic == nullptr) return absl::FailedPreconditionError("the topic does not exist");
    CAIRN_RETURN_IF_ERROR(cluster::CheckAcceptsDeadLetters(topic->settings));

    const auto number = static_cast<size_t>(letters_.source.partition) % topic->partitions.size();
    target_ = node.OpenPartition(topic->group(number));
    limits_ = JobLimitsOf(*topic);

    CAIRN_ASSIGN_OR_RETURN(
        auto log,
        OpenSharePartition(node, letters_.source, broker::Isolation::kCommitted, ReadsFor::kNode));
    reader_ = std::make_shared<JobReader>(std::move(log), node.response_memory(), executor,
                                          JobReader::Options());

    const cluster::Topic* const source = view->metadata.FindTopic(letters_.source.topic);
    is_compacted_ = source != nullptr && broker::MayLackRecords(source->settings);
    now_ms_ = node.clock().WallMs();
    return absl::OkStatus();
  }

  void Continue(const absl::Status& status) {
    if (!status.ok()) {
      if (batch_.empty()) return done_(status);
      return Append();
    }

    for (const JobRange& range : letters_.failed) {
      for (next_ = std::max(next_, range.first); next_ < range.end; ++next_) {
        const auto found = reader_->Find(next_);
        if (!found.ok()) return done_(found.status());
        if (found->kind == JobReader::Found::Kind::kNotLoaded) {
          return reader_->Load(next_, [self = shared_from_this()](const absl::Status& read) {
            self->Continue(read);
          });
        }

        const absl::StatusOr<bool> added = Add(range, *found);
        if (!added.ok()) return done_(added.status());
        if (!*added) return Append();
      }
    }
    Append();
  }

 private:
  // Returns false if the batch is full.
  absl::StatusOr<bool> Add(const JobRange& range, const JobReader::Found& found) {
    if (found.kind == JobReader::Found::Kind::kNoRecords && !is_compacted_) return true;

    log::RecordView letter;
    const bool copies = letters_.copies && found.batch != nullptr;
    if (copies) {
      CAIRN_ASSIGN_OR_RETURN(letter, found.batch->Parse(found.index));
    }

    const std::array numbers = {base::StrCat(letters_.source.partition), base::StrCat(next_),
                                base::StrCat(range.deliveries), base::StrCat(letter.timestamp_ms)};
    letter.headers.push_back({letter_header::kTopic, letters_.source.topic});
    letter.headers.push_back({letter_header::kPartition, numbers[0]});
    letter.headers.push_back({letter_header::kOffset, numbers[1]});
    letter.headers.push_back({letter_header::kGroup, letters_.group});
    letter.headers.push_back({letter_header::kDeliveries, numbers[2]});
    letter.headers.push_back({letter_header::kMessage, FailureText(range.failure)});
    if (range.error != nullptr) letter.headers.push_back({letter_header::kReason, *range.error});
    if (copies) letter.headers.push_back({letter_header::kTimestamp, numbers[3]});
    if (found.batch == nullptr) letter.headers.push_back({letter_header::kGone, "true"});
    letter.timestamp_ms = now_ms_;

    const auto max_bytes =
        std::min<uint64_t>({limits_.max_record_bytes, limits_.max_batch_bytes, kLetterBatchBytes});
    const bool surely_fits = letter.headers.size() <= limits_.max_headers_per_record &&
                             batch_.size_bytes() + LetterBytes(letter) <= max_bytes;
    if (!surely_fits && !batch_.empty()) return false;
    batch_.Add(letter);
    if (surely_fits) return true;

    // A doubtful letter is written alone, so that it cannot hold up others.
    doubtful_ = next_;
    ++next_;
    return false;
  }

  void Append() {
    if (batch_.empty()) return done_(WrittenLetters{.end = next_});
    absl::StatusOr<log::Batch> batch = BuildJobBatch(batch_, limits_);
    if (!batch.ok() && doubtful_) {
      return done_(WrittenLetters{.end = *doubtful_, .oversize = batch.status()});
    }
    if (!batch.ok()) return done_(batch.status());

    // A copy is not validated: the job may have failed because it matches no schema.
    batch->is_copy = true;
    target_->Produce(*std::move(batch), std::nullopt,
                     [end = next_, then = std::move(done_)](
                         const absl::StatusOr<broker::ProduceResult>& result) mutable {
                       if (!result.ok()) return then(result.status());
                       then(WrittenLetters{.end = end});
                     });
  }

  const DeadLetters letters_;
  Done done_;
  std::shared_ptr<broker::Partition> target_;
  std::shared_ptr<JobReader> reader_;
  log::BatchLimits limits_;  // These are the dead-letter topic's limits.
  bool is_compacted_ = false;
  int64_t now_ms_ = 0;
  log::BatchBuilder batch_;
  std::optional<int64_t> doubtful_;  // The batch has only the letter of this offset.
  int64_t next_ = 0;                 // The failed offsets below it are in the batch.
};

}  // namespace

std::string_view FailureText(JobFailure failure) {
  switch (failure) {
    case JobFailure::kRejected:
      return "rejected by a worker";
    case JobFailure::kExhausted:
      return "reached the delivery limit";
    case JobFailure::kDelayTooLong:
      return "cairn-deliver-at is more than 30 days ahead";
    case JobFailure::kUnreadableTime:
      return "cairn-deliver-at is unreadable: it must be a Unix time in seconds or milliseconds, "
             "or "
             "an RFC 3339 time with its zone";
    case JobFailure::kDueAfterRetention:
      return "cairn-deliver-at is later than the topic's retention.ms keeps the job";
  }
  return "failed";
}

size_t LetterBytes(const log::RecordView& letter) {
  size_t bytes =
      log::MaxEncodedRecordSize(letter.key.value_or("").size(), letter.value.value_or("").size());
  for (const log::HeaderView& header : letter.headers) bytes += log::EncodedHeaderSize(header);
  return bytes;
}

log::BatchLimits JobLimitsOf(const cluster::Topic& topic) {
  return broker::BatchRulesOf(topic.settings).kafka_limits;
}

absl::StatusOr<log::Batch> BuildJobBatch(log::BatchBuilder& jobs, const log::BatchLimits& limits) {
  log::Batch batch = jobs.Take();
  batch.from_kafka = true;
  if (batch.records.size() > limits.max_batch_bytes) {
    CAIRN_ASSIGN_OR_RETURN(batch.records, log::Compress(log::Codec::kZstd, batch.records));
    batch.codec = log::Codec::kZstd;
    batch.records_crc.reset();
  }
  CAIRN_RETURN_IF_ERROR(log::ValidateBatch(batch, limits));
  return batch;
}

std::optional<OpenedLetter> OpenLetter(log::RecordView record) {
  // The job's own headers may have the same names.
  const auto last = std::find_if(
      record.headers.rbegin(), record.headers.rend(),
      [](const log::HeaderView& header) { return header.name == letter_header::kTopic; });
  if (last == record.headers.rend()) return std::nullopt;

  const auto first = std::prev(last.base());
  const auto text = [&](std::string_view name) {
    const auto found = std::ranges::find(first, record.headers.end(), name, &log::HeaderView::name);
    return std::string(found == record.headers.end()
                           ? ""
                           : base::CutText(found->value.value_or(""), kMaxJobErrorBytes));
  };

  OpenedLetter letter{.group = text(letter_header::kGroup),
                      .topic = text(letter_header::kTopic),
                      .reason = text(letter_header::kMessage)};
  const bool has_position = absl::SimpleAtoi(text(letter_header::kPartition), &letter.partition) &&
                            absl::SimpleAtoi(text(letter_header::kOffset), &letter.offset);
  if (!has_position) return std::nullopt;

  if (const std::string error = text(letter_header::kReason); !error.empty()) {
    letter.reason += ": " + error;
  }
  letter.is_gone = !text(letter_header::kGone).empty();
  // Letters of 0.6 have no timestamp.
  letter.has_copy = !text(letter_header::kTimestamp).empty() || record.key || record.value ||
                    first != record.headers.begin();

  record.headers.erase(first, record.headers.end());
  letter.job = std::move(record);
  return letter;
}

void WriteDeadLetters(cluster::Node& node, env::Executor& reader, DeadLetters letters,
                      absl::AnyInvocable<void(absl::StatusOr<WrittenLetters>)> done) {
  const auto writer = std::make_shared<LetterWriter>(std::move(letters), std::move(done));
  reader.Post([writer, status = writer->Prepare(node, reader)] { writer->Continue(status); });
}

}  // namespace cairn::groups
