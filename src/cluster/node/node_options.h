// The options of a node, and the parts of the process that it uses.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/broker.h"
#include "broker/replica_host.h"
#include "cluster/metadata/controller.h"
#include "cluster/node/events.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/peers/peers.h"
#include "cluster/replicas/compaction_limits.h"
#include "consensus/peer/copy_limits.h"
#include "consensus/peer/peer_transport.h"
#include "env/key_value_store.h"
#include "security/super_users.h"
#include "telemetry/duties.h"
#include "telemetry/tracer.h"

namespace cairn::cluster {

class GossipMembership;
class ReplicationSteps;

struct NodeOptions {
  broker::BrokerOptions broker;
  consensus::RaftTimeouts timeouts;
  MetadataLogOptions metadata_log;
  CompactionLimits compaction;
  consensus::CopyLimits copies;
  bool has_archive = false;           // an ArchiveService will start after the node
  size_t response_bytes = 256 << 20;  // records on their way to the clients of all protocols
  size_t forwarded_bytes = 64 << 20;  // records that were read from other nodes for them
  const ReplicationSteps* replication_steps =
      nullptr;                              // outlives the node; null: the standard steps
  NodeDescription description;              // name, rpc_address, rack, version
  std::vector<std::string> join_addresses;  // empty: do not join
  std::string cluster_identity = {};        // as configured; "": none
  // Found a cluster if no node at the join addresses belongs to one.
  bool bootstrap = false;
  // Not 0: found one only together with so many new nodes, this one included. Overrides
  // `bootstrap`.
  uint32_t bootstrap_expect = 0;
  // Stay a member without replicas after a drain, and join as a new node after a removal.
  bool stay_when_drained = false;
  // How long a node listens for an existing cluster before it founds one. 0: no cluster can know
  // this address.
  int64_t found_after_ms = 0;
  security::SuperUsers super_users = {};  // may use the reserves of the shared pools
  SecurityMode security = 0;              // the protections of this node's configuration
  bool ignores_security_mode = false;     // run even if the cluster requires more
  // An error if this configuration suits only a node that already belongs to a cluster.
  absl::Status as_new_node = {};
};

// Why a node cannot go on.
enum class NodeEnd : uint8_t {
  kRemoved,  // removed by an operator or by --leave-on-stop
  kCopied,   // another process runs with a copy of its data directory
  kRefused,  // the cluster refuses it permanently, or requires more security
  // The node founded an empty cluster at an address where another cluster expects a member. Call
  // ForgetUnusedCluster and start it again.
  kGivesWay,
  // The node's flags name members of one cluster, and its data directory belongs to another.
  kOtherCluster,
  // The data directory went back in time, and the node has stored that. Start it again.
  kWentBack,
};

using InquiryDone = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

// All dependencies outlive the node.
struct NodeDependencies {
  env::FileSystem* fs;
  env::Clock* clock;
  env::Random* random;
  std::vector<broker::ShardExecutors> shards;
  env::Executor* network;  // where the peers' connections live
  consensus::PeerDialer* dialer;
  // Opens the stable store in a directory that exists.
  std::function<absl::StatusOr<std::unique_ptr<env::KeyValueStore>>(const std::string&)> open_store;
  EventSink events;
  // Node::Stop stops it. Null: the node does not gossip, as in a simulation.
  std::shared_ptr<GossipMembership> membership = nullptr;
  // Gets the cluster's policy, which may have version 0, when the node has caught up and after each
  // later change of the metadata. Runs on a shard's loop.
  std::function<void(const AccessPolicy&)> on_access_policy = {};
  // Gets the cluster's users in the same way.
  std::function<void(const security::UserTable&)> on_users = {};
  // Gets the cluster's ACL rules in the same way.
  std::function<void(const security::AclTable&)> on_acls = {};
  env::Executor* stable_writer = nullptr;  // stores votes; null: the first shard's disk does
  telemetry::Tracer* tracer = nullptr;     // thread-safe; null: nothing is traced
  // See broker::ReplicaHost.
  std::vector<env::Executor*> openers = {};
  // Runs the write probes of the disk, and hangs if the disk does. Null: use the first opener.
  env::Executor* prober = nullptr;
  // Called when the node has left the cluster's work and refuses clients; the owner must then stop
  // it. Called at most once, on any thread. Must not block.
  std::function<void(NodeEnd)> on_end = {};
  // Answers an inquiry about this node. Called on any thread, must not block; `done` is called
  // once, on any thread, at any time.
  std::function<void(Inquiry, InquiryDone done)> answer_inquiry = {};
  // Adds the handlers of the layers above the node. Called once.
  std::function<void(Peers& peers)> add_methods = {};
  // The connections of the shards to other nodes. Empty only for a node that has no peers.
  std::vector<consensus::PeerTransport::Lane> lanes = {};
  // Shared with the parts of the process that start earlier. Null: the node creates it.
  std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  // Whether `events` wants the debug level now. It is called on any thread, for each Raft message.
  // Without it, there are no such events.
  std::function<bool()> logs_decisions = {};
  // Returns an error while this node cannot tell a new node from a client. Called on any thread.
  std::function<absl::Status()> check_admission = {};
};

}  // namespace cairn::cluster
