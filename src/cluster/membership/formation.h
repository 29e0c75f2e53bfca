// Formation: bootstrap_expect. Decides which of several new nodes founds the cluster, and when.
//
// Each node polls the others. When `expect` nodes with that same number have answered, and no
// answer knows of a cluster, the one with the lowest UUID asks for their votes. It founds the
// cluster with `expect` votes, its own included. A node votes for one founder at a time, so more
// nodes than expected also form a single cluster. The others meet it with their next poll, and join
// it.
//
// Belongs to one executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/membership/formation_messages.h"
#include "cluster/peers/peers.h"
#include "cluster/plan/settings/security_mode.h"
#include "env/clock.h"
#include "env/scope.h"

namespace cairn::cluster {

class Formation {
 public:
  struct Dependencies {
    Peers* peers;
    env::Executor* executor;
    const env::Clock* clock;
    base::Uuid node;
    std::string address;
    uint32_t expect;
    SecurityMode security;
    // Members of an existing cluster get this long to call.
    int64_t listen_ns;
    // The addresses to poll, for each round.
    std::function<std::vector<std::string>()> addresses;
    // Called when the reason to wait changes.
    std::function<void(const std::string& why)> on_wait;
    std::function<void()> found;  // called at most once
  };
  explicit Formation(Dependencies dependencies)
      : dependencies_(std::move(dependencies)), scope_(*dependencies_.executor) {}

  // Any thread.
  void Start();
  // There is a cluster, or the node stops.
  void Stop() { scope_.Stop(); }
  FormAnswer Answer(const FormRequest& request);

 private:
  using Answers = std::map<std::string, FormAnswer>;  // by address

  void Poll();
  void Ask(const std::set<std::string>& addresses, bool wants_vote);
  void OnAnswers(const Answers& answers, bool wanted_vote);
  bool VoteFor(const base::Uuid& node);
  void Learn(const std::string& address);
  void Wait(const std::string& why);

  const Dependencies dependencies_;
  std::set<std::string> learned_;  // addresses, from other new nodes
  base::Uuid vote_;
  int64_t vote_ends_ns_ = INT64_MIN;
  std::string waits_for_;
  env::Scope scope_;
};

}  // namespace cairn::cluster
