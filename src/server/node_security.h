// What a node's configuration protects, and whether it can tell other nodes from clients
// (docs/adr/0106). Thread-safe.
#pragma once

#include "absl/status/status.h"
#include "cluster/plan/settings/security_mode.h"
#include "security/tls/tls_identity.h"
#include "server/server_config.h"

namespace cairn::server {

cluster::SecurityMode SecurityModeOf(const ServerConfig& config);

// `tls` is the content of the configuration's files. Errors: INVALID_ARGUMENT, naming the missing
// setting, if a client could join as a node.
absl::Status CheckAdmission(const ServerConfig& config, const security::TlsIdentityTexts& tls);

// The same for a node without a cluster. One that stays alone needs no peer certificate.
absl::Status CheckNewNode(const ServerConfig& config, const security::TlsIdentityTexts& tls);

}  // namespace cairn::server
