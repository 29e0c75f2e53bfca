// Ledger: what the transactional producers were told, and whether committed reads agree with it.
//
// A transaction moves money between two accounts of its producer. It writes two entries with unique
// keys to kKeptTopic, and the two new balances to the compacted kTableTopic. The value of each
// record begins with the number of its transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "log/entry.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

class Ledger {
 public:
  using Place = std::pair<std::string, int32_t>;  // topic and partition

  explicit Ledger(SimCluster& cluster) : cluster_(cluster) {}

  // ---- what producers do and are told ----

  // Returns the number of a new transaction.
  size_t Begin();
  void Acknowledged(size_t transaction, const Place& place, const std::string& key, Offset offset);
  void AskedToCommit(size_t transaction) { transactions_[transaction].asked_to_commit = true; }
  // A producer was told the outcome, or a reader has seen it.
  void Decided(size_t transaction, bool committed, const std::string& who);

  // ---- what readers see ----

  // `batches` are all that a reader of committed records got between the two offsets.
  void Compare(const std::string& who, const Place& place, Offset from, Offset end,
               std::span<const log::Entry> batches);
  // The same for the whole log of each open replica. Returns one that still has an open
  // transaction, or cannot be read; empty if there is none.
  std::string CompareReplicas();
  void CompareArchive();

  uint64_t Count(bool committed) const;

 private:
  struct Transaction {
    bool asked_to_commit = false;
    std::optional<bool> committed;
    std::string witness;  // of that outcome
  };
  struct Write {
    size_t transaction = 0;
    std::string key;
  };

  std::string CompareReplica(const std::string& machine, const broker::HostedReplica& hosted);

  SimCluster& cluster_;
  std::vector<Transaction> transactions_;
  std::map<Place, std::map<Offset, Write>> writes_;  // that were acknowledged
};

}  // namespace cairn::sim
