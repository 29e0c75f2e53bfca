// The audit log of a server's access decisions.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "env/event_loop.h"
#include "env/file_system.h"
#include "monitoring/logger.h"
#include "security/access.h"
#include "security/audit_log.h"
#include "server/server_config.h"
#include "telemetry/duties.h"

namespace cairn::server {

// Opens the log that `config` names, which writes on `files`, and has `auditor` record there. The
// arguments outlive the log, and the log outlives the auditor. Errors: of the file system.
absl::StatusOr<std::unique_ptr<security::AuditLog>> OpenAudit(
    const ServerConfig& config, env::FileSystem& fs, env::EventLoop& files,
    monitoring::Logger& logger, std::shared_ptr<telemetry::DutyTable> duties,
    security::Access::Auditor& auditor);

}  // namespace cairn::server
