#include "rpc/admin/last_records.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/last_records.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/records.h"
#include "rpc/limits.h"

namespace cairn::rpc {
namespace {

// Most searches end within their first read, so reads begin small and grow.
constexpr size_t kFirstCountingBytes = 16 << 10;

absl::Status AddReadable(const log::Entry& entry, base::LastRecordsSearch& search) {
  const log::EntryHeader& header = entry.header;
  if (header.is_transaction_gap() || header.records_left() == 0) return absl::OkStatus();
  if (header.removed == 0) {
    search.Add(header.base_offset.value(), header.end_offset().value());
    return absl::OkStatus();
  }

  std::string scratch;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view section, log::UncompressedRecords(entry, scratch));
  log::RecordsReader reader(section, header.base_timestamp_ms);
  log::RecordView record;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) return absl::OkStatus();
    const uint64_t offset = header.base_offset.value() + reader.offset_delta();
    search.Add(offset, offset + 1);
  }
}

// Searches one partition after the other. It has one step under way, which keeps it alive.
class RecordCounter : public std::enable_shared_from_this<RecordCounter> {
 public:
  RecordCounter(const ServiceContext& context, const CallReport& report,
                std::vector<groups::FindOffsetsCall::Place> places, uint64_t count,
                groups::GroupClient::OffsetsDone done)
      : context_(context),
        readers_(report.readers()),
        places_(std::move(places)),
        count_(count),
        deadline_ns_(report.DeadlineNs(kMaxCountingNs)),
        done_(std::move(done)) {}

  void Start() {
    context_.groups.FindOffsets(
        places_, -1, [self = shared_from_this()](absl::StatusOr<std::vector<Found>> found) {
          if (!found.ok()) return self->done_(found.status());
          self->found_ = *std::move(found);
          self->NextPartition();
        });
  }

 private:
  using Found = groups::FoundOffset;

  void NextPartition() {
    for (; index_ < found_.size(); ++index_) {
      Found& found = found_[index_];
      if (count_ == 0) {
        found.offset = found.end;
        continue;
      }
      search_.emplace(count_, static_cast<uint64_t>(found.log_start),
                      static_cast<uint64_t>(found.last_stable.value_or(found.end)));
      if (!search_->result()) return OpenPartition();
      found.offset = found.log_start;
    }
    done_(std::move(found_));
  }

  void OpenPartition() {
    const groups::FindOffsetsCall::Place& place = places_[index_];
    auto partition = context_.broker.FindPartition(place.topic, PartitionId(place.partition),
                                                   broker::Isolation::kCommitted);
    if (!partition.ok()) return done_(partition.status());
    partition_ = *std::move(partition);
    read_bytes_ = kFirstCountingBytes;
    Read(Offset(search_->window_first()));
  }

  // The leader has committed the window, so a wait for its records ends.
  void Read(Offset from) {
    partition_->Read(
        broker::LogPlace::At(from), read_bytes_,
        {.at_end = broker::ReadUntil::AtEnd::kWait, .gaps = broker::ReadUntil::Gaps::kEmptyBatches},
        readers_, [self = shared_from_this()](absl::StatusOr<broker::FetchResult> read) {
          const absl::Status status = read.ok() ? self->Count(*read) : read.status();
          if (!status.ok()) return self->done_(status);
          self->Continue(read->entries.empty() ? read->from
                                               : read->entries.back().header.end_offset());
        });
  }

  absl::Status Count(const broker::FetchResult& read) {
    if (context_.clock.MonotonicNs() > deadline_ns_) {
      return absl::DeadlineExceededError(base::StrCat(
          "counting the last ", count_,
          " records took too long; raise the timeout, or specify an offset or a time"));
    }
    for (const log::Entry& entry : read.entries)
      CAIRN_RETURN_IF_ERROR(AddReadable(entry, *search_));
    return absl::OkStatus();
  }

  void Continue(Offset next) {
    if (next.value() >= search_->window_end()) {
      search_->EndWindow();
      next = Offset(search_->window_first());
    }
    if (const std::optional<uint64_t> first = search_->result()) {
      found_[index_].offset = static_cast<int64_t>(*first);
      ++index_;
      return NextPartition();
    }
    read_bytes_ = std::min(2 * read_bytes_, kDefaultResponseBytes);
    Read(next);
  }

  const ServiceContext& context_;
  env::UserWorkers readers_;
  const std::vector<groups::FindOffsetsCall::Place> places_;
  const uint64_t count_;
  const int64_t deadline_ns_;
  groups::GroupClient::OffsetsDone done_;

  std::vector<Found> found_;
  size_t index_ = 0;  // of the partition that is being searched
  std::shared_ptr<broker::Partition> partition_;
  std::optional<base::LastRecordsSearch> search_;
  size_t read_bytes_ = 0;
};

}  // namespace

void FindLastRecords(const ServiceContext& context, const CallReport& report,
                     const std::vector<groups::FindOffsetsCall::Place>& places, uint64_t count,
                     groups::GroupClient::OffsetsDone done) {
  std::make_shared<RecordCounter>(context, report, places, count, std::move(done))->Start();
}

}  // namespace cairn::rpc
