// ArchiveService: archives the partitions that this node leads and applies retention to their
// archives. It also frees the local disk of archived records, and reads them back for consumers.
//
// Once a second it finds the led partitions and their committed records, and lets the archivers
// write the due objects, the longest waiting first. It checks that the store is fit for an archive
// before the first write, and then every hour.
//
// Belongs to its own executor, on which the store answers, so no shard ever waits for the store.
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
#include "base/backoff.h"
#include "base/mutex.h"
#include "broker/replica_host.h"
#include "cluster/archive/archive_reads.h"
#include "cluster/archive/archive_report.h"
#include "cluster/archive/archive_status.h"
#include "cluster/archive/disk_trimmer.h"
#include "cluster/archive/topic_list_writer.h"
#include "cluster/archive/topic_registrar.h"
#include "cluster/node/events.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/object_store.h"
#include "env/random.h"
#include "env/scope.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Node;

class ArchiveService : public std::enable_shared_from_this<ArchiveService> {
 public:
  // All dependencies outlive Stop. Tasks that are still queued then have no effect, but may have to
  // run before the node is destroyed.
  struct Dependencies {
    env::ObjectStore* store;
    env::Executor* loop;
    env::Clock* clock;
    env::Random* random;
    Node* node;
    int64_t delay_ms;                   // see archive::Archiver
    int64_t least_age_ms;               // see archive::ChainRetention
    size_t cache_bytes = 256 << 20;     // for reading
    uint64_t upload_bytes = 256 << 20;  // objects being written; one is always allowed
    int64_t trim_every_ms = 60'000;     // how often the local disk is trimmed
    archive::BaseOptions bases = {};
    EventSink events;
  };
  explicit ArchiveService(Dependencies dependencies);

  // Any thread.
  void Start();
  // Runs on the loop.
  void Stop();
  ArchiveStatus status() const;  // any thread
  // The archived ranges of the partitions that this node leads. Any thread; later calls may share
  // the result.
  using Archived = std::map<GroupId, ArchivedRange>;
  std::shared_ptr<const Archived> archived() const;
  // Whether the store has passed its check, so that objects may be written.
  bool IsReady() const { return checked_ && totals_.usable.ok(); }
  // Finds the led partitions and their committed records, which Report and Flush otherwise know as
  // of a second ago. Requires IsReady. `done` does not run after Stop.
  void Refresh(absl::AnyInvocable<void()> done);
  // Reports on each partition that this node leads.
  ArchiveReport Report() const;
  // Archives all committed records without the usual delay.
  void Flush();
  // Runs archive::RepairObject. Only one repair runs at a time, because each holds an object in
  // memory. Errors: UNAVAILABLE with NOT_LEADER when another node leads; ABORTED while another
  // repair is under way.
  void Repair(GroupId group, Offset first, absl::AnyInvocable<void(absl::Status)> done);
  // Checks that the archive has objects in the folder of a topic to restore, and notes in the
  // metadata that the cluster needs this archive. Waits for the first check of the store. Errors:
  // NOT_FOUND; those of the store.
  void Need(const std::string& topic_directory, absl::AnyInvocable<void(absl::Status)> done);

 private:
  static constexpr int64_t kCheckEveryMs = 3'600'000;
  static constexpr int64_t kCheckAgainMs = 10'000;  // after a failed check of the store

  // A partition that this node leads, and its committed records.
  struct Led {
    std::shared_ptr<const broker::HostedReplica> hosted;
    archive::CommittedLog committed;
  };
  struct Work {
    std::weak_ptr<const broker::HostedReplica> hosted;
    base::Uuid topic_id;
    std::shared_ptr<archive::Archiver> archiver;
    std::shared_ptr<archive::ChainRetention> retention;  // shared with requests to the store
    std::shared_ptr<archive::BaseWriter> bases;          // likewise
    // Shared by the copies of this work.
    std::shared_ptr<telemetry::DutyItem> retention_duty;
    std::shared_ptr<telemetry::DutyItem> base_duty;

    archive::ChainRetention::LogExtent Extent() const;
    ArchivedRange Range() const;
    void Stop() const {
      archiver->Stop();
      bases->Stop();
    }
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  // The function may outlive the service.
  std::function<absl::StatusOr<archive::TrimmedRange>(GroupId)> TrimmedRanges() const;
  void Tick();
  void Check();
  // Checks the store again soon, because an object could not be written.
  void CheckSoon();
  void OnChecked(const std::vector<archive::CheckedRequest>& requests);
  void ReadName(const absl::Status& failure);
  void Claim();
  void LookForHeir();
  // OK if this store is the archive that the cluster depends on; nullopt before the first check.
  std::optional<absl::Status> CheckStore() const;
  // True if the metadata names this store as the cluster's archive. Otherwise it proposes the name.
  bool IsNamed();
  void SetUsable(absl::Status usable);
  void OnRefreshed(const std::vector<Led>& led);
  Work MakeWork(const std::shared_ptr<const broker::HostedReplica>& hosted) const;
  void WriteDue();
  void RemoveDue();
  void StartRemoval(const Work& work, const log::RetentionPolicy& policy,
                    const archive::ChainRetention::LogExtent& extent);
  void KeepBases();
  void ReportUploads();
  void Count(const archive::ArchiverStatus& before, const archive::ArchiverStatus& after,
             GroupId group);
  void Publish();
  void Event(EventLevel level, const std::string& event, const EventFields& fields) const;

  const Dependencies dependencies_;
  env::Scope scope_{*dependencies_.loop};
  bool checking_ = false;
  bool checked_ = false;
  std::vector<absl::AnyInvocable<void()>> after_check_;
  std::optional<base::Uuid> store_id_;  // absent until the store has told its id
  bool naming_ = false;
  int64_t next_check_ms_ = 0;
  int64_t checked_ms_ = 0;  // when the last check began
  base::Backoff check_backoff_ms_{
      kCheckAgainMs, kCheckEveryMs};  // until the next check, while writes fail and checks pass
  std::map<GroupId, Work> work_;
  size_t writing_ = 0;
  size_t removing_ = 0;
  bool repairing_ = false;
  bool keeps_base_ = false;  // a task of one BaseWriter is under way
  ArchiveStatus totals_;
  telemetry::DutyItem check_duty_;
  telemetry::DutyItem upload_duty_;
  // Shared with running requests to the store.
  std::shared_ptr<TopicListWriter> topics_;
  std::shared_ptr<TopicRegistrar> registrar_;
  std::shared_ptr<DiskTrimmer> trimmer_;
  const std::shared_ptr<ArchiveReads> reads_;  // shared with the node

  mutable base::Mutex mutex_;
  ArchiveStatus published_ CAIRN_GUARDED_BY(mutex_);
  std::shared_ptr<const Archived> archived_ CAIRN_GUARDED_BY(mutex_) = std::make_shared<Archived>();
};

}  // namespace cairn::cluster
