// Whether a node may be stopped, judged by what a client learns about the cluster. Pure.
#pragma once

#include <cstdint>

#include "cairn/admin.h"
#include "cluster/plan/health/stop_check.h"

namespace cairn::apps {

cluster::StopCheck CheckStopOf(const ClusterInfo& cluster, int32_t node);

}  // namespace cairn::apps
