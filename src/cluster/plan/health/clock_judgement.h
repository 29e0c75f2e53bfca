// JudgeClock: whether a node's wall clock is right, as far as anybody can tell. No single clock may
// decide that records are old enough to be deleted.
//
// Between nodes the majority is right. A node that has nobody to compare with compares its clock
// with itself: with what it said when it was last known to be right.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::cluster {

// Clocks that differ by less agree: deletion by age does not depend on minutes.
inline constexpr int64_t kClockToleranceMs = 60'000;
// A lone node may have been off, or its machine asleep, for so long. After a longer time somebody
// has to confirm that the clock is right.
inline constexpr int64_t kLongestAwayMs = 86'400'000;

// A clock to compare with: of another node, or of the archive's store.
struct ComparedClock {
  std::string whose;           // "node 2 (two)"
  int64_t ahead_ms = 0;        // of this node's clock; negative: behind
  int64_t uncertainty_ms = 0;  // of ahead_ms, in both directions
};

struct ClockEvidence {
  std::vector<ComparedClock> others;
  // The rest is looked at when there are none.
  int64_t jump_ms = 0;        // beyond what the clock should say since it was last right
  bool synchronized = false;  // as env::Clock::IsSynchronized
  std::string confirm_with;   // the command that confirms it
};

// Begins what is told of a wrong clock. That is for people to mend: the cluster waits for nothing.
inline constexpr std::string_view kClockTrouble = "its clock is ";

struct ClockJudgement {
  bool right = false;
  int64_t error_ms = 0;      // what to add for the right time, when a majority of clocks says so
  std::string trouble = {};  // in words, for operators; empty when it is right
};

ClockJudgement JudgeClock(const ClockEvidence& evidence);

// "3 hours": the largest unit that gives at least 2.
std::string DurationText(int64_t duration_ms);

}  // namespace cairn::cluster
