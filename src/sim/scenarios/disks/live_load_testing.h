// A simulated cluster with steady producers, whose waits a test compares.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "consensus/raft/raft_counters.h"
#include "sim/scenarios/disks/topics_testing.h"

namespace cairn::sim {

class LiveLoadTest : public TopicsTest {
 protected:
  using TopicsTest::TopicsTest;

  static constexpr int32_t kLivePartitions = 6;
  static constexpr size_t kLiveRecordBytes = 2'000;
  // Each wait includes the linger of a Kafka producer, as in `scripts/bench volume`.
  static constexpr int64_t kLingerMs = 5;

  struct Waits {
    int64_t p99_ms = 0;
    int64_t longest_ms = 0;
  };

  static broker::TopicSettingsChange LargeSegments() {
    broker::TopicSettingsChange settings;
    settings.segment_bytes = 64 << 20;
    settings.segment_ms = 3'600'000;
    return settings;
  }

  // The producers write to the partitions of the topic "live" in turn.
  void StartProducers() {
    ASSERT_NO_FATAL_FAILURE(Create("live", kLivePartitions, LargeSegments()));
    live_ = Find("live");
    world_.fabric.RunFor(6 * kSecond);  // The preferred leaders take over.
    ProduceNext();
  }

  // Covers the records that are acknowledged within this time, and those that still wait.
  Waits Measure(int64_t duration_ns) {
    load_->waits_ms.clear();
    world_.fabric.RunFor(duration_ns);
    std::vector<int64_t> waits_ms = load_->waits_ms;
    for (const int64_t sent_ms : load_->waiting) waits_ms.push_back(NowMs() - sent_ms);
    std::ranges::sort(waits_ms);
    return {.p99_ms = kLingerMs + waits_ms.at(waits_ms.size() * 99 / 100),
            .longest_ms = kLingerMs + waits_ms.back()};
  }

  // Returns the replica on the machine that the one at `asked` takes for the leader.
  std::shared_ptr<const broker::HostedReplica> LeaderAccordingTo(size_t asked, GroupId group) {
    if (!cluster_.machine(asked).up()) return nullptr;
    const auto hosted = cluster_.machine(asked).node().host().Find(group);
    if (hosted == nullptr || hosted->replica == nullptr) return nullptr;
    for (size_t at = 0; at < cluster_.size(); ++at) {
      Machine& machine = cluster_.machine(at);
      if (!machine.up() || machine.node().id() != hosted->leader()) continue;
      const auto leader = machine.node().host().Find(group);
      return leader != nullptr && leader->replica != nullptr ? leader : nullptr;
    }
    return nullptr;
  }

  int LivePartitionsLedBy(size_t machine) {
    int led = 0;
    for (size_t i = 0; i < live_.partitions.size(); ++i) {
      const auto hosted = cluster_.machine(machine).node().host().Find(live_.group(i));
      led += hosted != nullptr && hosted->replica != nullptr && hosted->replica->is_leader();
    }
    return led;
  }

  consensus::RaftCounters& CountersOf(size_t machine) {
    return cluster_.machine(machine).node().host().counters().raft;
  }
  int64_t NowMs() const { return world_.clock.MonotonicNs() / kMs; }

  cluster::Topic live_;
  int64_t produce_every_ms_ = 5;

 private:
  static constexpr int64_t kRetryAfterMs = 20;

  // Shared with callbacks, which the machines' ends may still call.
  struct Load {
    std::vector<int64_t> waits_ms;
    std::vector<int64_t> waiting;  // The times at which the unanswered records were sent.
  };

  void ProduceNext() {
    load_->waiting.push_back(NowMs());
    Send(live_.group(next_partition_++ % live_.partitions.size()), NowMs(), 0);
    world_.After(produce_every_ms_, [this] { ProduceNext(); });
  }

  // Like a client, it waits for an answer however long that takes, and then asks another node.
  void Send(GroupId group, int64_t sent_ms, size_t attempt) {
    const auto retry = [this, group, sent_ms, attempt] {
      world_.After(kRetryAfterMs,
                   [this, group, sent_ms, attempt] { Send(group, sent_ms, attempt + 1); });
    };
    const auto leader = LeaderAccordingTo(attempt % cluster_.size(), group);
    if (leader == nullptr) return retry();

    log::BatchBuilder builder;
    builder.Add(std::nullopt, std::string(kLiveRecordBytes, 'x'), world_.clock.WallMs());
    leader->partition->Produce(
        builder.Take(), std::nullopt,
        [this, weak = std::weak_ptr(load_), retry, sent_ms](const auto& result) {
          const auto load = weak.lock();
          if (load == nullptr) return;
          if (!result.ok()) return retry();
          load->waiting.erase(std::ranges::find(load->waiting, sent_ms));
          load->waits_ms.push_back(NowMs() - sent_ms);
        });
  }

  std::shared_ptr<Load> load_ = std::make_shared<Load>();
  size_t next_partition_ = 0;
};

}  // namespace cairn::sim
