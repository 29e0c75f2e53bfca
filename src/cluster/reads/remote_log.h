// RemoteLog: a partition on another node, read for the clients of this node.
//
// It answers at once from memory, and asks the other node for missing records, so no thread waits.
// archive::ChainReader does the same for an archive. NodePartition combines it with the local
// replica.
//
// Thread-safe. Lives in a shared_ptr; timers and pending answers do not keep it alive.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/memory_pool.h"
#include "base/mutex.h"
#include "base/types.h"
#include "broker/partition.h"
#include "cluster/reads/read_codec.h"
#include "env/clock.h"
#include "env/executor.h"

namespace cairn::cluster {

class RemoteLog : public std::enable_shared_from_this<RemoteLog> {
 public:
  using WaitId = uint64_t;
  using Ready = broker::Partition::Ready;
  using Answered = absl::AnyInvocable<void(absl::StatusOr<ReadAnswer>)>;

  // All dependencies outlive the log.
  struct Dependencies {
    env::Clock* clock;
    env::Executor* loop;  // runs the callbacks
    // Asks the node that has the records. `answered` runs on the loop, once.
    std::function<void(const ReadRequest& request, Answered answered)> ask;
    // For the records that it holds. Shared with the other remote logs.
    std::shared_ptr<base::MemoryPool> memory = base::MemoryPool::New(SIZE_MAX);
  };
  // `of_leader`: see ReadRequest.
  RemoteLog(Dependencies dependencies, GroupId group, bool of_leader,
            broker::Isolation isolation = broker::Isolation::kUncommitted)
      : dependencies_(std::move(dependencies)),
        group_(group),
        of_leader_(of_leader),
        isolation_(isolation) {}

  // The start and the end of the log in the last answer; 0 before the first.
  Offset log_start() const;
  Offset high_watermark() const;
  broker::LogEnds ends() const;
  // Notes ends that a reader has learned from another source.
  void RaiseEnds(Offset high_watermark, const broker::LogEnds& ends);

  // True if the start and the end are fresh. Otherwise it asks for them.
  bool KnowsEnds();

  // Returns the cached records from `from` on, like broker::Partition::ReadNow. If the result is
  // empty, Await tells when records have arrived; it asks for about `max_bytes` of them.
  absl::StatusOr<broker::FetchResult> Fetch(Offset from, size_t max_bytes);

  // Like broker::Partition::AwaitRecords. It also reports the errors of Fetch, and UNAVAILABLE with
  // NOT_LEADER when no node has answered for kPatienceMs.
  static constexpr int64_t kPatienceMs = 4'000;
  WaitId Await(Offset from, Ready ready);
  void Cancel(WaitId wait);

  // Sends a request that wants no records, and fills in the group. `answered` runs on the loop.
  void Ask(ReadRequest request, Answered answered);

  // Drops the waiting readers without an answer.
  void DropWaiting();

 private:
  // The records of one answer, kept until readers fetch them.
  struct Held {
    Offset from;
    absl::StatusOr<std::vector<log::Entry>> entries;
    int64_t at_ms;
    bool taken = false;  // a reader has read it all; the next answer evicts it
    base::MemoryPool::Share memory = {};
  };
  struct Wait {
    Offset from;
    Ready ready;
    int64_t silent_since_ms = -1;           // -1: the last request was answered
    base::MemoryPool::Share reserved = {};  // for the next answer
  };
  // Limit of the cached answers. More readers at different offsets evict each other's records, and
  // ask again.
  static constexpr size_t kMaxHeld = 16;
  // How long an answer is used. Later, an error may have ended, or compaction may have dropped a
  // deletion whose key is in the answer.
  static constexpr int64_t kHeldMs = 1'000;
  // How long the start and the end of the log count as fresh.
  static constexpr int64_t kFreshMs = 1'000;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  size_t AskedBytes() const;
  void AskRecords(WaitId id, Offset from);
  // Asks when there is memory for an answer of `bytes`.
  void AskWithMemory(WaitId id, Offset from, size_t bytes);
  void OnMemory(WaitId id, Offset from, base::MemoryPool::Share share);
  void AskLater(WaitId id, Offset from, int64_t pause_ms);
  void OnRecords(WaitId id, Offset from, int64_t asked_ms, absl::StatusOr<ReadAnswer> answer);
  void Note(const ReadAnswer& answer) CAIRN_REQUIRES(mutex_);
  void NoteEnds(Offset high_watermark, const broker::LogEnds& ends) CAIRN_REQUIRES(mutex_);
  // False if there is no memory for them.
  bool HoldRecords(Offset from, std::vector<log::Entry>& entries, base::MemoryPool::Share reserved)
      CAIRN_REQUIRES(mutex_);
  void Hold(Held held) CAIRN_REQUIRES(mutex_);
  void DropExpiredLater() CAIRN_REQUIRES(mutex_);

  const Dependencies dependencies_;
  const GroupId group_;
  const bool of_leader_;
  const broker::Isolation isolation_;
  std::atomic<size_t> wanted_bytes_{SIZE_MAX};  // by the last Fetch
  mutable base::Mutex mutex_;
  Offset log_start_ CAIRN_GUARDED_BY(mutex_);
  Offset high_watermark_ CAIRN_GUARDED_BY(mutex_);
  broker::LogEnds ends_ CAIRN_GUARDED_BY(mutex_);
  Offset deletions_before_ CAIRN_GUARDED_BY(mutex_);
  int64_t answered_ms_ CAIRN_GUARDED_BY(mutex_) = -1;  // of the last answer; -1: none
  bool asks_for_ends_ CAIRN_GUARDED_BY(mutex_) = false;
  bool drops_expired_ CAIRN_GUARDED_BY(mutex_) = false;  // a timer runs
  std::deque<Held> held_ CAIRN_GUARDED_BY(mutex_);       // the newest last
  std::map<WaitId, Wait> waits_ CAIRN_GUARDED_BY(mutex_);
  WaitId last_wait_ CAIRN_GUARDED_BY(mutex_) = 0;
};

// RemoteLogs: the remote logs of one node. The readers of a partition share one, which lives as
// long as any of them holds it. Thread-safe.
class RemoteLogs {
 public:
  // Calls `make` if the log does not exist yet.
  std::shared_ptr<RemoteLog> Find(GroupId group, bool of_leader, broker::Isolation isolation,
                                  const std::function<std::shared_ptr<RemoteLog>()>& make);
  void DropWaiting();

 private:
  using Key = std::tuple<GroupId, bool, broker::Isolation>;

  base::Mutex mutex_;
  std::map<Key, std::weak_ptr<RemoteLog>> logs_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
