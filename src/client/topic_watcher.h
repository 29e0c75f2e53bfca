// TopicWatcher: asks for a topic's partitions and their ranges once a second, on its own thread.
//
// It tells a TopicScan of added partitions, and of new records in those that have no stream.
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cairn/consumer.h"
#include "client/client_impl.h"

namespace cairn::client {

class TopicWatcher {
 public:
  struct Partition {
    LogRange range;  // as any node knows it, which may be behind the leader
    bool has_leader = false;
  };
  // By partition number. Errors: PERMISSION_DENIED and UNAUTHENTICATED. After others the watcher
  // asks again, because the reader's streams report an outage or a deleted topic.
  using Snapshot = absl::StatusOr<std::vector<Partition>>;

  // Watches the topic with the name, ID and isolation of `options`. The thread calls `on_change`
  // when there is a snapshot to take.
  TopicWatcher(std::shared_ptr<Client> client, ConsumerOptions options,
               std::function<void()> on_change);
  // Cancels and joins.
  ~TopicWatcher();
  TopicWatcher(const TopicWatcher&) = delete;
  TopicWatcher& operator=(const TopicWatcher&) = delete;

  // Returns the latest snapshot, once.
  std::optional<Snapshot> Take();

 private:
  void Run();
  // Asks a replica of `partition`.
  Snapshot Ask(int32_t partition);
  // Makes the call cancellable. Returns false if the watcher has stopped.
  bool SetCall(grpc::ClientContext* context);

  const std::shared_ptr<Client> client_;  // shared with the rest of the program
  const ConsumerOptions options_;
  const std::function<void()> on_change_;

  base::Mutex mutex_;
  base::CondVar stopped_;
  bool is_stopped_ CAIRN_GUARDED_BY(mutex_) = false;
  grpc::ClientContext* call_ CAIRN_GUARDED_BY(mutex_) = nullptr;
  std::optional<Snapshot> snapshot_ CAIRN_GUARDED_BY(mutex_);

  std::thread thread_;  // last: it uses all of the above
};

}  // namespace cairn::client
