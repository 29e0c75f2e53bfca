#include "server/node_security.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "security/tls/certificate_chain.h"

namespace cairn::server {
namespace {

// `cairn certs` and `cairn cluster init` name their CAs like this. Their certificates for clients
// lack the usage of a server.
bool IsOwnAuthority(const security::Certificate& authority) {
  return authority.subject.starts_with("cairn ") && authority.subject.contains(" CA");
}

absl::Status CheckPeerAuthorities(const security::TlsIdentityTexts& tls) {
  // Without a CA for clients, the node's own certificate shows which CA they trust.
  const std::string& of_clients =
      tls.server.authorities.empty() ? tls.server.certificate : tls.server.authorities;
  if (of_clients.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto client_side, security::ReadCertificates(of_clients));
  CAIRN_ASSIGN_OR_RETURN(const auto authorities, security::ReadCertificates(tls.peer.authorities));
  const std::string known =
      base::StrCat(of_clients, "\n", tls.peer.authorities, "\n", tls.peer.certificate);

  for (const security::Certificate& authority : authorities) {
    // The node's certificate file may have the CAs between this one and that of the clients.
    CAIRN_ASSIGN_OR_RETURN(const auto issuers, security::ChainOf(authority.pem, known));
    const auto is_related = [&](const security::Certificate& one) {
      return std::ranges::contains(issuers, one) || security::HasSigned(authority, one);
    };
    if (IsOwnAuthority(authority) || std::ranges::none_of(client_side, is_related)) continue;
    return absl::InvalidArgumentError(base::StrCat(
        "the CA \"", authority.subject,
        "\" is used for both clients and nodes, so any service with a certificate from it could "
        "join and read all records; list the names of the nodes' certificates in peer_names"));
  }
  return absl::OkStatus();
}

}  // namespace

cluster::SecurityMode SecurityModeOf(const ServerConfig& config) {
  cluster::SecurityMode mode = 0;
  if (!config.server_tls.certificate.empty()) mode |= cluster::protection::kTls;
  if (!config.peer_tls.certificate.empty()) mode |= cluster::protection::kPeerTls;
  if (config.names_clients()) mode |= cluster::protection::kLogins;
  if (config.acl_rules)
    mode |= cluster::protection::kAuthorization | cluster::protection::kAclRules;
  if (!config.acl_model_file.empty()) {
    mode |= cluster::protection::kAuthorization | cluster::protection::kAclPolicy;
  }
  if (config.acl_from_cluster) mode |= cluster::protection::kAclFromCluster;
  if (!config.server_tls.revocations.empty()) mode |= cluster::protection::kCrl;
  if (!config.peer_tls.revocations.empty()) mode |= cluster::protection::kPeerCrl;
  return mode;
}

absl::Status CheckAdmission(const ServerConfig& config, const security::TlsIdentityTexts& tls) {
  if (!config.peer_tls.certificate.empty()) {
    return config.peer_names.empty() ? CheckPeerAuthorities(tls) : absl::OkStatus();
  }
  if (!config.names_clients()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "clients must authenticate, but anyone could join as a node and read all records; give every "
      "node peer_tls_cert_file, peer_tls_key_file and peer_tls_ca_file (see `cairn certs`)");
}

absl::Status CheckNewNode(const ServerConfig& config, const security::TlsIdentityTexts& tls) {
  if (config.peer_tls.certificate.empty() && !config.is_told_to_join()) return absl::OkStatus();
  return CheckAdmission(config, tls);
}

}  // namespace cairn::server
