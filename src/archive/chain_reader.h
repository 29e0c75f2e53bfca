// ChainReader: the records of one partition as its archive has them, for readers that must not wait
// for a store.
//
// Says at once what is in memory. What is not is asked for, so that whoever looks again a little
// later finds it, or waits to be told; two blocks are read ahead while the cache has room to spare.
//
// Thread-safe but for what is marked. Lives in a shared_ptr, which requests to the store keep.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "archive/block_cache.h"
#include "archive/chain_end.h"
#include "archive/listed_chain.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/object_store.h"

namespace cairn::archive {

class ChainReader : public std::enable_shared_from_this<ChainReader> {
 public:
  using Batches = std::vector<log::Entry>;
  using WaitId = uint64_t;
  using Ready = absl::AnyInvocable<void(absl::Status)>;

  // All of it outlives the reader.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    env::Executor* loop;                // on which the store is asked, and answers
    std::shared_ptr<BlockCache> cache;  // shared with the other partitions
    // Whether this store is the one to be read; nullopt: not known yet. On the loop.
    std::function<std::optional<absl::Status>()> check_store;
  };
  // `folder`: ChainFolder.
  ChainReader(Dependencies dependencies, std::string folder);
  ~ChainReader();

  // Where the log begins: in the archive when that reaches `disk_start`, where the log on disk
  // begins; else there. nullopt: the store was not asked yet. Errors: why it cannot be said; a
  // moment later it is tried again.
  absl::StatusOr<std::optional<Offset>> Start(Offset disk_start);

  // Batches from the one that holds `from` on, about max_bytes of them and at least one. `from` is
  // at or behind Start. nullopt: they are not in memory. Errors: as of Start; DATA_LOSS naming the
  // object that is damaged or missing.
  enum class Use : uint8_t { kSequential, kOnce };
  absl::StatusOr<std::optional<Batches>> Read(Offset from, size_t max_bytes,
                                              Use use = Use::kSequential);

  // The first offset whose record has a timestamp >= timestamp_ms; where the archive ends when
  // there is none. Otherwise as Read.
  absl::StatusOr<std::optional<Offset>> FindTime(int64_t timestamp_ms);

  // Call `ready` with OK, on the loop, once the function above says more than nullopt; with
  // CANCELLED after Cancel. Exactly once, unless the reader is stopped first.
  WaitId AwaitStart(Offset disk_start, Ready ready);
  WaitId AwaitRecords(Offset from, Ready ready);
  WaitId AwaitTime(int64_t timestamp_ms, Ready ready);
  void Cancel(WaitId wait);

  // Asks the store for nothing more, and says UNAVAILABLE from now on, also to those who wait.
  void Stop();
  // The same, and nobody is told: they are gone.
  void Abandon();

 private:
  enum class Kind : uint8_t { kStart, kRecords, kTime };
  // What somebody wants to know: an offset or a timestamp.
  using Question = std::pair<Kind, int64_t>;
  struct Wait {
    Question question;
    Ready ready;
  };
  enum class Need : uint8_t { kWanted, kAwaited };
  // What is said of a question that no block answers, for a moment.
  struct Answer {
    absl::StatusOr<Offset> answer;
    int64_t until_ms;
  };
  // The archived offsets, and the start of the local log when they were requested.
  struct Range {
    Offset start;
    Offset end;
    Offset asked_for;
  };
  class BlockLoader;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  WaitId Await(Question question, Ready ready);
  std::map<WaitId, Wait> TakeWaits();
  bool is_stopped() const;
  const Answer* FindAnswer(const Question& question) const CAIRN_REQUIRES(mutex_);
  bool IsAnswered(const Question& question) const CAIRN_REQUIRES(mutex_);
  std::optional<Offset> KnownStart(Offset disk_start) const CAIRN_REQUIRES(mutex_);
  // Has it answered, though nobody waits.
  void Want(const Question& question);
  void ReadAhead(Offset from);

  // ---- on the loop ----
  void Work();
  void AskForRange(Offset disk_start);
  void AskForTime(int64_t timestamp_ms);
  // Where the first object is; 0: there is none.
  void FindFirst(absl::AnyInvocable<void(absl::StatusOr<Offset>)> done);
  void SetRange(std::optional<Range> range);
  void CancelPrefetch(Offset from);
  void Say(const Question& question, absl::StatusOr<Offset> answer, int64_t for_ms);
  // Tells why to all who wait for records in [first, end).
  void Fail(Offset first, Offset end, const absl::Status& status);

  const Dependencies dependencies_;
  const std::string folder_;
  const BlockCache::ChainId id_;

  // On the loop.
  const std::unique_ptr<BlockLoader> loader_;
  bool is_finding_range_ = false;
  bool is_searching_time_ = false;

  mutable base::Mutex mutex_;
  bool stopped_ CAIRN_GUARDED_BY(mutex_) = false;
  WaitId last_wait_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::map<WaitId, Wait> waits_ CAIRN_GUARDED_BY(mutex_);
  std::set<Question> wanted_ CAIRN_GUARDED_BY(mutex_);  // nobody waits for the answer
  std::map<Question, Answer> answers_ CAIRN_GUARDED_BY(mutex_);
  std::optional<Range> range_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::archive
