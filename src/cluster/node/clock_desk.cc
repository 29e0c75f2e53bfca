#include "cluster/node/clock_desk.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "cluster/upkeep/clock_watch.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kConfirmTimeoutNs = 5'000'000'000;

}  // namespace

ClockDesk::ClockDesk(NodeCore& core) : core_(core) {
  core.methods.Add(PeerMethod::kClock, PeerMethods::Callers::kMembers, [this](PeerRequest request) {
    request.responder.Respond(EncodeWallMs(core_.clock.machine().WallMs()));
  });
  core.methods.Add(
      PeerMethod::kConfirmClock, PeerMethods::Callers::kMembers, [this](PeerRequest request) {
        ConfirmClockHere(
            [responder = std::move(request.responder)](const absl::Status& status) mutable {
              if (!status.ok()) return responder.Respond(status);
              responder.Respond("");
            });
      });
}

absl::StatusOr<std::shared_ptr<ClockWatch>> ClockDesk::MakeWatch() {
  CAIRN_ASSIGN_OR_RETURN(const int64_t clock_right_ms, core_.stable->ClockRightMs());
  return std::make_shared<ClockWatch>(
      ClockWatch::Dependencies{
          .clock = &core_.clock,
          .loop = &core_.loop(),
          .writer = &core_.host->opener(kControllerGroup),
          .transport = core_.transport.get(),
          .stable = core_.stable.get(),
          .self = core_.directory->identity().node,
          .newest_record_ms = [this] { return NewestRecordMs(); },
          .on_change = [this](const std::string& trouble) { OnClock(trouble); }},
      clock_right_ms, core_.last_run_ms);
}

void ClockDesk::ConfirmClock(NodeId node, DoneCallback done) {
  if (node == core_.id()) return ConfirmClockHere(std::move(done));
  if (absl::Status known = core_.CheckMemberNode(node); !known.ok()) return done(std::move(known));
  core_.CallNode(node, PeerMethod::kConfirmClock, "", kConfirmTimeoutNs,
                 [done = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
                   done(answer.status());
                 });
}

void ClockDesk::ConfirmClockHere(DoneCallback done) {
  if (absl::Status member = core_.CheckMember(); !member.ok()) return done(std::move(member));
  core_.loop().Post([this, watch = core_.clock_watch, done = std::move(done)]() mutable {
    watch->Confirm([this, done = std::move(done)](absl::Status confirmed) mutable {
      if (confirmed.ok()) core_.Event(EventLevel::kWarn, "an operator confirmed the clock", {});
      done(std::move(confirmed));
    });
  });
}

void ClockDesk::TakeStoreClock(int64_t ahead_ms, int64_t uncertainty_ms) {
  if (!core_.member || core_.stopping) return;
  core_.loop().Post([watch = core_.clock_watch, ahead_ms, uncertainty_ms] {
    watch->TakeStoreClock(ahead_ms, uncertainty_ms);
  });
}

std::optional<int64_t> ClockDesk::NewestRecordMs() const {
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

void ClockDesk::OnClock(const std::string& trouble) {
  if (trouble.empty()) return core_.Event(EventLevel::kInfo, "the clock is right again", {});
  core_.Event(EventLevel::kWarn, "the clock may be wrong", {{"error", trouble}});
}

}  // namespace cairn::cluster
