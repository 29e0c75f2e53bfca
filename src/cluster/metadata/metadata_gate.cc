#include "cluster/metadata/metadata_gate.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata/command_records.h"
#include "cluster/node/metadata_end.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/peers/peers.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kBarrierPauseNs = 200'000'000;
// After the timeout the metadata is fetched, because the disk of the local replica may hang.
constexpr env::Polling kAppliedPolling{.interval_ns = 2'000'000, .timeout_ns = 2'000'000'000};
// Longer than an election of the controller.
constexpr int64_t kReportedWaitMs = 5'000;

// Replicas may differ: their Raft groups know their members.
bool IsSameForClients(const Topic& a, const Topic& b) {
  return a.settings == b.settings &&
         std::ranges::equal(a.partitions, b.partitions, {}, &PartitionInfo::deleted_before,
                            &PartitionInfo::deleted_before);
}

absl::Status ReplayFetched(const EntriesResponse& fetched, MetadataView& copy) {
  if (fetched.entries.empty()) {
    CAIRN_ASSIGN_OR_RETURN(MetadataSnapshot snapshot, MetadataSnapshot::Decode(fetched.state));
    copy = {std::move(snapshot.metadata), snapshot.applied};
  }
  for (const log::Entry& entry : fetched.entries) {
    if (base::Crc32c(entry.body()) != entry.header.body_crc) {
      return absl::DataLossError("the controller sent a corrupt entry");
    }
    CAIRN_RETURN_IF_ERROR(
        ForEachCommand(entry, copy.applied, [&copy](const CommandRecord& record) -> absl::Status {
          CAIRN_ASSIGN_OR_RETURN(const Command command, DecodeCommand(record.command));
          Apply(copy.metadata, command).status().IgnoreError();  // only an answer to its proposer
          copy.applied = record.offset + 1;
          return absl::OkStatus();
        }));
  }
  return absl::OkStatus();
}

}  // namespace

MetadataGate::MetadataGate(Dependencies dependencies)
    : dependencies_(std::move(dependencies)), scope_(*dependencies_.loop) {}

// ---- rule 1 ----

absl::Status MetadataGate::CheckCaughtUp() const {
  if (caught_up()) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kUnavailable, "the node is waiting for cluster metadata",
                         base::reason::kNotLeader);
}

void MetadataGate::NoteChanges(const Metadata& snapshot, const Metadata& with_log) {
  const base::MutexLock lock(mutex_);
  for (const auto& [number, topic] : snapshot.topics) {
    const Topic* const later = with_log.FindTopic(number);
    if (later == nullptr || !IsSameForClients(topic, *later)) changed_topics_.insert(number);
  }
}

bool MetadataGate::ChangedSinceSnapshot(TopicNumber topic) const {
  const base::MutexLock lock(mutex_);
  return changed_topics_.contains(topic);
}

// ---- rule 2 ----

bool MetadataGate::frozen() const {
  const auto replica = dependencies_.controller->shared_replica();
  return replica != nullptr && replica->closed();
}

bool MetadataGate::misses_changes() const {
  return frozen() || dependencies_.controller->has_adopted() ||
         dependencies_.peers->NeedsRelay(dependencies_.find_controller());
}

void MetadataGate::Confirm(Done done) {
  scope_.Post([this, posted = std::move(done)]() mutable { Enqueue(std::move(posted)); });
}

void MetadataGate::Refresh() {
  if (waiting_since_ms_ == kNoWait && !scope_.stopped()) Enqueue([](const View& /*confirmed*/) {});
}

void MetadataGate::Enqueue(Done done) {
  queued_.push_back(std::move(done));
  if (!covered_.empty()) return;
  waiting_since_ms_ = NowMs();
  BeginBarrier();
}

void MetadataGate::BeginBarrier() {
  std::ranges::move(queued_, std::back_inserter(covered_));
  queued_.clear();

  const View view = dependencies_.controller->view();
  if (IsCurrentAlone(*view)) return Finish();
  asked_ = NodeToAsk(view->metadata);
  if (asked_ == NodeId()) return Retry(absl::UnavailableError("it knows no controller"));
  dependencies_.peers->CallOrRelay<calls::FindMetadataEnd>(
      asked_, {},
      scope_.Bind([this, known = view->applied](const absl::StatusOr<MetadataEnd>& end) {
        // Only an accepted loss takes committed changes back.
        if (end.ok() && end->offset < known) dependencies_.controller->DropAdopted();
        if (end.ok()) return AwaitApplied(end->offset);
        if (!absl::IsUnimplemented(end.status())) return Retry(end.status());
        // A controller before 0.5 has no read barrier, but commits an empty change.
        dependencies_.peers->Call<calls::RunCommand>(
            asked_, ChangeSettings(),
            scope_.Bind([this](const absl::StatusOr<CommandResponse>& committed) {
              if (!committed.ok()) return Retry(committed.status());
              AwaitApplied(committed->applied);
            }));
      }));
}

// Holds even if a full disk keeps the node from leading.
bool MetadataGate::IsCurrentAlone(const MetadataView& view) const {
  const NodeId self = dependencies_.self();
  return caught_up() && dependencies_.controller->stuck().ok() &&
         std::ranges::none_of(view.metadata.nodes, [self](const auto& node) {
           return node.first != self && node.second.is_member();
         });
}

// A closed replica hears no leader, so the node tries the members in turn.
NodeId MetadataGate::NodeToAsk(const Metadata& metadata) const {
  const auto replica = dependencies_.controller->shared_replica();
  if (replica == nullptr) return {};
  if (!replica->closed()) return dependencies_.find_controller();
  if (failure_.ok() && asked_ != NodeId()) return asked_;
  const auto next = std::find_if(metadata.nodes.upper_bound(asked_), metadata.nodes.end(),
                                 [](const auto& node) { return node.second.may_connect(); });
  return next == metadata.nodes.end() ? NodeId() : next->first;
}

bool MetadataGate::Follows() const {
  const auto replica = dependencies_.controller->shared_replica();
  return replica != nullptr && !replica->closed() && replica->leader() == asked_ &&
         !dependencies_.peers->NeedsRelay(asked_);
}

void MetadataGate::AwaitApplied(Offset end) {
  const auto is_applied = [this, end] { return dependencies_.controller->view()->applied >= end; };
  scope_.WaitUntil(
      kAppliedPolling, [this, is_applied] { return is_applied() || !Follows(); },
      [this, is_applied, end](bool /*holds*/) {
        if (is_applied()) return Finish();
        Fetch(std::make_shared<MetadataView>(), Index(1), end);
      });
}

void MetadataGate::Fetch(const std::shared_ptr<MetadataView>& copy, Index from, Offset end) {
  dependencies_.peers->CallOrRelay<calls::Entries>(
      asked_,
      {.group = kControllerGroup,
       .from = from,
       .limit = Index(INT64_MAX),
       .max_bytes = kFetchBytes},
      scope_.Bind([this, copy, end](const absl::StatusOr<EntriesResponse>& fetched) {
        const absl::Status replayed =
            fetched.ok() ? ReplayFetched(*fetched, *copy) : fetched.status();
        if (!replayed.ok()) return Retry(replayed);
        if (copy->applied >= end) {
          dependencies_.controller->Adopt(copy);
          return Finish();
        }
        if (fetched->entries.empty())
          return Retry(absl::UnavailableError("the controller's metadata is behind"));
        Fetch(copy, fetched->entries.back().header.end_index(), end);
      }));
}

void MetadataGate::Retry(const absl::Status& why) {
  failure_ = why;
  scope_.After(kBarrierPauseNs, [this] { BeginBarrier(); });
}

void MetadataGate::Finish() {
  failure_ = absl::OkStatus();
  const View confirmed = dependencies_.controller->view();
  waiting_since_ms_ = queued_.empty() ? kNoWait : NowMs();
  for (Done& done : std::exchange(covered_, {})) done(confirmed);
  if (!queued_.empty()) BeginBarrier();
}

int64_t MetadataGate::waiting_ms() const {
  const int64_t since_ms = waiting_since_ms_;
  return since_ms == kNoWait ? 0 : NowMs() - since_ms;
}

std::string MetadataGate::Trouble() const {
  if (const absl::Status& stuck = dependencies_.controller->stuck(); !stuck.ok()) {
    return base::StrCat("its metadata is frozen: ", base::StdView(stuck.message()));
  }
  const int64_t waited_ms = waiting_ms();
  if (waited_ms < kReportedWaitMs)
    return frozen() ? "its metadata is frozen until its disk accepts writes" : "";
  return base::StrCat("its retention and compaction have waited ", waited_ms / 1000,
                      " s for a controller to confirm the settings", failure_.ok() ? "" : ": ",
                      base::StdView(failure_.message()));
}

void MetadataGate::Stop() {
  scope_.Stop();
  covered_.clear();
  queued_.clear();
}

bool HasSameSettings(const MetadataView& chosen, const MetadataView& confirmed, GroupId group) {
  const Topic* const before = chosen.metadata.FindTopic(TopicOf(group));
  const Topic* const now = confirmed.metadata.FindTopic(TopicOf(group));
  return before != nullptr && now != nullptr && before->settings == now->settings;
}

}  // namespace cairn::cluster
