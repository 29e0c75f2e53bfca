// TransactionCoordinator: serves the transactional ids of one partition of `__transactions`, while
// this node leads that partition.
//
// It stores each step of the state machine before it answers, writes the markers of the
// transactions that end, and aborts those that time out. The requests of one id run one at a time.
//
// Lives in a shared_ptr. Belongs to the executor.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/backoff.h"
#include "broker/state_log.h"
#include "cluster/quota/shared_pools.h"
#include "env/scope.h"
#include "telemetry/duties.h"
#include "transactions/state_machine.h"
#include "transactions/transaction_table.h"

namespace cairn::transactions {

struct TransactionOptions {
  int64_t max_timeout_ms = 3'600'000;  // This is Flink's default timeout.
  int64_t id_retention_ms = 7LL * 24 * 3600 * 1000;
};

// All coordinators of a node share these counters. Thread-safe.
struct TransactionCounters {
  std::atomic<int64_t> unfinished{0};  // They are open or ending.
  std::atomic<uint64_t> committed{0};
  std::atomic<uint64_t> aborted{0};
  std::atomic<uint64_t> timed_out{0};
  std::atomic<uint64_t> late_requests{0};
};

struct Marker {
  ProducerEpoch producer;
  int64_t number = 0;
  bool commit = false;
  int32_t coordinator_epoch = 0;
  // The owner of the transactional id. A marker in a group counts for this user.
  std::string owner = {};
};

// What a coordinator needs from the cluster. Callbacks run on any thread.
class CoordinatorPeers {
 public:
  using Written = absl::AnyInvocable<void(absl::Status)>;

  virtual ~CoordinatorPeers() = default;
  virtual void WriteMarker(GroupId partition, const Marker& marker, Written done) = 0;
  virtual void WriteMarker(const std::string& group, const Marker& marker, Written done) = 0;
  virtual void AllocateProducerId(absl::AnyInvocable<void(absl::StatusOr<int64_t>)> done) = 0;
  // False if this node's metadata is too old to tell.
  virtual bool IsDeleted(GroupId partition) const = 0;
  // Logs a timeout, a fenced producer or a late request.
  virtual void Report(std::string_view event, const std::string& id, ProducerEpoch producer) = 0;
};

class TransactionCoordinator final : public std::enable_shared_from_this<TransactionCoordinator> {
 public:
  // All dependencies outlive the coordinator.
  struct Dependencies {
    env::Executor& executor;
    env::Executor& reader;  // It runs the blocking reads.
    env::Clock& clock;
    CoordinatorPeers& peers;
    TransactionCounters& counters;
    cluster::SharedPools& pools;
    std::function<void(const absl::Status& why)> on_failure;
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };
  using Task = absl::AnyInvocable<void(TransactionCoordinator* coordinator, ErrorCode error)>;
  using Done = absl::AnyInvocable<void(const Answer&)>;

  // `partition` is shared with its other users.
  TransactionCoordinator(const Dependencies& dependencies, const TransactionOptions& options,
                         std::shared_ptr<broker::Partition> partition, NewCoordinator self);

  // ---- as cluster::CoordinatedTopic requires ----
  void Start();
  void End();
  bool ended() const { return scope_.stopped(); }
  Term term() const { return Term(self_.term); }
  void WhenReady(Task task);

  // ---- requests that need a loaded log ----
  // The request's origin has a time of this process's clock.
  void Handle(Request request, Done done);
  // Includes every change that was committed before the call.
  void List(ListRequest request, absl::AnyInvocable<void(ListAnswer)> done);
  // As OffsetsArrivalCall. False if an earlier coordinator has seen them.
  bool HaveOffsetsArrived(const std::string& id) const;

 private:
  struct Waiting {
    Request request;
    Done done;
    int64_t deadline_ns = 0;
    Answer answer = {};  // It is sent after the deadline.
    bool retries = false;
  };
  // The state of an id that is not stored in the log.
  struct Slot {
    explicit Slot(ConnectionOrder first) : ends(first), additions(first), offsets(first) {}

    std::deque<Waiting> queue;
    std::vector<Waiting> until_idle;
    bool busy = false;  // The first request of the queue is running.
    bool unfinished = false;
    int64_t spare_producer_id = -1;
    int64_t timeout_at_ns = 0;
    bool inherited = false;  // The open transaction began under an earlier coordinator.
    size_t missing_markers = 0;
    // It is null unless the markers fail, or take longer than a tick.
    std::unique_ptr<telemetry::DutyItem> markers_duty;
    // It is set while the log lacks the completion.
    std::optional<int64_t> completed_ns;

    ConnectionOrder inits;
    ConnectionOrder ends;
    ConnectionOrder additions;
    GroupOrders offsets;
    // The group that the client added to the current or the last transaction.
    std::string requested_group;
    // The group that was added to that transaction without a request.
    std::string predicted_group;
    // The client has sent offsets since it last added a group.
    bool have_offsets_arrived = false;
  };

  int64_t now_ns() const { return dependencies_.clock.MonotonicNs(); }
  void BecomeReady();
  void RunWaitingTasks(TransactionCoordinator* coordinator, ErrorCode error);
  Slot& SlotOf(const std::string& id);
  void Enqueue(Request request, Done done);
  void Advance(const std::string& id);

  // These handle the first request of the slot's queue.
  void Begin(Slot& slot);
  bool FollowsNewTopic(const Transaction* state, const Request& request) const;
  static void PredictGroup(Slot& slot, Step& step);
  void AllocateProducerId(Slot& slot);
  void Finish(Slot& slot, const Step& step);

  bool IsDue(const Slot& slot, const Transaction* state, Operation operation) const;
  bool HasTimedOut(const Slot& slot, const Transaction& state) const;
  // Holds the room for a record until it is applied. Errors: as base::SharedPool::Take.
  absl::StatusOr<base::SharedPool::Lease> ReserveRoom(const Transaction* state,
                                                      const Request& request,
                                                      const Step& step) const;
  // Counts a transaction that has begun to end, and logs it unless its producer ended it.
  void ReportEnding(const Request& request, const Transaction& stored) const;
  ConnectionOrder& OrderOf(Slot& slot, const Request& request) const;
  // Returns false for a late copy of a request.
  bool AdmitConnection(Slot& slot, const Request& request) const;
  // Starts the timeout or the markers that the stored state needs.
  void StartTimeoutOrMarkers(Slot& slot, const Transaction& state);
  void SetUnfinished(Slot& slot, bool unfinished);
  template <typename Target>
  void WriteMarker(const std::string& id, const Target& target, const Marker& marker,
                   base::Backoff backoff);
  telemetry::DutyItem& MarkersDuty(const std::string& id, Slot& slot) const;
  void Complete(const std::string& id);
  void Tick();
  void Expire();

  const Dependencies dependencies_;
  const TransactionOptions options_;
  const NewCoordinator self_;
  bool ready_ = false;
  std::vector<Task> waiting_;  // They wait until the log is read.
  int64_t ready_ns_ = 0;
  int64_t tickets_ = 0;
  TransactionTable table_;
  broker::StateLog log_;
  std::vector<std::shared_ptr<void>> listed_pools_;
  std::map<std::string, Slot> slots_;
  std::set<std::string> watched_;  // Tick checks these ids.
  env::Scope scope_{dependencies_.executor};
};

}  // namespace cairn::transactions
