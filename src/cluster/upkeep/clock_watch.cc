#include "cluster/upkeep/clock_watch.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/identity/node_argument.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kAskEveryMs = 10'000;
// A clock's reading expires after three unanswered requests.
constexpr int64_t kFreshMs = 3 * kAskEveryMs;
// A lone node may have been off for a day, so the saved time need not be exact.
constexpr int64_t kSaveEveryMs = 600'000;

}  // namespace

ClockWatch::ClockWatch(Dependencies dependencies, int64_t right_ms, int64_t last_run_ms)
    : dependencies_(std::move(dependencies)),
      last_run_ms_(last_run_ms),
      scope_(*dependencies_.loop) {
  if (right_ms != 0) right_at_zero_ms_ = right_ms - NowMs();
}

void ClockWatch::Poll(const Metadata& metadata) {
  // A node that has just joined does not know the other nodes yet.
  if (metadata.FindNode(dependencies_.self) == nullptr) return;

  self_argument_ = NodeArgument(metadata, dependencies_.self);
  others_.clear();
  for (const auto& [node, info] : metadata.nodes) {
    if (node != dependencies_.self && info.holds_name() &&
        Supports(metadata, node, feature::kClockReadings)) {
      others_[node] = metadata.NodeText(node);
    }
  }

  std::erase_if(said_, [this](const auto& said) {
    return !others_.contains(said.first) || NowMs() - said.second.at_ms > kFreshMs;
  });
  if (store_said_ && NowMs() - store_said_->at_ms > kFreshMs) store_said_.reset();

  // Without any reading the node cannot judge, so it asks on every Poll.
  if (!asked_ms_ || said_.empty() || NowMs() - *asked_ms_ >= kAskEveryMs) {
    asked_ms_ = NowMs();
    for (const auto& [node, text] : others_) Ask(node);
  }
  Judge();
}

void ClockWatch::Ask(NodeId node) {
  auto take =
      scope_.Bind([this, node, asked_ms = NowMs()](int64_t answered_ms, const auto& wall_ms) {
        OnAnswer(node, asked_ms, answered_ms, wall_ms);
      });
  // The time of the answer is taken before it waits for the loop.
  dependencies_.peers->Call<calls::Clock>(
      node, {},
      [clock = dependencies_.clock,
       then = std::move(take)](absl::StatusOr<int64_t> wall_ms) mutable {
        then(clock->MonotonicNs() / 1'000'000, std::move(wall_ms));
      });
}

void ClockWatch::OnAnswer(NodeId node, int64_t asked_ms, int64_t answered_ms,
                          const absl::StatusOr<int64_t>& wall_ms) {
  if (!wall_ms.ok() || !others_.contains(node)) return;
  const int64_t half_ms = (answered_ms - asked_ms) / 2;
  const bool first = said_.empty();
  said_[node] = {
      .at_zero_ms = *wall_ms - asked_ms - half_ms, .uncertainty_ms = half_ms, .at_ms = answered_ms};
  if (first) Judge();
}

void ClockWatch::TakeStoreClock(int64_t ahead_ms, int64_t uncertainty_ms) {
  store_said_ = {
      .at_zero_ms = AtZeroMs() + ahead_ms, .uncertainty_ms = uncertainty_ms, .at_ms = NowMs()};
}

std::optional<int64_t> ClockWatch::JumpMs() {
  if (!right_at_zero_ms_) {
    const std::optional<int64_t> newest_ms = dependencies_.newest_record_ms();
    if (!newest_ms) return std::nullopt;
    const int64_t wall_ms = AtZeroMs() + NowMs();
    // Producers' clocks may be a little ahead.
    const int64_t before_ms = std::max(last_run_ms_, std::min(*newest_ms, wall_ms));
    if (before_ms == 0) return 0;  // there is nothing that could be deleted
    // Later runs compare with the same time, and not with this run, whose clock may be wrong.
    right_at_zero_ms_ = before_ms - NowMs();
    Save(before_ms);
  }
  return AtZeroMs() - *right_at_zero_ms_;
}

void ClockWatch::Judge() {
  ClockEvidence evidence;
  const auto compare = [&](std::string whose, const Said& said) {
    evidence.others.push_back({.whose = std::move(whose),
                               .ahead_ms = said.at_zero_ms - AtZeroMs(),
                               .uncertainty_ms = said.uncertainty_ms});
  };
  for (const auto& [node, said] : said_) compare(others_.at(node), said);
  if (store_said_) compare("the archive's store", *store_said_);

  if (evidence.others.empty()) {
    const std::optional<int64_t> jump_ms = JumpMs();
    if (!jump_ms) return;
    if (!others_.empty()) {
      // No other clock answers. The last judgement stays, unless this clock has jumped since.
      if (std::abs(*jump_ms) > kClockToleranceMs) dependencies_.clock->Set(false, 0);
      return;
    }
    evidence.jump_ms = *jump_ms;
    evidence.synchronized = dependencies_.clock->IsSynchronized();
    const std::string self =
        self_argument_.empty() ? base::StrCat(dependencies_.self.value()) : self_argument_;
    evidence.confirm_with = "cairn cluster confirm-clock " + self;
  }

  ClockJudgement judgement = JudgeClock(evidence);
  dependencies_.clock->Set(judgement.right, judgement.error_ms);
  const bool changed = trouble_.empty() != judgement.trouble.empty();
  trouble_ = std::move(judgement.trouble);
  if (changed) dependencies_.on_change(trouble_);
  if (judgement.right) NoteRight();
}

void ClockWatch::NoteRight() {
  right_at_zero_ms_ = AtZeroMs();
  if (saved_ms_ && NowMs() - *saved_ms_ < kSaveEveryMs) return;
  Save(AtZeroMs() + NowMs());
}

void ClockWatch::Save(int64_t right_ms, absl::AnyInvocable<void(absl::Status)> saved) {
  saved_ms_ = NowMs();
  dependencies_.writer->Post(
      [self = shared_from_this(), right_ms, saved = std::move(saved)]() mutable {
        absl::Status status = self->dependencies_.stable->SetClockRightMs(right_ms);
        self->dependencies_.loop->Post(
            [self, status = std::move(status), saved = std::move(saved)]() mutable {
              // The next Look tries again.
              if (!status.ok()) self->saved_ms_.reset();
              self->save_duty_.Report(status);
              if (saved != nullptr) saved(std::move(status));
            });
      });
}

void ClockWatch::Confirm(absl::AnyInvocable<void(absl::Status)> done) {
  // The operator's word counts only if no other clock has answered.
  if (said_.empty() && !store_said_) right_at_zero_ms_ = AtZeroMs();
  Judge();
  if (!trouble_.empty()) return done(absl::FailedPreconditionError(trouble_));
  Save(AtZeroMs() + NowMs(), std::move(done));
}

}  // namespace cairn::cluster
