// Fetch: batches from the partitions that this node leads, as they are stored. At the end of the
// log the request waits for more.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "env/scope.h"
#include "kafka/record_batch.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/records/end_marker.h"
#include "kafka_rpc/records/fetch_waits.h"
#include "kafka_rpc/records/fetched_topics.h"
#include "kafka_rpc/records/rack_reads.h"
#include "kafka_rpc/records/target.h"
#include "kafka_rpc/throttling.h"
#include "log/portable_frames.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using kafka::FetchRequest;
using kafka::FetchResponse;

constexpr int16_t kFirstVersionWithIds = 13;

size_t BytesOf(const std::vector<log::Entry>& entries) {
  size_t bytes = 0;
  for (const log::Entry& entry : entries) {
    bytes += kafka::kBatchHeaderBytes + entry.header.body_bytes;
  }
  return bytes;
}

bool NeedsRecompression(const log::Entry& entry) {
  return !log::HasPortableFrames(entry.header.codec(), entry.body());
}

// Earlier releases stored frames that some clients cannot read. Their replacements may be much
// larger, so the batches that no longer fit into `room` are dropped, except the first.
absl::Status RecompressWithin(size_t room, std::vector<log::Entry>& entries) {
  size_t bytes = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    if (NeedsRecompression(entries[i])) {
      if (absl::Status status = log::MakeFramesPortable(entries[i]); !status.ok()) return status;
    }
    bytes += kafka::kBatchHeaderBytes + entries[i].header.body_bytes;
    if (bytes > room) entries.resize(std::max<size_t>(i, 1));
  }
  return absl::OkStatus();
}

// Aborted batches are not sent, so clients need no list of them. A marker takes the place of the
// last one, or the client would not get past it.
void DropTransactionGaps(std::vector<log::Entry>& entries, Term term) {
  if (!entries.empty() && entries.back().header.is_transaction_gap()) {
    const log::EntryHeader gap = entries.back().header;
    entries.back() = MakeEndMarker(gap.end_offset() - 1, gap.term == Term() ? term : gap.term);
  }
  std::erase_if(entries, [](const log::Entry& entry) { return entry.header.is_transaction_gap(); });
}

// One running request. It collects the available records. When they are not enough, it waits in its
// partitions, and collects anew when a partition has more. Belongs to the call's loop, except
// Collect, which a worker runs while the loop leaves the request alone.
class FetchRound : public std::enable_shared_from_this<FetchRound> {
 public:
  FetchRound(const Services& services, CallPtr call, FetchRequest request)
      : services_(services), call_(std::move(call)), request_(std::move(request)) {
    const int64_t wait_ms = std::clamp(request_.max_wait_ms, 0, kMaxFetchWaitMs);
    deadline_ns_ = services_.clock.MonotonicNs() + wait_ms * 1'000'000;
    TargetFinder finder(services_, *call_, IsolationOf(request_));
    const bool by_id = call_->header().version >= kFirstVersionWithIds;
    if (by_id) names_ = services_.topic_ids.Names();
    for (const FetchRequest::Topic& topic : request_.topics) {
      const std::string_view name = by_id ? names_->Find(topic.topic_id) : topic.name;
      const bool unknown = by_id && name.empty();
      if (!unknown) finder.SetTopic(name);
      for (const FetchRequest::Partition& partition : topic.partitions) {
        parts_.push_back({.target = unknown
                                        ? Target{.error = ErrorCode::kUnknownTopicId}
                                        : finder.Find(partition.partition, partition.current_epoch),
                          .topic = name,
                          .asked = partition.offset});
        Target& target = parts_.back().target;
        rack_reads_.Route(name, partition, target);
        if (target.error != ErrorCode::kNone) continue;
        const bool was_another =
            call_->fetched_topics().WasAnother(name, partition.partition, target.group);
        if (was_another && partition.offset > 0) target.error = ErrorCode::kOffsetOutOfRange;
      }
    }
  }

  void Start() {
    call_->OnDrain([self = shared_from_this()] {
      self->hurry_ = true;
      if (!self->collecting_) self->Finish();
    });
    for (const Part& part : parts_) {
      if (IsElsewhere(part))
        part.target.partition->Find(broker::LogPlace::End()).IgnoreError();  // asks
    }
    if (std::ranges::none_of(parts_, [this](const Part& part) { return IsBeyondLog(part); })) {
      return Collect();
    }
    ConfirmLeads();
  }

 private:
  struct Part {
    Target target;
    std::string_view topic;  // lives in the request or in names_
    int64_t asked = 0;       // the client's position
    Offset seen = {};  // where it waits for more: the high watermark, or where the archive is asked
  };

  bool IsBeyondLog(const Part& part) const {
    return part.target.error == ErrorCode::kNone && part.target.leads.serves_here &&
           part.asked > static_cast<int64_t>(part.target.partition->high_watermark().value()) &&
           part.asked > static_cast<int64_t>(LogEnd(part.target.group).value());
  }

  // A leader that was replaced without noticing lacks its successor's records. OFFSET_OUT_OF_RANGE
  // would reset the consumer, so a majority confirms the leader first.
  void ConfirmLeads() {
    using Errors = std::vector<std::pair<size_t, ErrorCode>>;  // by the place in parts_
    collecting_ = true;
    const base::Gather<Errors> round(
        env::On(call_->loop(), [self = shared_from_this()](const Errors& errors) {
          for (const auto& [place, error] : errors) {
            Target& target = self->parts_[place].target;
            target.error = error;
            target.leads = self->services_.node.LeadershipOf(target.group);
          }
          self->collecting_ = false;
          self->Collect();
        }));
    for (size_t i = 0; i < parts_.size(); ++i) {
      if (!IsBeyondLog(parts_[i])) continue;
      parts_[i].target.partition->AwaitPlace(
          broker::LogPlace::End(), broker::EndIs::kProven,
          round.Part([i](Errors& errors, const absl::Status& status) {
            if (!status.ok()) errors.emplace_back(i, kafka::CodeOf(status));
          }));
    }
  }

  void Collect() {
    if (call_->abandoned()) return End();
    call_->fetch_waits().SetWake(nullptr);
    for (Part& part : parts_) CheckAgain(part);
    if (Fill(broker::ReadSource::kMemory)) return Decide();
    collecting_ = true;
    const bool queued = services_.workers.Submit([self = shared_from_this()] {
      self->Fill(broker::ReadSource::kDisk);
      self->call_->loop().Post([self] {
        self->collecting_ = false;
        self->Decide();
      });
    });
    if (queued) return;
    collecting_ = false;
    Finish();  // with the records from memory; the client asks again
  }

  // While the request waited, another node may have begun to lead, and the client may have lost its
  // right.
  void CheckAgain(Part& part) const {
    if (part.target.error != ErrorCode::kNone) return;
    if (!call_->May(part.topic)) {
      part.target.error = ErrorCode::kTopicNotPermitted;
      return;
    }
    part.target.leads = services_.node.LeadershipOf(part.target.group);
    if (part.target.reads != Target::Reads::kAsFound && rack_reads_.ServesAsFollower(part.target))
      return;
    part.target.error = CheckLeads(services_, part.target.leads, kafka::kNoEpoch);
  }

  // Builds the response from the beginning. False when the disk has to be read for it.
  bool Fill(broker::ReadSource source) {
    response_ = {};
    bytes_ = 0;
    failed_ = false;
    has_backlog_ = false;
    bool complete = true;
    size_t place = 0;
    for (const FetchRequest::Topic& topic : request_.topics) {
      FetchResponse::Topic& told = response_.topics.emplace_back();
      told.name = topic.name;
      told.topic_id = topic.topic_id;
      told.partitions.reserve(topic.partitions.size());
      for (const FetchRequest::Partition& partition : topic.partitions) {
        FetchResponse::Partition& out = told.partitions.emplace_back();
        out.partition = partition.partition;
        out.records.emplace();
        complete = FillPartition(partition, source, parts_[place++], out) && complete;
        failed_ = failed_ || out.error != 0 || out.read_replica >= 0;
      }
    }
    return complete;
  }

  bool FillPartition(const FetchRequest::Partition& asked, broker::ReadSource source, Part& part,
                     FetchResponse::Partition& out) {
    if (part.target.error != ErrorCode::kNone) {
      out.error = Code(part.target.error);
      out.current_leader = part.target.CurrentLeader();
      return true;
    }
    broker::Partition& partition = *part.target.partition;
    const size_t room = std::min(max_bytes_ - std::min(max_bytes_, bytes_),
                                 static_cast<size_t>(std::max(asked.max_bytes, 0)));
    part.seen = partition.high_watermark();
    SetEnds(partition, partition.log_start(), part.seen, out);
    if (reads_committed()) out.aborted.emplace();
    if (part.target.read_replica != NodeId()) out.read_replica = part.target.read_replica.value();
    // The first batch comes whatever its size, or a small limit would stop a consumer for ever.
    if ((bytes_ > 0 && room == 0) || out.read_replica >= 0) {
      has_backlog_ |= asked.offset < static_cast<int64_t>(part.seen.value());
      SetStableWithoutBatch(asked.offset, out);
      return true;
    }
    const Offset from(static_cast<uint64_t>(asked.offset));
    auto fetched = partition.ReadNow(from, room, source);
    if (!fetched.ok()) {
      out.error = Code(CodeOfRead(fetched.status()));
      // An offset that the leader holds but has not committed yet is no error: consumers would
      // reset their position.
      if (out.error == Code(ErrorCode::kOffsetOutOfRange) && asked.offset >= 0 &&
          from >= part.seen && from <= LogEnd(part.target.group)) {
        out.error = Code(ErrorCode::kNone);
      }
      if (out.error == Code(ErrorCode::kOffsetOutOfRange) &&
          part.target.reads == Target::Reads::kAsFollower) {
        out.error = Code(ErrorCode::kNotLeader);
      }
      return true;
    }
    if (fetched->needs_disk) return false;
    if (fetched->entries.empty() && from < fetched->from &&
        fetched->from == fetched->high_watermark) {
      fetched->entries.push_back(MakeEndMarker(fetched->from - 1, part.target.leads.term));
    }
    DropTransactionGaps(fetched->entries, part.target.leads.term);
    if (std::ranges::any_of(fetched->entries, NeedsRecompression)) {
      if (source == broker::ReadSource::kMemory) return false;  // too slow for the loop
      out.error = Code(CodeOf(RecompressWithin(room, fetched->entries)));
      if (out.error != 0) return true;
    }
    part.seen = fetched->entries.empty() ? fetched->from : fetched->high_watermark;
    SetEnds(partition, fetched->log_start, fetched->high_watermark, out);
    const bool no_room =
        bytes_ > 0 && !fetched->entries.empty() &&
        kafka::kBatchHeaderBytes + fetched->entries.front().header.body_bytes > room;
    has_backlog_ |=
        no_room || (!fetched->entries.empty() &&
                    fetched->entries.back().header.end_offset() < fetched->high_watermark);
    if (fetched->entries.empty() || no_room) {
      SetStableWithoutBatch(asked.offset, out);
      return true;
    }
    bytes_ += BytesOf(fetched->entries);
    out.records->entries = std::move(fetched->entries);
    return true;
  }

  bool reads_committed() const { return IsolationOf(request_) == broker::Isolation::kCommitted; }

  // `end` is where the log ends for this reader.
  void SetEnds(const broker::Partition& partition, Offset log_start, Offset end,
               FetchResponse::Partition& out) const {
    const broker::LogEnds ends = partition.ends();
    const bool is_open = ends.last_stable < ends.high_watermark;
    const Offset high = reads_committed() && is_open ? std::max(end, ends.high_watermark) : end;
    const Offset stable = !reads_committed() && is_open ? std::min(end, ends.last_stable) : end;
    out.log_start = static_cast<int64_t>(log_start.value());
    out.high_watermark = static_cast<int64_t>(high.value());
    out.stable_offset = static_cast<int64_t>(stable.value());
  }

  // Sets the stable offset of an answer without a batch, although there may be records that have no
  // room or come later. Some clients (brod) then take the records below the stable offset for
  // removed by compaction, and skip them. Others (librdkafka) take a stable offset at their
  // position for the end.
  static void SetStableWithoutBatch(int64_t position, FetchResponse::Partition& out) {
    if (position < out.stable_offset) out.stable_offset = kafka::kNoOffset;
  }

  // Whether the records come from the leader on another node.
  bool IsElsewhere(const Part& part) const {
    return (services_.gateway != nullptr || part.target.reads == Target::Reads::kThroughLeader) &&
           part.target.error == ErrorCode::kNone && !part.target.leads.serves_here;
  }

  // The end of a log on another node is reported as unknown, not as an old value. With an old
  // value, clients would think that they have read everything.
  void SetEndsElsewhere(const Part& part, FetchResponse::Partition& out) const {
    broker::Partition& partition = *part.target.partition;
    if (!partition.Find(broker::LogPlace::End()).ok()) {
      out.log_start = out.high_watermark = out.stable_offset = kafka::kNoOffset;
      return;
    }
    SetEnds(partition, partition.log_start(), partition.high_watermark(), out);
    SetStableWithoutBatch(part.asked, out);
  }

  Offset LogEnd(GroupId group) const {
    const auto hosted = services_.node.host().Find(group);
    return hosted == nullptr || hosted->replica == nullptr ? Offset()
                                                           : hosted->replica->log()->end_offset();
  }

  void Decide() {
    if (done_) return;
    if (call_->abandoned()) return End();
    const int64_t now_ns = services_.clock.MonotonicNs();
    if (failed_ || has_backlog_ || hurry_ || now_ns >= deadline_ns_ ||
        bytes_ >= static_cast<size_t>(std::max(request_.min_bytes, 0))) {
      return Finish();
    }
    if (timer_ == 0) {
      timer_ = call_->loop().PostAfter(deadline_ns_ - now_ns, [self = shared_from_this()] {
        self->hurry_ = true;
        if (!self->collecting_) self->Finish();
      });
    }
    Wait();
  }

  void Wait() {
    FetchWaits& waits = call_->fetch_waits();
    waits.SetWake([self = shared_from_this()] { self->Collect(); });
    for (const Part& part : parts_) {
      waits.Add(part.target.group, part.target.partition, part.seen);
    }
  }

  void End() {
    done_ = true;
    call_->fetch_waits().SetWake(nullptr);
    if (timer_ != 0) call_->loop().Cancel(timer_);
  }

  void Finish() {
    if (done_) return;
    End();
    size_t place = 0;
    size_t sent_bytes = 0;
    for (FetchResponse::Topic& topic : response_.topics) {
      for (FetchResponse::Partition& partition : topic.partitions) {
        const Part& part = parts_[place++];
        if (IsElsewhere(part) && partition.records->entries.empty()) {
          SetEndsElsewhere(part, partition);
        }
        uint64_t records = 0;
        uint64_t bytes = 0;
        for (const log::Entry& entry : partition.records->entries) {
          if (!entry.header.is_marker()) records += entry.header.records_left();
          bytes += entry.header.body_bytes;
        }
        if (records > 0) part.target.partition->CountConsumed(records, bytes);
        sent_bytes += bytes;
      }
    }
    Charge(services_, *call_, {.sent_bytes = sent_bytes});
    call_->Answer(response_);
  }

  // A response has one burst of the client's quota at most.
  size_t MaxBytes() const {
    const auto burst = services_.node.tenants().client_quotas().BurstOf(
        cluster::QuotaKey::kConsumerByteRate, QuotaClientOf(*call_));
    const size_t asked =
        std::min(static_cast<size_t>(std::max(request_.max_bytes, 0)), kMaxFetchBytes);
    return burst && *burst < static_cast<double>(asked) ? static_cast<size_t>(*burst) : asked;
  }

  const Services& services_;
  const CallPtr call_;
  const FetchRequest request_;
  const size_t max_bytes_ = MaxBytes();
  const RackReads rack_reads_{services_, request_.rack_id, IsolationOf(request_)};
  std::shared_ptr<const TopicNames> names_;  // of topics that the request names by id; shared
  std::vector<Part> parts_;                  // in the order of the request
  int64_t deadline_ns_ = 0;
  FetchResponse response_;
  size_t bytes_ = 0;          // of the records in response_
  bool failed_ = false;       // a partition in response_ has an error, or is to be read elsewhere
  bool has_backlog_ = false;  // records did not fit, so waiting for min_bytes only delays them
  bool hurry_ = false;        // no more waiting
  bool collecting_ = false;   // a worker runs Collect, or ConfirmLeads waits
  bool done_ = false;
  env::Executor::TimerId timer_ = 0;
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::FetchRequest request) {
  std::make_shared<FetchRound>(services, call, std::move(request))->Start();
}

}  // namespace cairn::kafka_rpc
