// The health checks of a server, for /readyz and grpc.health.v1.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "cluster/node/node.h"
#include "env/executor.h"
#include "http/health_routes.h"
#include "rpc/services.h"
#include "server/descriptors.h"

namespace cairn::server {

// Returns every check by name. `serving`: the server has started and is not stopping. Does not
// block.
std::vector<http::HealthCheck> CheckHealth(const cluster::Node& node,
                                           const Descriptors& descriptors, bool serving);
// Changes the result of CheckHealth into whether the next node may be restarted or replaced. A
// draining node passes, because it still serves clients. A replacement waits for its first copies.
void CheckForRollout(const cluster::Node& node, std::vector<http::HealthCheck>& checks);

// True if a service of rpc::kHealthServices serves. The log service serves when clients should use
// this node. Admin serves as soon as the node is a member, because operators need it for repairs.
bool Serves(std::string_view service, const std::vector<http::HealthCheck>& checks);

// HealthWatch: polls the checks, and reports changes to grpc.health.v1 and the log.
//
// It polls because no event announces a lost leader or a full disk: that state is spread over the
// shards. A poll costs one lookup per partition.
class HealthWatch {
 public:
  static constexpr int64_t kIntervalNs = 200'000'000;
  // Joining a cluster, opening replicas and electing leaders may take this long.
  static constexpr int64_t kSettleNs = 15'000'000'000;

  // kPending: a check of such a step fails, but for less than kSettleNs so far.
  enum class State : uint8_t { kPassing, kPending, kFailing };

  using Checks = std::function<std::vector<http::HealthCheck>()>;
  using SetServing = std::function<void(std::string_view service, bool serving)>;
  using OnChange = std::function<void(const http::HealthCheck& check, State state)>;

  // `executor` outlives the watch. The functions run there, and once in Start; they must not block.
  // `on_change` gets each check whose state has changed.
  HealthWatch(env::Executor& executor, Checks checks, SetServing set, OnChange on_change);

  // Polls at once, and then every kIntervalNs. Call it once.
  void Start();
  // Marks all services as not serving and stops polling. `done` then runs on the executor.
  void Stop(absl::AnyInvocable<void()> done);

 private:
  void Look();
  void Set(size_t service, bool serving);
  void LookLater();

  env::Executor& executor_;
  const Checks checks_;
  const SetServing set_;
  const OnChange on_change_;
  // Used on the executor, after Start.
  std::array<std::optional<bool>, rpc::kHealthServices.size()> told_;
  std::map<std::string_view, int64_t> failed_polls_;  // consecutive, by the name of the check
  env::Executor::TimerId timer_ = 0;
};

}  // namespace cairn::server
