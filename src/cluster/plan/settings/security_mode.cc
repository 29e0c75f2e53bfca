#include "cluster/plan/settings/security_mode.h"

#include <array>
#include <optional>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/strings.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

constexpr std::array kProtections = {
    Protection{protection::kTls, "tls", "server_tls_cert_file", protection::kCrl},
    Protection{protection::kPeerTls, "peer_tls", "peer_tls_cert_file", protection::kPeerCrl},
    Protection{protection::kLogins, "logins", "passwords, oidc_file or server_tls_ca_file"},
    Protection{protection::kAuthorization, "authorization", "acl_rules or acl_policy_file",
               protection::kAclRules | protection::kAclPolicy | protection::kAclFromCluster},
    Protection{protection::kAclRules, "acl_rules", "acl_rules"},
    Protection{protection::kAclPolicy, "acl_policy", "acl_policy_file",
               protection::kAclFromCluster},
    Protection{protection::kAclFromCluster, "acl_from_cluster", "acl_from_cluster"},
    Protection{protection::kCrl, "crl", "server_tls_crl_file"},
    Protection{protection::kPeerCrl, "peer_crl", "peer_tls_crl_file"},
};

// A dead node does not count. If it returns with less, it ends.
SecurityMode CommonSecurity(const Metadata& metadata) {
  std::optional<SecurityMode> common;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.holds_name()) common = common.value_or(protection::kAll) & node.security;
  }
  return common.value_or(0);
}

SecurityMode LoweredAfter(const Metadata& metadata, const ReportSecurity& report) {
  return metadata.lowered_security & report.mode & ~report.unused_lowering;
}

}  // namespace

std::span<const Protection> Protections() { return kProtections; }

std::string SecurityText(SecurityMode mode) {
  std::vector<std::string> names;
  for (const Protection& one : kProtections) {
    if ((mode & one.bit) != 0) names.emplace_back(one.name);
  }
  return names.empty() ? "none" : absl::StrJoin(names, ",");
}

absl::Status CheckSecurity(const ClusterSettings& settings, SecurityMode mode) {
  const SecurityMode missing = settings.security & ~mode;
  if (missing == 0) return absl::OkStatus();

  // Of a protection and its dependents, the remedy names the dependents, and the command the
  // former.
  std::vector<std::string> remedies;
  SecurityMode named = missing;
  for (const Protection& one : kProtections) {
    if ((missing & one.bit) == 0) continue;
    named &= ~one.dependents;
    const bool is_too_general =
        one.bit == protection::kAuthorization && (missing & one.dependents) != 0;
    if (!is_too_general) remedies.emplace_back(one.node_settings);
  }
  const std::string names = SecurityText(named);
  return absl::InvalidArgumentError(base::StrCat(
      "the cluster requires ", names, ", which this node lacks: set ",
      absl::StrJoin(remedies, ", and "),
      ". To run the cluster without that, first run `cairn cluster set --lower-security ", names,
      "`"));
}

bool IsNews(const Metadata& metadata, const ReportSecurity& report) {
  const NodeInfo* const node = metadata.FindNode(report.node);
  if (node == nullptr || !node->holds_name()) return false;

  const SecurityMode settled = metadata.settings.security | metadata.lowered_security;
  const bool ends_lowering = LoweredAfter(metadata, report) != metadata.lowered_security;
  const bool raises = (CommonSecurity(metadata) & ~settled) != 0;
  return node->security != report.mode || ends_lowering || raises;
}

void TakeReport(Metadata& metadata, const ReportSecurity& report) {
  if (!IsNews(metadata, report)) return;
  metadata.nodes.at(report.node).security = report.mode;
  metadata.lowered_security = LoweredAfter(metadata, report);
  metadata.settings.security |= CommonSecurity(metadata) & ~metadata.lowered_security;
}

absl::Status TakeSecurityChange(Metadata& metadata, const ChangeSettings& change) {
  const SecurityMode common = CommonSecurity(metadata);
  const SecurityMode missing = change.raised_security & ~metadata.settings.security & ~common;
  if (missing != 0) {
    return absl::FailedPreconditionError(
        base::StrCat("some nodes lack ", SecurityText(missing),
                     "; the cluster requires that as soon as all of them have it"));
  }

  SecurityMode lowered = change.lowered_security;
  SecurityMode raised = change.raised_security;
  for (const Protection& one : kProtections) {
    if ((change.lowered_security & one.bit) != 0) lowered |= one.dependents;
    if ((change.raised_security & one.bit) != 0) raised |= one.dependents & common;
  }
  metadata.lowered_security = (metadata.lowered_security | lowered) & ~raised;
  metadata.settings.security = (metadata.settings.security & ~lowered) | raised;
  return absl::OkStatus();
}

NodeId FindNodeLacking(const Metadata& metadata, SecurityMode protection, NodeId except) {
  if (!MayUseUnasked(metadata, feature::kSecurityMode)) return {};

  const bool is_required = (metadata.settings.security & protection) != 0;
  for (const auto& [id, node] : metadata.nodes) {
    // A new node has passed the check of its admission, but may not have reported yet.
    const bool is_new = is_required && node.security == 0;
    if (id != except && node.holds_name() && !is_new && (node.security & protection) == 0)
      return id;
  }
  return {};
}

}  // namespace cairn::cluster
