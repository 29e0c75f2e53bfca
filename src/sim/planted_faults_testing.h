// Deliberate faults, which show that the simulator's checkers find faults of their kind. Only
// sim_test and cluster_sim include this file; the cairn binary has none of them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "cluster/replicas/compaction_steps.h"
#include "sim/world.h"

namespace cairn::sim {

// A tombstone is dropped before the other replicas have compacted the older records of its key.
class EarlyDrop final : public cluster::CompactionSteps {
 public:
  cluster::CleanAnswer::Log Receive(const cluster::CleanAnswer::Log& row,
                                    Offset clean) const override {
    cluster::CleanAnswer::Log early = row;
    early.mark = static_cast<int64_t>(clean.value());
    return early;
  }
};

// Half of the passes leave their files out, but still count as complete.
class HalfPass final : public cluster::CompactionSteps {
 public:
  absl::Status Adopt(log::Log& log, const log::LogCleaning& cleaning) const override {
    if (cleaning.end().value() % 2 == 0) return absl::OkStatus();
    return CompactionSteps::Adopt(log, cleaning);
  }
};

// A replica that was removed from its Raft group joins again with its old log.
class OldLog final : public cluster::CompactionSteps {
 public:
  cluster::CleanReport::Log Send(const cluster::CleanReport::Log& row) const override {
    cluster::CleanReport::Log empty = row;
    empty.empty = true;
    return empty;
  }
  cluster::CleanAnswer::Log Receive(const cluster::CleanAnswer::Log& row,
                                    Offset /*clean*/) const override {
    cluster::CleanAnswer::Log member = row;
    member.member = true;
    if (!row.member) member.mark = 0;
    return member;
  }
};

template <typename Steps>
void PlantInCompaction(World& world) {
  static const Steps kSteps;
  world.compaction_steps = &kSteps;
}

struct PlantedFault {
  std::string_view name;
  void (*plant)(World& world);
};

inline constexpr std::array kPlantedFaults = {
    PlantedFault{"early-drop", PlantInCompaction<EarlyDrop>},
    PlantedFault{"half-pass", PlantInCompaction<HalfPass>},
    PlantedFault{"old-log", PlantInCompaction<OldLog>},
};

}  // namespace cairn::sim
