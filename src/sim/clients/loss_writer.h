// LossWriter: writes plain and transactional records to one partition before and after an accepted
// loss, and judges what a reader gets. Its calls block by running the simulation.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/plan/recovery/loss_plan.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

// Calls `begin` with a callback, and returns what that gets. Errors: DEADLINE_EXCEEDED.
template <typename Result, typename Begin>
absl::StatusOr<Result> AwaitResult(World& world, Begin begin) {
  const auto result = std::make_shared<std::optional<absl::StatusOr<Result>>>();  // may come late
  begin([result](absl::StatusOr<Result> answer) { *result = std::move(answer); });
  world.RunUntil(30'000, [&] { return result->has_value() ? "" : "no answer"; });
  return result->value_or(absl::DeadlineExceededError("no answer"));
}

class LossWriter {
 public:
  // All calls go through `machine`, which stays up.
  LossWriter(SimCluster& cluster, Machine& machine, GroupId group, size_t transactional_ids);

  // Writes a record, or ends a transaction, so many times.
  void Run(int64_t steps);
  // True if the record is acknowledged.
  bool WritePlain();
  void CommitAll();
  // Commits or aborts each open transaction, and writes nothing else.
  void EndAll();
  // The records so far may be lost as far as the dry run says.
  void NoteLoss(const cluster::LossDecision& named);
  // Compares the keys that a reader of committed records got from `from` on.
  void Judge(Offset from, const std::set<std::string>& keys) const;

 private:
  enum class Expected { kPresent, kAbsent, kEither };
  struct Record {
    Offset offset;
    Expected expected = Expected::kEither;
    std::string transactional_id = {};
  };
  struct Producer {
    std::string id;
    bool bumps_epoch = false;
    transactions::ProducerEpoch epoch = {};  // id -1: must be initialized
    int32_t sequence = 0;
    std::vector<std::string> open = {};  // the keys of its transaction
  };

  // Returns the record's key, and whether it is acknowledged.
  std::pair<std::string, bool> Write(const Producer* producer, int64_t number);
  // After an error, the producer starts again.
  std::optional<transactions::Answer> Ask(Producer& producer, transactions::Request request);
  void WriteInTransaction(Producer& producer);
  void End(Producer& producer, bool commit);

  SimCluster& cluster_;
  World& world_;
  Machine& machine_;
  const GroupId group_;
  std::vector<Producer> producers_;
  std::map<std::string, Record> records_;  // by key
};

}  // namespace cairn::sim
