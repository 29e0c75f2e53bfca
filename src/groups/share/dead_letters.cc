#include "groups/share/dead_letters.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/topic_config_table.h"
#include "cluster/node/node.h"
#include "cluster/plan/share_settings.h"
#include "groups/share/job_reader.h"

namespace cairn::groups {
namespace {

constexpr size_t kLetterBatchBytes = 512 << 10;

std::string_view FailureText(JobFailure failure) {
  if (failure == JobFailure::kRejected) return "rejected by a worker";
  if (failure == JobFailure::kExhausted) return "reached the delivery limit";
  return "cairn-deliver-at is more than 30 days ahead";
}

// Belongs to the reader's executor.
class LetterWriter : public std::enable_shared_from_this<LetterWriter> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<int64_t>)>;

  LetterWriter(DeadLetters letters, Done done)
      : letters_(std::move(letters)), done_(std::move(done)) {}

  absl::Status Prepare(cluster::Node& node, env::Executor& executor) {
    const auto view = node.metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(letters_.topic);
    CAIRN_RETURN_IF_ERROR(CheckTakesDeadLetters(topic));
    const auto number = static_cast<size_t>(letters_.source.partition) % topic->partitions.size();
    target_ = node.OpenPartition(topic->group(number));
    max_bytes_ = static_cast<size_t>(
        std::min(topic->settings.max_record_bytes, topic->settings.max_batch_bytes));
    CAIRN_ASSIGN_OR_RETURN(
        auto log, OpenSharePartition(node, letters_.source, broker::Isolation::kCommitted));
    reader_ = std::make_shared<JobReader>(std::move(log), node.response_memory(), executor,
                                          JobReader::Options());
    const cluster::Topic* const source = view->metadata.FindTopic(letters_.source.topic);
    is_compacted_ = source != nullptr && broker::MayLackRecords(source->settings);
    now_ms_ = node.clock().WallMs();
    return absl::OkStatus();
  }

  void Continue(const absl::Status& status) {
    if (!status.ok()) return batch_.empty() ? done_(status) : Append();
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
    const std::array numbers = {base::StrCat(letters_.source.partition), base::StrCat(next_),
                                base::StrCat(range.deliveries)};
    log::RecordView letter{.headers = {{letter_header::kTopic, letters_.source.topic},
                                       {letter_header::kPartition, numbers[0]},
                                       {letter_header::kOffset, numbers[1]},
                                       {letter_header::kGroup, letters_.group},
                                       {letter_header::kDeliveries, numbers[2]},
                                       {letter_header::kMessage, FailureText(range.failure)}}};
    if (range.error != nullptr) letter.headers.push_back({letter_header::kReason, *range.error});
    if (letters_.copies && found.batch != nullptr) {
      CAIRN_ASSIGN_OR_RETURN(log::RecordView copy, found.batch->Parse(found.index));
      copy.headers.insert(copy.headers.end(), letter.headers.begin(), letter.headers.end());
      if (LetterBytes(copy) <= max_bytes_ &&
          copy.headers.size() <= log::BatchLimits().max_headers_per_record) {
        letter = std::move(copy);
      }
    }
    letter.timestamp_ms = now_ms_;
    const size_t bytes = batch_.size_bytes() + LetterBytes(letter);
    if (!batch_.empty() && bytes > std::min(max_bytes_, kLetterBatchBytes)) return false;
    batch_.Add(letter);
    return true;
  }

  void Append() {
    if (batch_.empty()) return done_(next_);
    log::Batch batch = batch_.Take();
    batch.is_copy = true;  // a job may have failed because it matches no schema
    target_->Produce(std::move(batch), std::nullopt,
                     [end = next_, then = std::move(done_)](
                         const absl::StatusOr<broker::ProduceResult>& result) mutable {
                       result.ok() ? then(end) : then(result.status());
                     });
  }

  const DeadLetters letters_;
  Done done_;
  std::shared_ptr<broker::Partition> target_;
  std::shared_ptr<JobReader> reader_;
  size_t max_bytes_ = 0;  // of a letter
  bool is_compacted_ = false;
  int64_t now_ms_ = 0;
  log::BatchBuilder batch_;
  int64_t next_ = 0;  // the failed offsets below it are in the batch
};

}  // namespace

absl::Status CheckTakesDeadLetters(const cluster::Topic* topic) {
  if (topic == nullptr) return absl::FailedPreconditionError("the topic does not exist");
  const auto enabled = topic->settings.kept.find(std::string(cluster::kAcceptsDeadLetters));
  if (enabled == topic->settings.kept.end() || !broker::IsTrue(enabled->second)) {
    return absl::FailedPreconditionError(
        base::StrCat("the topic needs the config ", cluster::kAcceptsDeadLetters, "=true"));
  }
  if (broker::IsCompacted(topic->settings)) {
    return absl::FailedPreconditionError("the topic is compacted");
  }
  return absl::OkStatus();
}

size_t LetterBytes(const log::RecordView& letter) {
  size_t bytes =
      log::MaxEncodedRecordSize(letter.key.value_or("").size(), letter.value.value_or("").size());
  for (const log::HeaderView& header : letter.headers) bytes += log::EncodedHeaderSize(header);
  return bytes;
}

std::optional<OpenedLetter> OpenLetter(log::RecordView record) {
  // The job's own headers may have the same names.
  const auto last =
      std::find_if(record.headers.rbegin(), record.headers.rend(),
                   [](const log::HeaderView& one) { return one.name == letter_header::kTopic; });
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
  if (!absl::SimpleAtoi(text(letter_header::kPartition), &letter.partition) ||
      !absl::SimpleAtoi(text(letter_header::kOffset), &letter.offset))
    return std::nullopt;
  if (const std::string error = text(letter_header::kReason); !error.empty())
    letter.reason += ": " + error;
  record.headers.erase(first, record.headers.end());
  letter.job = std::move(record);
  return letter;
}

void WriteDeadLetters(cluster::Node& node, env::Executor& reader, DeadLetters letters,
                      absl::AnyInvocable<void(absl::StatusOr<int64_t> end)> done) {
  const auto writer = std::make_shared<LetterWriter>(std::move(letters), std::move(done));
  reader.Post([writer, status = writer->Prepare(node, reader)] { writer->Continue(status); });
}

}  // namespace cairn::groups
