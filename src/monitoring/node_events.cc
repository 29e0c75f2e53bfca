#include "monitoring/node_events.h"

#include <vector>

namespace cairn::monitoring {

void LogEvent(Logger& logger, LogModule module, cluster::EventLevel level, const std::string& event,
              const cluster::EventFields& fields) {
  std::vector<LogField> log_fields;
  for (const auto& [name, value] : fields) log_fields.push_back({name, value});
  logger.Log(module,
             level == cluster::EventLevel::kInfo   ? LogLevel::kInfo
             : level == cluster::EventLevel::kWarn ? LogLevel::kWarn
                                                   : LogLevel::kError,
             event, log_fields);
}

void LogRecovery(Logger& logger, const std::string& topic, PartitionId partition,
                 const log::RecoveryReport& report) {
  for (const log::Damage& damage : report.damages) {
    logger.Log(LogModule::kLog, LogLevel::kError, "damaged log",
               {{"topic", topic},
                {"partition", int64_t{partition.value()}},
                {"damage", log::Describe(damage)}});
  }
  for (const std::string& note : report.notes) {
    logger.Log(LogModule::kLog, LogLevel::kWarn, "recovery",
               {{"topic", topic}, {"partition", int64_t{partition.value()}}, {"note", note}});
  }
}

}  // namespace cairn::monitoring
