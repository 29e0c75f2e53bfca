#include "console/record_search.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/error_info.h"
#include "base/json_bytes.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "console/records_json.h"
#include "log/records.h"

namespace cairn::console {
namespace {

// The bytes read at a time: from all partitions together, and at most and at least from one.
constexpr size_t kReadBytes = 32 << 20;
constexpr size_t kMostReadBytes = 1 << 20;
constexpr size_t kLeastReadBytes = 64 << 10;

// Makes the search's own thread the worker of one read.
class SearchWorker final : public env::Workers {
 public:
  using Result = absl::StatusOr<broker::FetchResult>;

  bool Submit(Job job) override {
    const base::MutexLock lock(mutex_);
    if (gone_) return false;
    job_ = std::move(job);
    changed_.NotifyOne();
    return true;
  }

  void Finish(Result result) {
    const base::MutexLock lock(mutex_);
    result_ = std::move(result);
    changed_.NotifyOne();
  }

  // Runs the steps of the read until it has a result or the deadline has passed.
  Result Work(const env::Clock& clock, int64_t deadline_ns) {
    while (true) {
      Job job;
      {
        const base::MutexLock lock(mutex_);
        while (!job_ && !result_ && clock.MonotonicNs() < deadline_ns) {
          changed_.WaitFor(mutex_, std::chrono::nanoseconds(deadline_ns - clock.MonotonicNs()));
        }
        if (result_) return *std::move(result_);
        gone_ = !job_;
        if (gone_)
          return absl::DeadlineExceededError("reading its records timed out; search again");
        job = std::exchange(job_, nullptr);
      }
      job();
    }
  }

 private:
  base::Mutex mutex_;
  base::CondVar changed_;
  Job job_ CAIRN_GUARDED_BY(mutex_);  // a read has one step at a time
  std::optional<Result> result_ CAIRN_GUARDED_BY(mutex_);
  bool gone_ CAIRN_GUARDED_BY(mutex_) = false;
};

}  // namespace

absl::StatusOr<broker::FetchResult> RecordSearch::Read(const Place& place, broker::LogPlace where,
                                                       size_t max_bytes,
                                                       broker::ReadUntil until) const {
  const auto worker = std::make_shared<SearchWorker>();  // shared, because the read may end later
  const broker::Reading reading =
      place.partition->Read(where, max_bytes, std::move(until), *worker,
                            [worker, kept = place.partition](SearchWorker::Result read) {
                              worker->Finish(std::move(read));
                            });
  auto result = worker->Work(clock_, deadline_ns_);
  reading.Cancel();
  return result;
}

void RecordSearch::Add(PartitionId number, std::shared_ptr<broker::Partition> partition) {
  places_[number].partition = std::move(partition);
}

// If another node has the records, it must tell where they begin and end.
absl::Status RecordSearch::FindEnds(PartitionId number, Place& place) const {
  auto start = query_.from_ms ? broker::LogPlace::Time(*query_.from_ms) : broker::LogPlace::Start();
  if (const auto earlier = query_.at.find(number); earlier != query_.at.end()) {
    start = broker::LogPlace::At(earlier->second);
  }
  CAIRN_ASSIGN_OR_RETURN(auto found, Read(place, start, 0, {.end = broker::EndIs::kKnown}));
  // The position may come from another node, which was ahead of this one.
  if (found.from > found.high_watermark) {
    CAIRN_ASSIGN_OR_RETURN(found, Read(place, start, 0, {.end = broker::EndIs::kProven}));
  }
  place.next = found.from;
  place.end = found.high_watermark;
  return absl::OkStatus();
}

absl::StatusOr<bool> RecordSearch::Fill(Place& place, size_t bytes) const {
  auto at_end = broker::ReadUntil::AtEnd::kAnswer;
  while (place.at == place.entries.size()) {
    if (place.next >= place.end) return true;
    if (IsLate()) return false;
    // Retention may have removed records meanwhile.
    place.next = std::max(place.next, place.partition->log_start());
    auto fetched = Read(place, broker::LogPlace::At(place.next), bytes, {.at_end = at_end});
    if (absl::IsDeadlineExceeded(fetched.status())) return false;
    CAIRN_RETURN_IF_ERROR(fetched.status());
    place.entries = std::move(fetched->entries);
    place.at = 0;
    place.next = fetched->from;
    at_end = broker::ReadUntil::AtEnd::kWait;  // a lagging replica gets the rest soon
  }
  return true;
}

absl::Status RecordSearch::Scan(PartitionId number, Place& place) {
  const log::Entry& entry = place.entries[place.at];
  const log::EntryHeader& header = entry.header;
  const int64_t from_ms = query_.from_ms.value_or(header.base_timestamp_ms);
  const bool too_old = query_.from_ms && header.max_timestamp_ms < from_ms;
  std::string scratch;
  std::string_view section;
  if (!too_old) {
    CAIRN_ASSIGN_OR_RETURN(section, log::UncompressedRecords(entry, scratch));
  }
  if (too_old || MaySkip(section, header.base_timestamp_ms)) {
    scanned_ += header.end_offset().value() - std::max(place.next, header.base_offset).value();
    place.next = header.end_offset();
    ++place.at;
    return absl::OkStatus();
  }
  log::RecordsReader reader(section, header.base_timestamp_ms);
  log::RecordView record;
  while (found_ < query_.limit) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) {
      place.next = std::max(place.next, header.end_offset());
      ++place.at;
      return absl::OkStatus();
    }
    const Offset offset = header.base_offset + reader.offset_delta();
    if (offset < place.next) continue;
    place.next = offset + 1;
    ++scanned_;
    if (Wants(number, record, offset)) AddRow(RowOf(number, record, offset));
  }
  return absl::OkStatus();
}

bool RecordSearch::MaySkip(std::string_view section, int64_t base_timestamp_ms) const {
  if (decoder_.may_decode() || query_.filter.MayMatch(section)) return false;

  log::RecordsReader reader(section, base_timestamp_ms);
  log::RecordView record;
  while (true) {
    const absl::StatusOr<bool> more = reader.Next(record);
    if (!more.ok()) return false;  // the scan reports it
    if (!*more) return true;
    if (MayNeedSchema(query_.filter, record)) return false;
  }
}

bool RecordSearch::Wants(PartitionId number, const log::RecordView& record, Offset offset) {
  if (query_.from_ms && record.timestamp_ms < *query_.from_ms) return false;
  if (query_.until_ms && record.timestamp_ms >= *query_.until_ms) return false;
  const absl::StatusOr<bool> matches = MatchesDecoded(query_.filter, record, decoder_);
  if (matches.ok()) return *matches;

  if (!errors_.contains(number)) {
    note_ = base::StrCat("the record at offset ", offset.value(), " cannot be searched, because ",
                         base::StdView(matches.status().message()));
    errors_[number] = absl::Status(matches.status().code(), note_);
  }
  return false;
}

std::string RecordSearch::RowOf(PartitionId number, const log::RecordView& record,
                                Offset offset) const {
  std::string row;
  AppendRecord(record, offset, query_.cut_bytes, decoder_, row);
  return row.insert(1, base::StrCat("\"partition\":", number.value(), ","));
}

void RecordSearch::AddRow(const std::string& row) {
  rows_ += found_++ == 0 ? "\n" : ",\n";
  rows_ += row;
}

bool RecordSearch::IsFull() const {
  return found_ >= query_.limit || rows_.size() >= kMaxFoundBytes;
}

void RecordSearch::Run() {
  query_.newest_first ? RunNewestFirst() : RunOldestFirst();
  NoteOpenTransactions();
}

void RecordSearch::RunOldestFirst() {
  const size_t bytes =
      std::clamp(kReadBytes / std::max<size_t>(places_.size(), 1), kLeastReadBytes, kMostReadBytes);
  // The partitions, ordered by the time of their next batch.
  std::multimap<int64_t, PartitionId> order;
  const auto line_up = [&](PartitionId number, Place& place) {
    const auto filled = Fill(place, bytes);
    if (!filled.ok()) {
      errors_[number] = filled.status();
    } else if (!*filled) {
      left_[number] = place.next;
    } else if (place.at < place.entries.size() && place.next < place.end) {
      order.emplace(place.entries[place.at].header.base_timestamp_ms, number);
    }
  };
  for (auto& [number, place] : places_) {
    if (absl::Status known = FindEnds(number, place); !known.ok()) {
      errors_[number] = std::move(known);
      continue;
    }
    ends_[number] = place.end;
    line_up(number, place);
  }
  while (!order.empty() && !IsFull() && !IsLate()) {
    const PartitionId number = order.begin()->second;
    order.erase(order.begin());
    Place& place = places_[number];
    if (absl::Status scanned = Scan(number, place); !scanned.ok()) {
      errors_[number] = std::move(scanned);
      continue;
    }
    line_up(number, place);
  }
  for (const auto& [time, number] : order) left_[number] = places_[number].next;
  for (const auto& [number, next] : left_) {
    unseen_ += places_[number].end.value() - next.value();
  }
}

void RecordSearch::NoteOpenTransactions() {
  for (const auto& [number, place] : places_) {
    const broker::LogEnds ends = place.partition->ends();
    if (!note_.empty() || ends.last_stable >= ends.high_watermark) continue;
    note_ = base::StrCat("partition ", number.value(), " has an open transaction at offset ",
                         ends.last_stable.value(), ", so its later records are not searched");
  }
}

std::string RecordSearch::Json() const {
  std::string errors;
  for (const auto& [number, status] : errors_) {
    errors += base::StrCat(errors.empty() ? "" : ",", "{\"partition\":", number.value(), ",");
    base::AppendJsonBytes("error", base::StdView(status.message()), errors);
    const auto info = base::GetErrorInfo(status);
    const auto leader = info ? info->metadata.find("leader_addr")
                             : std::map<std::string, std::string>::const_iterator();
    if (info && leader != info->metadata.end()) {
      errors += ',';
      base::AppendJsonBytes("leader_addr", leader->second, errors);
    }
    errors += '}';
  }
  std::string more = base::StrCat(R"(,"ends":")", WritePlaces(ends_), "\"");
  if (!note_.empty()) {
    more += ',';
    base::AppendJsonBytes("note", note_, more);
  }
  return base::StrCat(R"({"topic":")", query_.topic, R"(","done":)",
                      left_.empty() ? "true" : "false", R"(,"at":")", WritePlaces(left_),
                      R"(","scanned":)", scanned_, ",\"left\":", unseen_, more, ",\"errors\":[",
                      errors, "],\"records\":[", rows_, "]}\n");
}

}  // namespace cairn::console
