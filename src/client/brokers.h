// Brokers: the nodes of a cluster as a client knows them: a channel to each, which of them answer,
// and who leads and holds which partition.
//
// Begins with the addresses the application named and learns the others from DescribeTopic. It
// never waits for a node: a call that failed is reported here, and what is known is then asked for
// again in the background. What is known may be old; the node that is asked then says so
// (NOT_LEADER), or passes the request on. The first choice of a node waits briefly for the lookup
// of its name, and prefers other nodes if that is slow.
//
// Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "client/channel.h"
#include "client/open_calls.h"
#include "client/slow_names.h"
#include "client/topic_limits.h"

namespace grpc {
class Channel;
class ClientContext;
}  // namespace grpc
namespace cairn::v1 {
class DescribeTopicResponse;
}

namespace cairn::client {

// One of them, to be called.
struct Broker {
  std::string address;
  std::shared_ptr<grpc::Channel> channel;  // shared with the other calls to it
};

// The room of one long-lived call on a connection, for as long as this exists.
struct StreamPlace {
  std::shared_ptr<grpc::Channel> channel;
  std::shared_ptr<const void> claim;  // shared with the other places of the connection
};

class Brokers {
 public:
  using Clock = std::chrono::steady_clock;
  using AddressFilter = std::function<bool(const std::string& address)>;

  // `seeds` are not empty. When the factory's `credentials` change, new calls get new channels.
  // A discovered address that `may_call` rejects is ignored, so other nodes forward its requests.
  Brokers(std::vector<std::string> seeds, ChannelFactory factory,
          std::shared_ptr<Credentials> credentials,
          env::Resolver::LookUp look_up = env::ResolveHost, AddressFilter may_call = nullptr);
  ~Brokers();

  // For what any node answers. Stays the same until it fails.
  Broker Any();
  // Whoever leads the partition as far as is known, unless it has just failed; else Any: which
  // passes on what is to be written.
  Broker Leader(const std::string& topic, int32_t partition);
  // As Leader, but nullopt instead of Any.
  std::optional<Broker> KnownLeader(const std::string& topic, int32_t partition);
  // One of those that hold the partition, in turn, and those in `rack` first. Else Any.
  Broker Replica(const std::string& topic, int32_t partition, const std::string& rack = {});

  // A connection has room for 1,024 calls, and further ones would wait without a word. So streams
  // take only this many, and then use another connection to the node.
  static constexpr int kMaxStreamsPerConnection = 896;
  StreamPlace PlaceForStream(const Broker& broker, StreamWindow window = StreamWindow::kGrowing);

  // A call to `address` about a partition ended with `status`, which is not OK or ended a stream
  // that should go on. Passes over the address for a while when that may help, notes the leader
  // that a NOT_LEADER names, and asks for the topic again. `partition` -1: it was about none.
  // Refused: the call goes on, so the node is there; it only could not do it.
  void Failed(const std::string& address, const std::string& topic, int32_t partition,
              const absl::Status& status);
  void Refused(const std::string& address, const std::string& topic, int32_t partition,
               const absl::Status& status);
  // A call to `address` succeeded.
  void Worked(const std::string& address);
  bool HasAnyWorked() const;
  // Whether the TLS files have changed since the start. Reads them again.
  bool HasRenewedCredentials();

  void Learn(const std::string& topic, const v1::DescribeTopicResponse& response);
  void LearnNode(const std::string& address);
  // They follow the topic's descriptions.
  std::shared_ptr<const TopicLimits> LimitsOf(const std::string& topic);
  // Asks for the topic again when what is known is older than `age`, or soon after a question that
  // no node has answered. One question at a time.
  void RefreshIfOlder(const std::string& topic, Clock::duration age);

  // The number of nodes to try, without those whose names are slow.
  size_t count() const;
  // The seeds, and then the nodes that were discovered.
  std::vector<std::string> Addresses() const;

  // Ends what runs in the background; before the end. Blocking, briefly.
  void Stop();

 private:
  struct Node {
    std::string address;
    std::shared_ptr<grpc::Channel> channel;  // made when it is first needed
    Clock::time_point shunned_until = Clock::time_point::min();
    Clock::time_point failed_at = Clock::time_point::min();
    bool away = false;    // it was not only unwilling
    bool worked = false;  // ever
    int failures = 0;     // to reach it, since it last answered
    std::string rack = {};
    bool had_slow_name = false;  // when it was last considered
    // The first one with a growing window has `channel`.
    std::map<StreamWindow, std::vector<StreamPlace>> connections = {};
  };
  struct Partition {
    std::string leader;                 // empty: unknown
    std::vector<std::string> replicas;  // empty: unknown
  };
  struct Topic {
    std::string id;
    std::map<int32_t, Partition> partitions;
    std::shared_ptr<TopicLimits> limits = std::make_shared<TopicLimits>();  // shared with producers
    Clock::time_point learned_at = Clock::time_point::min();
    bool asking = false;
    bool is_unanswered = false;  // the last question has failed for a transient reason
  };

  bool IsCallable(const std::string& address) const;
  void NoteFailure(const std::string& address, const std::string& topic, int32_t partition,
                   const absl::Status& status, bool away);
  void BecomePatientIfNoneConnects(const absl::Status& status) CAIRN_REQUIRES(mutex_);
  void FollowCredentials(Clock::duration age) CAIRN_REQUIRES(mutex_);
  // Running calls keep their channels.
  void ReplaceChannels() CAIRN_REQUIRES(mutex_);
  size_t IndexOf(const std::string& address) CAIRN_REQUIRES(mutex_);
  bool IsShunned(size_t index) const CAIRN_REQUIRES(mutex_);
  bool HasSlowName(size_t index) CAIRN_REQUIRES(mutex_);
  bool IsUsable(size_t index) CAIRN_REQUIRES(mutex_);
  Broker Use(size_t index) CAIRN_REQUIRES(mutex_);
  Broker AnyLocked() CAIRN_REQUIRES(mutex_);
  std::optional<Broker> KnownLeaderLocked(const std::string& topic, int32_t partition)
      CAIRN_REQUIRES(mutex_);
  void NoteLeader(const std::string& topic, int32_t partition, const std::string& address)
      CAIRN_REQUIRES(mutex_);
  void Ask(const std::string& topic);
  void OnAnswered(const std::string& topic, const std::string& address, const absl::Status& status,
                  const v1::DescribeTopicResponse& response, grpc::ClientContext* context);

  const ChannelFactory factory_;
  const std::shared_ptr<Credentials> credentials_;  // shared with the factory
  const AddressFilter may_call_;                    // empty: all addresses
  SlowNames slow_names_;
  mutable base::Mutex mutex_;
  const std::shared_ptr<OpenCalls> asked_ = std::make_shared<OpenCalls>();
  std::vector<Node> nodes_ CAIRN_GUARDED_BY(mutex_);  // the seeds first; only grows
  size_t current_ CAIRN_GUARDED_BY(mutex_) = 0;
  size_t next_replica_ CAIRN_GUARDED_BY(mutex_);
  std::map<std::string, Topic> topics_ CAIRN_GUARDED_BY(mutex_);
  std::set<grpc::ClientContext*> asking_ CAIRN_GUARDED_BY(mutex_);
  bool is_patient_ CAIRN_GUARDED_BY(mutex_) = false;  // see ChannelKind
  uint64_t renewals_ CAIRN_GUARDED_BY(mutex_) = 0;    // of the credentials that the channels have
  bool stopped_ CAIRN_GUARDED_BY(mutex_) = false;
};

}  // namespace cairn::client
