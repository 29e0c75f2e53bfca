#include "sim/checks/last_values.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "log/record_time.h"
#include "log/records.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr int kTableKeys = 50;
constexpr int kTableWriters = 2;
constexpr size_t kTableReadBytes = 32 << 10;

std::string TextOf(const LastValues::Value& value) {
  return base::StrCat(value.text ? "\"" + value.text->substr(0, 12) + "\"" : std::string("deleted"),
                      " of offset ", value.offset.value());
}

// Writes one key after the other, and retries each write until it is acknowledged.
class TableWriter final : public Client {
 public:
  TableWriter(SimCluster& cluster, Workload& workload, std::string name, int number,
              std::shared_ptr<LastValues> values)
      : Client(cluster, workload, std::move(name)), number_(number), values_(std::move(values)) {}

  void Act() override {
    if (producer_id_ < 0) {
      return AllocateProducerId([this](std::optional<int64_t> id) {
        producer_id_ = id.value_or(-1);
        Again(10, 200);
      });
    }
    if (!batch_) Choose();
    const auto access = FindPartition(std::string(kTableTopic), partition_, false);
    if (!access) return Again(100, 500);
    Client::Produce(*access, *batch_, std::nullopt,
                    [this](const absl::StatusOr<broker::ProduceResult>& result) {
                      if (!result.ok()) return Again(20, 300);
                      sequences_[partition_] += static_cast<int32_t>(batch_->record_count);
                      for (size_t i = 0; i < keys_.size(); ++i) {
                        values_->Written(
                            partition_, keys_[i].first,
                            {.offset = result->base_offset + i, .text = keys_[i].second});
                      }
                      batch_.reset();
                      Again(1, 30);
                    });
  }

 private:
  void Choose() {
    partition_ = static_cast<int32_t>(world_.dice.Below(kTablePartitions));
    keys_.clear();
    log::BatchBuilder builder;
    const uint64_t records = 1 + world_.dice.Below(4);
    for (uint64_t i = 0; i < records; ++i) {
      // Some keys are written so seldom that their deletions are dropped.
      int rank = 0;
      while (rank + 1 < kTableKeys / kTableWriters && world_.Chance(780)) ++rank;
      const std::string key = base::StrCat("k", rank * kTableWriters + number_);
      std::optional<std::string> value;
      if (!world_.Chance(250)) {
        value = base::StrCat(name_, "-", next_value_++, "-",
                             std::string(world_.dice.Below(world_.Chance(100) ? 9'000 : 200), 'v'));
      }
      values_->Writes(partition_, key);
      builder.Add(key, value, world_.clock.WallMs());
      keys_.emplace_back(key, value);
    }
    batch_ = builder.Take();
    batch_->producer_id = producer_id_;
    batch_->producer_epoch = 0;
    batch_->base_sequence = sequences_[partition_];
  }

  const int number_;
  const std::shared_ptr<LastValues> values_;  // shared by the clients
  int64_t producer_id_ = -1;
  std::map<int32_t, int32_t> sequences_;
  int32_t partition_ = 0;
  std::optional<log::Batch> batch_;
  std::vector<std::pair<std::string, std::optional<std::string>>> keys_;
  uint64_t next_value_ = 1;
};

// Builds the table of a partition from its beginning, again and again.
class TableReader final : public Client {
 public:
  TableReader(SimCluster& cluster, Workload& workload, std::string name,
              std::shared_ptr<LastValues> values)
      : Client(cluster, workload, std::move(name)), values_(std::move(values)) {}

  void Act() override {
    if (access_) return GoOn();
    const auto partition = static_cast<int32_t>(world_.dice.Below(kTablePartitions));
    const auto access = FindPartition(std::string(kTableTopic), partition, world_.Chance(500));
    if (!access) return Again(100, 500);
    known_ = values_->Of(partition);
    Barrier(*access, [this, access = *access](const absl::Status& status) {
      if (!status.ok() || !IsValid(access)) return Again(20, 200);
      access_ = access;
      at_ = access.partition->log_start();
      began_ms_ = world_.now_ms();
      seen_.clear();
      GoOn();
    });
  }

 private:
  void GoOn() {
    if (!IsValid(*access_) || world_.now_ms() - began_ms_ >= kLongestTableReadMs) return Restart();
    if (waits_ != nullptr && *waits_) return Again(1, 20);
    Machine& machine = cluster_.machine(access_->machine);
    const Machine::Calm calm(machine);
    while (at_ < access_->partition->high_watermark()) {
      const auto fetched =
          access_->partition->ReadNow(at_, kTableReadBytes, broker::ReadSource::kDisk);
      workload_.CountRead();
      if (!fetched.ok()) {
        if (absl::IsDataLoss(fetched.status()) && !IsAnyRotten()) {
          world_.Find(base::StrCat(machine.name(), ", table ", access_->number, " at ", at_.value(),
                                   ": ", fetched.status().ToString()));
        }
        return Restart();
      }
      if (fetched->entries.empty()) {  // the leader is asked
        at_ = std::max(at_, fetched->from);
        waits_ = std::make_shared<bool>(true);
        access_->partition->AwaitRecords(at_,
                                         [waits = waits_](const absl::Status&) { *waits = false; });
        return Again(1, 20);
      }
      for (const log::Entry& batch : fetched->entries) {
        values_->Apply(batch, at_, seen_);
        at_ = batch.header.end_offset();
      }
      if (world_.Chance(300)) return Again(1, 100);
    }
    // Compaction may remove a value before the reader reaches it, because a later value exists. So
    // only a reader that has reached the end has a whole table.
    Barrier(*access_, [this](const absl::Status& status) {
      if (!status.ok() || !IsValid(*access_)) return Restart();
      if (at_ < access_->partition->high_watermark()) return GoOn();
      values_->CountReader();
      values_->Compare(
          base::StrCat(cluster_.machine(access_->machine).name(), ", table ", access_->number),
          access_->number, known_, seen_);
      Restart();
    });
  }

  // The records may come from the disk of any leader.
  bool IsAnyRotten() const {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.machine(i).rotten()) return true;
    }
    return false;
  }

  void Restart() {
    access_.reset();
    waits_.reset();
    Again(20, 400);
  }

  const std::shared_ptr<LastValues> values_;  // shared by the clients
  std::optional<Access> access_;
  LastValues::Table known_;
  LastValues::Table seen_;
  Offset at_;
  int64_t began_ms_ = 0;
  std::shared_ptr<bool> waits_;  // for records of another node; shared with the callback
};

}  // namespace

broker::TopicSettingsChange TableSettings() {
  broker::TopicSettingsChange table;
  table.cleanup_policy = broker::kCleanupCompact;
  table.segment_bytes = broker::kMinTopicSegmentBytes;
  table.segment_ms = 2'000;
  table.kept = {{"delete.retention.ms", base::StrCat(kTableDeleteMs)},
                {"min.cleanable.dirty.ratio", "0.1"}};
  return table;
}

void LastValues::Written(int32_t partition, const std::string& key, Value value) {
  if (observer_) observer_(partition, key, value);
  open_.erase({partition, key});
  if (!value.text) deleted_at_[{partition, key}] = value.offset;
  Value& known = tables_[partition][key];
  if (value.offset >= known.offset) known = std::move(value);
}

LastValues::Table LastValues::Of(int32_t partition) const {
  const auto table = tables_.find(partition);
  if (table == tables_.end()) return {};
  Table known = table->second;
  std::erase_if(known, [&](const auto& one) { return open_.contains({partition, one.first}); });
  return known;
}

void LastValues::Apply(const log::Entry& batch, Offset from, Table& seen) {
  std::string scratch;
  const auto section = log::UncompressedRecords(batch, scratch);
  if (!section.ok()) return world_.Find("a batch of the table: " + section.status().ToString());
  log::RecordsReader reader(*section, batch.header.base_timestamp_ms);
  log::RecordView record;
  while (true) {
    const auto more = reader.Next(record);
    if (!more.ok()) return world_.Find("a batch of the table: " + more.status().ToString());
    if (!*more) return;
    const Offset offset = batch.header.base_offset + reader.offset_delta();
    if (offset < from || !record.key) continue;
    seen[std::string(*record.key)] = {
        .offset = offset,
        .text = record.value ? std::optional(std::string(*record.value)) : std::nullopt};
  }
}

void LastValues::Compare(const std::string& who, int32_t partition, const Table& known,
                         const Table& seen) {
  for (const auto& [key, value] : known) {
    if (open_.contains({partition, key}) || value.offset < deleted_before_[partition]) continue;
    world_.coverage.Judged("last-value");
    const auto found = seen.find(key);
    if (found == seen.end()) {
      // The key's deletion is gone, too. It may have come after the reader began.
      const auto deleted = deleted_at_.find({partition, key});
      if (deleted != deleted_at_.end() && deleted->second >= value.offset) continue;
      return world_.Find(
          base::StrCat(who, ": ", key, " is missing, and should be ", TextOf(value)));
    }
    // A later write may not have been acknowledged yet.
    if (found->second.offset > value.offset) continue;
    if (found->second.offset < value.offset || found->second.text != value.text) {
      return world_.Find(base::StrCat(who, ": ", key, " is ", TextOf(found->second),
                                      ", and should be ", TextOf(value)));
    }
  }
}

std::string LastValues::CompareReplicas(SimCluster& cluster) {
  const auto view = cluster.Metadata();
  const cluster::Topic* const topic =
      view == nullptr ? nullptr : view->metadata.FindTopic(std::string(kTableTopic));
  if (topic == nullptr) return "the table is not known";
  std::string unread;
  for (const size_t number : cluster.InService()) {
    Machine& machine = cluster.machine(number);
    if (!machine.works()) continue;
    const Machine::Calm calm(machine);
    for (int32_t partition = 0; partition < kTablePartitions; ++partition) {
      const auto hosted = machine.node().host().Find(topic->group(static_cast<size_t>(partition)));
      if (hosted == nullptr || hosted->partition == nullptr || hosted->replica->closed()) continue;
      const auto log = hosted->replica->log();
      const Offset end = hosted->partition->high_watermark();
      const auto seen = ReadTable(*log, end);
      if (!seen.ok()) {
        unread = machine.name() + ": " + seen.status().ToString();
        continue;
      }
      Table known = Of(partition);
      std::erase_if(known, [end](const auto& one) { return one.second.offset >= end; });
      Compare(base::StrCat(machine.name(), "'s replica of table ", partition), partition, known,
              *seen);
    }
  }
  return unread;
}

absl::StatusOr<LastValues::Table> LastValues::ReadTable(const log::Log& log, Offset end) {
  Table seen;
  for (Offset at = log.start_offset(); at < end;) {
    CAIRN_ASSIGN_OR_RETURN(const auto batches, log.Read(at, end, kTableReadBytes));
    if (batches.empty()) break;
    for (const log::Entry& batch : batches) {
      Apply(batch, at, seen);
      at = batch.header.end_offset();
    }
  }
  return seen;
}

std::shared_ptr<Client> NewTableWriter(SimCluster& cluster, Workload& workload, std::string name,
                                       int number, std::shared_ptr<LastValues> values) {
  return std::make_shared<TableWriter>(cluster, workload, std::move(name), number,
                                       std::move(values));
}
std::shared_ptr<Client> NewTableReader(SimCluster& cluster, Workload& workload, std::string name,
                                       std::shared_ptr<LastValues> values) {
  return std::make_shared<TableReader>(cluster, workload, std::move(name), std::move(values));
}

}  // namespace cairn::sim
