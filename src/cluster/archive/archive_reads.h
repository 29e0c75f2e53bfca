// ArchiveReads: reads a partition's records from the archive after they have left this node's disk.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "archive/archived_entries.h"
#include "archive/block_cache.h"
#include "archive/chain_end.h"
#include "archive/chain_reader.h"
#include "archive/chain_start.h"
#include "base/mutex.h"
#include "base/types.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/object_store.h"

namespace cairn::cluster {

class ArchiveReads : public std::enable_shared_from_this<ArchiveReads> {
 public:
  // All dependencies outlive Stop.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    env::Executor* loop;  // the store's executor
    size_t cache_bytes;
    std::function<std::optional<absl::Status>()> check_store;  // see archive::ChainReader
    // Likewise. Both may be empty.
    std::function<absl::StatusOr<archive::TrimmedRange>(GroupId)> trimmed = {};
    std::function<void(GroupId)> on_loss = {};
  };
  explicit ArchiveReads(Dependencies dependencies);
  ~ArchiveReads();

  // Returns the reader of the group, whose chain is in `folder`.
  std::shared_ptr<archive::ChainReader> Find(GroupId group, const std::string& folder);

  // As archive::ChainReader::AdvanceStart, if the group has a reader.
  void AdvanceStart(GroupId group, Offset start);
  // Discards the readers that nobody uses, unless `is_hosted` is true for their group.
  void DropReaders(absl::FunctionRef<bool(GroupId)> is_hosted);

  // Reads the producer states of a restored partition's older records, in the format of
  // producers.snapshot; "" if there are none. `done` runs on the loop, unless Stop comes first.
  // Errors: those of the store; UNAVAILABLE while the answer is unknown.
  void ReadProducers(const std::string& folder,
                     absl::AnyInvocable<void(absl::StatusOr<std::string>)> done);

  // Like archive::ReadEntries, for the chain in `folder`. Also fails with UNAVAILABLE while the
  // answer is unknown. `done` runs on the loop, unless Stop comes first.
  void ReadEntries(const std::string& folder, const archive::EntryRange& range,
                   archive::EntriesDone done);

  // The same for archive::FindLastObject.
  void FindLastObject(const std::string& folder, Offset hint, archive::LastObjectDone done);

  // The same for archive::FindStart.
  void FindStart(const std::string& folder, archive::StartDone done);

  // Sets the archived end of each group that this node leads.
  void SetArchivedEnds(std::map<GroupId, Offset> ends);
  Offset ArchivedEnd(GroupId group) const;  // 0: not known
  // Sets the led groups whose archive has other records than their log.
  void SetConflicts(std::set<GroupId> groups);
  bool HasConflict(GroupId group) const;

  // Bytes read from the store.
  uint64_t read_bytes() const { return cache_->added_bytes(); }
  uint64_t read_blocks() const { return cache_->added_blocks(); }
  // Reads that were served from memory.
  uint64_t cache_hits() const { return cache_->reads(); }

  const archive::BlockCache& cache() const { return *cache_; }

  // Fails the waiting readers and all later reads.
  void Stop();

 private:
  using Readers = std::map<GroupId, std::shared_ptr<archive::ChainReader>>;

  Readers TakeReaders();
  // Runs `read` on the loop once the store is known to be the right one. Otherwise `done` gets the
  // error.
  template <typename Done, typename Read>
  void ReadLater(Done done, Read read);
  bool is_stopped() const;

  const Dependencies dependencies_;
  const std::shared_ptr<archive::BlockCache> cache_;  // shared with the readers
  mutable base::Mutex mutex_;
  bool stopped_ CAIRN_GUARDED_BY(mutex_) = false;
  std::map<GroupId, Offset> archived_ends_ CAIRN_GUARDED_BY(mutex_);
  std::set<GroupId> conflicts_ CAIRN_GUARDED_BY(mutex_);
  // Shared with the partitions, which keep them.
  Readers readers_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
