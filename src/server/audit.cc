#include "server/audit.h"

#include <string>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/posix.h"

namespace cairn::server {

absl::StatusOr<std::unique_ptr<security::AuditLog>> OpenAudit(
    const ServerConfig& config, env::FileSystem& fs, env::EventLoop& files,
    monitoring::Logger& logger, std::shared_ptr<telemetry::DutyTable> duties,
    security::Access::Auditor& auditor) {
  // The log tries to write again every second.
  constexpr int64_t kAuditGraceMs = 5'000;
  const auto duty = std::make_shared<telemetry::DutyItem>(
      std::move(duties), telemetry::Duty::kAuditLog, config.audit.path);
  const auto on_error = [&logger, duty](const absl::Status& why) {
    duty->SetFault(why, kAuditGraceMs);
    logger.Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kError,
               "audit log cannot be written",
               {{"error", std::string(base::StdView(why.message()))}});
  };
  const auto on_recovery = [duty] { duty->Report(absl::OkStatus()); };
  CAIRN_ASSIGN_OR_RETURN(auto log,
                         security::AuditLog::Open(fs, files, config.audit, on_error, on_recovery));
  const bool all = config.audit.which == security::AuditedDecisions::kAll;
  auditor.wants = [all](bool allowed) { return all || !allowed; };
  auditor.changes = config.audit.which != security::AuditedDecisions::kDenials;
  auditor.record = [audit = log.get()](const security::AccessDecision& decision) {
    audit->Record({.time_ms = env::SystemClock().WallMs(),
                   .subject = decision.caller.subject,
                   .address = decision.caller.address,
                   .action = std::string(decision.action),
                   .object = std::string(decision.object),
                   .operation = std::string(decision.operation),
                   .allowed = decision.allowed,
                   .rule = decision.rule,
                   .user = std::string(decision.user)});
  };
  return log;
}

}  // namespace cairn::server
