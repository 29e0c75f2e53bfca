#include "broker/replica_table.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <thread>

#include "broker/replica_host.h"

namespace cairn::broker {
namespace {

// Otherwise a starting node is ready for a moment, before its last replica has a leader.
TEST(ReplicaTableTest, HealthChecksSeeAReplicaAsSoonAsItCanBeFound) {
  constexpr uint64_t kGroups = 1'000;
  consensus::ChangedGroups changed;
  const std::atomic<uint64_t> damage_finds = 0;
  ReplicaTable table(changed, damage_finds);
  const auto not_open = std::make_shared<HostedReplica>();

  // Building the list delays Set, which makes the race likely.
  const std::jthread lister([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) table.All();
  });
  const std::jthread opener([&] {
    for (uint64_t group = 1; group <= kGroups; ++group) {
      table.Set(GroupId(group), not_open);
      std::this_thread::yield();
    }
  });
  for (uint64_t group = 1; group <= kGroups; ++group) {
    while (table.Find(GroupId(group)) == nullptr) std::this_thread::yield();
    ASSERT_GE(table.Troubled().size(), group);
  }
}

}  // namespace
}  // namespace cairn::broker
