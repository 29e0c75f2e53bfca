// TransactionService: a node's transaction coordinators, and its route to those of other nodes.
//
// Sits below the Kafka protocol and gRPC, which check permissions. Thread-safe; callbacks run on
// any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/coordination/coordinated_topic.h"
#include "cluster/node/node.h"
#include "groups/group_calls.h"
#include "transactions/transaction_coordinator.h"

namespace cairn::transactions {

class HangingTransactions;
class LossResolver;

class TransactionService final : private CoordinatorPeers {
 public:
  // All dependencies outlive the service, and the executor also the node's transport.
  struct Dependencies {
    cluster::Node& node;
    groups::CallRoute& groups;
    env::Executor& executor;
    env::Executor& reader;  // It runs the blocking reads.
    cluster::EventSink events;
    // Tests switch the rule of ConnectionOrder off.
    bool orders_connections = true;
    // The coordinators are spread over these. Empty: all use `executor` and `reader`.
    std::vector<cluster::CoordinatorExecutors> shards = {};
  };
  using Done = absl::AnyInvocable<void(const Answer&)>;

  // Serves the calls of other nodes from now on.
  TransactionService(Dependencies dependencies, const TransactionOptions& options);
  ~TransactionService() override;
  // Ends the coordinators, which answer their waiting requests. Blocks; not on the executor.
  void Stop();

  // Finds the id's coordinator. The first call in a cluster commits the feature level and creates
  // the internal topic; while a node runs an older version, there is no coordinator.
  void Locate(std::string_view id, absl::AnyInvocable<void(cluster::CoordinatorAddress)> done) {
    topic_.Locate(id, std::move(done));
  }
  bool Coordinates(std::string_view id) const;

  // Returns the origin of a new client connection of this node.
  Origin NewOrigin(int64_t opened_ns);
  // Has the coordinator carry out the request, on this node or another.
  void Ask(Request request, Done done);
  // Adds or verifies the group, as `request` says, and stores the offsets in the transaction. The
  // errors are those of Answer and of groups::Coordinator::CommitPending.
  void CommitOffsets(Request request, groups::MemberRef who,
                     std::vector<groups::CommittedOffset> offsets,
                     absl::AnyInvocable<void(ErrorCode)> done);
  // Whether the producer has sent offsets since it last added a group to its transaction. False if
  // its coordinator cannot confirm that.
  void CheckOffsetsArrived(std::string id, absl::AnyInvocable<void(bool)> done);

  // The transactional ids of the cluster, or of this node's coordinators, in order. There is an
  // error while one of the coordinators does not answer.
  using ListDone = absl::AnyInvocable<void(ListAnswer)>;
  void List(const ListRequest& request, ListDone done);
  void ListHere(const ListRequest& request, ListDone done);

  // For operators: aborts the transaction that the producer has open in a partition that this node
  // leads. If a coordinator knows it, it is aborted in all of its partitions, and the producer is
  // fenced. Errors: kInvalidTransactionState if there is none, or it is ending;
  // kInvalidProducerEpoch; temporary errors.
  void AbortInPartition(GroupId partition, ProducerEpoch producer,
                        absl::AnyInvocable<void(ErrorCode)> done);

  const TransactionOptions& options() const { return options_; }
  const TransactionCounters& counters() const { return counters_; }

 private:
  void WriteMarker(GroupId partition, const Marker& marker, Written done) override;
  void WriteMarker(const std::string& group, const Marker& marker, Written done) override;
  void AllocateProducerId(absl::AnyInvocable<void(absl::StatusOr<int64_t>)> done) override;
  bool IsDeleted(GroupId partition) const override;
  void Report(std::string_view event, const std::string& id, ProducerEpoch producer) override;

  cluster::CoordinatedTopic<TransactionCoordinator>::Definition DefineTopic();
  void ServePeers();
  void Send(NodeId to, Request request, Done done);
  // Sends a request whose origin has a time of this node's clock to another node.
  void SendWithClock(NodeId to, Request request, Done done);
  // Logs at most one line a second.
  void Log(cluster::EventLevel level, std::string_view event, const cluster::EventFields& fields);

  const Dependencies dependencies_;
  const TransactionOptions options_;
  TransactionCounters counters_;
  std::atomic<int64_t> connections_{0};
  std::atomic<int64_t> next_line_ns_{INT64_MIN};
  cluster::CoordinatedTopic<TransactionCoordinator> topic_;
  const std::unique_ptr<HangingTransactions> hanging_;
  // The node shares the resolver.
  const std::shared_ptr<LossResolver> loss_resolver_;
  env::Scope scope_{dependencies_.executor};
};

}  // namespace cairn::transactions
