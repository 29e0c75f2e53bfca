// ShrinkChecks: has the remaining replicas of a led partition verified, before the others are
// deleted without a replacement (docs/adr/0086).
//
// A result holds for one change under one leader. Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "cluster/peers/peers.h"
#include "cluster/plan/metadata.h"
#include "cluster/replicas/verify_payloads.h"
#include "cluster/upkeep/group_keeper.h"
#include "env/clock.h"
#include "env/scope.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class ShrinkChecks {
 public:
  // All of them outlive the checks.
  struct Dependencies {
    const env::Clock* clock;
    const env::Scope* scope;
    Peers* peers;
    std::shared_ptr<telemetry::DutyTable> duties;
  };
  explicit ShrinkChecks(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Takes the result of a round: begins the verifications that it asks for, and forgets those of
  // changes that are over.
  void Update(const KeptGroups& kept, const Metadata& metadata);
  // For the next round: the nodes whose replicas are intact.
  std::shared_ptr<const Shrinks> Verified() const;

 private:
  struct Replica {
    VerifyRequest rest;
    bool is_intact = false;
    int64_t due_ms = 0;
    std::unique_ptr<telemetry::DutyItem> duty = nullptr;  // null: it is not asked for now
  };
  struct Check {
    uint64_t number = 0;  // tells it from the group's earlier checks
    std::vector<NodeId> voters;
    std::map<NodeId, Replica> replicas;
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void Follow(GroupId group, const Shrink& wanted, const Metadata& metadata);
  // Null unless the replica is to be verified now.
  Replica* FindDue(GroupId group, NodeId node);
  void AskNext(NodeId node);
  void OnAnswer(GroupId group, uint64_t number, NodeId node,
                const absl::StatusOr<VerifyAnswer>& answer);

  const Dependencies dependencies_;
  std::map<GroupId, Check> checks_;
  uint64_t last_number_ = 0;
  std::map<NodeId, std::deque<GroupId>> queues_;
  std::set<NodeId> asked_;  // each node has one call at a time
};

}  // namespace cairn::cluster
