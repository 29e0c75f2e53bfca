#include "apps/admin/file_findings.h"

#include <algorithm>
#include <utility>

#include "apps/report.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/health/stop_check.h"
#include "env/posix.h"
#include "telemetry/prometheus_parser.h"

namespace cairn::apps {
namespace {

constexpr char kRestartBlockedMetric[] = "cairn_restart_blocked";
constexpr char kAuthorizationMetric[] = "cairn_authorization_info";
constexpr char kExpiryWarningMetric[] = "cairn_tls_expiry_warning_timestamp_seconds";

void AddExpiry(const telemetry::ParsedSample& sample, FileFindings& findings) {
  const int64_t expiry_ms = static_cast<int64_t>(sample.value) * 1000;
  const bool has_expired = expiry_ms < env::SystemClock().WallMs();
  std::string line = base::StrCat("the certificate \"", sample.label("subject"), "\" ",
                                  has_expired ? "expired" : "expires", " at ", Rfc3339(expiry_ms));

  // Clients and peers often get the same chain.
  std::vector<std::string>& lines = has_expired ? findings.expired : findings.expiring;
  if (!std::ranges::contains(lines, line)) lines.push_back(std::move(line));
}

}  // namespace

absl::StatusOr<FileFindings> ReadFileFindings(Admin& admin, int32_t node) {
  const auto text =
      admin.GetMetrics(node, {kRestartBlockedMetric, kExpiryWarningMetric, kAuthorizationMetric});
  if (absl::IsUnimplemented(text.status())) return FileFindings();
  CAIRN_RETURN_IF_ERROR(text.status());
  CAIRN_ASSIGN_OR_RETURN(const auto metrics, telemetry::ParsedMetrics::Parse(*text));

  FileFindings findings;
  for (const telemetry::ParsedSample& sample : metrics.of(kRestartBlockedMetric)) {
    if (sample.value == 0) continue;
    findings.restart_errors.push_back(
        base::StrCat(cluster::kRestartTrouble, sample.label("cause")));
  }
  for (const telemetry::ParsedSample& sample : metrics.of(kExpiryWarningMetric)) {
    if (sample.value != 0) AddExpiry(sample, findings);
  }
  for (const telemetry::ParsedSample& sample : metrics.of(kAuthorizationMetric))
    findings.authorization = sample.label("source");
  return findings;
}

void AuthorizationCheck::Add(const NodeInfo& node, const FileFindings& findings) {
  if (!findings.authorization.empty()) node_by_source_.emplace(findings.authorization, node.name);
}

std::string AuthorizationCheck::Warning() const {
  if (node_by_source_.size() < 2) return "";
  std::string line = "the nodes decide about access differently:";
  for (const auto& [source, node] : node_by_source_)
    line += base::StrCat(" ", Printable(node), " by ", Printable(source), ";");
  return line + " give all of them the same acl_ settings";
}

}  // namespace cairn::apps
