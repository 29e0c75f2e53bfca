// What a node is made with: its options, and the parts of the process that it uses.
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
#include "cluster/peers/peer_methods.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/replicas/compaction_limits.h"
#include "consensus/peer/peer_transport.h"
#include "env/key_value_store.h"
#include "telemetry/tracer.h"

namespace cairn::cluster {

class GossipMembership;

struct NodeOptions {
  broker::BrokerOptions broker;
  consensus::RaftTimeouts timeouts;
  MetadataLogOptions metadata_log;
  CompactionLimits compaction;
  NodeDescription description;              // name, rpc_address, rack, version
  std::vector<std::string> join_addresses;  // empty: nobody to join
  // Found a cluster when there are addresses to join but nobody there belongs to one.
  bool bootstrap = false;
  // How long a node listens for an existing cluster before it founds one. 0: no cluster can know
  // this address.
  int64_t found_after_ms = 0;
};

// Why a node cannot go on.
enum class NodeEnd : uint8_t {
  kRemoved,  // from the cluster, as an operator or --leave-on-stop wanted
  kCopied,   // another process runs with a copy of its data directory
  kRefused,  // by the cluster that it is to join, for good
  // It founded a cluster that holds nothing, where another cluster expects one of its nodes. To be
  // started again, behind ForgetUnusedCluster.
  kGivesWay,
  // Its flags name members of another cluster than that of its data directory.
  kOtherCluster,
};

using InquiryDone = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

// All of it outlives the node.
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
  // Belongs to the node: Stop ends it. Null: it does not gossip, as in a simulation.
  std::shared_ptr<GossipMembership> membership = nullptr;
  // The cluster's policy, if it has one: with each change of the metadata, on a shard's loop.
  std::function<void(const AccessPolicy&)> on_access_policy = {};
  // The cluster's users, likewise.
  std::function<void(const security::UserTable&)> on_users = {};
  telemetry::Tracer* tracer = nullptr;  // thread-safe; null: nothing is traced
  // As of broker::ReplicaHost.
  std::vector<env::Executor*> openers = {};
  // Tries whether the disk takes writes, and hangs when the disk does. Null: the first opener.
  env::Executor* prober = nullptr;
  // The node takes no part any more, refuses its clients and is to be stopped. Once at most, on
  // any thread; must not block.
  std::function<void(NodeEnd)> on_end = {};
  // Answers an inquiry about this node. Called on any thread, must not block; `done` is called
  // once, on any thread, at any time.
  std::function<void(Inquiry, InquiryDone done)> answer_inquiry = {};
  // Adds the methods of the layers above the node. Called once.
  std::function<void(PeerMethods& methods)> add_methods = {};
};

}  // namespace cairn::cluster
