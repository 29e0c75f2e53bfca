#include "cluster/replicas/unused_cluster.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/status_macros.h"
#include "broker/data_directory.h"
#include "broker/replica_store.h"
#include "cluster/metadata/controller.h"
#include "cluster/node/registration.h"
#include "cluster/upkeep/projected_metadata.h"
#include "consensus/raft/stable_store.h"
#include "env/files.h"

namespace cairn::cluster {
namespace {

// Spares the nodes of most clusters the reading of their logs.
absl::StatusOr<bool> MayBeUnused(env::FileSystem& fs, const broker::DataDirectory& directory) {
  const broker::DataDirectory::Identity& identity = directory.identity();
  // The other founders wait for this very cluster, and never form another.
  if (identity.node != kFirstNode || identity.has_cofounders) return false;

  const auto topics = fs.List(env::JoinPath(directory.path(), "topics"));
  if (absl::IsNotFound(topics.status())) return true;
  CAIRN_RETURN_IF_ERROR(topics.status());
  const auto is_topic = [](const env::DirectoryEntry& entry) { return entry.name.contains('~'); };
  return std::ranges::count_if(*topics, is_topic) <= 1;
}

// nullopt if the log is damaged, or the cluster has had another member.
absl::StatusOr<std::optional<Metadata>> ReadSoleMetadata(const RecoveryDependencies& with,
                                                         const broker::DataDirectory& directory,
                                                         consensus::StableStore& stable) {
  Controller controller(
      {.fs = with.fs, .clock = with.clock, .loop = with.disk, .data_dir = directory.path()}, {});
  CAIRN_ASSIGN_OR_RETURN(const auto opened,
                         controller.Open(stable, directory.identity().cluster_id, kFirstNode));

  const auto is_alone = [](const auto& entry) { return entry.second.members().size() == 1; };
  const bool is_intact = opened.state.ok() && !opened.log->damaged();
  std::optional<Metadata> metadata;
  if (is_intact && std::ranges::all_of(opened.state->configurations, is_alone)) {
    metadata = ProjectMetadata(*controller.view(), *opened.log);
  }
  CAIRN_RETURN_IF_ERROR(opened.log->Close());
  return metadata;
}

absl::StatusOr<bool> IsProvenEmpty(broker::ReplicaStore& replicas,
                                   const broker::ReplicaSpec& spec) {
  log::RecoveryReport report;
  const auto opened = replicas.Open(spec, nullptr, report);
  if (!opened.ok()) return false;  // the node starts with such a replica, and reports it

  const bool is_intact = opened->state.ok() && report.damages.empty() && report.torn_bytes == 0;
  const bool is_empty = opened->log->end_offset() == Offset();
  CAIRN_RETURN_IF_ERROR(opened->log->Close());
  return is_intact && is_empty;
}

absl::StatusOr<bool> HoldsNoRecord(const RecoveryDependencies& with,
                                   broker::DataDirectory& directory, consensus::StableStore& stable,
                                   const Metadata& metadata) {
  broker::ReplicaStore replicas(*with.fs, *with.clock, stable,
                                env::JoinPath(directory.path(), "topics"), &directory.journal());
  CAIRN_ASSIGN_OR_RETURN(const auto held, replicas.Load({.self = kFirstNode}));

  const Topic* const topic = metadata.FindTopic(broker::kDefaultTopic);
  for (const GroupId group : held) {
    if (group == kControllerGroup) continue;
    if (topic == nullptr || metadata.FindPartition(group) == nullptr) return false;
    const broker::ReplicaSpec spec{
        .topic = ToTopicInfo(metadata, *topic), .partition = PartitionOf(group), .group = group};
    CAIRN_ASSIGN_OR_RETURN(const bool is_empty, IsProvenEmpty(replicas, spec));
    if (!is_empty) return false;
  }
  return true;
}

}  // namespace

bool IsUnusedMetadata(const Metadata& metadata) {
  const bool has_tenants = metadata.access_policy.version != 0 || metadata.users.changes != 0 ||
                           metadata.acls.rules != 0 || !metadata.quotas.empty() ||
                           !metadata.group_settings.empty();
  const bool had_no_topic = metadata.next_topic == TopicNumber(1);
  const bool has_only_default =
      metadata.next_topic == TopicNumber(2) && metadata.FindTopic(broker::kDefaultTopic) != nullptr;
  return metadata.nodes.size() <= 1 && !has_tenants && (had_no_topic || has_only_default);
}

absl::StatusOr<bool> DiscardUnusedCluster(const RecoveryDependencies& with,
                                          const std::string& data_dir) {
  // Opening would create the directory.
  if (absl::IsNotFound(with.fs->Stat(env::JoinPath(data_dir, "cairn.json")).status())) return false;
  CAIRN_ASSIGN_OR_RETURN(const auto directory,
                         broker::DataDirectory::Open(*with.fs, *with.random, data_dir));
  CAIRN_ASSIGN_OR_RETURN(const bool may_be_unused, MayBeUnused(*with.fs, *directory));
  if (!may_be_unused) return false;

  CAIRN_ASSIGN_OR_RETURN(const auto store, with.open_store(directory->stable_path()));
  consensus::StableStore stable(*store, *with.disk);
  CAIRN_ASSIGN_OR_RETURN(const auto metadata, ReadSoleMetadata(with, *directory, stable));
  if (!metadata || !IsUnusedMetadata(*metadata)) return false;
  CAIRN_ASSIGN_OR_RETURN(const bool is_empty, HoldsNoRecord(with, *directory, stable, *metadata));
  if (!is_empty) return false;

  CAIRN_RETURN_IF_ERROR(directory->Leave(base::Uuid(), directory->identity().node_uuid));
  return true;
}

}  // namespace cairn::cluster
