#include "apps/setup/node_files.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "apps/setup/node_trust.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/host_port.h"
#include "security/users/password_file.h"

namespace cairn::apps {
namespace {

// Derives the files of one node.
class NodeFiles {
 public:
  NodeFiles(ClusterDirectory& directory, const Authorities& authorities, const DefinedNode& node,
            CommandResult& result)
      : directory_(directory), authorities_(authorities), node_(node), result_(result) {}

  absl::Status Update() {
    CAIRN_RETURN_IF_ERROR(UpdatePassword());
    CAIRN_RETURN_IF_ERROR(UpdateTrust());
    CAIRN_RETURN_IF_ERROR(UpdateCertificate());
    return directory_.Configure(node_, changes_);
  }

 private:
  absl::Status Copy(const std::string& from, std::string_view to) {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, directory_.Read(from));
    return directory_.Write(node_.File(to), text);
  }

  absl::Status UpdatePassword() {
    CAIRN_ASSIGN_OR_RETURN(const std::string current, directory_.Read("admin-password"));
    CAIRN_ASSIGN_OR_RETURN(const auto before,
                           directory_.ReadIfPresent(node_.File("admin-password")));
    if (before && *before != current) CAIRN_RETURN_IF_ERROR(RememberPassword(directory_, *before));
    return directory_.Write(node_.File("admin-password"), current);
  }

  void AddMissing(std::string_view why) { result_.AddMissing(base::StrCat(node_.name, ": ", why)); }

  // The host at which Kafka clients reach the node's gateway, if the certificate lacks it.
  std::optional<std::string> UncoveredGatewayHost(const security::Certificate& certificate) const {
    const std::string& advertised = node_.config.kafka_gateway_advertise_addr;
    const bool serves_clients =
        node_.config.server_tls.certificate == node_.InstalledFile("node.pem");
    if (advertised.empty() || !serves_clients) return std::nullopt;

    // The node itself rejects a malformed address.
    const auto address = env::ParseHostPort(advertised);
    if (!address.ok() || security::CoversHost(certificate, address->host)) return std::nullopt;
    return address->host;
  }

  absl::Status UpdateCertificate() {
    CAIRN_ASSIGN_OR_RETURN(const bool is_own, UsesOwnCertificate(directory_, authorities_, node_));
    if (!is_own) return absl::OkStatus();

    CertificateDirectory certificates = directory_.CertificatesIn("certs");
    CAIRN_ASSIGN_OR_RETURN(const auto issued, certificates.ListIssued());
    const auto own = issued.find(node_.name);
    if (own == issued.end()) {
      return absl::FailedPreconditionError(
          base::StrCat(directory_.PathOf("certs"), " has no certificate and key of its CA for ",
                       node_.name, "; issue them with --replace ", node_.name));
    }
    if (const auto gateway = UncoveredGatewayHost(own->second.certificate)) {
      std::vector<std::string> hosts = security::HostsOf(own->second.certificate);
      hosts.push_back(*gateway);
      CAIRN_RETURN_IF_ERROR(certificates.IssueAgain(
          {.common_name = node_.name, .hosts = hosts, .server = true}, kClusterNodeDays));
    } else if (own->second.is_revoked) {
      CAIRN_RETURN_IF_ERROR(certificates.Reissue(node_.name, own->second.certificate.pem,
                                                 certificates.AfterDays(kClusterNodeDays)));
    }

    CAIRN_RETURN_IF_ERROR(Copy("certs/" + node_.name + "-key.pem", "node-key.pem"));
    return Copy("certs/" + node_.name + ".pem", "node.pem");
  }

  absl::Status UpdateTrust() {
    const std::string file = node_.File("ca.pem");
    CAIRN_ASSIGN_OR_RETURN(const auto before, ReadCertificateFile(directory_, file));
    // An operator may have extended the CA, by signing it again with the same key.
    const security::Certificate& signer = authorities_.own.front();
    security::Certificates removed = authorities_.retired;
    std::ranges::copy_if(before, std::back_inserter(removed), [&signer](const auto& authority) {
      return authority != signer && authority.subject == signer.subject &&
             HasSigned(signer, authority);
    });

    const auto is_own = [&](const auto& authority) {
      return authorities_.IsOwn(authority) || std::ranges::contains(removed, authority);
    };
    if (std::ranges::any_of(before, is_own))
      CAIRN_RETURN_IF_ERROR(ChangeAuthorityFile(directory_, file, authorities_.own, removed));
    CAIRN_RETURN_IF_ERROR(UpdateClientAuthorities());

    // With a list, a node rejects the certificates of every CA that has none.
    const bool needs_lists = authorities_.has_revoked || !authorities_.of_sites.empty();
    if (needs_lists && !std::ranges::all_of(before, is_own)) {
      AddMissing("ca.pem has a CA from elsewhere, so you must maintain the revocation lists");
      return absl::OkStatus();
    }
    return UpdateLists(needs_lists);
  }

  // Peers are checked against ca.pem alone, so no node of another site can join.
  absl::Status UpdateClientAuthorities() {
    const std::string& setting = node_.config.server_tls.authorities;
    const std::string installed = node_.InstalledFile("client-ca.pem");
    if (setting != installed) {
      // Without the setting, no client has a certificate.
      if (authorities_.of_sites.empty() || setting.empty()) return absl::OkStatus();
      if (setting != node_.InstalledFile("ca.pem")) {
        AddMissing("server_tls_ca_file names a file of your own, which needs the other site's CA");
        return absl::OkStatus();
      }
      changes_["server_tls_ca_file"] = installed;
    }

    CAIRN_ASSIGN_OR_RETURN(const auto own, ReadCertificateFile(directory_, node_.File("ca.pem")));
    return directory_.Write(node_.File("client-ca.pem"),
                            JoinPem(own) + JoinPem(authorities_.of_sites));
  }

  absl::Status UpdateLists(bool needs_lists) {
    const std::string installed = node_.InstalledFile("crl.pem");
    const bool is_rotating = authorities_.step != RotationStep::kFinish;
    bool is_used = false;
    for (const auto& [name, files] : {std::pair("server_tls_crl_file", node_.config.server_tls),
                                      std::pair("peer_tls_crl_file", node_.config.peer_tls)}) {
      const bool trusts_directory = files.authorities == node_.InstalledFile("ca.pem") ||
                                    files.authorities == node_.InstalledFile("client-ca.pem");
      if (!trusts_directory) continue;

      if (files.revocations == installed) {
        is_used = true;
      } else if (files.revocations.empty() && needs_lists) {
        is_used = true;
        changes_[name] = installed;
      } else if (!files.revocations.empty() && (needs_lists || is_rotating)) {
        AddMissing(base::StrCat(name, " names a list of your own; remove that setting"));
      }
    }
    if (!is_used) return absl::OkStatus();
    return directory_.Write(node_.File("crl.pem"),
                            authorities_.own_lists + authorities_.site_lists);
  }

  ClusterDirectory& directory_;
  const Authorities& authorities_;
  const DefinedNode& node_;
  CommandResult& result_;
  SettingChanges changes_;  // made last, when their files exist
};

}  // namespace

absl::Status UpdateNodeFiles(ClusterDirectory& directory, CommandResult& result) {
  CAIRN_RETURN_IF_ERROR(
      security::ReadPasswordFile(directory.fs(), directory.PathOf("admin-password")).status());
  CAIRN_ASSIGN_OR_RETURN(const Authorities authorities, LoadAuthorities(directory));

  security::Certificates trusted = authorities.own;
  trusted.insert(trusted.end(), authorities.of_sites.begin(), authorities.of_sites.end());
  CAIRN_RETURN_IF_ERROR(
      ChangeAuthorityFile(directory, "certs/ca.pem", trusted, authorities.retired));

  for (const DefinedNode& node : directory.nodes()) {
    CAIRN_RETURN_IF_ERROR(NodeFiles(directory, authorities, node, result).Update());
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> UsesOwnCertificate(const ClusterDirectory& directory,
                                        const Authorities& authorities, const DefinedNode& node) {
  if (node.config.peer_tls.certificate != node.InstalledFile("node.pem")) return false;
  const auto chain = ReadCertificateFile(directory, node.File("node.pem"));
  if (absl::IsNotFound(chain.status())) return true;  // a new node
  CAIRN_RETURN_IF_ERROR(chain.status());
  return chain->front().subject == node.name && authorities.HaveSigned(chain->front());
}

}  // namespace cairn::apps
