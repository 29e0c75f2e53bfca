// Writes a node's events to the log.
#pragma once

#include <string>

#include "cluster/node/node.h"
#include "log/log.h"
#include "monitoring/logger.h"

namespace cairn::monitoring {

void LogEvent(Logger& logger, LogModule module, cluster::EventLevel level, const std::string& event,
              const cluster::EventFields& fields);

// Logs the findings from opening a partition's log.
void LogRecovery(Logger& logger, const std::string& topic, PartitionId partition,
                 const log::RecoveryReport& report);

}  // namespace cairn::monitoring
