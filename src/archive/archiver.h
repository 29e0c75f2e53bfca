// Archiver: writes the chain of one partition, on the node that leads it.
//
// Sits between the partition's log and the store. Its owner passes it the committed end, and has it
// write one object at a time. Several archivers may write the same chain, because a deposed leader
// learns of its successor late. Each name is created only once, so one archiver wins, and the
// others continue after its object.
//
// Belongs to the executor on which the store responds. Reads the log on another executor.
//
// Invariants: only committed entries are written. An object is written only after an entry that the
// local log also has, and only for a topic that is in the archive's topic list.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "archive/chain_end.h"
#include "archive/log_object.h"
#include "archive/object_builder.h"
#include "archive/object_tail.h"
#include "archive/trimmed_range.h"
#include "base/backoff.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/object_store.h"
#include "log/growth_credit.h"
#include "log/log.h"

namespace cairn::archive {

struct ArchiverStatus {
  std::optional<Offset> archived_end;  // absent until the store has answered
  uint64_t chain_bytes = 0;            // up to archived_end, as in ChainEnd
  Offset lacks_before;                 // likewise
  int64_t waiting_ms = 0;              // of the oldest record that is not archived
  uint64_t waiting_bytes = 0;          // approximate
  uint64_t objects = 0;                // written by this archiver
  uint64_t bytes = 0;                  // of those objects
  bool conflict = false;  // the chain differs from the local log, so nothing is written
  bool is_short = false;  // the chain lacks records that have left the log, so nothing is written
  absl::Status trouble;   // why the last attempt failed
};

class Archiver : public std::enable_shared_from_this<Archiver> {
 public:
  using Done = absl::AnyInvocable<void()>;

  // All dependencies outlive the archiver and its requests.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    env::Executor* loop;
    env::Executor* reader;
    ProducerSource producers;  // called on `reader`
    // Calls back on `loop`: OK when this node was the leader after the call.
    std::function<void(absl::AnyInvocable<void(absl::Status)>)> prove_lead;
    // Calls back on `loop`: OK once the archive's topic list names the topic.
    std::function<void(absl::AnyInvocable<void(absl::Status)>)> list_topic;
    TrimmedRangeSource trimmed = NothingTrimmed;
  };
  struct Options {
    ChainIdentity chain;
    std::string folder;  // ChainFolder
    NodeId node;
    int64_t delay_ms = 0;  // how long records wait for more records to fill an object
  };
  Archiver(Dependencies dependencies, Options options);

  // Updates the archiver's view of the log. Call it about once a second.
  void Note(CommittedLog committed);
  // Makes all committed records due at once, including those of the next Note.
  void Flush() {
    flush_end_ = committed_.end_offset;
    flushes_next_ = true;
    if (is_short_) next_try_ms_ = std::min(next_try_ms_, NowMs() + 1'000);
  }

  // Whether Write has something to do now. Records wait until they fill an object, or for delay_ms.
  bool IsDue() const;
  // True if the chain is known to be empty, or to have only a link.
  bool awaits_first_upload() const {
    return last_ && (last_->object.name.empty() || last_->end.index == Index(1));
  }
  // The archiver that has waited longest should write first.
  int64_t waiting_since_ms() const { return HasWaiting() ? waiting_since_ms_ : INT64_MAX; }
  // Writes one object or end note, or notes the failure; then calls `done`. One call at a time.
  void Write(Done done);

  // Releases the log and writes nothing more. Late answers of the store have no effect, but `done`
  // is still called.
  void Stop() {
    stopped_ = true;
    committed_ = {};
  }

  // Rewrites the object that begins at `first` from the log. See RepairObject.
  void Repair(Offset first, absl::AnyInvocable<void(absl::Status)> done);

  ArchiverStatus status() const;

 private:
  // The last object of the chain: where the next object begins, and the state that it takes over.
  struct Last {
    ChainEnd end;
    env::ObjectInfo object;  // without a name: there is none yet
    // The producer snapshot of that object. A large one is not kept, but downloaded when needed.
    std::optional<std::string> producers;
    // Its summary, until the end note (end_note.h) is stored.
    std::optional<ObjectSummary> unnoted = {};
  };
  struct Next {
    BuiltObject object;
    bool more = false;  // the log has another full object, or records after a skip
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  bool HasWaiting() const { return committed_.end_offset > archived_; }
  // Whether the log has dropped records that no end note covers yet.
  bool HasUnnotedTrim() const;
  bool NeedsEndNote() const;
  void WriteEndNote();
  void FindEnd();
  void TakeEnd(std::optional<Offset> marked, const std::optional<LastObject>& found);
  // Errors: DATA_LOSS if a chain that ends at `end` lacks records that the log has dropped.
  absl::Status CheckReaches(Offset end) const;
  // The chain ends before the log's start.
  void CheckShortChain(Last last, int64_t written_ms);
  // The chain ends after the log's end.
  void CheckLongChain(Last last, int64_t written_ms);
  void ContinueAfter(Last last, std::optional<int64_t> written_ms);
  void WriteNext();
  void ReadProducers();
  void Build(std::string producers);
  // Runs on the shared reader, so it works in steps of one read.
  struct Building;
  void ReadNext(const std::shared_ptr<Building>& building);
  absl::Status Begin(Building& building) const;
  static absl::Status ReadEntries(Building& building);
  void Put(Next next);
  void OnPut(const Next& next, const absl::Status& status);
  void Pause();
  void Fail(const absl::Status& why);
  void Finish();

  const Dependencies dependencies_;
  const Options options_;
  CommittedLog committed_;
  log::GrowthCredit read_credit_;  // on the reader
  uint64_t log_bytes_ = 0;
  std::optional<Last> last_;  // absent: another node may have written more objects
  Offset archived_;           // the chain has all records below this offset
  uint64_t chain_bytes_ = 0;
  Offset lacks_before_;
  Offset noted_end_;        // of the last end note that this archiver has tried to write
  bool knows_end_ = false;  // the chain's end has been read from the store
  Offset flush_end_;
  bool flushes_next_ = false;
  // The log's end when this archiver began. The records before it have waited for an unknown time.
  Offset found_end_;
  bool began_ = false;
  int64_t waiting_since_ms_ = 0;     // of the oldest record that is not archived
  uint64_t waiting_from_bytes_ = 0;  // the log's size before that record
  int64_t built_ms_ = 0;  // the same two values for the records since the last object was begun
  uint64_t built_bytes_ = 0;
  bool more_ = false;
  int64_t next_try_ms_ = 0;
  base::Backoff backoff_ms_{1'000, 60'000};
  uint64_t objects_ = 0;
  uint64_t bytes_ = 0;
  bool conflict_ = false;
  // The chain's end when its records last differed from the log's, and that error.
  std::optional<std::pair<Offset, absl::Status>> foreign_end_;
  bool is_short_ = false;
  absl::Status trouble_;
  std::atomic<bool> stopped_{false};  // the reader checks it, too
  Done done_;
};

}  // namespace cairn::archive
