#include "cluster/rollback/rollback_watch.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/wait_group.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/validate.h"
#include "cluster/rollback/mark_call.h"
#include "consensus/raft/stable_store.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

// A stop does not wait longer for a silent peer.
constexpr int64_t kLastMarkTimeoutNs = 200'000'000;

}  // namespace

RollbackWatch::RollbackWatch(NodeCore& core) : core_(core) {
  core.peers.Serve<calls::TellMark>([this](NodeId from, const MarkNotice& notice, auto respond) {
    {
      const base::MutexLock lock(mutex_);
      if (consensus::FollowsRollback(history_.MarkOf(from), notice.mark)) has_new_rollback_ = true;
      if (history_.NotePeer(from, notice.mark)) is_due_ = true;
    }
    respond(absl::OkStatus());
  });
}

absl::Status RollbackWatch::Load() {
  CAIRN_ASSIGN_OR_RETURN(consensus::DiskHistory history, core_.stable->LoadHistory());
  durable_ = history.last();
  const base::MutexLock lock(mutex_);
  history_ = std::move(history);
  has_new_rollback_ = history_.KnowsRollback();
  return absl::OkStatus();
}

bool RollbackWatch::went_back() const {
  const base::MutexLock lock(mutex_);
  return history_.went_back();
}

bool RollbackWatch::is_found() const {
  const base::MutexLock lock(mutex_);
  return is_found_;
}

bool RollbackWatch::TakeRollback() {
  const base::MutexLock lock(mutex_);
  return std::exchange(has_new_rollback_, false);
}

std::set<NodeId> RollbackWatch::KnownPeers() const {
  const std::vector<NodeId> members = core_.KnownOthers();
  const auto view = core_.metadata();
  std::set<NodeId> peers(members.begin(), members.end());
  const base::MutexLock lock(mutex_);
  for (const NodeId node : met_) {
    if (view->metadata.FindNode(node) == nullptr) peers.insert(node);
  }
  return peers;
}

// ---- checkpoints ----

bool RollbackWatch::PrepareCheckpoint() {
  // The last bytes of a full disk are for the work that frees space.
  if (core_.host->disk_full()) return false;
  const bool is_supported =
      core_.gate->caught_up() && Has(core_.metadata()->metadata, feature::kRollbacks);

  const base::MutexLock lock(mutex_);
  const bool has_begun = history_ != consensus::DiskHistory();
  if (!is_supported && !has_begun) return false;
  if (core_.stable->TakeActivity()) {
    history_.Advance(core_.run);
    is_due_ = true;
  }
  return is_due_;
}

RollbackWatch::Stored RollbackWatch::Store(const std::vector<GroupId>* ends_rollback_with) {
  consensus::DiskHistory history;
  std::vector<GroupId> went_back;
  {
    const base::MutexLock lock(mutex_);
    history = history_;
    is_due_ = false;
    if (is_found_) went_back = {kControllerGroup};
  }
  const bool ends_rollback = ends_rollback_with != nullptr && went_back.empty();
  if (ends_rollback) {
    history.EndRollback();
    went_back = *ends_rollback_with;
  }

  absl::Status stored = core_.stable->WriteCheckpoint(history, went_back);
  const base::MutexLock lock(mutex_);
  if (!stored.ok()) {
    is_due_ = true;
    return stored;
  }
  if (ends_rollback && !is_found_) history_.EndRollback();
  return history.last();
}

void RollbackWatch::Poll() {
  CAIRN_DCHECK_ON(core_.loop());
  TellPeers();
  if (is_storing_) return;
  if (!PrepareCheckpoint()) return duty_.Cancel();

  is_storing_ = true;
  auto done = core_.scope.Bind([this](const Stored& mark) {
    is_storing_ = false;
    duty_.Report(mark.status());
    if (!mark.ok()) return;
    durable_ = *mark;
    TellPeers();
  });
  core_.stable->executor().Post(
      core_.scope.Guard([this, then = std::move(done)]() mutable { then(Store()); }));
}

void RollbackWatch::TellPeers() {
  const auto view = core_.metadata();
  for (const NodeId peer : core_.OtherMembers()) {
    if (told_[peer] >= durable_.counter || !Supports(view->metadata, peer, feature::kRollbacks)) {
      continue;
    }
    told_[peer] = durable_.counter;
    core_.peers.Call<calls::TellMark>(peer, {durable_},
                                      core_.scope.Bind([this, peer](const absl::Status& heard) {
                                        if (!heard.ok()) told_[peer] = 0;
                                      }));
  }
}

void RollbackWatch::Finish() {
  if (!PrepareCheckpoint()) return;
  Stored mark;
  broker::WaitGroup running(1);
  core_.stable->executor().Post([&] {
    mark = Store();
    running.Arrive();
  });
  running.Wait();
  if (!mark.ok()) {
    return core_.Event(EventLevel::kWarn, "the last commit indexes were not stored",
                       {{"error", std::string(mark.status().message())}});
  }

  const auto view = core_.metadata();
  for (const NodeId peer : core_.OtherMembers()) {
    if (!Supports(view->metadata, peer, feature::kRollbacks)) continue;
    running.Add(1);
    // A peer that does not hear it has an earlier mark.
    core_.peers.Call<calls::TellMark>(
        peer, {*mark}, [&running](const absl::Status& /*heard*/) { running.Arrive(); },
        kLastMarkTimeoutNs);
  }
  running.Wait();
}

// ---- the finding ----

consensus::DiskMark RollbackWatch::MarkOf(NodeId peer) const {
  const base::MutexLock lock(mutex_);
  return history_.MarkOf(peer);
}

absl::Status RollbackWatch::ValidateOwnMark(const consensus::PeerIdentity& peer,
                                            const consensus::DiskMark& mark) {
  if (peer.node == NodeId()) return absl::OkStatus();
  {
    const base::MutexLock lock(mutex_);
    if (met_.size() < kMaxNodes) met_.insert(peer.node);
    // A node without an ID is not the one that the peer remembers.
    const bool is_mark_valid = core_.id() == NodeId() || history_.Includes(mark);
    if (!is_found_ && is_mark_valid) return absl::OkStatus();
    if (!is_found_) history_.NoteRollback(mark);
    is_found_ = true;
  }

  // The peer calls again every second, which repeats a failed write.
  std::string cause =
      base::StrCat("as after a restore from a snapshot: ", NodeText(peer.node, peer.name),
                   " knows a later state of it");
  core_.stable->executor().Post(
      core_.scope.Guard([this, why = std::move(cause)] { StoreFinding(why); }));
  return absl::FailedPreconditionError(
      base::StrCat("the data directory of ", NodeText(core_.id(), core_.options.description.name),
                   " went back in time"));
}

void RollbackWatch::GiveUpHistory(int64_t delay_ns) {
  {
    const base::MutexLock lock(mutex_);
    if (!is_found_) history_.NoteRollback({});
    is_found_ = true;
  }
  core_.stable->executor().PostAfter(delay_ns, core_.scope.Guard([this] {
    StoreFinding("because an operator has kept another history of the metadata");
  }));
}

void RollbackWatch::StoreFinding(const std::string& cause) {
  if (core_.ended) return;
  const std::string finding = "the data directory went back in time, " + cause;
  if (const Stored stored = Store(); !stored.ok()) {
    return core_.Event(EventLevel::kError, "cannot store that the disk went back in time",
                       {{"finding", finding}, {"error", std::string(stored.status().message())}});
  }
  core_.End(NodeEnd::kWentBack,
            base::StrCat(finding, "; the node starts again, and its replicas are rebuilt"));
}

void RollbackWatch::EndRollback(std::vector<GroupId> groups,
                                absl::AnyInvocable<void(absl::Status)> done) {
  core_.stable->executor().Post(core_.scope.Guard(
      [this, marked = std::move(groups), then = core_.scope.Bind(std::move(done))]() mutable {
        then(Store(&marked).status());
      }));
}

}  // namespace cairn::cluster
