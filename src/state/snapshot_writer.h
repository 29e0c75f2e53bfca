// SnapshotWriter: while its node is the controller, writes the cluster's state to the archive when
// it has changed, and deletes expired snapshots.
//
// Two nodes that both act as controller write different objects, and each is a valid snapshot.
// Belongs to the executor on which the store answers.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "env/scope.h"
#include "groups/group_client.h"
#include "state/snapshots.h"
#include "telemetry/duties.h"

namespace cairn::state {

class SnapshotWriter {
 public:
  // The referents outlive Stop, and `loop` outlives the calls to `groups`.
  struct Dependencies {
    env::ObjectStore* store;
    env::Executor* loop;
    cluster::Node* node;
    groups::GroupClient* groups;
    std::function<bool()> is_store_ready;
    int64_t delay_ms;  // how long records wait for the archive
    bool with_verifiers;
  };
  explicit SnapshotWriter(Dependencies dependencies);

  void Stop();
  // Takes a snapshot now. `done` runs when that has ended, after three seconds, or within Stop.
  using FlushDone = absl::AnyInvocable<void(bool is_running)>;
  void Flush(FlushDone done);
  // OK, or why several attempts in a row have failed. Any thread.
  absl::Status Check() const;

 private:
  // The steps of an attempt, in their order.
  void Begin();
  void ReadMetadata();
  void ReadNextGroup();
  void TakeOffsets(const std::string& group, const groups::OffsetsAnswer& answer);
  void ForgetDeletedTopics();
  void ReadLogEnds();
  void Put();
  void DeleteExpired(SnapshotList expired);
  void End(const absl::Status& status);
  void AnswerFlushes(uint64_t attempt);

  const Dependencies dependencies_;
  env::Scope scope_{*dependencies_.loop};
  telemetry::DutyItem duty_;
  uint64_t begun_ = 0;  // attempts
  uint64_t ended_ = 0;
  uint64_t flushed_ = 0;                        // the attempt that the last Flush asked for
  std::multimap<uint64_t, FlushDone> flushes_;  // by the attempt that they wait for
  std::string written_;                         // the fingerprint of the last snapshot
  int64_t written_ms_ = 0;
  // Of the running attempt.
  Document snapshot_;
  std::vector<std::string> unread_groups_;

  mutable base::Mutex mutex_;
  int failures_ CAIRN_GUARDED_BY(mutex_) = 0;
  absl::Status error_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::state
