// ShareAgents: where the workers of share groups fetch and acknowledge, by either protocol.
//
// Each group with workers on this node has a ShareAgent, which gets offsets from the coordinator
// and reads the records. The caller has checked permissions and limits. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/memory_pool.h"
#include "env/scope.h"
#include "groups/share/acknowledgement.h"
#include "kafka/error_code.h"
#include "log/entry.h"
#include "security/principal.h"

namespace cairn::groups {

class Coordinators;
class ShareAgent;
class ShareReader;

struct ShareRequest {
  std::string group;
  std::string worker;
  // From ShareAgents::NewId. With 0, the request has the defaults of cairn's own API, and its
  // batches are uncompressed and hold only the acquired records.
  int64_t session = 0;
  std::vector<SharePartition> partitions = {};
  std::vector<AckSet> acks = {};
  ShareClose close = ShareClose::kNothing;

  std::vector<int32_t> fetched = {};  // indexes into `partitions`
  int32_t max_records = 0;
  size_t max_bytes = kMaxShareFetchBytes;  // the first record comes whatever its size
  int32_t wait_ms = 0;
  // Asked on any thread before records of a topic are handed over. May be empty.
  std::function<bool(const std::string& topic)> may_read = nullptr;

  // For quotas and pools.
  base::PoolUser user = {};
  std::string subject = {};
  std::string client_id = {};
  security::Principals principals = nullptr;
};

struct ShareResult {
  struct Partition {
    absl::Status status;  // why it could not be read
    std::vector<log::Entry> batches;
    std::vector<ShareGrant> acquired;  // ascending; each offset has a record
  };
  // kRequestTimedOut if no coordinator has answered; kInconsistentProtocol for a group of another
  // type; kGroupFull.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  int32_t lock_ms = 0;
  std::vector<kafka::ErrorCode> ack_errors;  // of each AckSet, also with an error
  std::map<int32_t, Partition> partitions;   // by index; those with records or an error
  base::MemoryPool::Share memory;            // to be kept until the records are sent
  bool may_have_more = false;  // the wait has ended before it was clear that there is no job
  bool created = false;        // the request has created the group
};
using ShareDone = absl::AnyInvocable<void(ShareResult result)>;

class ShareAgents {
 public:
  // The agents run on `executor`, and read on `readers`. All outlive this object.
  ShareAgents(Coordinators& coordinators, env::Executor& executor,
              const std::vector<env::Executor*>& readers);
  ~ShareAgents();

  // For a request or a session; never 0.
  int64_t NewId() { return ++last_id_; }
  // `done` runs once, on the executor.
  void Submit(int64_t id, ShareRequest request, ShareDone done);
  // The request gets no records, and ends when its acknowledgements are done.
  void StopFetching(const std::string& group, int64_t id);
  // Ends the locks of a session whose connection has closed.
  void AbandonSession(std::string group, std::string worker, int64_t session);

  // Answers all requests, and returns the records of this node's sessions. Blocks for up to a
  // second; not on the executor.
  void Stop();

  // An executor for the reads of share groups, in turn.
  env::Executor& NextReader();
  // Drops their remaining tasks, which refer to the node. Call it after the node has stopped.
  // Blocks.
  void EndReads();

 private:
  ShareAgent& AgentOf(const std::string& group);

  Coordinators& coordinators_;
  std::vector<std::unique_ptr<ShareReader>> readers_;
  std::atomic<size_t> next_reader_{0};
  std::atomic<int64_t> last_id_{0};
  env::Scope scope_;

  // On the executor.
  std::map<std::string, std::unique_ptr<ShareAgent>> agents_;
  int64_t run_ = 0;
  int64_t last_ticket_ = 0;
  bool is_stopping_ = false;
};

}  // namespace cairn::groups
