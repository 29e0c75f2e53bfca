// The security mode: the protections that every node of a cluster must have (docs/adr/0106). Pure.
//
// Each node reports the protections of its configuration. One that all nodes have becomes a cluster
// setting, and only an operator clears that setting again.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/plan/settings/cluster_settings.h"

namespace cairn::cluster {

// A set of the protections below. The values are stored.
using SecurityMode = int32_t;

namespace protection {
inline constexpr SecurityMode kTls = 1;
inline constexpr SecurityMode kPeerTls = 2;
inline constexpr SecurityMode kLogins = 4;
inline constexpr SecurityMode kAuthorization = 8;
inline constexpr SecurityMode kAll = kTls | kPeerTls | kLogins | kAuthorization;
}  // namespace protection

namespace field {
inline constexpr JsonRule kSecurityMode = Range(0, protection::kAll).IfSet();
}  // namespace field

struct Protection {
  SecurityMode bit;
  std::string_view name;           // its cluster setting is "requires_NAME"
  std::string_view node_settings;  // that provide it
  bool ClusterSettings::*is_required;
  std::optional<bool> ChangeSettings::*change;
};

inline constexpr std::array kProtections = {
    Protection{protection::kTls, "tls", "server_tls_cert_file", &ClusterSettings::requires_tls,
               &ChangeSettings::requires_tls},
    Protection{protection::kPeerTls, "peer_tls", "peer_tls_cert_file",
               &ClusterSettings::requires_peer_tls, &ChangeSettings::requires_peer_tls},
    Protection{protection::kLogins, "logins", "passwords, oidc_file or server_tls_ca_file",
               &ClusterSettings::requires_logins, &ChangeSettings::requires_logins},
    Protection{protection::kAuthorization, "authorization", "acl_rules or acl_policy_file",
               &ClusterSettings::requires_authorization, &ChangeSettings::requires_authorization},
};

// Stores a node's protections, and raises the cluster's mode to those that all nodes now have.
// Errors: NOT_FOUND, or FAILED_PRECONDITION for a removed node.
struct ReportSecurity {
  NodeId node;
  SecurityMode mode = 0;

  static constexpr std::string_view kName = "report_security";
  Feature Needs() const { return feature::kSecurityMode; }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("mode", self.mode, field::kSecurityMode);
  }
  friend bool operator==(const ReportSecurity&, const ReportSecurity&) = default;
};

SecurityMode RequiredSecurity(const ClusterSettings& settings);
// Adds the protections of `mode`.
void RequireSecurity(SecurityMode mode, ClusterSettings& settings);
// The protections that `change` gives up.
SecurityMode LoweredBy(const ChangeSettings& change);
// "tls,logins", or "none".
std::string SecurityText(SecurityMode mode);

// Errors: INVALID_ARGUMENT if a node with `mode` lacks a required protection. It names the node's
// missing settings, and the command that lowers the mode.
absl::Status CheckSecurity(const ClusterSettings& settings, SecurityMode mode);

// Whether the report would change the metadata. That of a dead node does not.
bool IsNews(const Metadata& metadata, const ReportSecurity& report);
void TakeReport(Metadata& metadata, const ReportSecurity& report);
// Call it before `change` is applied to the settings. Errors, without a change: FAILED_PRECONDITION
// if it requires a protection that some node has not reported.
absl::Status TakeSecurityChange(Metadata& metadata, const ChangeSettings& change);

// An active node, other than `except`, that is known to lack the protection; 0 if there is none.
NodeId FindNodeLacking(const Metadata& metadata, SecurityMode protection, NodeId except);

}  // namespace cairn::cluster
