#include "telemetry/duties.h"

#include <algorithm>
#include <utility>

#include "base/json_bytes.h"
#include "base/strings.h"

namespace cairn::telemetry {
namespace {

// Other releases recognize a problem by this prefix.
constexpr std::string_view kDutyProblem = "background duty ";

constexpr int64_t kDutySecondMs = 1'000;
constexpr int64_t kDutyMinuteMs = 60 * kDutySecondMs;

// The problems of all duties of a node travel in one message.
constexpr size_t kMaxDutySubjectBytes = 300;
constexpr size_t kMaxDutyErrorBytes = 500;

struct DutySpec {
  Duty duty;
  std::string_view name;
  // Errors in a row become a problem when the first and the last are this far apart. Work that
  // depends on other nodes or services must outlast an election or a brief outage.
  int64_t tolerance_ms;
  // Work is overdue after this time, which a healthy node under full load does not reach.
  int64_t deadline_ms;
};

constexpr std::array<DutySpec, kDutyCount> kDutySpecs = {{
    {Duty::kRetention, "retention", 3 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kLocalRetention, "local_retention", kDutyMinuteMs, 30 * kDutyMinuteMs},
    {Duty::kReplicaRemoval, "replica_removal", 3 * kDutySecondMs, 30 * kDutyMinuteMs},
    {Duty::kCompaction, "compaction", 30 * kDutySecondMs, 60 * kDutyMinuteMs},
    {Duty::kCheckpoints, "checkpoints", 3 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kSnapshots, "snapshots", 10 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kRepair, "repair", kDutyMinuteMs, 60 * kDutyMinuteMs},
    {Duty::kScrubbing, "scrubbing", kDutyMinuteMs, 60 * kDutyMinuteMs},
    {Duty::kArchiving, "archiving", 30 * kDutySecondMs, 60 * kDutyMinuteMs},
    {Duty::kArchiveRetention, "archive_retention", 30 * kDutySecondMs, 60 * kDutyMinuteMs},
    {Duty::kStateSnapshots, "state_snapshots", kDutyMinuteMs, 30 * kDutyMinuteMs},
    {Duty::kCoordination, "coordination", 30 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kGroupExpiry, "group_expiry", kDutyMinuteMs, 30 * kDutyMinuteMs},
    {Duty::kTransactionMarkers, "transaction_markers", 30 * kDutySecondMs, 5 * kDutyMinuteMs},
    {Duty::kDeadLetters, "dead_letters", 5 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kSecurityReload, "security_reload", 5 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kTokenKeys, "token_keys", 30 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kAuditLog, "audit_log", 5 * kDutySecondMs, 10 * kDutyMinuteMs},
    {Duty::kNodeState, "node_state", 10 * kDutySecondMs, 10 * kDutyMinuteMs},
}};

constexpr bool AreDutiesInOrder() {
  for (size_t i = 0; i < kDutySpecs.size(); ++i) {
    if (static_cast<size_t>(kDutySpecs[i].duty) != i) return false;
  }
  return true;
}
static_assert(AreDutiesInOrder());

// Names and errors may hold users' text, which must not begin another line.
std::string InOneLine(std::string_view text, size_t max_bytes) {
  std::string line(base::CutText(text, max_bytes));
  std::ranges::replace(line, '\n', ' ');
  if (line.size() < text.size()) line += "...";
  return line;
}

}  // namespace

// Nodes of 0.6 report some of the duties with other messages.
bool IsDutyProblem(std::string_view why) {
  if (why.starts_with("queue ")) return why.contains(" cannot write dead letters to ");
  return why.starts_with(kDutyProblem) || why.starts_with("its archive: ") ||
         why.starts_with("its log compaction is ") ||
         why.starts_with("its disk has too little space for compaction");
}

std::string_view NameOf(Duty duty) { return kDutySpecs[static_cast<size_t>(duty)].name; }

std::vector<DutyRow> DutyTable::Rows() const {
  std::vector<DutyRow> rows;
  rows.reserve(kDutyCount);
  const base::MutexLock lock(mutex_);
  const int64_t now_ms = NowMs();
  for (const DutySpec& spec : kDutySpecs) rows.push_back(RowOf(spec.duty, now_ms));
  return rows;
}

DutyRow DutyTable::RowOf(Duty duty, int64_t now_ms) const {
  const DutySpec& spec = kDutySpecs[static_cast<size_t>(duty)];
  const Entry& entry = entries_[static_cast<size_t>(duty)];
  DutyRow row{.duty = duty};
  if (const int64_t success_ms = entry.success_ms; success_ms != kNever) {
    row.success_age_ms = std::max<int64_t>(0, now_ms - success_ms);
  }
  if (entry.error_ms != kNever) row.error_age_ms = now_ms - entry.error_ms;

  // An error explains more than a delay, so the oldest failing item is named first.
  const auto rank = [](const Unfinished& item) { return std::pair(item.error.ok(), item.due_ms); };
  const Unfinished* named = nullptr;
  size_t problems = 0;
  for (const auto& [number, item] : entry.items) {
    const int64_t age_ms = now_ms - item.due_ms;
    row.pending_age_ms = std::max(row.pending_age_ms.value_or(0), age_ms);

    const bool has_lasted = item.fault_grace_ms
                                ? now_ms - item.first_error_ms >= *item.fault_grace_ms
                                : item.last_error_ms - item.first_error_ms >= spec.tolerance_ms;
    const bool keeps_failing = !item.error.ok() && has_lasted;
    if (!keeps_failing && age_ms < spec.deadline_ms) continue;
    ++problems;
    if (named == nullptr || rank(item) < rank(*named)) named = &item;
  }
  if (named == nullptr) return row;

  const bool is_failing = !named->error.ok();
  const int64_t age_ms = now_ms - (is_failing ? named->first_error_ms : named->due_ms);
  row.problem_age_ms = age_ms;
  row.problem =
      base::StrCat(kDutyProblem, "\"", spec.name, "\" ",
                   is_failing ? "has been failing for " : "has been waiting for ",
                   age_ms / kDutySecondMs, " s: ", InOneLine(named->subject, kMaxDutySubjectBytes));
  if (problems > 1) row.problem += base::StrCat(" and ", problems - 1, " more");
  if (is_failing) {
    row.problem += ": " + InOneLine(base::StdView(named->error.message()), kMaxDutyErrorBytes);
  }
  return row;
}

void DutyTable::NoteSuccess(Duty duty) {
  EntryOf(duty).success_ms.store(NowMs(), std::memory_order_relaxed);
}

DutyItem::DutyItem(std::shared_ptr<DutyTable> table, Duty duty, std::string subject)
    : table_(std::move(table)), duty_(duty), subject_(std::move(subject)) {}

DutyTable::Unfinished& DutyItem::Listed(DutyTable& table) {
  auto& items = table.EntryOf(duty_).items;
  if (number_ == 0) {
    number_ = ++table.last_number_;
    items.emplace(number_.load(),
                  DutyTable::Unfinished{.subject = subject_, .due_ms = table.NowMs()});
  }
  return items.at(number_);
}

void DutyItem::MarkDue() {
  if (table_ == nullptr || number_ != 0) return;
  DutyTable& table = *table_;
  const base::MutexLock lock(table.mutex_);
  Listed(table);
}

void DutyItem::SetDueFor(int64_t age_ms) {
  if (table_ == nullptr) return;
  DutyTable& table = *table_;
  const base::MutexLock lock(table.mutex_);
  Listed(table).due_ms = table.NowMs() - age_ms;
}

void DutyItem::Report(const absl::Status& status) {
  if (table_ == nullptr) return;
  if (!status.ok()) return NoteError(status, std::nullopt);
  table_->NoteSuccess(duty_);
  Cancel();
}

void DutyItem::SetFault(const absl::Status& status, int64_t grace_ms) {
  if (status.ok() || table_ == nullptr) return Report(status);
  NoteError(status, grace_ms);
}

void DutyItem::NoteError(const absl::Status& error, std::optional<int64_t> fault_grace_ms) {
  DutyTable& table = *table_;
  const base::MutexLock lock(table.mutex_);
  const int64_t now_ms = table.NowMs();
  table.EntryOf(duty_).error_ms = now_ms;

  DutyTable::Unfinished& item = Listed(table);
  if (item.error.ok()) item.first_error_ms = now_ms;
  item.last_error_ms = now_ms;
  item.error = error;
  item.fault_grace_ms = fault_grace_ms;
}

void DutyItem::Cancel() {
  if (number_ == 0) return;
  DutyTable& table = *table_;
  const base::MutexLock lock(table.mutex_);
  table.EntryOf(duty_).items.erase(number_.exchange(0));
}

}  // namespace cairn::telemetry
