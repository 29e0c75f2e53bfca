// Node: the handover of its leaderships, and its stop.
#include <vector>

#include "broker/data_directory.h"
#include "broker/wait_group.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/node/archive_references.h"
#include "cluster/node/joining.h"
#include "cluster/node/node.h"
#include "cluster/node/repair_service.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/replicas/arranger.h"
#include "cluster/replicas/compaction_marks.h"
#include "cluster/replicas/compactor.h"
#include "cluster/replicas/verifier.h"
#include "cluster/rollback/rollback_watch.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {

void Node::HandOver() {
  if (core_.host == nullptr) return;
  commands_.StopWaiting();

  // The other nodes learn of the leave during the handover.
  if (gossips_) core_.dependencies.membership->Leave([] {});
  if (core_.member) {
    const std::vector<NodeId> others = core_.OtherMembers();
    broker::WaitGroup unanswered(others.size());
    // Without the farewell, the next leader would hand leadership back while this node answers.
    for (const NodeId other : others) {
      // A node that does not hear it notices the stop a little later.
      core_.peers.Call<calls::Farewell>(
          other, {}, [&](const absl::Status& /*heard*/) { unanswered.Arrive(); });
    }
    unanswered.Wait();
  }

  core_.host->HandOver();
  if (core_.member && core_.controller->replica().is_leader()) {
    // Without a successor, the other nodes hold an election.
    core_.loop().Post([this] {
      core_.controller->replica().Transfer(NodeId(), "the node is stopping").IgnoreError();
    });
  }
}

// A process that never joined gossip must not announce a leave: others would think that the real
// node left.
void Node::StopGossip() {
  const auto membership = core_.dependencies.membership;
  if (membership == nullptr) return;
  broker::WaitGroup ended(1);
  if (gossips_) {
    membership->Leave([&] { membership->Stop([&] { ended.Arrive(); }); });
  } else {
    membership->Stop([&] { ended.Arrive(); });
  }
  ended.Wait();
}

void Node::Stop() {
  const bool was_stopping = core_.stopping.exchange(true);
  if (was_stopping) return;
  StopGossip();
  if (core_.host == nullptr) return;

  const absl::Status reason = core_.CheckRunning();
  if (core_.arranger != nullptr) core_.arranger->Stop();
  broker::WaitGroup running(1);
  // Stop new work first: after this task, the joiner and the supervisor do nothing more.
  core_.host->opener(kControllerGroup).Post([&] {
    joining_->Stop();
    core_.loop().Post([&] {
      if (core_.supervisor != nullptr) core_.supervisor->Stop();
      if (core_.gate != nullptr) core_.gate->Stop();
      commands_.Stop();
      repair_service_->Stop();
      verifier_->Stop();
      references_->Stop();
      if (core_.compactor != nullptr) core_.compactor->Stop();
      if (compaction_marks_ != nullptr) compaction_marks_->Stop();
      core_.scope.Stop();
      running.Arrive();
    });
  });
  running.Wait();

  HandOver();
  core_.host->Stop(reason);
  if (core_.member) {
    running.Add(1);
    core_.loop().Post([&] {
      // A log that could not be closed cleanly is recovered by the next start.
      core_.controller->replica().Stop(nullptr, [&](const absl::Status&) { running.Arrive(); });
    });
    running.Wait();
    core_.rollback->Finish();
  }

  running.Add(1);
  if (core_.transport != nullptr) {
    core_.transport->Stop([&] { running.Arrive(); });
    running.Wait();
  }

  core_.host->Drain();
  if (const absl::Status removed = core_.directory->journal().Stop(); !removed.ok()) {
    core_.Event(EventLevel::kWarn, "journal kept for the next start",
                {{"error", std::string(removed.message())}});
  }
}

}  // namespace cairn::cluster
