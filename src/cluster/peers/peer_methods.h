// PeerMethods: the calls between nodes beside Raft, and the component that answers each.
//
// Like http::RouteTable. Each component adds its own methods. A new call is a number in PeerMethod
// and an Add; its payloads are lists of fields (kafka/field_codec.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/types.h"
#include "consensus/peer/peer_transport.h"
#include "env/executor.h"

namespace cairn::cluster {

enum class PeerMethod : uint16_t {
  // A node without an id asks any member to let it in.
  kJoin = 1,
  // A command for the controller. Any node passes it on.
  kCommand = 2,
  // ForwardedProduce, to the leader of the group.
  kProduce = 3,
  // "I lead these groups": no answer is expected.
  kLeads = 4,
  // "Am I still a member of this group?": answered by its leader alone.
  kMembers = 5,
  // The state of the groups that the sender leads (group_report.h), to the controller.
  kReport = 6,
  // The state of the cluster (cluster_report.h). Only the controller answers.
  kExplain = 7,
  // TransferRequest, to the leader of the group. Answered when the new leader has taken over.
  kTransfer = 8,
  // EntriesRequest: committed entries of a group, from any replica that has them.
  kEntries = 9,
  // "My logs of these groups are damaged" (DamageReport). Sent to all nodes while the damage lasts.
  kDamage = 10,
  // Inquiry: a node's report on itself, for operators.
  kInquiry = 11,
  // "I am about to stop, do not give me the lead back". Answered when the receiver has noted it.
  kFarewell = 12,
  // "Here I am". The handshake carries the information. The answer lists the addresses of other
  // nodes that have greeted the receiver, one per line.
  kGreeting = 13,
  // "I have run out of this" (Shortages), as text. Sent to all nodes while the shortage lasts, and
  // empty once when it ends.
  kShortage = 14,
  // A call of a client about a consumer group (groups/group_calls.h), to the node that coordinates
  // it; or about offsets, to the leader of a partition.
  kGroups = 15,
  // Asks for the receiver's wall clock (clock_watch.h).
  kClock = 16,
  // "An operator says that your clock is right."
  kConfirmClock = 17,
  // How much room the sender's disk has (room_report.h), to the controller.
  kRoom = 18,
  // ReadRequest (read_codec.h): records of a partition, for a client of the sender.
  kRead = 19,
  // A large packet without content. Any node answers.
  kProbe = 20,
  // Which nodes the sender does not reach (reach_report.h), to the controller.
  kReach = 21,
  // A request of a Kafka client that reaches the cluster through a gateway
  // (kafka_rpc/passed_calls.h), to a leader or coordinator.
  kKafka = 22,
  // How far the sender's logs of compacted topics are clean (clean_report.h), to their leaders.
  kClean = 23,
};

struct PeerRequest {
  NodeId from;  // 0: a node that is no member yet
  std::string payload;
  consensus::PeerResponder responder;
};

// Thread-safe.
class PeerMethods {
 public:
  enum class Callers : uint8_t {
    kWhoever,   // also while this node is in no cluster
    kNewNodes,  // and members
    kMembers,
  };
  // Runs on the network's executor and must not block.
  using Handler = std::function<void(PeerRequest)>;

  // Call it once for each method, before this node is a member.
  void Add(PeerMethod method, Callers callers, Handler handler);
  // Adds a method for members' reports. `take` runs on `executor`; the answer is empty and does not
  // wait for it. Errors of `decode` go to the caller.
  template <typename Decode, typename Take>
  void AddReport(PeerMethod method, env::Executor& executor, Decode decode, Take take) {
    Add(method, Callers::kMembers, [&executor, decode, take](PeerRequest request) {
      auto report = decode(request.payload);
      if (!report.ok()) return request.responder.Respond(report.status());
      executor.Post([take, from = request.from, report = *std::move(report)]() mutable {
        take(from, std::move(report));
      });
      request.responder.Respond("");
    });
  }

  // Passes the request to its handler. `is_member`: whether this node is a member.
  void Answer(uint16_t method, PeerRequest request, bool is_member) const;

 private:
  struct Row {
    Callers callers;
    Handler handler;
  };
  mutable base::Mutex mutex_;
  // Shared with calls that are being answered.
  std::map<uint16_t, std::shared_ptr<const Row>> rows_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
