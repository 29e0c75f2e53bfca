#include "server/gossip_address.h"

#include <algorithm>
#include <future>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/host_port.h"
#include "env/resolve.h"
#include "env/resolver.h"
#include "server/membership_options.h"

namespace cairn::server {
namespace {

bool IsIpv6(std::string_view address) { return address.contains(':'); }

// Prefers an address of the same family as `bound`.
std::string ChooseLike(const std::vector<std::string>& found, std::string_view bound) {
  const auto same = std::ranges::find(found, IsIpv6(bound), IsIpv6);
  return same == found.end() ? found.front() : *same;
}

absl::StatusOr<std::string> ResolveLike(const std::string& host, std::string_view bound) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> found, env::ResolveHost(host));
  return ChooseLike(found, bound);
}

// The address of a node to join that is not on loopback: the first one that resolves.
std::optional<std::string> FindRemotePeer(const ServerConfig& config, std::string_view bound) {
  size_t unanswered = config.start_join_addrs.size();
  if (unanswered == 0) return std::nullopt;

  std::promise<std::optional<std::string>> first;
  env::Resolver resolver;  // runs one callback at a time
  const auto take = [&](const env::Resolver::Addresses& found) {
    if (unanswered == 0) return;
    std::optional<std::string> peer;
    if (found.ok() && !env::IsLoopback(ChooseLike(*found, bound))) peer = ChooseLike(*found, bound);
    unanswered = peer ? 0 : unanswered - 1;
    if (unanswered == 0) first.set_value(std::move(peer));
  };

  auto result = first.get_future();
  for (const std::string& address : config.start_join_addrs) {
    const auto parsed = env::ParseHostPort(address);
    resolver.Resolve(parsed.ok() ? parsed->host : address, take);
  }
  return result.get();
}

// An IPv6 address counts only if the node listens on IPv6, and the machine has no IPv4 address.
absl::StatusOr<std::string> FindOnlyInterface(std::string_view bound) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> all, env::ListInterfaceAddresses());
  if (!IsIpv6(bound) || !std::ranges::all_of(all, IsIpv6)) std::erase_if(all, IsIpv6);
  if (all.size() == 1) return all.front();
  return absl::NotFoundError(base::StrCat("this machine has ", all.size(), " other addresses"));
}

std::string ReplaceLoopback(const ServerConfig& config, const std::string& bound,
                            const std::string& name, const std::string& loopback,
                            monitoring::Logger& logger) {
  absl::StatusOr<std::string> other =
      absl::NotFoundError("--bind-addr has a loopback address, too");
  if (IsWildcard(bound)) {
    const std::optional<std::string> peer = FindRemotePeer(config, bound);
    other = peer ? env::FindSourceAddress(*peer) : FindOnlyInterface(bound);
  }
  if (other.ok()) return *std::move(other);

  logger.Log(monitoring::LogModule::kGossip, monitoring::LogLevel::kWarn,
             "gossip advertises a loopback address, which other machines cannot reach",
             {{"host", name},
              {"address", loopback},
              {"why", std::string(base::StdView(other.status().message()))},
              {"hint", std::string("correct /etc/hosts, or set --gossip-advertise-host")}});
  return loopback;
}

}  // namespace

absl::StatusOr<std::string> FindGossipAddress(const ServerConfig& config,
                                              const std::string& advertised,
                                              monitoring::Logger& logger) {
  CAIRN_ASSIGN_OR_RETURN(const env::HostPort bind, env::ParseHostPort(config.bind_addr));
  const bool is_given = !config.gossip_advertise_host.empty();
  if (!is_given && config.advertise_addr.empty() && !IsWildcard(bind.host)) return std::string();

  CAIRN_ASSIGN_OR_RETURN(const env::HostPort own, env::ParseHostPort(advertised));
  const std::string& host = is_given ? config.gossip_advertise_host : own.host;
  absl::StatusOr<std::string> address = ResolveLike(host, bind.host);
  if (!address.ok()) {
    return absl::Status(
        address.status().code(),
        base::StrCat(address.status().message(), "; specify this node's address with ",
                     is_given ? "--gossip-advertise-host" : "--advertise-addr"));
  }

  const bool wants_loopback = env::IsLoopback(host) || env::IsLoopback(bind.host);
  if (wants_loopback || !env::IsLoopback(*address)) return address;
  // A single address to bind is better than what the name says.
  if (!IsWildcard(bind.host)) {
    CAIRN_ASSIGN_OR_RETURN(std::string bound, ResolveLike(bind.host, bind.host));
    if (!env::IsLoopback(bound)) return bound;
  }
  return ReplaceLoopback(config, bind.host, host, *address, logger);
}

}  // namespace cairn::server
