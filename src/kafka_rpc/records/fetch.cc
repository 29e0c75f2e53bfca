// Fetch: batches from the partitions that this node leads, as they are stored. At the end of the
// log the request waits for more.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/debug_check.h"
#include "base/gather.h"
#include "base/strings.h"
#include "env/ownership.h"
#include "env/scope.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/records/fetch_ends.h"
#include "kafka_rpc/records/fetch_preload.h"
#include "kafka_rpc/records/fetch_reader.h"
#include "kafka_rpc/records/fetch_session.h"
#include "kafka_rpc/records/leader_endpoints.h"
#include "kafka_rpc/records/rack_reads.h"
#include "kafka_rpc/records/target.h"
#include "kafka_rpc/throttling.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using kafka::FetchRequest;
using kafka::FetchResponse;

constexpr int16_t kFirstVersionWithIds = 13;
// How often a request that holds records, and waits for more, checks whether others need the
// memory.
constexpr int64_t kHeldRecordsCheckNs = 1'000'000'000;
// A pass that pauses for the bulk budget ends after this long, with the records that it has.
constexpr int64_t kLongestPausedPassNs = 250'000'000;

bool NamesTopicsById(const Call& call) { return call.header().version >= kFirstVersionWithIds; }

// One running request. It reads the ready partitions of the session. When their records are not
// enough, it waits until others become ready. Belongs to the call's loop, except ReadDue, which a
// worker may run while the loop leaves the request alone.
class FetchRound : public std::enable_shared_from_this<FetchRound> {
 public:
  FetchRound(const Services& services, CallPtr call, const FetchRequest& request)
      : services_(services),
        call_(std::move(call)),
        session_(call_->fetch_session()),
        isolation_(IsolationOf(request)),
        min_bytes_(static_cast<size_t>(std::max(request.min_bytes, 0))),
        max_bytes_(std::min(static_cast<size_t>(std::max(request.max_bytes, 0)), kMaxFetchBytes)),
        deadline_ns_(services_.clock.MonotonicNs() +
                     int64_t{std::clamp(request.max_wait_ms, 0, kMaxFetchWaitMs)} * 1'000'000),
        rack_reads_(services_, request.rack_id, isolation_),
        reader_(services_.node, isolation_, user()) {}

  void Start() {
    CAIRN_DCHECK_ON(call_->loop());
    call_->OnDrain([self = shared_from_this()] {
      self->must_answer_ = true;
      if (!self->is_busy()) self->Finish();
    });

    InvalidateIfOutdated();
    for (FetchSession::Topic* const topic : session_.named_topics()) {
      LookUp(*topic);
      if (topic->refusal == ErrorCode::kUnknownTopicId) continue;
      // The audit log gets the topics that a request names.
      const bool is_permitted = call_->Permits(topic->found_name);
      const bool was_permitted = topic->refusal == ErrorCode::kNone;
      if (is_permitted != was_permitted) session_.Invalidate();
    }

    const int64_t now_ns = call_->start_ns();
    needs_preload_ = now_ns - session_.answered_ns().value_or(now_ns) >= kSlowClientPauseNs;
    Collect();
  }

 private:
  using Slot = FetchSession::Slot;

  enum class Phase : uint8_t {
    kIdle,  // The request runs on the loop, or waits for records.
    kBusy,  // A worker reads, or another step is pending.
    kEnded,
  };

  bool is_busy() const { return phase_ == Phase::kBusy; }
  bool has_ended() const { return phase_ == Phase::kEnded; }

  // ---- which partitions, and where they are ----

  uint64_t AccessVersion() const {
    return services_.guards.access == nullptr ? 0 : services_.guards.access->version();
  }

  void InvalidateIfOutdated() {
    FetchSession::Basis& basis = session_.basis();
    const auto metadata = services_.node.metadata();
    const uint64_t leader_changes = services_.node.host().counters().leader_changes;
    const uint64_t access_version = AccessVersion();

    const bool has_same_metadata = basis.metadata.lock() == metadata;
    const bool has_same_client = basis.client.lock() == call_->shared_client();
    const bool has_same_versions =
        basis.leader_changes == leader_changes && basis.access_version == access_version;
    if (has_same_metadata && has_same_client && has_same_versions) return;

    basis = {.metadata = metadata,
             .client = call_->shared_client(),
             .leader_changes = leader_changes,
             .access_version = access_version};
    session_.Invalidate();
  }

  void LookUp(FetchSession::Topic& topic) const {
    if (topic.refusal) return;

    const bool by_id = NamesTopicsById(*call_);
    topic.found_name = by_id ? services_.topic_ids.Names()->Find(topic.id) : topic.name;
    if (by_id && topic.found_name.empty()) {
      topic.refusal = ErrorCode::kUnknownTopicId;
    } else {
      topic.refusal =
          call_->May(topic.found_name) ? ErrorCode::kNone : ErrorCode::kTopicNotPermitted;
    }
  }

  Target TargetOf(Slot& slot) {
    FetchSession::Topic& topic = *slot.topic;
    LookUp(topic);
    if (topic.refusal != ErrorCode::kNone) return {.error = *topic.refusal};

    Target& target = slot.target;
    const bool is_resolved = target.partition != nullptr && target.error == ErrorCode::kNone;
    // A route by rack depends on the offset, so it is never reused.
    if (is_resolved && !rack_reads_.applies()) {
      target.leads = services_.node.LeadershipOf(target.group);
      target.error = CheckLeads(services_, target.leads, slot.asked.current_epoch);
      return target;
    }

    const GroupId earlier = target.group;
    TargetFinder finder(services_, *call_, isolation_);
    finder.SetPermittedTopic(topic.found_name);
    target = finder.Find(slot.asked.partition, slot.asked.current_epoch);
    rack_reads_.Route(topic.found_name, slot.asked, target);

    if (target.group != earlier) {
      session_.CancelWait(slot);
      slot.known_end = Offset();
    }
    return target;
  }

  // While the request waited, another node may have begun to lead, and the client may have lost its
  // permission.
  void CheckAgain(FetchPart& part) const {
    if (part.target.error != ErrorCode::kNone) return;
    LookUp(*part.slot->topic);
    part.target.error = *part.slot->topic->refusal;
    if (part.target.error != ErrorCode::kNone) return;

    part.target.leads = services_.node.LeadershipOf(part.target.group);
    const bool is_routed_by_rack = part.target.reads != Target::Reads::kAsFound;
    if (is_routed_by_rack && rack_reads_.ServesAsFollower(part.target)) return;
    part.target.error = CheckLeads(services_, part.target.leads, kafka::kNoEpoch);
  }

  // Whether the records come from the leader on another node.
  bool IsElsewhere(const FetchPart& part) const {
    const bool reads_through_leader =
        services_.gateway != nullptr || part.target.reads == Target::Reads::kThroughLeader;
    return reads_through_leader && part.target.error == ErrorCode::kNone &&
           !part.target.leads.serves_here;
  }

  bool IsBeyondLog(const FetchPart& part) const {
    const bool is_served_here =
        part.target.error == ErrorCode::kNone && part.target.leads.serves_here;
    if (!is_served_here) return false;

    const int64_t offset = part.asked.offset;
    return offset > static_cast<int64_t>(part.target.partition->high_watermark().value()) &&
           offset > static_cast<int64_t>(reader_.LogEnd(part.target.group).value());
  }

  // Adds the ready partitions to due_. Returns the new ones whose leader has to be confirmed.
  std::vector<size_t> AddReady() {
    std::vector<size_t> unconfirmed;
    const std::vector<Slot*> ready = session_.PopReady();
    if (parts_.empty()) parts_.reserve(ready.size());

    for (Slot* const slot : ready) {
      if (slot->part) {
        FetchPart& part = parts_[*slot->part];
        CheckAgain(part);
        if (part.state == FetchPart::State::kDue) continue;
        part.state = FetchPart::State::kDue;
      } else {
        slot->part = parts_.size();
        parts_.push_back({.slot = slot, .target = TargetOf(*slot), .asked = slot->asked});
        const FetchPart& part = parts_.back();
        if (IsElsewhere(part)) {
          // The call sends a request to the leader. FinishPart uses the result.
          part.target.partition->Find(broker::LogPlace::End()).IgnoreError();
        }
        if (IsBeyondLog(part)) unconfirmed.push_back(*slot->part);
      }
      due_.push_back(*slot->part);
    }

    std::ranges::sort(due_, {}, [this](size_t part) { return parts_[part].slot->order; });
    return unconfirmed;
  }

  // ---- reading ----

  void Collect() {
    CAIRN_DCHECK_ON(call_->loop());
    CAIRN_DCHECK(!is_busy(), "the loop leaves the request alone while a step runs");
    if (call_->abandoned()) return End();

    session_.SetWake(nullptr);
    InvalidateIfOutdated();
    const std::vector<size_t> unconfirmed = AddReady();
    if (!unconfirmed.empty()) return ConfirmLeads(unconfirmed);

    if (needs_preload_) {
      needs_preload_ = false;
      Preload();
    } else {
      Read();
    }
  }

  void Preload() {
    std::vector<FetchPart*> distant;
    for (FetchPart& part : parts_) {
      if (part.target.error != ErrorCode::kNone) continue;
      const bool is_distant = IsElsewhere(part) || part.slot->was_loading;
      const bool has_records =
          Offset(static_cast<uint64_t>(part.asked.offset)) < part.slot->known_end;
      if (is_distant && has_records) distant.push_back(&part);
    }

    if (distant.empty()) return Read();
    phase_ = Phase::kBusy;
    PreloadParts(call_->loop(), std::move(distant), [self = shared_from_this()](FetchPart* late) {
      self->phase_ = Phase::kIdle;
      if (self->call_->abandoned()) return self->End();
      if (late != nullptr) {
        late->slot->known_end = Offset();
        self->session_.MoveToEnd(*late->slot);
      }
      self->Read();
    });
  }

  // A leader that was replaced without noticing lacks its successor's records. OFFSET_OUT_OF_RANGE
  // would reset the consumer, so a majority confirms the leader first.
  void ConfirmLeads(const std::vector<size_t>& unconfirmed) {
    // Each error is paired with its index in `parts_`.
    using Errors = std::vector<std::pair<size_t, ErrorCode>>;

    phase_ = Phase::kBusy;
    const base::Gather<Errors> round(
        env::On(call_->loop(), [self = shared_from_this()](const Errors& errors) {
          for (const auto& [place, error] : errors) {
            Target& target = self->parts_[place].target;
            target.error = error;
            target.leads = self->services_.node.LeadershipOf(target.group);
          }
          self->phase_ = Phase::kIdle;
          if (self->call_->abandoned()) return self->End();
          self->Read();
        }));

    for (const size_t place : unconfirmed) {
      parts_[place].target.partition->AwaitPlace(
          broker::LogPlace::End(), broker::EndIs::kProven,
          round.Part([place](Errors& errors, const absl::Status& status) {
            if (!status.ok()) errors.emplace_back(place, kafka::CodeOf(status));
          }));
    }
  }

  void Read() {
    CAIRN_DCHECK_ON(call_->loop());
    CAIRN_DCHECK(!is_busy(), "the loop leaves the request alone while a step runs");

    const auto allowance = quotas().AllowRead(QuotaClientOf(*call_));
    const bool is_paused = allowance.pause_ns > 0;
    Pause(allowance.pause_ns);
    if (is_paused) must_answer_ = true;

    const size_t max_bytes = std::min(max_bytes_, allowance.max_bytes);
    // Small batches take more memory than they take on the wire.
    const size_t memory_bytes = 2 * max_bytes + base::kAwaitedResponseBytes;
    reader_.BeginPass(max_bytes, session_.ReserveRoom(memory(), memory_bytes, user()), is_paused);

    next_due_ = 0;
    if (ReadDue(broker::ReadSource::kMemory)) return AnswerOrWait();

    pass_end_ns_ = services_.clock.MonotonicNs() + kLongestPausedPassNs;
    ReadOnWorker();
  }

  void ReadOnWorker() {
    phase_ = Phase::kBusy;
    const bool queued = services_.workers.Submit([self = shared_from_this()] {
      const bool has_ended_pass = self->ReadDue(broker::ReadSource::kDisk);
      self->call_->loop().Post([self, has_ended_pass] {
        if (!has_ended_pass) return self->PauseForBudget();
        self->phase_ = Phase::kIdle;
        self->AnswerOrWait();
      });
    });
    if (queued) return;

    // The client gets the records from memory, and asks again.
    phase_ = Phase::kIdle;
    reader_.BeginPass(0, {}, /*is_paused=*/true);
    ReadDue(broker::ReadSource::kMemory);
    Finish();
  }

  void PauseForBudget() {
    call_->loop().PostAfter(reader_.ReleasePauseNs(), [self = shared_from_this()] {
      if (self->call_->abandoned()) {
        self->phase_ = Phase::kIdle;
        return self->End();
      }
      if (self->services_.clock.MonotonicNs() >= self->pass_end_ns_) self->reader_.SkipRest();
      self->ReadOnWorker();
    });
  }

  // Continues the pass. Returns false if it has stopped because the disk has to be read, or, after
  // a read of the disk, because it has to pause.
  bool ReadDue(broker::ReadSource source) {
    while (next_due_ < due_.size()) {
      if (!reader_.Read(parts_[due_[next_due_]], source)) return false;
      ++next_due_;
      if (reader_.must_pause()) return false;
    }
    reader_.EndPass();
    return true;
  }

  void AnswerOrWait() {
    CAIRN_DCHECK_ON(call_->loop());
    CAIRN_DCHECK(!is_busy(), "the loop leaves the request alone while a step runs");
    if (has_ended()) return;
    if (call_->abandoned()) return End();

    const bool is_satisfied = IsSatisfied();
    for (const size_t place : due_) {
      FetchPart& part = parts_[place];
      // A partition whose records are sent now stays ready, and needs no wait.
      const bool is_sent_now = part.bytes > 0 && is_satisfied;
      if (part.state == FetchPart::State::kDrained && !is_sent_now) {
        session_.Await(*part.slot, *part.target.partition, part.seen);
      }
    }
    std::erase_if(due_,
                  [this](size_t place) { return parts_[place].state != FetchPart::State::kDue; });
    if (reader_.lacks_memory()) session_.AwaitMemory(memory(), base::kAwaitedResponseBytes, user());

    if (is_satisfied) return Finish();
    if (timer_ == 0) WaitForDeadline();

    if (session_.has_news()) {
      // Continue in a new task, so that a busy partition cannot monopolize the loop.
      phase_ = Phase::kBusy;
      return call_->loop().Post([self = shared_from_this()] {
        self->phase_ = Phase::kIdle;
        self->Collect();
      });
    }
    session_.SetWake([self = shared_from_this()] { self->Collect(); });
  }

  bool IsSatisfied() const {
    if (must_answer_ || reader_.failed() || reader_.bytes() >= min_bytes_) return true;
    if (reader_.bytes() > 0) {
      const bool waiting_harms = reader_.has_backlog() || memory().short_of_bytes(user());
      if (waiting_harms) return true;
    }
    return services_.clock.MonotonicNs() >= deadline_ns_;
  }

  void WaitForDeadline() {
    const int64_t left_ns = std::max<int64_t>(deadline_ns_ - services_.clock.MonotonicNs(), 0);
    const bool is_last = min_bytes_ <= 1 || left_ns <= kHeldRecordsCheckNs;
    timer_ = call_->loop().PostAfter(
        is_last ? left_ns : kHeldRecordsCheckNs, [self = shared_from_this(), is_last] {
          if (self->has_ended()) return;
          if (is_last) self->must_answer_ = true;

          const bool may_finish =
              !self->is_busy() && (self->call_->abandoned() || self->IsSatisfied());
          if (may_finish) return self->Finish();
          if (!is_last) self->WaitForDeadline();
        });
  }

  // ---- the response ----

  void End() {
    phase_ = Phase::kEnded;
    session_.SetWake(nullptr);
    if (timer_ != 0) call_->loop().Cancel(timer_);
  }

  void Finish() {
    CAIRN_DCHECK_ON(call_->loop());
    if (has_ended()) return;
    CAIRN_DCHECK(!is_busy(), "the loop leaves the request alone while a step runs");
    if (call_->abandoned()) return End();  // The session has freed the slots.

    std::vector<FetchPart*> unknown;
    for (FetchPart& part : parts_) {
      if (IsElsewhere(part) && NeedsEnd(part)) unknown.push_back(&part);
    }
    if (unknown.empty()) return Respond();

    phase_ = Phase::kBusy;
    session_.SetWake(nullptr);
    AwaitEnds(call_->loop(), unknown, [self = shared_from_this()] { self->Respond(); });
  }

  void Respond() {
    End();
    if (call_->abandoned()) return;

    if (session_.basis().access_version != AccessVersion()) DropDeniedRecords();
    ChargeRecords();
    for (FetchPart& part : parts_) {
      reader_.FinishPart(part, IsElsewhere(part));
    }

    FetchResponse response;
    response.session_id = session_.id();
    if (session_.is_incremental()) {
      for (FetchPart& part : parts_) {
        if (HasChanged(part)) AddTo(response, *part.slot);
      }
    } else {
      for (Slot* const slot : session_.named_slots()) AddTo(response, *slot);
    }

    for (FetchPart& part : parts_) ReleaseSlot(part);
    session_.NoteAnswered(services_.clock.MonotonicNs());
    // This may begin the next request.
    call_->Answer(response, reader_.ReleaseMemory());
  }

  void DropDeniedRecords() {
    for (FetchPart& part : parts_) {
      if (part.entries.empty() || call_->May(part.slot->topic->found_name)) continue;
      part.target.error = ErrorCode::kTopicNotPermitted;
      reader_.Read(part, broker::ReadSource::kMemory);
    }
  }

  // Other connections of the user may have used up the quota since the read.
  void ChargeRecords() {
    const auto charge = quotas().ChargeRead(QuotaClientOf(*call_), reader_.bytes(),
                                            cluster::ClientQuotas::InDebt::kRefuse);
    Pause(charge.pause_ns);

    for (FetchPart& part : parts_) {
      if (part.entries.empty()) continue;
      if (charge.refused) {
        reader_.DropRecords(part);
        continue;
      }

      uint64_t records = 0;
      uint64_t bytes = 0;
      for (const log::Entry& entry : part.entries) {
        if (!entry.header.is_marker()) records += entry.header.records_left();
        bytes += entry.header.body_bytes;
      }
      if (records > 0) part.target.partition->CountConsumed(records, bytes);
    }
  }

  static bool HasChanged(const FetchPart& part) {
    return part.bytes > 0 || part.error != ErrorCode::kNone ||
           part.target.read_replica != NodeId() || part.slot->sent != part.ends;
  }

  void AddTo(FetchResponse& response, const Slot& slot) {
    const FetchSession::Topic& topic = *slot.topic;
    if (last_topic_ != &topic) {
      last_topic_ = &topic;
      response.topics.push_back({.name = topic.name, .topic_id = topic.id, .partitions = {}});
    }

    FetchResponse::Partition& out = response.topics.back().partitions.emplace_back();
    FetchPart* const part = slot.part ? &parts_[*slot.part] : nullptr;
    const FetchEnds ends = part != nullptr ? part->ends : slot.sent.value_or(FetchEnds());
    out.partition = slot.asked.partition;
    out.log_start = ends.log_start;
    out.high_watermark = ends.high_watermark;
    out.stable_offset = ends.stable_offset;
    out.records.emplace();

    if (part != nullptr && part->target.error != ErrorCode::kNone && part->bytes == 0) {
      out.error = Code(part->target.error);
      out.current_leader = part->target.CurrentLeader();
      if (out.current_leader) {
        endpoints_.Add(services_.node, part->target.leads.leader, response.node_endpoints);
      }
      return;
    }

    if (isolation_ == broker::Isolation::kCommitted) out.aborted.emplace();
    if (part == nullptr) return;
    out.error = Code(part->error);
    if (part->target.read_replica != NodeId()) out.read_replica = part->target.read_replica.value();

    CAIRN_DCHECK(part->entries.empty() || topic.refusal != ErrorCode::kTopicNotPermitted,
                 "records go only to a permitted client");
    out.records->entries = std::move(part->entries);
  }

  // Leaves the slot to the next request. It stays ready unless the client knows all about it: the
  // client may discard records and ask for them again, without naming the partition.
  void ReleaseSlot(FetchPart& part) {
    Slot& slot = *part.slot;
    slot.part.reset();
    slot.sent = part.ends;
    slot.known_end = part.error == ErrorCode::kNone ? std::max(slot.known_end, part.end) : Offset();
    if (part.seen < part.end) slot.was_loading = true;

    if (part.error != ErrorCode::kNone || part.target.error != ErrorCode::kNone) {
      slot.target.partition = nullptr;
    }

    if (part.bytes > 0) session_.MoveToEnd(slot);
    const bool is_awaiting_records =
        part.state == FetchPart::State::kDrained && slot.wait_number != 0;
    const bool client_is_current = part.bytes == 0 && part.ends.high_watermark != kafka::kNoOffset;
    if (!is_awaiting_records || !client_is_current) session_.MarkReady(slot);
  }

  void Pause(int64_t pause_ns) {
    if (pause_ns > 0) call_->Throttle(pause_ns, services_.clock.MonotonicNs());
  }
  cluster::ClientQuotas& quotas() const { return services_.node.tenants().client_quotas(); }
  const base::PoolUser& user() const { return call_->client().pool_user(); }
  base::MemoryPool& memory() const { return services_.node.response_memory(); }

  const Services& services_;
  const CallPtr call_;
  FetchSession& session_;  // The call's connection owns it.
  const broker::Isolation isolation_;
  const size_t min_bytes_;
  const size_t max_bytes_;
  const int64_t deadline_ns_;
  const RackReads rack_reads_;
  FetchReader reader_;
  LeaderEndpoints endpoints_;  // The response borrows from it.

  // The parts are in the order of their first visits.
  std::vector<FetchPart> parts_;
  // These indexes into `parts_` are in the order in which the parts are served.
  std::vector<size_t> due_;
  size_t next_due_ = 0;
  int64_t pass_end_ns_ = 0;
  // The topic that was last added to the response.
  const FetchSession::Topic* last_topic_ = nullptr;

  Phase phase_ = Phase::kIdle;
  bool must_answer_ = false;  // The request may not wait any longer.
  bool needs_preload_ = false;
  env::Executor::TimerId timer_ = 0;
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, const kafka::FetchRequest& request) {
  call->client().activity().SetRack(request.rack_id);
  const ErrorCode error = call->fetch_session().Begin(request, NamesTopicsById(*call));
  if (error == ErrorCode::kInvalidRequest) {
    return call->Refuse(base::StrCat("a Fetch of more than ", kMaxFetchPartitions, " partitions"));
  }

  if (error != ErrorCode::kNone) {
    FetchResponse response;
    response.error = Code(error);
    return call->Answer(response);
  }

  std::make_shared<FetchRound>(services, call, request)->Start();
}

}  // namespace cairn::kafka_rpc
