#include "cluster/node/clock_service.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "broker/data_directory.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/upkeep/clock_watch.h"
#include "consensus/raft/raft_replica.h"
#include "consensus/raft/stable_store.h"

namespace cairn::cluster {

ClockService::ClockService(NodeCore& core) : core_(core) {
  core.peers.Serve<calls::Clock>(
      [this](NodeId, NoPayload, auto respond) { respond(core_.clock.machine().WallMs()); });
  core.peers.Serve<calls::ConfirmClock>(core.scope, [this](NodeId, NoPayload, auto respond) {
    ConfirmClockHere(std::move(respond));
  });
}

absl::StatusOr<std::shared_ptr<ClockWatch>> ClockService::MakeWatch() {
  CAIRN_ASSIGN_OR_RETURN(const int64_t clock_right_ms, core_.stable->ClockRightMs());
  return std::make_shared<ClockWatch>(
      ClockWatch::Dependencies{
          .clock = &core_.clock,
          .loop = &core_.loop(),
          .writer = &core_.host->opener(kControllerGroup),
          .peers = &core_.peers,
          .stable = core_.stable.get(),
          .self = core_.directory->identity().node,
          .newest_record_ms = [this] { return NewestRecordMs(); },
          .on_change = [this](const std::string& trouble) { OnClock(trouble); },
          .duties = core_.duties},
      clock_right_ms, core_.last_run_ms);
}

void ClockService::ConfirmClock(NodeId node, DoneCallback done) {
  const absl::Status known = node == core_.id() ? absl::OkStatus() : core_.CheckMemberNode(node);
  if (!known.ok()) return done(known);
  core_.CallNode<calls::ConfirmClock>(node, {}, std::move(done));
}

void ClockService::ConfirmClockHere(DoneCallback done) {
  if (absl::Status member = core_.CheckMember(); !member.ok()) return done(std::move(member));
  core_.clock_watch->Confirm([this, then = std::move(done)](absl::Status confirmed) mutable {
    if (confirmed.ok()) core_.Event(EventLevel::kWarn, "an operator confirmed the clock", {});
    then(std::move(confirmed));
  });
}

void ClockService::TakeStoreClock(int64_t ahead_ms, int64_t uncertainty_ms) {
  if (!core_.member || core_.stopping) return;
  core_.loop().Post([watch = core_.clock_watch, ahead_ms, uncertainty_ms] {
    watch->TakeStoreClock(ahead_ms, uncertainty_ms);
  });
}

std::optional<int64_t> ClockService::NewestRecordMs() const {
  const auto view = core_.metadata();
  int64_t newest_ms = 0;
  for (const GroupId group : core_.held) {
    const auto hosted = core_.host->Find(group);
    if (hosted == nullptr && view->metadata.FindPartition(group) != nullptr) return std::nullopt;
    if (hosted == nullptr || hosted->replica == nullptr) continue;  // deleted, or not readable
    newest_ms = std::max(newest_ms, hosted->replica->log()->newest_timestamp_ms());
  }
  return newest_ms;
}

void ClockService::OnClock(const std::string& trouble) {
  if (trouble.empty()) return core_.Event(EventLevel::kInfo, "the clock is right again", {});
  core_.Event(EventLevel::kWarn, "the clock may be wrong", {{"error", trouble}});
}

}  // namespace cairn::cluster
