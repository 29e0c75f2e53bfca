// DiskTrimmer: frees this node's disk of records that are in the archive, as the settings
// local_retention_ms and local_retention_bytes say.
//
// The trimmer relies on no report and no cached state. It removes records only when the archive's
// last object ends with an entry that the local log has, too. While the store is unreachable, the
// disk keeps all records. Afterwards it records the archive's end in the metadata (docs/adr/0103).
//
// Belongs to the executor on which the store answers. Lives in a shared_ptr, which requests to the
// store keep.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "archive/chain_end.h"
#include "broker/replica_host.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/object_store.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Node;
struct Metadata;

class DiskTrimmer : public std::enable_shared_from_this<DiskTrimmer> {
 public:
  // All dependencies outlive Stop.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    env::Executor* loop;
    Node* node;
    int64_t interval_ms;  // between two rounds over all partitions
    // True once the metadata names the store that the cluster depends on.
    std::function<bool()> is_named;
  };
  explicit DiskTrimmer(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Call it about once a second.
  void Poll();
  void Stop() {
    stopped_ = true;
    due_.clear();
    duties_.clear();
  }

 private:
  using HostedPtr = std::shared_ptr<const broker::HostedReplica>;
  struct Due {
    std::weak_ptr<const broker::HostedReplica> hosted;
    log::RetentionPolicy policy;
    Offset before;
    std::shared_ptr<telemetry::DutyItem> duty;  // shared with the next round
  };

  void Choose(const Metadata& metadata);
  void TrimSome();
  void Trim(const Due& due, const broker::HostedReplica& hosted);
  void OnFound(const Due& due, const absl::StatusOr<std::optional<archive::LastObject>>& last);
  void End(const Due& due, const absl::Status& status);
  void RecordEnds();

  const Dependencies dependencies_;
  bool stopped_ = false;
  std::optional<int64_t> looked_ms_;
  std::map<GroupId, std::shared_ptr<telemetry::DutyItem>> duties_;  // of the last round
  std::deque<Due> due_;
  int under_way_ = 0;
  std::map<GroupId, Offset> unrecorded_ends_;
  bool is_recording_ = false;
};

}  // namespace cairn::cluster
