#include "cluster/plan/health/clock_judgement.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "base/strings.h"

namespace cairn::cluster {
namespace {

constexpr std::string_view kHolds = "; time-based retention is suspended on it until this is fixed";

std::string AheadOrBehind(int64_t ahead_ms) {
  return base::StrCat(DurationText(std::abs(ahead_ms)), ahead_ms > 0 ? " ahead of" : " behind");
}

// Of a node that nobody can tell the time.
ClockJudgement JudgeAlone(const ClockEvidence& evidence) {
  const bool plausible =
      evidence.jump_ms >= -kClockToleranceMs && evidence.jump_ms <= kLongestAwayMs;
  if (plausible || evidence.synchronized) return {.right = true};
  return {.trouble = base::StrCat(kClockTrouble, AheadOrBehind(evidence.jump_ms),
                                  " its last reported time; time-based retention is suspended on "
                                  "it until the clock is corrected, or confirmed with: ",
                                  evidence.confirm_with)};
}

}  // namespace

std::string DurationText(int64_t duration_ms) {
  constexpr std::array<std::pair<std::string_view, int64_t>, 4> kUnits = {
      {{"days", 86'400'000}, {"hours", 3'600'000}, {"minutes", 60'000}, {"seconds", 1'000}}};
  for (const auto& [name, unit_ms] : kUnits) {
    if (duration_ms >= 2 * unit_ms) return base::StrCat(duration_ms / unit_ms, " ", name);
  }
  return base::StrCat(duration_ms, " ms");
}

ClockJudgement JudgeClock(const ClockEvidence& evidence) {
  if (evidence.others.empty()) return JudgeAlone(evidence);

  const size_t clocks = evidence.others.size() + 1;
  const auto count_near = [&](int64_t ahead_ms) {
    return static_cast<size_t>(std::ranges::count_if(evidence.others, [&](const auto& other) {
      return std::abs(other.ahead_ms - ahead_ms) <= kClockToleranceMs + other.uncertainty_ms;
    }));
  };
  if (2 * (count_near(0) + 1) > clocks) return {.right = true};

  std::vector<ComparedClock> sorted = evidence.others;
  std::ranges::sort(sorted, {}, &ComparedClock::ahead_ms);
  const ComparedClock& middle = sorted[sorted.size() / 2];
  if (2 * count_near(middle.ahead_ms) > clocks) {
    return {.error_ms = middle.ahead_ms,
            .trouble = base::StrCat(kClockTrouble, AheadOrBehind(-middle.ahead_ms),
                                    " the clocks of most other nodes", kHolds)};
  }

  const auto& furthest = *std::ranges::max_element(
      sorted, {}, [](const ComparedClock& one) { return std::abs(one.ahead_ms); });
  return {.trouble =
              base::StrCat(kClockTrouble, AheadOrBehind(-furthest.ahead_ms), " the clock of ",
                           furthest.whose, ", and it is unknown which is correct", kHolds)};
}

}  // namespace cairn::cluster
