// From the configuration of a server to what gossip needs: its keys, and the addresses under which
// other machines reach this one.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cluster/membership/gossip_membership.h"
#include "env/file_system.h"
#include "monitoring/logger.h"
#include "monitoring/own_hosts.h"
#include "server/server_config.h"

namespace cairn::server {

// "localhost" when the machine has no name.
std::string HostName();

// "host:port" where clients of other machines reach a node that listens on `bound`: a wildcard
// address is none, so the machine's name stands for it.
std::string AdvertisedAddress(const ServerConfig& config, const std::string& bound);

// Reads the keyring and what was known of the other members; blocking. A snapshot that cannot be
// read is logged: it only saves asking others. Errors: INVALID_ARGUMENT for a key that is none or
// an address that is none; those of the keyring file; of resolving the advertised host.
absl::StatusOr<cluster::MembershipOptions> MembershipOptionsFor(
    const ServerConfig& config, const cluster::NodeDescription& description, env::FileSystem& fs,
    monitoring::Logger& logger);

// The names of a node that listens at `bound_address`. nullopt with TLS, where its certificate says
// which node this is.
std::optional<monitoring::OwnHosts> OwnHostsOf(const ServerConfig& config,
                                               const std::string& bound_address,
                                               const std::string& node_name);

}  // namespace cairn::server
