#include "server/audit.h"

#include <string>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/posix.h"

namespace cairn::server {

absl::StatusOr<std::unique_ptr<security::AuditLog>> OpenAudit(const ServerConfig& config,
                                                              env::FileSystem& fs,
                                                              env::EventLoop& files,
                                                              monitoring::Logger& logger,
                                                              security::Access::Auditor& auditor) {
  CAIRN_ASSIGN_OR_RETURN(
      auto log,
      security::AuditLog::Open(fs, files, config.audit, [&logger](const absl::Status& why) {
        logger.Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kError,
                   "audit log cannot be written",
                   {{"error", std::string(base::StdView(why.message()))}});
      }));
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
