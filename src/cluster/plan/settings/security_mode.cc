#include "cluster/plan/settings/security_mode.h"

#include <vector>

#include "absl/strings/str_join.h"
#include "base/strings.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

// A dead node does not count. If it returns with less, it ends.
SecurityMode CommonSecurity(const Metadata& metadata) {
  std::optional<SecurityMode> common;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.holds_name()) common = common.value_or(protection::kAll) & node.security;
  }
  return common.value_or(0);
}

SecurityMode SetTo(const ChangeSettings& change, bool value) {
  SecurityMode mode = 0;
  for (const Protection& one : kProtections) {
    if (change.*one.change == value) mode |= one.bit;
  }
  return mode;
}

}  // namespace

SecurityMode RequiredSecurity(const ClusterSettings& settings) {
  SecurityMode mode = 0;
  for (const Protection& one : kProtections) {
    if (settings.*one.is_required) mode |= one.bit;
  }
  return mode;
}

void RequireSecurity(SecurityMode mode, ClusterSettings& settings) {
  for (const Protection& one : kProtections) {
    if ((mode & one.bit) != 0) settings.*one.is_required = true;
  }
}

SecurityMode LoweredBy(const ChangeSettings& change) { return SetTo(change, false); }

std::string SecurityText(SecurityMode mode) {
  std::vector<std::string> names;
  for (const Protection& one : kProtections) {
    if ((mode & one.bit) != 0) names.emplace_back(one.name);
  }
  return names.empty() ? "none" : absl::StrJoin(names, ",");
}

absl::Status CheckSecurity(const ClusterSettings& settings, SecurityMode mode) {
  const SecurityMode missing = RequiredSecurity(settings) & ~mode;
  if (missing == 0) return absl::OkStatus();

  std::vector<std::string> remedies;
  for (const Protection& one : kProtections) {
    if ((missing & one.bit) != 0) remedies.emplace_back(one.node_settings);
  }
  const std::string names = SecurityText(missing);
  return absl::InvalidArgumentError(base::StrCat(
      "the cluster requires ", names, ", which this node lacks: set ",
      absl::StrJoin(remedies, ", and "),
      ". To run the cluster without that, first run `cairn cluster set --lower-security ", names,
      "`"));
}

bool IsNews(const Metadata& metadata, const ReportSecurity& report) {
  const NodeInfo* const node = metadata.FindNode(report.node);
  if (node == nullptr || !node->holds_name()) return false;

  const SecurityMode settled = RequiredSecurity(metadata.settings) | metadata.lowered_security;
  const bool ends_lowering = (metadata.lowered_security & ~report.mode) != 0;
  const bool raises = (CommonSecurity(metadata) & ~settled) != 0;
  return node->security != report.mode || ends_lowering || raises;
}

void TakeReport(Metadata& metadata, const ReportSecurity& report) {
  if (!IsNews(metadata, report)) return;
  metadata.nodes.at(report.node).security = report.mode;
  metadata.lowered_security &= report.mode;
  RequireSecurity(CommonSecurity(metadata) & ~metadata.lowered_security, metadata.settings);
}

absl::Status TakeSecurityChange(Metadata& metadata, const ChangeSettings& change) {
  const SecurityMode raised = SetTo(change, true);
  const SecurityMode missing =
      raised & ~RequiredSecurity(metadata.settings) & ~CommonSecurity(metadata);
  if (missing != 0) {
    return absl::FailedPreconditionError(
        base::StrCat("some nodes lack ", SecurityText(missing),
                     "; the cluster requires that as soon as all of them have it"));
  }

  metadata.lowered_security = (metadata.lowered_security | LoweredBy(change)) & ~raised;
  return absl::OkStatus();
}

NodeId FindNodeLacking(const Metadata& metadata, SecurityMode protection, NodeId except) {
  const bool is_required = (RequiredSecurity(metadata.settings) & protection) != 0;
  if (is_required || !MayUseUnasked(metadata, feature::kSecurityMode)) return {};

  for (const auto& [id, node] : metadata.nodes) {
    if (id != except && node.holds_name() && (node.security & protection) == 0) return id;
  }
  return {};
}

}  // namespace cairn::cluster
