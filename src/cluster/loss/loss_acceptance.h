// LossAcceptance: `cairn cluster accept-loss`. Compares the logs of groups that have too few intact
// voters or two histories, and lets their replicas elect the best one. It needs a controller only
// for partitions that have lost their majority. It owns the steps that follow on this node's
// replicas.
//
// Thread-safe. Callbacks run on any thread.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/loss/gap_recorder.h"
#include "cluster/loss/gap_writer.h"
#include "cluster/loss/loss_loader.h"
#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/plan/recovery/loss_plan.h"

namespace cairn::cluster {

class LossAcceptance {
 public:
  struct Request {
    std::string topic = {};         // empty: all groups, including the controller's
    std::set<NodeId> without = {};  // as in PlanLoss
    bool dry_run = false;
    LossChoice choice = {};
    NodeId keep = {};  // as in PlanLoss
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::vector<LossDecision>>)>;

  LossAcceptance(NodeCore& core, Commands& commands);

  // Returns before the elections, and may be repeated. Errors: NOT_FOUND for the topic;
  // FAILED_PRECONDITION with MIXED_VERSIONS or ARCHIVE_UNREACHABLE, or for a lost node that
  // answers; UNAVAILABLE.
  void Accept(Request request, Done done);

  // Null: the node has no transaction coordinators.
  void SetTransactions(std::shared_ptr<LossTransactions> transactions);
  LossLoader& loader() { return loader_; }
  // For `cairn cluster why`: a line for each cause. On the controller's loop.
  std::vector<std::string> Troubles() const;

 private:
  // One request, on the controller's loop. Shared with its callbacks.
  struct Round;
  using SharedRound = std::shared_ptr<Round>;

  std::shared_ptr<LossTransactions> transactions() const;

  // ---- on each node ----
  void ListEnds(absl::AnyInvocable<void(absl::StatusOr<ReplicaEnds>)> done) const;
  void NoteLoss(const LossNotice& notice, absl::AnyInvocable<void(absl::Status)> done);
  void AcceptEnd(const ReplicaEnd& best);
  void MarkLoss(const ReplicaEnd& best, LossChoice choice,
                absl::AnyInvocable<void(absl::Status)> done);
  void BecomeSoleController(Term term, absl::AnyInvocable<void(absl::Status)> done);

  // ---- on the node that has the request, in this order ----
  void Plan(const SharedRound& round, int64_t deadline_ms);
  void CompareArchive(const SharedRound& round, size_t first);
  void NameTransactions(const SharedRound& round);
  void SendNotices(const SharedRound& round);
  void Announce(const SharedRound& round);
  void AwaitGaps(const SharedRound& round, int64_t deadline_ms);

  NodeCore& core_;
  Commands& commands_;
  const LossArchive archive_{core_};
  GapRecorder recorder_{core_, commands_};
  GapWriter gaps_{core_, [this] { return transactions(); },
                  [this](GroupId group) { recorder_.Examine(group); }};
  LossLoader loader_{core_, [this](GroupId group) { gaps_.Watch(group); }};
  mutable base::Mutex mutex_;
  std::shared_ptr<LossTransactions> transactions_
      CAIRN_GUARDED_BY(mutex_);  // shared with its calls
};

}  // namespace cairn::cluster
