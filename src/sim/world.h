// The state that the machines of one simulation share: time, chance, the network, and the trace of
// events.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/replicas/compaction_limits.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_network.h"
#include "env/sim/sim_object_store.h"
#include "env/sim/sim_random.h"
#include "sim/checks/coverage.h"
#include "telemetry/tracer.h"

namespace cairn::log {
struct StoredBatch;
}
namespace cairn::cluster {
class ReplicationSteps;
}  // namespace cairn::cluster

namespace cairn::sim {

inline constexpr int64_t kMs = 1'000'000;  // in ns
inline constexpr int64_t kSecond = 1000 * kMs;

// Mixes `value` into a hash (the finaliser of SplitMix64).
inline uint64_t Mix(uint64_t hash, uint64_t value) {
  uint64_t z = hash ^ (value + 0x9e3779b97f4a7c15 + (hash << 6) + (hash >> 2));
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  return z ^ (z >> 27);
}
// In the manner of FNV-1a, but by words: every entry of every replica goes through it.
inline uint64_t HashBytes(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325 ^ bytes.size();
  while (!bytes.empty()) {
    uint64_t word = 0;
    const size_t size = std::min(bytes.size(), sizeof(word));
    std::memcpy(&word, bytes.data(), size);
    bytes.remove_prefix(size);
    hash = (hash ^ word) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 32;
  }
  return hash;
}

// A stalled client reads nothing, and stops in the middle of its next request. With kCut, its
// connection ends there.
enum class ClientPace : uint8_t { kFull, kSlow, kStalled, kCut };

class World {
 public:
  World(uint64_t seed, bool verbose)
      : dice(seed),
        network_dice(Mix(seed, 1)),
        network(clock, fabric, network_dice),
        verbose_(verbose) {}

  int64_t now_ms() const { return clock.MonotonicNs() / kMs; }
  bool Chance(uint64_t permille) { return dice.Below(1000) < permille; }
  int64_t Between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(dice.Below(static_cast<uint64_t>(high - low + 1)));
  }
  // Calls `what` in `ms` of simulated time.
  template <typename What>
  void After(int64_t ms, What what) {
    fabric.PostAfter(ms * kMs, std::move(what));
  }

  // How often a cheap condition is evaluated, and how often one that reads whole logs.
  static constexpr int64_t kOftenMs = 20;
  static constexpr int64_t kSeldomMs = 1'000;
  // Lets time pass until `missing` returns "", or there is a finding. False when the time is over.
  bool RunUntil(int64_t limit_ms, const std::function<std::string()>& missing,
                int64_t step_ms = kOftenMs);
  // The same, but the time begins again whenever `progress` has risen during it.
  bool RunWhileAdvancing(int64_t limit_ms, const std::function<std::string()>& missing,
                         const std::function<int64_t()>& progress, int64_t step_ms = kOftenMs);
  // As RunUntil; when the time is over, that is a finding.
  void Expect(int64_t limit_ms, std::string_view what, const std::function<std::string()>& missing,
              int64_t step_ms = kOftenMs);

  // An event of note: part of the trace, and with `verbose` on stderr.
  void Note(std::string_view event);
  uint64_t trace_hash() const { return trace_hash_; }

  // Records a finding: a violated rule. Only the first finding counts.
  void Find(const std::string& what) {
    if (!finding_.empty()) return;
    finding_ = base::StrCat("at ", now_ms(), " ms: ", what);
    Note(base::StrCat("FINDING ", what));
  }
  const std::string& finding() const { return finding_; }
  // For a test that expects one.
  std::string TakeFinding() { return std::exchange(finding_, ""); }
  bool failed() const { return !finding_.empty(); }

  env::SimClock clock;
  env::SimExecutor fabric{clock};
  env::SimRandom dice;
  env::SimRandom network_dice;
  env::SimNetwork network;
  env::SimObjectStore store{fabric};
  Coverage coverage;
  bool uses_acls = false;               // for Kafka clients, whose user name is their host
  bool has_foreign_producers = false;   // Kafka producers have IDs of another cluster
  bool has_passwords = false;           // the machines follow the cluster's users
  bool has_registry = false;            // the machines run the schema registry
  bool archives = false;                // all machines archive there from their next start on
  telemetry::Tracer* tracer = nullptr;  // of all machines; null: they do not trace
  std::vector<std::string> callers;     // hosts of clients that use the network
  // By caller. The others have their full speed.
  std::map<std::string, ClientPace> paces;
  // Less than a block, so that the readers of the archive must take turns.
  size_t archive_cache_bytes = 256 << 10;
  // Of all machines from their next start on; null: the standard steps.
  const cluster::CompactionSteps* compaction_steps = nullptr;
  const cluster::ReplicationSteps* replication_steps = nullptr;
  bool orders_connections = true;    // as in transactions::TransactionService
  bool awaits_share_commits = true;  // as in groups::CoordinatorOptions
  // May change each Kafka request, with its length, on its way to a node; null: there is no proxy.
  void (*kafka_proxy)(std::string& frame) = nullptr;
  // Gets every event of note; may be empty.
  std::function<void(std::string_view event)> on_note;
  // May change each batch on its way to a backup; null: there is no proxy.
  void (*backup_proxy)(log::StoredBatch& batch) = nullptr;

 private:
  const bool verbose_;
  uint64_t trace_hash_ = 0;
  std::string finding_;
};

}  // namespace cairn::sim
