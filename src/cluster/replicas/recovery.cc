#include "cluster/replicas/recovery.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "broker/replica_store.h"
#include "cluster/loss/loss_mark.h"
#include "cluster/metadata/controller.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/loss_plan.h"
#include "cluster/upkeep/projected_metadata.h"
#include "consensus/raft/core_state.h"
#include "consensus/raft/stable_store.h"
#include "env/files.h"
#include "env/overlay_file_system.h"

namespace cairn::cluster {
namespace {

using consensus::Configuration;
using consensus::Member;
using consensus::MemberRole;

size_t VotersLeft(const Configuration& configuration, const std::set<NodeId>& lost) {
  const auto& members = configuration.members();
  return static_cast<size_t>(std::count_if(members.begin(), members.end(), [&](const Member& one) {
    return one.role == MemberRole::kVoter && !lost.contains(one.node);
  }));
}

// The remaining voters vote. If no voter remains, the standbys become voters.
Configuration WithoutLost(const Configuration& configuration, const std::set<NodeId>& lost,
                          NodeId self) {
  std::vector<Member> left;
  for (const Member& member : configuration.members()) {
    if (!lost.contains(member.node)) left.push_back(member);
  }
  if (VotersLeft(configuration, lost) == 0) {
    for (Member& member : left) member.role = MemberRole::kVoter;
  }
  if (left.empty()) left.push_back({self, MemberRole::kVoter});
  return Configuration(std::move(left));
}

std::string MemberNames(const Metadata& metadata, const consensus::Configuration& configuration) {
  std::string text;
  for (const consensus::Member& member : configuration.members()) {
    const std::string name = metadata.NameOf(member.node);
    text += base::StrCat(text.empty() ? "" : " ",
                         name.empty() ? base::StrCat(member.node.value()) : name,
                         member.role == consensus::MemberRole::kStandby ? "(standby)" : "");
  }
  return text;
}

class Recoverer {
 public:
  Recoverer(const RecoveryDependencies& with, consensus::StableStore& stable,
            broker::DataDirectory& directory, const RecoveryRequest& request)
      : with_(with),
        stable_(stable),
        directory_(directory),
        self_(directory.identity().node),
        request_(request) {}

  absl::StatusOr<RecoveryPlan> Plan(const std::vector<std::string>& lost) {
    CAIRN_ASSIGN_OR_RETURN(const consensus::CoreState state, LoadMetadata());
    CAIRN_RETURN_IF_ERROR(FindLost(lost));
    plan_.cluster = directory_.identity().cluster_id;
    plan_.self = metadata_.NodeText(self_);
    CAIRN_RETURN_IF_ERROR(Judge(kControllerGroup, state, Offset(), /*wanted=*/true));
    informed_ = plan_.groups.empty() || plan_.groups.front().whole;
    CAIRN_RETURN_IF_ERROR(JudgePartitions());
    return std::move(plan_);
  }

  absl::Status CarryOut() {
    CAIRN_RETURN_IF_ERROR(stable_.AddLostNodes(lost_));
    for (auto& changes : changes_) CAIRN_RETURN_IF_ERROR(stable_.WriteNow(std::move(changes)));
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<consensus::CoreState> LoadMetadata() {
    Controller controller(
        {.fs = with_.fs, .clock = with_.clock, .loop = with_.disk, .data_dir = directory_.path()},
        {});
    CAIRN_ASSIGN_OR_RETURN(auto opened,
                           controller.Open(stable_, directory_.identity().cluster_id, NodeId()));
    CAIRN_RETURN_IF_ERROR(opened.state.status());
    metadata_ = ProjectMetadata(*controller.view(), *opened.log);
    CAIRN_RETURN_IF_ERROR(opened.log->Close());
    return *std::move(opened.state);
  }

  const NodeInfo* FindNode(const std::string& text) const {
    int32_t number = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
    if (parsed.ec == std::errc() && parsed.ptr == text.data() + text.size()) {
      return metadata_.FindNode(NodeId(number));
    }
    if (const NodeInfo* node = metadata_.FindNodeByName(text); node != nullptr) return node;
    for (const auto& [id, node] : metadata_.nodes) {
      if (node.is_member() && node.description.name == text) return &node;
    }
    return nullptr;
  }

  absl::Status FindLost(const std::vector<std::string>& lost) {
    for (const std::string& text : lost) {
      const NodeInfo* const node = FindNode(text);
      if (node == nullptr) {
        std::string known;
        for (const auto& [id, one] : metadata_.nodes) {
          if (one.is_member()) known += (known.empty() ? "" : ", ") + metadata_.NodeText(id);
        }
        return absl::NotFoundError(
            base::StrCat("the cluster has no node '", text, "'; known nodes: ", known));
      }
      if (node->id == self_) {
        return absl::InvalidArgumentError(base::StrCat(
            metadata_.NodeText(self_), " owns this data directory, so it is not lost"));
      }
      lost_.insert(node->id);
    }

    for (const auto& [id, node] : metadata_.nodes) {
      if (!node.is_member()) lost_.insert(id);
    }
    for (const NodeId node : lost_) {
      if (metadata_.nodes.at(node).is_member()) plan_.lost.push_back(metadata_.NodeText(node));
    }
    return absl::OkStatus();
  }

  // `wanted`: the metadata wants a replica here, so the group has not continued without this node.
  absl::Status Judge(GroupId group, const consensus::CoreState& state, Offset end, bool wanted) {
    if (state.configurations.empty()) return absl::OkStatus();  // the replica is no member yet
    const Configuration& now = state.configurations.rbegin()->second;
    if (!now.Contains(self_)) return absl::OkStatus();

    const size_t voters = now.voter_count();
    const size_t left = VotersLeft(now, lost_);
    if (left * 2 > voters) {
      ++plan_.healthy;
      if (request_.without_journal && state.sole_voter == self_) {
        MarkLoss(group, state, end, changes_.emplace_back(group));
      }
      return absl::OkStatus();
    }

    CAIRN_ASSIGN_OR_RETURN(const auto stored, stable_.Load(group));
    consensus::StableStore::Changes changes(group);
    for (const auto& [index, configuration] : state.configurations) {
      changes.SetConfiguration(index, stored.configurations.at(index).term,
                               WithoutLost(configuration, lost_, self_));
    }
    changes.SetForcedIndex(state.configurations.rbegin()->first);
    const bool whole =
        informed_ && wanted && left > 0 && left * 2 == voters && state.lost_term == Term();
    if (!whole) MarkLoss(group, state, end, changes);
    changes_.push_back(std::move(changes));

    const consensus::Configuration after = WithoutLost(now, lost_, self_);
    plan_.groups.push_back({.name = metadata_.GroupText(group),
                            .before = now,
                            .after = after,
                            .whole = whole,
                            .names_before = MemberNames(metadata_, now),
                            .names_after = MemberNames(metadata_, after)});
    return absl::OkStatus();
  }

  void MarkLoss(GroupId group, const consensus::CoreState& state, Offset end,
                consensus::StableStore::Changes& changes) {
    if (!Require(metadata_, feature::kLossGaps, std::vector(lost_.begin(), lost_.end())).ok())
      return;
    const Term term = state.term + kUnseenTerms;
    const bool leaves_gap = !request_.without_gap && TakesLossGap(metadata_, group);
    changes.SetVote(term, NodeId());
    changes.SetAcceptedLoss(LossMark(term, end, leaves_gap));
    if (leaves_gap) plan_.gaps.push_back(metadata_.GroupText(group));
  }

  absl::Status JudgePartitions() {
    broker::ReplicaStore replicas(*with_.fs, *with_.clock, stable_,
                                  env::JoinPath(directory_.path(), "topics"),
                                  &directory_.journal());
    CAIRN_ASSIGN_OR_RETURN(const auto here,
                           replicas.Load({.self = self_, .discard = request_.without_journal}));
    const std::set<GroupId> held(here.begin(), here.end());

    for (const auto& [number, topic] : metadata_.topics) {
      const broker::TopicInfo info = ToTopicInfo(metadata_, topic);
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const auto& wanted = topic.partitions[i].replicas;
        const GroupId group = topic.group(i);
        const broker::ReplicaSpec spec{
            .topic = info, .partition = PartitionOf(group), .group = group};
        if (held.contains(group)) {
          CAIRN_RETURN_IF_ERROR(JudgeReplica(replicas, spec, Contains(wanted, self_)));
        } else if (const absl::Status unused = replicas.CheckNeverUsed(spec); !unused.ok()) {
          NoteDamaged(group, unused);
        } else if (std::all_of(wanted.begin(), wanted.end(),
                               [&](NodeId node) { return lost_.contains(node); })) {
          plan_.gone.push_back(metadata_.GroupText(group));
        }
      }
    }
    return absl::OkStatus();
  }

  void NoteDamaged(GroupId group, const absl::Status& why) {
    plan_.damaged.push_back(base::StrCat(metadata_.GroupText(group), ": ", why.message()));
  }

  absl::Status JudgeReplica(broker::ReplicaStore& replicas, const broker::ReplicaSpec& spec,
                            bool wanted) {
    log::RecoveryReport report;
    auto opened = replicas.Open(spec, nullptr, report);
    const absl::Status status = opened.ok() ? opened->state.status() : opened.status();
    if (!status.ok()) {
      NoteDamaged(spec.group, status);
      return absl::OkStatus();
    }
    CAIRN_RETURN_IF_ERROR(Judge(spec.group, *opened->state, opened->log->end_offset(), wanted));
    return opened->log->Close();
  }

  const RecoveryDependencies& with_;
  consensus::StableStore& stable_;
  broker::DataDirectory& directory_;
  const NodeId self_;
  const RecoveryRequest& request_;
  // Without the newest metadata, a group may have continued on other nodes unnoticed.
  bool informed_ = true;
  Metadata metadata_;
  std::set<NodeId> lost_;
  RecoveryPlan plan_;
  std::vector<consensus::StableStore::Changes> changes_;
};

}  // namespace

absl::StatusOr<RecoveryPlan> Recover(const RecoveryDependencies& given,
                                     const RecoveryRequest& request) {
  const std::string& data_dir = request.data_dir;
  RecoveryDependencies with = given;
  const auto overlay = env::NewOverlayFileSystem(*given.fs, data_dir);
  if (request.dry_run) with.fs = overlay.get();

  // Check first, because Open would create a missing directory.
  if (!with.fs->Stat(env::JoinPath(data_dir, "cairn.json")).ok()) {
    return absl::NotFoundError(
        base::StrCat(data_dir, " is not a cairn data directory: it has no cairn.json"));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto directory,
                         broker::DataDirectory::Open(*with.fs, *with.random, data_dir));
  if (!directory->identity().has_joined()) {
    return absl::FailedPreconditionError(base::StrCat(
        data_dir, " does not belong to a cluster yet, so there is nothing to recover"));
  }

  CAIRN_ASSIGN_OR_RETURN(const auto store, with.open_store(directory->stable_path()));
  consensus::StableStore stable(*store, *with.disk);
  Recoverer recoverer(with, stable, *directory, request);
  CAIRN_ASSIGN_OR_RETURN(RecoveryPlan plan, recoverer.Plan(request.lost));
  if (!request.dry_run) CAIRN_RETURN_IF_ERROR(recoverer.CarryOut());
  return plan;
}

}  // namespace cairn::cluster
