// RemoteLog: a partition whose records another node has, for the clients of this one.
//
// Says at once what it holds, and asks the other node for the rest, so that no thread waits: as
// archive::ChainReader does for an archive. NodePartition joins it with what is read here.
//
// Thread-safe. Lives in a shared_ptr, which timers and answers on their way do not keep.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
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

  // All of it outlives the log.
  struct Dependencies {
    env::Clock* clock;
    env::Executor* loop;  // what is called back runs there
    // Asks the node that has the records. `answered` runs on the loop, once.
    std::function<void(const ReadRequest& request, Answered answered)> ask;
  };
  // `of_leader`: as of ReadRequest.
  RemoteLog(Dependencies dependencies, GroupId group, bool of_leader)
      : dependencies_(std::move(dependencies)), group_(group), of_leader_(of_leader) {}

  // Where the log begins and ends, as it was told last; 0 before.
  Offset log_start() const;
  Offset high_watermark() const;

  // Whether these were told a moment ago. If not it asks, so that they are soon.
  bool KnowsEnds();

  // What it holds from `from` on, as broker::Partition::ReadNow. Empty when it holds nothing: then
  // Await tells when there is something.
  absl::StatusOr<broker::FetchResult> Fetch(Offset from, size_t max_bytes);

  // As broker::Partition::AwaitRecords; what Fetch would say is an error here, too. Errors also
  // UNAVAILABLE with reason NOT_LEADER when nobody has answered for kPatienceMs.
  static constexpr int64_t kPatienceMs = 4'000;
  WaitId Await(Offset from, Ready ready);
  void Cancel(WaitId wait);

  // Asks for what is no record; the group is filled in. `answered` runs on the loop.
  void Ask(ReadRequest request, Answered answered);

  // Drops the waiting readers without an answer.
  void DropWaiting();

 private:
  // What an answer brought, for readers that come to fetch it.
  struct Held {
    Offset from;
    absl::StatusOr<std::vector<log::Entry>> entries;
    int64_t at_ms;
    bool taken = false;  // by some reader, to the end: goes when others come
  };
  struct Wait {
    Offset from;
    Ready ready;
    int64_t silent_since_ms = -1;  // -1: the last question was answered
  };
  // Readers that are further apart than this many take each other's records away, and ask again.
  static constexpr size_t kMaxHeld = 16;
  // So long an answer is used. After that an error may have passed, and compaction may have dropped
  // a deletion whose key is in the answer.
  static constexpr int64_t kHeldMs = 1'000;
  // So long the ends of the log are taken for known.
  static constexpr int64_t kFreshMs = 1'000;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void AskRecords(WaitId id, Offset from);
  void AskLater(WaitId id, Offset from, int64_t pause_ms);
  void OnRecords(WaitId id, Offset from, int64_t asked_ms, absl::StatusOr<ReadAnswer> answer);
  void Note(const ReadAnswer& answer) CAIRN_REQUIRES(mutex_);
  void Hold(Offset from, absl::StatusOr<std::vector<log::Entry>> entries) CAIRN_REQUIRES(mutex_);

  const Dependencies dependencies_;
  const GroupId group_;
  const bool of_leader_;
  mutable base::Mutex mutex_;
  Offset log_start_ CAIRN_GUARDED_BY(mutex_);
  Offset high_watermark_ CAIRN_GUARDED_BY(mutex_);
  Offset deletions_before_ CAIRN_GUARDED_BY(mutex_);
  int64_t told_ms_ CAIRN_GUARDED_BY(mutex_) = -1;  // when; -1: never
  bool asks_for_ends_ CAIRN_GUARDED_BY(mutex_) = false;
  std::deque<Held> held_ CAIRN_GUARDED_BY(mutex_);  // the newest last
  std::map<WaitId, Wait> waits_ CAIRN_GUARDED_BY(mutex_);
  WaitId last_wait_ CAIRN_GUARDED_BY(mutex_) = 0;
};

// RemoteLogs: those of one node. Readers of a partition share one, for as long as any of them keeps
// it. Thread-safe.
class RemoteLogs {
 public:
  // `make` makes one that is not there.
  std::shared_ptr<RemoteLog> Find(GroupId group, bool of_leader,
                                  const std::function<std::shared_ptr<RemoteLog>()>& make);
  void DropWaiting();

 private:
  base::Mutex mutex_;
  std::map<std::pair<GroupId, bool>, std::weak_ptr<RemoteLog>> logs_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
