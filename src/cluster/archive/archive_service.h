// ArchiveService: archives the partitions that this node leads, and removes there what retention
// lets go; frees disks here of what is archived, and reads it for those who still want it.
//
// Looks once a second which they are and what of them is committed, and has their archivers write
// what is due, the longest waiting first. Makes sure before, and every hour, that the store is one
// that an archive can rest on.
//
// Belongs to an executor of its own, on which the store answers: no shard ever waits for the store.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "archive/archiver.h"
#include "archive/base_writer.h"
#include "archive/chain_retention.h"
#include "archive/store_check.h"
#include "base/mutex.h"
#include "broker/replica_host.h"
#include "cluster/archive/archive_reads.h"
#include "cluster/archive/archive_report.h"
#include "cluster/archive/archive_status.h"
#include "cluster/archive/disk_trimmer.h"
#include "cluster/archive/topic_list_writer.h"
#include "cluster/node/events.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/object_store.h"
#include "env/random.h"

namespace cairn::cluster {

class Node;

class ArchiveService : public std::enable_shared_from_this<ArchiveService> {
 public:
  // All of it outlives the service's Stop. What the loop has queued then has no effect, but may
  // have to run before the node goes.
  struct Dependencies {
    env::ObjectStore* store;
    env::Executor* loop;
    env::Clock* clock;
    env::Random* random;
    Node* node;
    int64_t delay_ms;                // as of archive::Archiver
    int64_t least_age_ms;            // as of archive::ChainRetention
    size_t cache_bytes = 256 << 20;  // for reading
    int64_t trim_every_ms = 60'000;  // looks for records that the disks here need no more
    archive::BaseOptions bases = {};
    EventSink events;
  };
  explicit ArchiveService(Dependencies dependencies);

  // Any thread.
  void Start();
  // On the loop.
  void Stop();
  ArchiveStatus status() const;  // any thread
  // Of the partitions that are led here. Any thread; shared with later calls.
  using Archived = std::map<GroupId, ArchivedRange>;
  std::shared_ptr<const Archived> archived() const;
  // Of each partition that is led here.
  ArchiveReport Report() const;
  // Has what is committed now written without delay.
  void Flush();
  // As archive::RepairObject, one at a time: each holds an object in memory. Errors: UNAVAILABLE
  // with NOT_LEADER when another node leads; ABORTED while another repair is under way.
  void Repair(GroupId group, Offset first, absl::AnyInvocable<void(absl::Status)> done);
  // Makes sure that the archive has objects in the folder of a topic that is to be restored, and
  // has the cluster know that it needs this archive. It waits until the store was tried. Errors:
  // NOT_FOUND; of the store.
  void Need(const std::string& topic_directory, absl::AnyInvocable<void(absl::Status)> done);

 private:
  // A partition that is led here, and what of it is committed.
  struct Led {
    std::shared_ptr<const broker::HostedReplica> hosted;
    archive::CommittedLog committed;
  };
  struct Work {
    std::weak_ptr<const broker::HostedReplica> hosted;
    std::shared_ptr<archive::Archiver> archiver;
    std::shared_ptr<archive::ChainRetention> retention;  // shared with requests to the store
    std::shared_ptr<archive::BaseWriter> bases;          // likewise

    archive::ChainRetention::Behind BehindOldest() const;
    ArchivedRange Range() const;
    void Stop() const {
      archiver->Stop();
      bases->Stop();
    }
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  bool IsReady() const { return checked_ && totals_.usable.ok(); }
  void Tick();
  void TickLater();
  void Check();
  // An object could not be written: is it the store?
  void CheckSoon();
  void OnChecked(const std::vector<archive::CheckedRequest>& requests);
  void ReadName(const absl::Status& failure);
  void Claim();
  void LookForHeir();
  // Whether the records that no disk has are in this store; nullopt: it was not asked yet.
  std::optional<absl::Status> CheckStore() const;
  // Has the cluster know that they will be.
  bool IsNamed();
  void SetUsable(absl::Status usable);
  void Look();
  void TakeLook(const std::vector<Led>& led);
  Work MakeWork(const std::shared_ptr<const broker::HostedReplica>& hosted) const;
  void WriteDue();
  void RemoveDue();
  void KeepBases();
  void Count(const archive::ArchiverStatus& before, const archive::ArchiverStatus& after,
             GroupId group);
  void Publish();
  void Event(EventLevel level, const std::string& event, const EventFields& fields) const;

  const Dependencies dependencies_;
  bool stopped_ = false;
  env::Executor::TimerId timer_ = 0;
  bool checking_ = false;
  bool checked_ = false;
  std::vector<absl::AnyInvocable<void()>> after_check_;
  std::optional<base::Uuid> store_id_;  // absent: the store has not said which one it is
  bool naming_ = false;
  int64_t next_check_ms_ = 0;
  int64_t checked_ms_ = 0;      // when the last check began
  int64_t check_pause_ms_ = 0;  // before the next one, while objects fail and the store is fine
  std::map<GroupId, Work> work_;
  size_t writing_ = 0;
  size_t removing_ = 0;
  bool repairing_ = false;
  bool keeps_base_ = false;  // a task of one BaseWriter is under way
  ArchiveStatus totals_;
  // Shared with what the store has under way.
  std::shared_ptr<TopicListWriter> topics_;
  std::shared_ptr<DiskTrimmer> trimmer_;
  const std::shared_ptr<ArchiveReads> reads_;  // shared with the node

  mutable base::Mutex mutex_;
  ArchiveStatus published_ CAIRN_GUARDED_BY(mutex_);
  std::shared_ptr<const Archived> archived_ CAIRN_GUARDED_BY(mutex_) = std::make_shared<Archived>();
};

}  // namespace cairn::cluster
