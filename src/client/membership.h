// Membership: the stream by which a consumer is a member of its group, and its successors at other
// nodes, on a thread of its own.
//
// Sits between GroupConsumer, which takes out what it may read, and gRPC. What is to be committed
// waits here until it is stored, also while a connection is lost.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "cairn/group_consumer.h"
#include "client/client_impl.h"

namespace cairn::v1 {
class JoinRequest;
class JoinResponse;
class JoinResponse_Assigned;
}  // namespace cairn::v1

namespace cairn::client {

// By topic and partition.
using PartitionKey = std::pair<std::string, int32_t>;
// Where a group stands in a partition, in the topic with this id; "": the node says none.
struct GroupPlace {
  std::optional<uint64_t> offset;  // nullopt: nothing is committed
  std::string topic_id;
};
using GroupPlaces = std::map<PartitionKey, GroupPlace>;

inline absl::Status ConsumerCancelled() {
  return absl::CancelledError("the consumer was cancelled");
}

// InterruptWait may come from any thread, all else belongs to one.
class Membership {
 public:
  // What the consumer has to hear of, in this order.
  struct News {
    // Others have its partitions: too late for a commit.
    bool lost = false;
    // It is to commit what it wants to, to read nothing any more, and to say so by LetGo.
    bool revoked = false;
    // All that it may read, and what the group has committed there.
    std::optional<GroupPlaces> assigned;
    // With `assigned`: it is what the consumer had before a connection was lost.
    bool resumed = false;
  };

  // `on_change` is called, on the thread, when there is news or the end.
  Membership(std::shared_ptr<Client> client, const GroupConsumerOptions& options,
             std::function<void()> on_change);
  // Cancels and joins.
  ~Membership();

  // Whether there is news, or the end. Costs nothing.
  bool has_news() const { return has_news_.load(std::memory_order_acquire); }
  News Take();
  // Why it is over; nullopt while it is not. OK after Leave.
  std::optional<absl::Status> end() const;

  // The member id and the generation; nullopt if the consumer has yet to hear that it has lost its
  // partitions.
  std::optional<std::pair<std::string, int32_t>> Identity() const;

  void LetGo();
  // Has these stored, soon.
  void Commit(const GroupPlaces& places);
  // Waits until what was given to Commit is stored. Errors: FAILED_PRECONDITION with STALE_MEMBER;
  // the last one when the time is over.
  absl::Status AwaitCommit(std::chrono::milliseconds timeout);
  // Whether an offset that was given to Commit may still be stored. Repeats a refused commit when
  // that is due.
  bool PollCommit();
  // Gives everything to the others, and waits until the group knows it.
  void Leave(std::chrono::milliseconds timeout);
  // Makes a running AwaitCommit return CANCELLED.
  void InterruptWait();

 private:
  using Clock = std::chrono::steady_clock;
  class Stream;

  void Cancel();
  void Run();
  absl::Status RunStream(const Broker& broker);
  v1::JoinRequest OpenRequest();
  void Hear(const v1::JoinResponse& response);
  // These return whether there is news.
  bool HearAssigned(const v1::JoinResponse_Assigned& assigned) CAIRN_REQUIRES(mutex_);
  bool HearRevoke() CAIRN_REQUIRES(mutex_);
  void HearRefused(absl::Status why) CAIRN_REQUIRES(mutex_);
  void DropCommits() CAIRN_REQUIRES(mutex_);
  void LosePartitions();
  void End(absl::Status why);
  // Sends what is next, unless something is on its way that has to be answered first.
  void SendNext();
  void SendPong();
  std::optional<v1::JoinRequest> NextRequest() CAIRN_REQUIRES(mutex_);

  const std::shared_ptr<Client> client_;  // shared with the rest of the program
  const GroupConsumerOptions options_;
  const std::function<void()> on_change_;
  std::atomic<bool> has_news_{false};
  bool heard_ = false;  // of the thread: something came on this stream

  // Of whoever writes to the stream. Taken before mutex_.
  base::Mutex write_mutex_;
  Stream* writable_ CAIRN_GUARDED_BY(write_mutex_) = nullptr;  // null: there is none

  mutable base::Mutex mutex_;
  base::CondVar changed_;
  Stream* open_ CAIRN_GUARDED_BY(mutex_) = nullptr;  // to be cancelled
  News news_ CAIRN_GUARDED_BY(mutex_);
  std::optional<absl::Status> end_ CAIRN_GUARDED_BY(mutex_);
  bool cancelled_ CAIRN_GUARDED_BY(mutex_) = false;
  uint64_t interrupts_ CAIRN_GUARDED_BY(mutex_) = 0;
  bool leaving_ CAIRN_GUARDED_BY(mutex_) = false;

  std::string member_ CAIRN_GUARDED_BY(mutex_);
  std::optional<int32_t> generation_ CAIRN_GUARDED_BY(mutex_);  // nullopt: no partition is ours
  bool asked_to_let_go_ CAIRN_GUARDED_BY(mutex_) = false;       // on this stream
  bool has_let_go_ CAIRN_GUARDED_BY(mutex_) = false;
  GroupPlaces to_commit_ CAIRN_GUARDED_BY(mutex_);
  GroupPlaces committing_ CAIRN_GUARDED_BY(mutex_);  // sent, and not answered
  absl::Status refused_ CAIRN_GUARDED_BY(mutex_);    // why the last commit was not stored
  Clock::time_point commit_again_ CAIRN_GUARDED_BY(mutex_) = Clock::time_point::min();

  std::thread thread_;  // last: it uses all of the above
};

}  // namespace cairn::client
