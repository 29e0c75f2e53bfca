// Follower: keeps a SchemaTable up to date with the topic _schemas, on one node.
//
// It works in rounds, one at a time. A round begins when the topic has new records, or when a
// request needs all acknowledged ones; requests that arrive during a round share the next one. It
// reads the topic of another registry only after the first request.
//
// Belongs to one executor, which may block for the disk. Only View is thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "cluster/node/node.h"
#include "env/scope.h"
#include "env/worker_pool.h"
#include "schemas/schema_table.h"

namespace cairn::schemas {

class Follower {
 public:
  // Both outlive it. It must outlive the tasks that the executor runs.
  Follower(cluster::Node& node, env::Executor& executor);

  void Start();
  // Fails all waits.
  void Stop();

  // Whether the topic's configs must be current, too.
  enum class Needs : uint8_t { kRecords, kRecordsAndConfigs };
  // Calls `done` once the table has every record that was acknowledged before this call. Errors:
  // UNAVAILABLE after the deadline, which is on the monotonic clock.
  using Done = absl::AnyInvocable<void(absl::Status)>;
  void CatchUp(Needs needs, int64_t deadline_ns, Done done);

  const SchemaTable& table() const { return *table_; }
  // Calls `read` with the table, which waits meanwhile.
  template <typename Read>
  auto View(Read read) const {
    const base::MutexLock lock(mutex_);
    return read(table());
  }
  // As of the last round; nullopt: there is no topic.
  const std::optional<broker::TopicInfo>& topic() const { return topic_; }
  const std::shared_ptr<broker::Partition>& partition() const { return partition_; }
  Offset position() const { return position_.value_or(Offset()); }
  // The labels of broker::kSchemaGapsConfig, and further ones for the accepted losses in the log.
  std::string IdGaps() const;
  // Why all rounds have failed for at least `duration_ns`; OK if they have not.
  absl::Status FailureFor(int64_t duration_ns) const;

 private:
  struct Waiter {
    Needs needs;
    int64_t deadline_ns;
    uint64_t after_round;
    Done done;
  };

  int64_t NowNs() const { return node_.clock().MonotonicNs(); }
  // Wraps the callback of a step, which may come on any thread, and after its round has timed out.
  template <typename Then>
  auto Step(Then then);
  void Tick();
  void BeginRound();
  void AwaitMetadata();
  void OpenTopic();
  // Whether the table is that of this topic, which may be null.
  bool Follows(const cluster::Topic* topic) const;
  void Reload();
  void Read();
  void OnRead(const absl::StatusOr<broker::FetchResult>& read);
  bool MayLackTombstones(const broker::FetchResult& read);
  absl::Status ApplyBatch(const log::Entry& entry);
  void Publish(std::unique_ptr<SchemaTable> table);
  void EndRound(const absl::Status& outcome);
  void Answer(const absl::Status& outcome, absl::FunctionRef<bool(const Waiter&)> is_due);

  cluster::Node& node_;
  env::Scope scope_;
  env::ExecutorWorkers workers_;

  // Held to change the table, and by other threads to read it.
  mutable base::Mutex mutex_;
  std::unique_ptr<SchemaTable> table_ = std::make_unique<SchemaTable>();
  std::unique_ptr<SchemaTable> loading_;  // replaces it when complete; null: none
  std::optional<Offset> position_;        // nullopt: the start of the log
  std::optional<Offset> deletions_at_load_;

  std::optional<broker::TopicInfo> topic_;
  std::shared_ptr<broker::Partition> partition_;  // shared with its reads
  broker::Reading reading_;
  broker::RecordWait tail_;
  bool awaits_tail_ = false;

  std::list<Waiter> waiters_;
  bool was_asked_ = false;
  uint64_t round_ = 0;
  bool awaits_gate_ = false;  // possibly for a round that has timed out
  bool in_round_ = false;
  bool proves_end_ = false;
  bool has_metadata_ = false;  // this round has proven it
  std::optional<Offset> round_end_;
  int64_t step_began_ns_ = 0;
  absl::Status failure_;
  int64_t failing_since_ns_ = 0;
};

}  // namespace cairn::schemas
