// ListOffsets and OffsetForLeaderEpoch find offsets by time and by epoch. Both may read the disk,
// so workers answer them.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "broker/restore_hold.h"
#include "cluster/archive/archive_reads.h"
#include "env/scope.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/records/largest_time.h"
#include "kafka_rpc/records/log_starts.h"
#include "kafka_rpc/records/target.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using kafka::ListOffsetsRequest;
using kafka::ListOffsetsResponse;
using kafka::OffsetForLeaderEpochRequest;
using kafka::OffsetForLeaderEpochResponse;

// Special values of the timestamp.
constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kLargestTime = -3;
constexpr int64_t kEarliestLocal = -4;  // It asks for the first record on the local disk.
constexpr int64_t kLatestArchived = -5;
constexpr int64_t kEarliestUnarchived = -6;

// Puts the first record of a read into `out`. Sets nothing when there is no record.
absl::Status DescribeFirstRecord(const broker::FetchResult& fetched,
                                 ListOffsetsResponse::Partition& out) {
  if (fetched.entries.empty()) return absl::OkStatus();

  const Offset found = fetched.from;
  const log::Entry& entry = fetched.entries.front();
  std::string scratch;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view records, log::UncompressedRecords(entry, scratch));

  log::RecordsReader reader(records, entry.header.base_timestamp_ms);
  log::RecordView record;
  do {
    CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) return absl::DataLossError("a batch has fewer records than its header declares");
  } while (entry.header.base_offset + reader.offset_delta() < found);

  out.offset = static_cast<int64_t>((entry.header.base_offset + reader.offset_delta()).value());
  out.timestamp = record.timestamp_ms;
  out.leader_epoch = entry.header.term.value();
  return absl::OkStatus();
}

// Returns the local log, or null.
std::shared_ptr<const log::Log> LogOf(cluster::Node& node, GroupId group) {
  const auto hosted = node.host().Find(group);
  return hosted == nullptr || hosted->replica == nullptr ? nullptr : hosted->log();
}

Offset DiskStart(cluster::Node& node, const Target& target) {
  const auto hosted = node.host().Find(target.group);
  return hosted == nullptr || hosted->partition == nullptr ? target.partition->log_start()
                                                           : hosted->partition->log_start();
}

// The term of the record at `offset`. Clients accept none, so an error is left to their Fetch.
int32_t EpochAt(cluster::Node& node, const Target& target, Offset offset) {
  const Offset end = target.partition->high_watermark();
  if (offset >= end) return target.leads.term.value();

  const auto log = LogOf(node, target.group);
  if (log == nullptr || offset < log->start_offset()) return kafka::kNoEpoch;
  const auto entries = log->ReadAllBatches(offset, end, 1);
  return entries.ok() && !entries->empty() ? entries->front().header.term.value() : kafka::kNoEpoch;
}

// The offset at the end of the archive; -1 without an archive, or while its end is not known.
int64_t ArchiveEdge(cluster::Node& node, const Target& target, int64_t timestamp) {
  const auto archive = node.archive_reads();
  const Offset end = archive == nullptr ? Offset() : archive->ArchivedEnd(target.group);
  if (end == Offset()) return kafka::kNoOffset;
  if (timestamp == kLatestArchived) return static_cast<int64_t>(end.value()) - 1;
  return static_cast<int64_t>(std::max(end, DiskStart(node, target)).value());
}

// Sets `place` when the answer needs a wait for the start, or a read of the first record at a time.
ListOffsetsResponse::Partition FindOffset(cluster::Node& node,
                                          const ListOffsetsRequest::Partition& asked,
                                          const Target& target, int16_t version,
                                          std::optional<broker::LogPlace>& place) {
  ListOffsetsResponse::Partition out;
  out.partition = asked.partition;
  if (target.error != ErrorCode::kNone) {
    // A new leader does not know yet which entries were committed before its term.
    const bool will_serve_soon = target.error == ErrorCode::kNotLeader && target.leads.leads_here;
    out.error =
        Code(will_serve_soon && version >= 5 ? ErrorCode::kOffsetNotAvailable : target.error);
    return out;
  }

  if (asked.timestamp == kLatest) {
    out.offset = static_cast<int64_t>(target.partition->high_watermark().value());
    out.leader_epoch = target.leads.term.value();
  } else if (asked.timestamp == kEarliest) {
    if (const auto start = CurrentStart(*target.partition)) {
      out.offset = static_cast<int64_t>(start->value());
    } else {
      place = broker::LogPlace::Start();
      // librdkafka asks for both ends at once. After an error that it does not retry, such as
      // OFFSET_NOT_AVAILABLE, it can take the other response for both, and report an empty log.
      out.error = Code(ErrorCode::kLeaderNotAvailable);
    }
  } else if (asked.timestamp == kEarliestLocal) {
    out.offset = static_cast<int64_t>(DiskStart(node, target).value());
  } else if (asked.timestamp == kLatestArchived || asked.timestamp == kEarliestUnarchived) {
    out.offset = ArchiveEdge(node, target, asked.timestamp);
  } else if (asked.timestamp < 0 && asked.timestamp != kLargestTime) {
    out.error = Code(ErrorCode::kInvalidRequest);
  } else {
    place = broker::LogPlace::Time(asked.timestamp);
  }

  if (version >= 4 && out.offset >= 0 && out.leader_epoch == kafka::kNoEpoch) {
    out.leader_epoch = EpochAt(node, target, Offset(static_cast<uint64_t>(out.offset)));
  }
  return out;
}

// Finds the last term up to `epoch` that has records, and the offset after them. If the disk has no
// such record any more, the answer is `epoch` itself, ending where the later terms begin.
absl::Status FindEnd(const log::Log& log, Term epoch, Offset high_watermark,
                     OffsetForLeaderEpochResponse::Partition& out) {
  CAIRN_ASSIGN_OR_RETURN(const auto terms, log.Terms());
  out.leader_epoch = epoch.value();
  out.end_offset = static_cast<int64_t>(high_watermark.value());

  for (const log::TermStart& start : terms) {
    if (start.term > epoch) {
      out.end_offset = static_cast<int64_t>(std::min(start.first_offset, high_watermark).value());
      break;
    }
    out.leader_epoch = start.term.value();
    out.end_offset = static_cast<int64_t>(high_watermark.value());
  }
  return absl::OkStatus();
}

// A consumer with an epoch from before the topic's creation has read an earlier topic of that name.
// If this one is its restored copy, the position stays valid up to the end of the restored records.
void KeepRestoredPosition(const cluster::Metadata& metadata, const Target& target,
                          OffsetForLeaderEpochResponse::Partition& out) {
  const cluster::Topic* const topic = metadata.FindTopic(cluster::TopicOf(target.group));
  const cluster::PartitionInfo* const partition = metadata.FindPartition(target.group);
  if (topic == nullptr || partition == nullptr) return;

  // Only a log's first entry has term 1 (docs/adr/0027).
  const bool is_of_earlier_topic = out.leader_epoch <= 1;
  if (is_of_earlier_topic && broker::IsHeldForRestore(topic->settings)) {
    out = {.error = Code(ErrorCode::kOffsetNotAvailable), .partition = out.partition};
    return;
  }
  const Offset restored_end = std::min(partition->restored_end, target.partition->high_watermark());
  out.end_offset = std::max(out.end_offset, static_cast<int64_t>(restored_end.value()));
}

OffsetForLeaderEpochResponse::Partition FindEpochEnd(
    cluster::Node& node, const OffsetForLeaderEpochRequest::Partition& asked,
    const Target& target) {
  OffsetForLeaderEpochResponse::Partition out;
  out.partition = asked.partition;
  out.error = Code(target.error);

  if (target.error != ErrorCode::kNone) return out;
  // The end of a later term is not known.
  if (asked.leader_epoch < 0 || asked.leader_epoch > target.leads.term.value()) return out;

  const auto log = LogOf(node, target.group);
  if (log == nullptr) {
    out.error = Code(ErrorCode::kNotLeader);
    return out;
  }

  out.error = Code(
      CodeOfRead(FindEnd(*log, Term(asked.leader_epoch), target.partition->high_watermark(), out)));
  if (out.error == 0) KeepRestoredPosition(node.metadata()->metadata, target, out);
  return out;
}

// A request for topics and partitions, and its answer, which borrows the names.
template <typename Request, typename Response>
struct Listing {
  const Services& services;
  const CallPtr call;
  const Request request;
  Response response = {};

  // Calls `answer` for each partition.
  template <typename Each>
  void Fill(Each answer) {
    TargetFinder finder(services, *call, IsolationOf(request));
    for (const auto& topic : request.topics) {
      finder.SetTopic(topic.name);
      auto& row = response.topics.emplace_back();
      row.name = topic.name;
      for (const auto& partition : topic.partitions) {
        row.partitions.push_back(
            answer(partition, finder.Find(partition.partition, partition.current_epoch)));
      }
    }
  }
};

// One ListOffsets request. It reads the records that are requested by time one after the other.
class OffsetListing : public std::enable_shared_from_this<OffsetListing> {
 public:
  OffsetListing(const Services& services, CallPtr call, ListOffsetsRequest request)
      : listing_{services, std::move(call), std::move(request)} {}

  // On a worker.
  void Start() {
    listing_.Fill([this](const ListOffsetsRequest::Partition& asked, const Target& target) {
      std::optional<broker::LogPlace> place;
      const auto& topics = listing_.response.topics;
      auto out =
          FindOffset(listing_.services.node, asked, target, listing_.call->header().version, place);

      if (place) {
        auto& rows = place->kind == broker::LogPlace::Kind::kStart ? starts_ : timed_;
        rows.push_back({target.partition, target.group, *place, topics.size() - 1,
                        topics.back().partitions.size()});
      }
      return out;
    });

    if (timed_.empty() && starts_.empty()) return listing_.call->Answer(listing_.response);
    listing_.call->loop().Post([self = shared_from_this()] { self->AwaitStarts(); });
  }

 private:
  struct PendingRow {
    std::shared_ptr<broker::Partition> partition;
    GroupId group;
    broker::LogPlace wanted;  // its time may be kLargestTime
    // These are indexes into the response.
    size_t topic;
    size_t place;
  };

  // The functions below run on the call's loop.

  ListOffsetsResponse::Partition& RowOf(const PendingRow& pending) {
    return listing_.response.topics[pending.topic].partitions[pending.place];
  }

  // These rows keep their retriable error unless the start becomes known in time.
  void AwaitStarts() {
    std::vector<std::shared_ptr<broker::Partition>> partitions;
    partitions.reserve(starts_.size());
    for (const PendingRow& pending : starts_) partitions.push_back(pending.partition);
    AwaitLogStarts(listing_.call->loop(), partitions,
                   [self = shared_from_this()](const LogStarts& found) { self->OnStarts(found); });
  }

  void OnStarts(const LogStarts& found) {
    for (size_t i = 0; i < found.size(); ++i) {
      const std::optional<Offset>& start = found[i];
      if (!start) continue;
      RowOf(starts_[i]).error = Code(ErrorCode::kNone);
      RowOf(starts_[i]).offset = static_cast<int64_t>(start->value());
    }
    ReadTimes();
  }

  void ReadTimes() {
    if (!timed_.empty()) ExpireInTime();
    ReadNext();
  }

  void ExpireInTime() {
    Call& call = *listing_.call;
    if (listing_.request.timeout_ms <= 0 || call.abandoned()) return;
    call.OnExpiry(call.start_ns() + listing_.request.timeout_ms * int64_t{1'000'000},
                  [self = shared_from_this()] {
                    for (; self->next_ < self->timed_.size(); ++self->next_) {
                      self->RowOf(self->timed_[self->next_]).error =
                          Code(ErrorCode::kRequestTimedOut);
                    }
                    self->ReadNext();
                  });
  }

  void ReadNext() {
    if (next_ == timed_.size()) return listing_.call->Answer(listing_.response);

    const PendingRow& pending = timed_[next_];
    if (pending.wanted.timestamp_ms != kLargestTime) return ReadAt(pending.wanted);
    FindLargestTime(
        listing_.services, pending.partition, pending.group,
        env::On(listing_.call->loop(),
                [self = shared_from_this()](const absl::StatusOr<std::optional<int64_t>>& largest) {
                  self->OnLargestTime(largest);
                }));
  }

  void OnLargestTime(const absl::StatusOr<std::optional<int64_t>>& largest) {
    if (next_ == timed_.size()) return;  // The request has expired.
    if (largest.ok() && *largest) return ReadAt(broker::LogPlace::Time(**largest));
    RowOf(timed_[next_++]).error = Code(CodeOfRead(largest.status()));
    ReadNext();
  }

  void ReadAt(broker::LogPlace place) {
    const PendingRow& pending = timed_[next_];
    pending.partition->Read(
        place, 1, {}, listing_.services.workers,
        [self = shared_from_this(),
         out = RowOf(pending)](const absl::StatusOr<broker::FetchResult>& fetched) mutable {
          out.error = Code(
              CodeOfRead(fetched.ok() ? DescribeFirstRecord(*fetched, out) : fetched.status()));
          // Post the next read: an error may arrive within the call, and thousands of them would
          // overflow the stack.
          self->listing_.call->loop().Post([self, out] {
            if (self->next_ == self->timed_.size()) return;  // The request has expired.
            self->RowOf(self->timed_[self->next_]) = out;
            ++self->next_;
            self->ReadNext();
          });
        });
  }

  Listing<ListOffsetsRequest, ListOffsetsResponse> listing_;
  std::vector<PendingRow> starts_;
  std::vector<PendingRow> timed_;
  size_t next_ = 0;
};

void ListOnWorker(const Services& services, const CallPtr& call, env::Workers::Job job) {
  const bool queued = services.workers.Submit(std::move(job));
  if (!queued) call->Refuse("too many requests are waiting for the disk");
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::ListOffsetsRequest request) {
  const auto listing = std::make_shared<OffsetListing>(services, call, std::move(request));
  ListOnWorker(services, call, [listing] { listing->Start(); });
}

void Handle(const Services& services, const CallPtr& call,
            kafka::OffsetForLeaderEpochRequest request) {
  ListOnWorker(services, call, [&services, call, request = std::move(request)]() mutable {
    Listing<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse> listing{services, call,
                                                                               std::move(request)};
    listing.Fill([&](const OffsetForLeaderEpochRequest::Partition& asked, const Target& target) {
      return FindEpochEnd(services.node, asked, target);
    });
    call->Answer(listing.response);
  });
}

}  // namespace cairn::kafka_rpc
