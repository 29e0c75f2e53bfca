#include "kafka_rpc/records/rack_reads.h"

#include <utility>
#include <vector>

#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"

namespace cairn::kafka_rpc {

using kafka::ErrorCode;

NodeId RackReads::NearReplica(const Target& target, NodeId preferred) const {
  const auto view = services_.node.metadata();
  const cluster::Metadata& metadata = view->metadata;
  const cluster::PartitionInfo* const partition = metadata.FindPartition(target.group);

  const auto is_near = [&](NodeId id) {
    const cluster::NodeInfo* const node = metadata.FindNode(id);
    return node != nullptr && node->holds_name() && node->description.rack == rack_;
  };

  if (partition == nullptr || is_near(target.leads.leader) ||
      broker::MayLackRecords(metadata.FindTopic(cluster::TopicOf(target.group))->settings)) {
    return {};
  }

  const std::vector<NodeId> lagging =
      services_.node.LaggingReplicas(target.group, target.leads.leader);
  NodeId found;
  for (const NodeId node : partition->replicas) {
    const bool is_suitable = is_near(node) && !cluster::Contains(lagging, node) &&
                             services_.node.Hears(node) &&
                             cluster::Supports(metadata, node, cluster::feature::kFollowerFetch);
    if (is_suitable && (found == NodeId() || node == preferred)) found = node;
  }
  return found;
}

bool RackReads::ServesAsFollower(const Target& target) const {
  if (rack_.empty() || target.partition == nullptr) return false;

  const NodeId self = services_.node.id();
  const auto hosted = services_.node.host().Find(target.group);
  if (hosted == nullptr || hosted->replica == nullptr || hosted->partition == nullptr) return false;

  const NodeId leader = hosted->leader();
  const bool hears_leader = leader != NodeId() && leader != self && services_.node.Hears(leader);
  return hears_leader && NearReplica(target, self) == self;
}

void RackReads::Route(std::string_view topic, const kafka::FetchRequest::Partition& asked,
                      Target& target) const {
  if (rack_.empty() || asked.offset < 0) return;

  const Offset offset(static_cast<uint64_t>(asked.offset));
  if (target.error == ErrorCode::kNone) {
    const bool is_in_range =
        offset >= target.partition->log_start() && offset <= target.partition->high_watermark();
    if (is_in_range) target.read_replica = NearReplica(target, NodeId());
    return;
  }

  if (target.error != ErrorCode::kNotLeader || !ServesAsFollower(target)) return;
  cluster::GroupLeadership as_served = target.leads;
  as_served.serves_here = true;
  target.error = CheckLeads(services_, as_served, asked.current_epoch);

  const auto hosted = services_.node.host().Find(target.group);
  target.reads = Target::Reads::kAsFollower;
  const bool is_hosted = hosted != nullptr && hosted->replica != nullptr;
  if (is_hosted && offset <= hosted->log()->end_offset()) {
    // While the archive's start is unknown, a read asks the archive.
    const auto start = target.partition->Find(broker::LogPlace::Start());
    if (!start.ok() || offset >= *start) return;
  }

  auto remote = services_.node.FindPartition(topic, PartitionId(asked.partition),
                                             cluster::ReadsFrom::kLeader, isolation_);
  if (!remote.ok()) {
    target.error = kafka::CodeOf(remote.status());
    return;
  }

  target.partition = *std::move(remote);
  target.reads = Target::Reads::kThroughLeader;
}

}  // namespace cairn::kafka_rpc
