// ChainReader: reads a partition's records from the archive without blocking.
//
// Each query returns a cached result immediately. Otherwise it starts a request and returns
// nullopt, and the caller polls or waits with an Await function. Two blocks are read ahead while
// the cache has spare memory.
//
// Thread-safe. Pending requests keep it alive.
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
#include "archive/chain_start.h"
#include "archive/listed_chain.h"
#include "archive/trimmed_range.h"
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

  // All dependencies outlive the reader.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    env::Executor* loop;                // runs the store's requests and callbacks
    std::shared_ptr<BlockCache> cache;  // shared with the other partitions
    // OK if the store is this cluster's archive; nullopt if not known yet. Called on the loop.
    std::function<std::optional<absl::Status>()> check_store;
    TrimmedRangeSource trimmed = NothingTrimmed;
    // Called on the loop when the chain turns out to have lost its oldest records. May be empty.
    std::function<void()> on_loss = {};
  };
  // `folder`: ChainFolder.
  ChainReader(Dependencies dependencies, std::string folder);
  ~ChainReader();

  // The log's first offset: the archive's if the archive reaches `disk_start`, the start of the
  // local log, and otherwise `disk_start`. Errors: those of the store, which are cached for a
  // second.
  absl::StatusOr<std::optional<Offset>> Start(Offset disk_start);

  // The start is cached, and only the partition's leader moves it. So the leader calls these two,
  // and its start is current. Other nodes call AwaitMarkers before they name the start.
  void NoteLeadership(Term term);
  void AdvanceStart(Offset start);
  // True if even the leader must call AwaitMarkers: the chain begins in another topic's folder, or
  // with a loss that an operator may accept.
  bool StartMovesElsewhere() const;

  // The first offset from `from` on that may have a record, as far as the cached blocks tell.
  Offset SkipEmptyBlocks(Offset from);

  // At least one batch and about `max_bytes`, beginning with the batch that contains `from`.
  // None if SkipEmptyBlocks would advance. Requires from >= Start. Errors: as Start; DATA_LOSS
  // naming a corrupt or missing object.
  enum class Use : uint8_t { kSequential, kOnce };
  absl::StatusOr<std::optional<Batches>> Read(Offset from, size_t max_bytes,
                                              Use use = Use::kSequential);

  // The first offset whose record has a timestamp >= timestamp_ms, or the archive's end if there is
  // none. Errors: as Read.
  absl::StatusOr<std::optional<Offset>> FindTime(int64_t timestamp_ms);

  // These call `ready` once: with OK, on the loop, when the matching query has a result or an
  // error; with CANCELLED after Cancel.
  WaitId AwaitStart(Offset disk_start, Ready ready);
  WaitId AwaitRecords(Offset from, Ready ready);
  WaitId AwaitTime(int64_t timestamp_ms, Ready ready);
  // Reads the start markers again. `ready` also gets the errors of Start.
  WaitId AwaitMarkers(Ready ready);
  void Cancel(WaitId wait);

  // Makes no more requests. Pending waits and later queries fail with UNAVAILABLE.
  void Stop();
  // As Stop, but drops the pending waits without calling them.
  void Abandon();

 private:
  enum class Kind : uint8_t { kStart, kMarkers, kRecords, kTime };
  // The number is an offset or a timestamp.
  using Query = std::pair<Kind, int64_t>;
  struct Wait {
    Query query;
    Ready ready;
  };
  enum class Need : uint8_t { kWanted, kAwaited };
  // A briefly cached error, or the result of a search by time.
  struct Answer {
    absl::StatusOr<Offset> answer;
    int64_t until_ms;
  };
  // The archived offsets, and the start of the local log when they were requested.
  struct Range {
    Offset start;
    Offset end;
    Offset asked_for;
    std::vector<ListedChain::Part> parts;  // whose markers decide the start
    bool begins_with_loss = false;
  };
  class BlockLoader;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  WaitId Await(Query query, Ready ready);
  std::map<WaitId, Wait> TakeWaits();
  bool is_stopped() const;
  const Answer* FindAnswer(const Query& query) const CAIRN_REQUIRES(mutex_);
  bool IsAnswered(const Query& query) const CAIRN_REQUIRES(mutex_);
  std::optional<Offset> KnownStart(Offset disk_start) const CAIRN_REQUIRES(mutex_);
  // Starts a query for which nobody waits.
  void Prefetch(const Query& query);
  void ReadAhead(Offset from);

  // ---- on the loop ----
  void Work();
  void RequestRange(Offset disk_start);
  void RequestTime(int64_t timestamp_ms);
  // The steps of RequestRange. `term` is the led_term_ at its beginning.
  void FindRangeStart(const ListedChain& first_page, Offset disk_start, Term term);
  void FindRangeEnd(Range range, Term term);
  // The chain ends before the disk's start.
  void CheckShortRange(Range range, bool has_objects, Term term);
  void SetRange(Range range, Term term);
  void FailRange(const absl::Status& why);
  void ForgetRange();
  void RequestMarkers();
  // Completes the waits of AwaitMarkers up to `last`.
  void EndMarkerWaits(WaitId last, const absl::Status& status);
  void CancelPrefetch(Offset from);
  void CacheAnswer(const Query& query, absl::StatusOr<Offset> answer, int64_t for_ms);
  // Fails the queries for records in [first, end).
  void Fail(Offset first, Offset end, const absl::Status& status);

  const Dependencies dependencies_;
  const std::string folder_;
  const BlockCache::ChainId id_;

  // On the loop.
  const std::unique_ptr<BlockLoader> loader_;
  bool is_finding_range_ = false;
  bool is_reading_markers_ = false;
  bool is_searching_time_ = false;

  mutable base::Mutex mutex_;
  bool stopped_ CAIRN_GUARDED_BY(mutex_) = false;
  WaitId last_wait_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::map<WaitId, Wait> waits_ CAIRN_GUARDED_BY(mutex_);
  std::set<Query> wanted_ CAIRN_GUARDED_BY(mutex_);  // queries without a waiter
  std::map<Query, Answer> answers_ CAIRN_GUARDED_BY(mutex_);
  std::optional<Range> range_ CAIRN_GUARDED_BY(mutex_);
  Offset marked_start_ CAIRN_GUARDED_BY(mutex_);  // the highest start that a marker has proven
  // The last result of Start. A search by time needs it while the range is being listed again.
  Offset reported_start_ CAIRN_GUARDED_BY(mutex_) = ListedChain::kNoEnd;
  Term led_term_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::archive
