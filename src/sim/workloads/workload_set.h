// WorkloadSet: the workloads of one run. Every combination is valid. A value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace cairn::sim {

enum class WorkloadKind : uint8_t {
  kClients,  // producers, consumers, groups and an administrator
  kCompaction,
  kTransactions,
  kBackups,
  kRacks,
  kAcls,
  kQuotas,
  kQueues,
  kSchemas,
  kSettings,
  kChanges,
  kLosses,
  kArchive,  // the last one, because its check ends the cluster
};
inline constexpr size_t kWorkloadKinds = 13;

class WorkloadSet {
 public:
  WorkloadSet() = default;
  WorkloadSet(std::initializer_list<WorkloadKind> kinds) {
    for (const WorkloadKind kind : kinds) Add(kind);
  }
  // "all", or names with commas, in any letter case. Errors: INVALID_ARGUMENT listing the names.
  static absl::StatusOr<WorkloadSet> Parse(std::string_view text);

  bool Has(WorkloadKind kind) const { return (bits_ >> static_cast<unsigned>(kind) & 1U) != 0; }
  bool empty() const { return bits_ == 0; }
  void Add(WorkloadKind kind) { bits_ |= 1U << static_cast<unsigned>(kind); }
  void Add(WorkloadSet others) { bits_ |= others.bits_; }
  // As Parse reads it.
  std::string ToString() const;

 private:
  unsigned bits_ = 0;
};

}  // namespace cairn::sim
