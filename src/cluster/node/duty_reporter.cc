#include "cluster/node/duty_reporter.h"

#include <utility>

namespace cairn::cluster {
namespace {

// Between two log lines about the problems of one duty.
constexpr int64_t kDutyLogIntervalMs = 60'000;

}  // namespace

std::vector<std::string> DutyReporter::Poll() {
  std::vector<std::string> lines;
  for (telemetry::DutyRow& row : core_.duties->Rows()) {
    Log(row);
    if (!row.problem.empty()) lines.push_back(std::move(row.problem));
  }
  return lines;
}

void DutyReporter::Log(const telemetry::DutyRow& row) {
  Logged& logged = logged_[static_cast<size_t>(row.duty)];
  const std::string_view name = telemetry::NameOf(row.duty);
  if (row.problem.empty()) {
    if (logged.awaits_recovery) {
      core_.Event(EventLevel::kInfo, "a background duty has recovered",
                  {{"duty", std::string(name)}});
    }
    logged.awaits_recovery = false;
    return;
  }

  const int64_t now_ms = core_.NowMs();
  if (logged.problem_ms && now_ms - *logged.problem_ms < kDutyLogIntervalMs) return;
  logged = {.problem_ms = now_ms, .awaits_recovery = true};
  core_.Event(EventLevel::kWarn, "a background duty is not being done",
              {{"duty", std::string(name)}, {"error", row.problem}});
}

}  // namespace cairn::cluster
