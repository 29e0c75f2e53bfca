// The security mode: the protections that every node of a cluster must have (docs/adr/0106). Pure.
//
// Each node reports the protections of its configuration. One that all nodes have is added to
// ClusterSettings::security, and only an operator removes it again.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/plan/settings/cluster_settings.h"

namespace cairn::cluster {

// A set of the protections below. The values are stored.
using SecurityMode = int32_t;

namespace protection {
inline constexpr SecurityMode kTls = 1 << 0;
inline constexpr SecurityMode kPeerTls = 1 << 1;
inline constexpr SecurityMode kLogins = 1 << 2;
inline constexpr SecurityMode kAuthorization = 1 << 3;
inline constexpr SecurityMode kAclRules = 1 << 4;
inline constexpr SecurityMode kAclPolicy = 1 << 5;
inline constexpr SecurityMode kAclFromCluster = 1 << 6;
inline constexpr SecurityMode kCrl = 1 << 7;
inline constexpr SecurityMode kPeerCrl = 1 << 8;
inline constexpr SecurityMode kAll = (1 << 9) - 1;
}  // namespace protection

struct Protection {
  SecurityMode bit;
  std::string_view name;           // the API has it as the cluster setting "requires_NAME"
  std::string_view node_settings;  // that provide it
  SecurityMode dependents = 0;     // no node has these without it, so they are lowered with it
};
std::span<const Protection> Protections();

// Stores a node's protections, and raises the cluster's mode to those that all nodes now have.
// Errors: NOT_FOUND, or FAILED_PRECONDITION for a removed node.
struct ReportSecurity {
  NodeId node;
  SecurityMode mode = 0;
  SecurityMode unused_lowering = 0;  // these may be raised again, although the node has them

  static constexpr std::string_view kName = "report_security";
  Feature Needs() const { return feature::kSecurityMode; }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("mode", self.mode, field::kPositive.IfSet());
    v("unused_lowering", self.unused_lowering, field::kPositive.IfSet());
  }
  friend bool operator==(const ReportSecurity&, const ReportSecurity&) = default;
};

// "tls,logins", or "none".
std::string SecurityText(SecurityMode mode);

// Errors: INVALID_ARGUMENT if a node with `mode` lacks a required protection. It names the node's
// missing settings, and the command that lowers the mode.
absl::Status CheckSecurity(const ClusterSettings& settings, SecurityMode mode);

// Whether the report would change the metadata. That of a dead node does not.
bool IsNews(const Metadata& metadata, const ReportSecurity& report);
void TakeReport(Metadata& metadata, const ReportSecurity& report);
// Applies that part of `change`. Errors, without a change: FAILED_PRECONDITION if it requires a
// protection that some node has not reported.
absl::Status TakeSecurityChange(Metadata& metadata, const ChangeSettings& change);

// An active node, other than `except`, that is known to lack the protection; 0 if there is none.
NodeId FindNodeLacking(const Metadata& metadata, SecurityMode protection, NodeId except);

}  // namespace cairn::cluster
