#include "sim/checks/ledger.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "base/strings.h"
#include "log/records.h"
#include "sim/checks/archive_check.h"
#include "sim/checks/last_values.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr size_t kLedgerReadBytes = 1 << 20;

// Nullopt for a marker, an aborted or removed batch, and the batch of another client.
std::optional<size_t> TransactionOf(const log::Entry& batch) {
  if (batch.header.is_marker() || batch.header.hidden() || batch.header.records_left() == 0)
    return std::nullopt;
  log::RecordsReader reader(batch.body(), 0);
  log::RecordView record;
  if (!reader.Next(record).value_or(false) ||
      record.key.value_or("").find("teller") == std::string_view::npos) {
    return std::nullopt;
  }
  size_t number = SIZE_MAX;
  const std::string_view value = record.value.value_or("");
  std::from_chars(value.data(), value.data() + value.size(), number);
  return number;
}

}  // namespace

size_t Ledger::Begin() {
  transactions_.emplace_back();
  return transactions_.size() - 1;
}

void Ledger::Acknowledged(size_t transaction, const Place& place, const std::string& key,
                          Offset offset) {
  cluster_.world().Note(base::StrCat("transaction ", transaction, " writes ", key, " to ",
                                     place.first, "/", place.second, " at ", offset.value()));
  if (!writes_[place].emplace(offset, Write{transaction, key}).second) {
    cluster_.world().Find(base::StrCat(key, " was acknowledged at the offset of another record"));
  }
}

void Ledger::Decided(size_t transaction, bool committed, const std::string& who) {
  Transaction& state = transactions_.at(transaction);
  if (state.committed == committed) return;
  const std::string what = base::StrCat("transaction ", transaction, " is ",
                                        committed ? "committed" : "aborted", " for ", who);
  if (state.committed)
    return cluster_.world().Find(base::StrCat(what, ", but not for ", state.witness));
  if (committed && !state.asked_to_commit)
    return cluster_.world().Find(what + ", but its producer has not committed it");
  cluster_.world().Note(what);
  state.committed = committed;
  state.witness = who;
}

void Ledger::Compare(const std::string& who, const Place& place, Offset from, Offset end,
                     std::span<const log::Entry> batches) {
  const std::map<Offset, Write>& writes = writes_[place];
  const auto at = [&](Offset offset) {
    return base::StrCat(who, " at ", place.first, "/", place.second, " offset ", offset.value());
  };
  std::set<Offset> seen;
  for (const log::Entry& batch : batches) {
    const auto transaction = TransactionOf(batch);
    if (!transaction) continue;
    const Offset offset = batch.header.base_offset;
    if (transactions_.at(*transaction).committed != true) Decided(*transaction, true, at(offset));
    const auto write = writes.find(offset);
    if (write == writes.end() || write->second.transaction != *transaction) {
      return cluster_.world().Find(base::StrCat(
          at(offset), " reads a second copy of a record of transaction ", *transaction));
    }
    cluster_.world().coverage.Judged("committed-record");
    seen.insert(offset);
  }
  // Compaction may remove a record if a later one with its key may be committed.
  std::set<std::string_view> replaced;
  for (auto write = writes.rbegin(); write != writes.rend() && write->first >= from; ++write) {
    const auto& [offset, what] = *write;
    const Transaction& state = transactions_[what.transaction];
    if (state.committed == false) continue;
    if (offset < end && !seen.contains(offset) && !replaced.contains(what.key))
      Decided(what.transaction, false, at(offset));
    if (state.asked_to_commit) replaced.insert(what.key);
  }
}

std::string Ledger::CompareReplica(const std::string& machine,
                                   const broker::HostedReplica& hosted) {
  const Place place(hosted.spec.topic.name, hosted.spec.partition.value());
  const std::string name = base::StrCat(machine, ", ", place.first, "/", place.second);
  const broker::LogEnds ends = hosted.partition->ends();
  const Offset start = hosted.partition->log_start();
  std::vector<log::Entry> batches;
  for (Offset next = start; next < ends.last_stable;) {
    const auto read = hosted.partition->ReadNow(next, kLedgerReadBytes, broker::ReadSource::kDisk,
                                                broker::Isolation::kCommitted);
    if (!read.ok()) return base::StrCat(name, ": ", read.status().ToString());
    if (read->entries.empty()) break;
    batches.insert(batches.end(), read->entries.begin(), read->entries.end());
    next = batches.back().header.end_offset();
  }
  Compare(machine, place, start, ends.last_stable, batches);
  if (ends.last_stable == ends.high_watermark) return "";
  return base::StrCat(name, " has an open transaction at offset ", ends.last_stable.value());
}

std::string Ledger::CompareReplicas() {
  std::string unfinished;
  for (const size_t number : cluster_.InService()) {
    Machine& machine = cluster_.machine(number);
    if (!machine.up() || !cluster_.Belongs(machine)) continue;
    const Machine::Calm calm(machine);
    for (const auto& hosted : machine.node().host().All()) {
      const std::string& topic = hosted->spec.topic.name;
      if (hosted->partition == nullptr || (topic != kKeptTopic && topic != kTableTopic)) continue;
      if (std::string why = CompareReplica(machine.name(), *hosted); !why.empty())
        unfinished = std::move(why);
    }
  }
  return unfinished;
}

void Ledger::CompareArchive() {
  for (const auto& [place, writes] : writes_) {
    // Consumers also compare partitions without transactions, whose archive retention may trim.
    if (writes.empty()) continue;
    std::vector<log::Entry> batches;
    const absl::Status read =
        ReadArchived(cluster_, place.first, place.second,
                     [&](const log::Entry& batch, Offset /*from*/) { batches.push_back(batch); });
    if (!read.ok()) return cluster_.world().Find(read.ToString());
    const auto view = cluster_.Metadata();
    const GroupId group =
        view->metadata.FindTopic(place.first)->group(static_cast<size_t>(place.second));
    cluster_.world().coverage.Judged("archived-transactions");
    Compare("the archive", place, cluster_.history().MayBeginAt(group), Offset(UINT64_MAX),
            batches);
  }
}

uint64_t Ledger::Count(bool committed) const {
  return static_cast<uint64_t>(
      std::ranges::count(transactions_, std::optional(committed), &Transaction::committed));
}

}  // namespace cairn::sim
