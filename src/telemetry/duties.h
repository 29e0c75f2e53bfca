// The table of a node's background duties (docs/adr/0072).
//
// A component keeps a DutyItem for each piece of its work, such as the retention of one partition,
// and reports when that work is due and how each attempt ends. The table decides what is a problem:
// work that keeps failing, or is overdue. It lists only unfinished items, so idle ones cost
// nothing.
//
// Both classes are thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "env/clock.h"

namespace cairn::telemetry {

// Each has a row with its name and limits in duties.cc.
enum class Duty : uint8_t {
  kRetention,
  kLocalRetention,
  kReplicaRemoval,
  kCompaction,
  kCheckpoints,
  kSnapshots,
  kRepair,
  kScrubbing,
  kArchiving,
  kArchiveRetention,
  kStateSnapshots,
  kCoordination,
  kGroupExpiry,
  kTransactionMarkers,
  kDeadLetters,
  kSecurityReload,
  kTokenKeys,
  kAuditLog,
  kNodeState,
};
inline constexpr size_t kDutyCount = static_cast<size_t>(Duty::kNodeState) + 1;

// The value of the metric's label.
std::string_view NameOf(Duty duty);

// Whether a line of `cluster why` is about a duty.
bool IsDutyProblem(std::string_view why);

// The state of one duty. Ages are absent if there was no such event.
struct DutyRow {
  Duty duty = {};
  std::optional<int64_t> success_age_ms = {};
  std::optional<int64_t> error_age_ms = {};
  std::optional<int64_t> pending_age_ms = {};  // of the oldest unfinished work
  std::optional<int64_t> problem_age_ms = {};  // of the work that `problem` names
  std::string problem = {};                    // one line for operators; "": none
};

class DutyItem;

class DutyTable {
 public:
  // `clock` outlives all reports.
  explicit DutyTable(const env::Clock& clock) : clock_(clock) {}

  // In the order of Duty. Visits each unfinished item.
  std::vector<DutyRow> Rows() const;
  // For work that has needed no item.
  void NoteSuccess(Duty duty);

 private:
  friend class DutyItem;

  static constexpr int64_t kNever = INT64_MIN;

  struct Unfinished {
    std::string_view subject;  // of its item
    int64_t due_ms = 0;
    absl::Status error = {};     // of the last attempt
    int64_t first_error_ms = 0;  // of the errors in a row
    int64_t last_error_ms = 0;
    std::optional<int64_t> fault_grace_ms = {};  // set by DutyItem::SetFault
  };
  struct Entry {
    std::atomic<int64_t> success_ms = kNever;
    int64_t error_ms = kNever;
    std::map<uint64_t, Unfinished> items;  // by their numbers
  };

  int64_t NowMs() const { return clock_.MonotonicNs() / 1'000'000; }
  Entry& EntryOf(Duty duty) { return entries_[static_cast<size_t>(duty)]; }
  DutyRow RowOf(Duty duty, int64_t now_ms) const CAIRN_REQUIRES(mutex_);

  const env::Clock& clock_;
  mutable base::Mutex mutex_;  // guards the entries, except their atomic members
  std::array<Entry, kDutyCount> entries_;
  uint64_t last_number_ CAIRN_GUARDED_BY(mutex_) = 0;
};

// One piece of a duty's work. Its owner repeats failed work until it succeeds or is cancelled.
// Destroying the item cancels it.
class DutyItem {
 public:
  // `subject` names the work for operators: "partition orders/3". With a null table, all calls do
  // nothing. The table is shared because a closed replica may outlive its node.
  DutyItem(std::shared_ptr<DutyTable> table, Duty duty, std::string subject);
  ~DutyItem() { Cancel(); }
  DutyItem(const DutyItem&) = delete;
  DutyItem& operator=(const DutyItem&) = delete;

  // The work is due. If it already was, it keeps its age.
  void MarkDue();
  // The oldest part of the work has been due for `age_ms`.
  void SetDueFor(int64_t age_ms);
  // Ends an attempt. OK finishes the work. After an error it is still due, and it is a problem once
  // the attempts have failed for the duty's tolerance.
  void Report(const absl::Status& status);
  // As Report, for an error that lasts until somebody corrects it, such as an invalid file. It is a
  // problem after `grace_ms`, without further attempts.
  void SetFault(const absl::Status& status, int64_t grace_ms = 0);
  // The work is no longer due, or is no longer this node's.
  void Cancel();

 private:
  void NoteError(const absl::Status& error, std::optional<int64_t> fault_grace_ms);
  // Lists the item if necessary. Requires the table's mutex.
  DutyTable::Unfinished& Listed(DutyTable& table) CAIRN_REQUIRES(table.mutex_);

  const std::shared_ptr<DutyTable> table_;
  const Duty duty_;
  const std::string subject_;
  std::atomic<uint64_t> number_ = 0;  // 0: not listed; changes under the table's mutex
};

}  // namespace cairn::telemetry
