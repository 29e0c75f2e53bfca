#include "apps/admin/why_text.h"

#include <algorithm>

#include "base/strings.h"
#include "cluster/plan/health/clock_judgement.h"

namespace cairn::apps {

std::string WhyText(const std::vector<WaitInfo>& waits) {
  std::string text;
  for (const WaitInfo& wait : waits) text += base::StrCat(wait.about, ": ", wait.why, "\n");
  const bool settled = std::ranges::all_of(
      waits, [](const WaitInfo& wait) { return wait.why.starts_with(cluster::kClockTrouble); });
  if (settled) text += base::StrCat(waits.empty() ? "all" : "all else", " is as it should be\n");
  return text;
}

}  // namespace cairn::apps
