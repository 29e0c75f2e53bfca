// What one round of Balance costs the controller with 100,000 partitions on 30 nodes in three
// racks: at rest, and after a node has joined.
//
//   build/test/bin/balance_bench
#include <benchmark/benchmark.h>

#include <string>
#include <vector>

#include "base/check.h"
#include "base/strings.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/toy_cluster_testing.h"

namespace cairn::cluster {
namespace {

constexpr int kBenchNodes = 30;
constexpr int kBenchTopics = 100;
constexpr int32_t kBenchPartitionsPerTopic = 1'000;

// Every replica keeps up. The logs are small, so that the limit of copies does not end a round.
Observed AllInSync(ToyCluster& cluster) {
  Observed observed = cluster.View();
  for (const LedPartition& partition : LedPartitionsOf(cluster.metadata())) {
    NoteLogBytes(observed, partition.group, kSmallLogBytes / 2);
    GroupView& view = observed.groups[partition.group];
    view.leader = partition.replicas.front();
    view.configuration = consensus::Configuration::OfVoters(partition.replicas);
    for (const NodeId node : partition.replicas) {
      view.members[node] = {.reachable = true, .lag_entries = 0};
    }
  }
  return observed;
}

void PlanRound(benchmark::State& state, bool node_joined) {
  std::vector<std::string> racks(kBenchNodes);
  for (size_t i = 0; i < racks.size(); ++i) racks[i] = base::StrCat("r", i % 3);
  ToyCluster cluster(racks);
  cluster.balances_ = true;
  for (int i = 0; i < kBenchTopics; ++i) {
    cluster.CreateTopicHere(base::StrCat("t", i), kBenchPartitionsPerTopic, 3);
  }
  if (node_joined) cluster.Add("r0");
  const Observed observed = AllInSync(cluster);
  const BalanceOptions options{.marks = MarksOf({}), .max_moves = kMaxMoves / 2};
  for ([[maybe_unused]] auto round : state) {
    const size_t moves = Balance(cluster.metadata(), observed, 0, options).size();
    CAIRN_CHECK(moves == (node_joined ? options.max_moves : 0), "only a new node causes moves");
  }
}

// With a fixed number of iterations, the cluster is built only once.
BENCHMARK_CAPTURE(PlanRound, at_rest, false)->Iterations(20)->Unit(benchmark::kMillisecond);
BENCHMARK_CAPTURE(PlanRound, node_joined, true)->Iterations(20)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace cairn::cluster

BENCHMARK_MAIN();
