// What `cairn cluster why` prints.
#pragma once

#include <string>
#include <vector>

#include "cairn/admin.h"

namespace cairn::apps {

// A line for each cause. The last one says that all is as it should be, or all else: scripts wait
// for that, and a wrong clock, which people have to set, is no reason to wait on.
std::string WhyText(const std::vector<WaitInfo>& waits);

}  // namespace cairn::apps
