// BrokerCopier: a thread that copies the partitions that one source broker leads.
//
// A partition is checked (tail_check.h) at the start, after any error and after a change of its
// leader, and then copied from the end of the mirror partition. Every append names its offset, so
// a second copier of the same partition, here or in another process, stores nothing twice.
//
// The public methods are thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "client/mirror_writer.h"
#include "env/task_thread.h"
#include "mirror/context.h"
#include "mirror/notes.h"
#include "mirror/partition_progress.h"
#include "mirror/rate_limit.h"
#include "mirror/source/source_logs.h"
#include "mirror/tail_check.h"

namespace cairn::mirror {

struct Assignment {
  Route route;
  std::shared_ptr<const broker::TopicInfo> topic;  // shared by the topic's partitions
  std::shared_ptr<PartitionProgress> progress;     // shared with the other copiers and the metrics
};

class BrokerCopier {
 public:
  // The referents outlive the copier.
  struct Dependencies {
    const Context& context;
    Notes& notes;
    RateLimit& rate;
    // Called when the routes or topics may be out of date.
    std::function<void()> on_stale;
    std::function<std::set<std::string>()> before_records = nullptr;  // see FollowOptions
  };

  explicit BrokerCopier(Dependencies dependencies);
  // Waits for the running request.
  ~BrokerCopier() { done_ = true; }

  // Replaces the partitions to copy.
  void Assign(std::vector<Assignment> assignments);
  // Whether it has no partitions, so that its destructor will not block.
  bool is_idle() const { return idle_; }

 private:
  struct Cursor {
    Assignment of;
    bool is_assigned = true;
    bool is_stopped = false;
    std::optional<uint64_t> position = std::nullopt;  // of the next append; nullopt: not checked
    size_t in_flight = 0;
    int failures = 0;
    int64_t retry_at_ms = 0;
    bool has_gaps = false;
    bool may_lack_tombstones = false;
    int64_t compare_at_ms = 0;  // the earliest time for the next CheckTombstones
    int64_t announced_end = 0;  // the source's end before the last call of before_records
  };

  void Run();
  void TakeAssignments();
  void TakeAnswers();
  void CheckCursors();
  // Call it before the progress learns `source_end`, so that no lag includes a gap.
  void FindGaps(const Cursor& cursor, uint64_t from, uint64_t source_end);
  // Removes the cursors whose leader epoch shows a truncation, or cannot be checked.
  void CheckEpochs(std::vector<Cursor*>& cursors);
  void Resume(Cursor& cursor, const Tail& tail);
  // Returns false if no partition is ready.
  bool CopyOnce();
  void AnnounceRecords(const std::vector<Cursor*>& cursors,
                       std::vector<absl::StatusOr<Fetched>>& fetched);
  absl::Status CopyChunk(Cursor& cursor, Chunk chunk);
  absl::Status CheckTombstones(Cursor& cursor, const Chunk& chunk);
  void Append(Cursor& cursor, log::StoredBatch batch);
  void Fail(Cursor& cursor, const absl::Status& error);

  const Dependencies dependencies_;
  const Context& context_;
  KafkaClient kafka_;
  client::MirrorWriter writer_;
  std::map<std::pair<std::string, int32_t>, Cursor> cursors_;
  size_t rotation_ = 0;  // which partition comes first in the next fetch

  base::Mutex mutex_;
  std::optional<std::vector<Assignment>> assigned_ CAIRN_GUARDED_BY(mutex_);
  std::atomic<bool> idle_ = false;
  std::atomic<bool> done_ = false;
  env::TaskThread thread_{"mirror-copy"};  // last: it uses the other members
};

}  // namespace cairn::mirror
