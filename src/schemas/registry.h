// Registry: the schema registry of one node. It serves the REST API, and decides on the schema IDs
// of produced batches.
//
// There is no coordinator (docs/adr/0060). To write, a node catches up, decides, and appends at the
// offset that it expects. After a conflict or an unknown outcome it decides again.
//
// Thread-safe. It parses and compares schemas on its executor; known IDs do not wait for that.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/shared_pool.h"
#include "broker/schema_checks.h"
#include "env/random.h"
#include "schemas/api/call.h"
#include "schemas/follower.h"

namespace cairn::schemas {

struct RegistryStats {
  size_t subjects = 0;
  size_t versions = 0;
  size_t bytes = 0;
  uint64_t rejected_batches = 0;
};

class Registry final : public broker::SchemaAuthority {
 public:
  // Clients wait longer, so they get the cause.
  static constexpr int64_t kRequestTimeoutNs = 10'000'000'000;

  // The arguments outlive the registry, which must outlive the tasks that the executor runs. The
  // executor may block. The node's partitions share the result while they use it.
  static std::shared_ptr<Registry> Start(cluster::Node& node, env::Executor& executor,
                                         env::Random& random);
  // Fails the open requests. Call it on the executor.
  void Stop();

  // The caller has checked the client's identity. `respond` runs at most once, on any thread.
  using Respond = absl::AnyInvocable<void(http::Response)>;
  void Serve(const http::Request& request, std::unique_ptr<const operations::Guard> guard,
             Respond respond);

  RegistryStats stats() const;

  // ---- broker::SchemaAuthority ----
  bool Allows(std::string_view topic, const broker::SchemaUse& use) const override;
  void Confirm(std::string topic, std::vector<broker::SchemaUse> uses,
               absl::AnyInvocable<void(absl::Status)> done) override;
  std::string Trouble() const override;
  uint64_t QuotaBytes(std::string_view prefix) const override;

 private:
  // The bodies of open requests and of unsent responses.
  static constexpr size_t kRequestPoolBytes = 128 << 20;

  struct Job {
    ApiRequest request;
    std::unique_ptr<const operations::Guard> guard;
    Respond respond;
    base::PoolUser user = {};
    base::SharedPool::Lease lease = {};
    int64_t deadline_ns = 0;
    base::Backoff backoff{2'000'000, 200'000'000};
    // The response of an append whose outcome is unknown.
    std::optional<std::string> unconfirmed = {};
    // The topic and its end when the handler last succeeded.
    std::optional<std::pair<base::Uuid, Offset>> decided_at = {};
  };
  using JobPtr = std::unique_ptr<Job>;

  Registry(cluster::Node& node, env::Executor& executor, env::Random& random);
  int64_t NowNs() const { return node_.clock().MonotonicNs(); }

  // Without a read barrier, so only a success counts.
  Reply FromMemory(const Job& job, const SchemaTable& table) const;
  bool AnswerFromMemory(Job& job);
  void Begin(JobPtr job);
  Reply Decide(Job& job, std::vector<Record>& records);
  void Finish(Job& job, Reply reply);
  void UpdateTrouble();

  // ---- the first job of writes_, in writes.cc ----
  void Write();
  void DecideAndAppend();
  absl::Status CheckWritable() const;
  void CreateTopic();
  void Append(const std::vector<Record>& records, std::string response);
  void Retry(const absl::Status& why);
  void EndWrite(Reply reply);

  // ---- validation.cc ----
  void DropAllowed(std::string_view topic, std::vector<broker::SchemaUse>& uses);
  void LearnRecordNames(const Schema& schema);

  cluster::Node& node_;
  env::Random& random_;
  env::Scope scope_;
  Follower follower_;
  const std::shared_ptr<base::SharedPool> pool_ =
      base::SharedPool::New("bytes of schema registry requests", kRequestPoolBytes);
  const std::shared_ptr<void> listed_pool_;
  std::deque<JobPtr> writes_;
  std::atomic<uint64_t> rejected_batches_{0};

  mutable base::Mutex mutex_;  // after that of the table
  std::string trouble_ CAIRN_GUARDED_BY(mutex_);
  // ParsedSchema::RecordNames by GUID, for the schemas that producers have used.
  std::map<base::Uuid, std::vector<std::string>> record_names_ CAIRN_GUARDED_BY(mutex_);
  size_t record_name_bytes_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::schemas
