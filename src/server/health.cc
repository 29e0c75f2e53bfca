#include "server/health.h"

#include <algorithm>
#include <utility>

#include "cluster/node/health_check.h"

namespace cairn::server {
namespace {

constexpr std::string_view kServing = "serving";
constexpr std::string_view kMember = "member";
constexpr std::string_view kActive = "active";
constexpr std::string_view kReplicasCheck = "replicas";
constexpr std::string_view kLeadersCheck = "leaders";

HealthWatch::State StateAfter(int64_t failed_polls, std::string_view check) {
  if (failed_polls == 0) return HealthWatch::State::kPassing;
  const bool settles =
      check == kMember || check == kActive || check == kReplicasCheck || check == kLeadersCheck;
  return settles && failed_polls * HealthWatch::kIntervalNs <= HealthWatch::kSettleNs
             ? HealthWatch::State::kPending
             : HealthWatch::State::kFailing;
}

}  // namespace

std::vector<http::HealthCheck> CheckHealth(const cluster::Node& node,
                                           const Descriptors& descriptors, bool serving) {
  const broker::BrokerStats stats = node.stats();
  cluster::NodeHealth health = node.health().Health();
  const bool none_serves = stats.partitions > 0 && stats.failed_partitions == stats.partitions;
  return {
      {.name = kServing,
       .status = serving ? absl::OkStatus()
                         : absl::UnavailableError("the server is starting or shutting down")},
      {.name = kMember, .status = std::move(health.member)},
      {.name = kReplicasCheck,
       .status = std::move(health.replicas),
       .tolerated = health.reaches_leaders},
      {.name = kLeadersCheck,
       .status = std::move(health.leaders),
       .tolerated = health.reaches_leaders},
      {.name = kActive, .status = std::move(health.active)},
      {.name = "disk", .status = std::move(health.disk)},
      {.name = "descriptors", .status = descriptors.Check()},
      // One damaged topic must not make the node unready for the clients of other topics.
      {.name = "logs",
       .status = none_serves
                     ? absl::UnavailableError(
                           "no partition is available: the disk failed or every log is damaged")
                     : std::move(health.logs),
       .tolerated = !none_serves},
  };
}

void CheckForRollout(const cluster::Node& node, std::vector<http::HealthCheck>& checks) {
  std::ranges::find(checks, kActive, &http::HealthCheck::name)->tolerated = true;
  checks.push_back({.name = "copies", .status = node.health().CheckFirstCopies()});
}

bool Serves(std::string_view service, const std::vector<http::HealthCheck>& checks) {
  if (service != rpc::kAdminService) return http::Readiness(checks).ok();
  return std::all_of(checks.begin(), checks.end(), [](const http::HealthCheck& check) {
    return check.status.ok() || (check.name != kServing && check.name != kMember);
  });
}

HealthWatch::HealthWatch(env::Executor& executor, Checks checks, SetServing set, OnChange on_change)
    : executor_(executor),
      checks_(std::move(checks)),
      set_(std::move(set)),
      on_change_(std::move(on_change)) {}

void HealthWatch::Start() {
  Look();
  executor_.Post([this] { LookLater(); });
}

void HealthWatch::Stop(absl::AnyInvocable<void()> done) {
  executor_.Post([this, done = std::move(done)]() mutable {
    executor_.Cancel(timer_);
    for (size_t i = 0; i < told_.size(); ++i) Set(i, false);
    done();
  });
}

void HealthWatch::Look() {
  const std::vector<http::HealthCheck> checks = checks_();
  for (size_t i = 0; i < told_.size(); ++i) Set(i, Serves(rpc::kHealthServices[i], checks));
  for (const http::HealthCheck& check : checks) {
    int64_t& polls = failed_polls_[check.name];
    const State before = StateAfter(polls, check.name);
    polls = check.status.ok() ? 0 : polls + 1;
    if (const State now = StateAfter(polls, check.name); now != before) on_change_(check, now);
  }
}

void HealthWatch::Set(size_t service, bool serving) {
  if (std::exchange(told_[service], serving) != serving) {
    set_(rpc::kHealthServices[service], serving);
  }
}

void HealthWatch::LookLater() {
  timer_ = executor_.PostAfter(kIntervalNs, [this] {
    Look();
    LookLater();
  });
}

}  // namespace cairn::server
