// GossipMembership: this node's part in gossip. It knows the members, and helps nodes to find their
// cluster.
//
//   gossip::GossipNode   the protocol, on the network's executor
//   JoinSchedule         the addresses to join, until a member answers
//   GossipFilter         keeps other clusters out
//   gossip_files.h       the state that outlives a restart: the keyring and the known members
//
// A member with the tags rpc_addr and cluster is a node of a cluster. Any other member is an agent
// that only gossips and never becomes a broker. Gossip decides nothing (docs/adr/0011). It gives a
// new node the addresses at which to ask for admission, and shows operators the members.
//
// Every kLookNs it compares the actual and the wanted state (tags, members to join or forget, the
// snapshot), so a missed event does no harm. Threads: public functions are thread-safe. Files
// are written on `files`; everything else runs on the network's executor.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cluster/membership/gossip_filter.h"
#include "cluster/membership/gossip_owner.h"
#include "cluster/membership/join_schedule.h"
#include "cluster/node/events.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/network.h"
#include "env/random.h"
#include "env/resolver.h"
#include "gossip/transport/gossip_node.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

struct MembershipOptions {
  std::string bind_address;   // host:port, UDP and TCP; port 0 takes a free one
  std::string advertised_ip;  // "": the bound address
  NodeDescription description;
  // Addresses to join. If gossip does not answer at one, the joiner tries it as an RPC address.
  std::vector<std::string> join_addresses;
  std::vector<std::string> keys;  // the primary first; empty: gossip is not encrypted
  bool keys_on_disk = false;      // the keys came from the keyring file
  std::string keyring_file;       // where the keys are written when they change
  std::string snapshot_file;
  gossip::SerfSnapshot restored;
};

// The kind of a gossip member, as seen from this node.
enum class MemberKind : uint8_t {
  kBroker,   // of this node's cluster
  kJoining,  // a node that is in no cluster yet
  kOtherCluster,
  kForeign,  // an agent that only gossips
};
std::string_view ToString(MemberKind kind);

struct GossipMember {
  std::string name;
  std::string address;
  gossip::MemberStatus status = gossip::MemberStatus::kNone;
  MemberKind kind = MemberKind::kForeign;
  gossip::Tags tags;
};

// The members that gossip sees, and its counters since the start.
struct GossipState {
  std::map<std::pair<gossip::MemberStatus, MemberKind>, uint64_t> members;
  gossip::SwimCounters swim;
  gossip::SerfCounters serf;
  gossip::NodeCounters node;
};

class GossipMembership final : public std::enable_shared_from_this<GossipMembership>,
                               private gossip::MemberFilter {
 public:
  // All dependencies outlive Stop.
  struct Dependencies {
    env::FileSystem* fs;
    const env::Clock* clock;
    env::Random* random;
    env::Network* network;
    env::Executor* executor;  // the network's
    env::Executor* files;     // may block
    std::function<void(const std::string& host, env::Resolver::Done done)> resolve;
    EventSink events;
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };

  // Binds and begins to gossip. Blocks while it binds. Errors: ALREADY_EXISTS when the address is
  // in use; INVALID_ARGUMENT for a name or tags that gossip cannot carry.
  static absl::StatusOr<std::shared_ptr<GossipMembership>> Start(Dependencies dependencies,
                                                                 MembershipOptions options);

  // The advertised "ip:port".
  const std::string& address() const { return address_; }

  // Sets the node that owns this membership. From here on, files are written, because the node has
  // locked its data directory, and members are joined and admitted, because its cluster is known.
  // The node lives until Stop is done.
  void Attach(GossipOwner* node);
  // Admits the members of this cluster while the node is in none.
  void Expect(const base::Uuid& cluster);

  // The current RPC addresses of nodes that may let this node in.
  std::vector<std::string> JoinCandidates() const;
  // Whether this node itself gossips at that join address.
  bool LeadsToSelf(const std::string& join_address) const;
  // Those of the live nodes that belong to no cluster.
  std::vector<std::string> NewNodes() const;
  // The gossip state of each node of the cluster.
  std::map<NodeId, GossipObservation> Observe() const;

  // Callbacks run on any thread. Errors: UNAVAILABLE after Stop.
  void List(absl::AnyInvocable<void(absl::StatusOr<std::vector<GossipMember>>)> done);
  void Count(absl::AnyInvocable<void(absl::StatusOr<GossipState>)> done);
  void ChangeKeys(gossip::KeyOperation operation, std::string key,
                  absl::AnyInvocable<void(absl::StatusOr<gossip::KeyResult>)> done);
  void SendEvent(std::string name, std::string payload,
                 absl::AnyInvocable<void(absl::Status)> done);

  // Announces that this node leaves on purpose, and stops joining. `done` runs when the members
  // have heard it, or after two seconds. A second call waits for the same announcement.
  void Leave(absl::AnyInvocable<void()> done);
  // Writes the snapshot and stops gossip. `done` runs on the files' executor. Call it once.
  void Stop(absl::AnyInvocable<void()> done);

 private:
  GossipMembership(Dependencies dependencies, MembershipOptions options);

  // gossip::MemberFilter.
  bool AdmitsPool(std::span<const Candidate> members, const gossip::Address* dialled) override;
  bool AdmitsMember(const Candidate& member) override;

  void UpdateFilter();

  void OnEvent(const gossip::SerfEvent& event);
  void OnMemberEvent(const gossip::MemberEvent& event);
  void LookSoon();
  void Tick();
  void Look();
  void UpdateTags();
  void ObserveMembers();
  void NameStranger(const Candidate& member);
  void JoinMore();
  void JoinAddress(const std::string& address);
  void TryEach(const std::string& address, std::vector<gossip::Address> left);
  void OnJoinEnd(const std::string& address, const absl::Status& status);
  void SayAlone(bool wanted);
  void FollowRemovals();
  void SaveSnapshot();
  // The duty reports a failure, too. `done` runs on any thread.
  void SaveKeyring(absl::AnyInvocable<void(absl::Status)> done = [](const absl::Status&) {});

  void EndLeave();

  MemberKind KindOf(const gossip::SerfMember& member) const;
  size_t AliveOthers() const;
  gossip::Tags TagsNow() const;
  void Event(EventLevel level, const std::string& event, const EventFields& fields) const {
    if (dependencies_.events) dependencies_.events(level, event, fields);
  }

  const Dependencies dependencies_;
  const MembershipOptions options_;
  std::string address_;
  std::unique_ptr<gossip::GossipNode> gossip_;  // null after Stop
  GossipOwner* node_ = nullptr;
  gossip::Tags tags_;
  JoinSchedule joins_;
  GossipFilter filter_;
  // By join address: the IP address that was tried last, and the RPC address of a node of another
  // cluster that has answered there.
  std::map<std::string, gossip::Address> sought_;
  std::map<std::string, std::string> strangers_at_;
  env::Executor::TimerId timer_ = 0;
  base::Uuid cluster_;  // this node's; nil: none yet
  bool look_is_due_ = false;
  bool left_ = false;  // has left, or is leaving
  bool leave_ended_ = false;
  std::vector<absl::AnyInvocable<void()>> when_left_;
  int64_t alone_said_ns_ = 0;
  int64_t saved_ns_ = 0;
  std::set<std::string> strangers_;  // members of other clusters, by name and cluster
  std::vector<gossip::SerfSnapshot::Known> known_;  // the members in the last snapshot
  std::string saved_snapshot_;
  // Set on the files' executor when a write has failed.
  std::atomic<bool> is_snapshot_unsaved_{false};
  std::atomic<bool> is_keyring_unsaved_{false};
  telemetry::DutyItem snapshot_duty_{dependencies_.duties, telemetry::Duty::kNodeState,
                                     "the gossip snapshot"};
  telemetry::DutyItem keyring_duty_{dependencies_.duties, telemetry::Duty::kNodeState,
                                    "the gossip keyring, which a restart would revert"};
  struct Since {
    gossip::MemberStatus status = gossip::MemberStatus::kNone;
    int64_t ms = 0;
  };
  std::map<std::string, Since> since_;  // by member

  mutable base::Mutex mutex_;
  std::vector<std::string> candidates_ CAIRN_GUARDED_BY(mutex_);
  std::vector<std::string> new_nodes_ CAIRN_GUARDED_BY(mutex_);
  std::set<std::string> own_join_addresses_ CAIRN_GUARDED_BY(mutex_);
  std::map<NodeId, GossipObservation> observed_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
