// LossLoader: before a replica continues after an accepted loss, it appends the records that only
// the archive still has (docs/adr/0063). The replica stays closed until then.
//
// Belongs to the controller's loop, apart from Prepare. Logs are edited on their openers.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/loss/loss_archive.h"
#include "cluster/plan/recovery/loss_plan.h"

namespace cairn::cluster {

class LossLoader {
 public:
  using Open = std::function<void(const broker::ReplicaSpec&)>;

  // `on_gap` gets each group whose replica has been opened, and may await its gap.
  LossLoader(NodeCore& core, std::function<void(GroupId)> on_gap)
      : core_(core), on_gap_(std::move(on_gap)) {}

  // As Arranger::Dependencies::prepare. After a failure, the arranger tries again.
  void Prepare(broker::ReplicaSpec spec, Open open);
  // Holds until the node restarts. The default is the safe choice.
  void Choose(GroupId group, LossChoice choice) { choices_[group] = choice; }
  // The replicas that are being loaded, or whose load has failed.
  std::vector<ReplicaEnd> Waiting() const;
  // For `cairn cluster why`; "" if no replica waits.
  std::string Trouble() const;

 private:
  struct Load {
    broker::ReplicaSpec spec;
    Open open;
    ReplicaEnd log = {};
    consensus::StableStore::AcceptedLoss mark = {};
    Offset start = {};  // the earlier records are deleted
    Offset archived_end = {};
    bool matched = false;  // an object has continued the log
  };
  using SharedLoad = std::shared_ptr<Load>;  // passed between the loop and the opener
  struct Wait {
    ReplicaEnd log;
    absl::Status failure = absl::OkStatus();  // of the last attempt
  };

  // Runs `edit` on the opener, and then `next` on the loop.
  void Edit(const SharedLoad& load,
            std::function<absl::Status(log::Log&, const consensus::CoreState&)> edit,
            std::function<void(const absl::Status&)> next);
  void Inspect(const SharedLoad& load);
  void StartQueued();
  void LoadFrom(const SharedLoad& load, Offset offset);
  void Finish(const SharedLoad& load, const absl::Status& loaded);
  void OpenReplica(const SharedLoad& load);

  NodeCore& core_;
  const LossArchive archive_{core_};
  const std::function<void(GroupId)> on_gap_;
  std::map<GroupId, LossChoice> choices_;
  std::map<GroupId, Wait> waiting_;
  std::deque<SharedLoad> queued_;
  size_t running_ = 0;
};

}  // namespace cairn::cluster
