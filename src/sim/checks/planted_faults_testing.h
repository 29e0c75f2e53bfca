// Deliberate faults, which show that the simulator's checkers find faults of their kind. Only
// sim_test and cluster_sim include this file; the cairn binary has none of them.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "cluster/plan/observed.h"
#include "cluster/replicas/compaction_steps.h"
#include "cluster/replicas/replication_steps.h"
#include "kafka/message_codec.h"
#include "kafka/record_batch.h"
#include "log/records.h"
#include "log/stored_batch.h"
#include "sim/checks/last_values.h"
#include "sim/clients/kafka_batches.h"
#include "sim/world.h"

namespace cairn::sim {

// A tombstone is dropped before the other replicas have compacted the older records of its key.
class EarlyDrop final : public cluster::CompactionSteps {
 public:
  cluster::CleanAnswer::Log Receive(const cluster::CleanAnswer::Log& row,
                                    Offset clean) const override {
    cluster::CleanAnswer::Log early = row;
    early.mark = clean;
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
    if (!row.member) member.mark = Offset();
    return member;
  }
};

// An aborted record replaces the committed value of its key.
class AbortedWins final : public cluster::CompactionSteps {
 public:
  log::CleaningPlan Plan(log::CleaningPlan plan) const override {
    plan.aborted = nullptr;
    return plan;
  }
};

// A transaction marker is dropped while other replicas still need it.
class EarlyMarkerDrop final : public cluster::CompactionSteps {
 public:
  log::CleaningPlan Plan(log::CleaningPlan plan) const override {
    plan.markers_before = plan.limit;
    return plan;
  }
};

// A coordinator takes a late request of the older protocol for the next one (KAFKA-17754).
inline void AcceptAnyConnection(World& world) { world.orders_connections = false; }

template <typename Steps>
void PlantInCompaction(World& world) {
  static const Steps kSteps;
  world.compaction_steps = &kSteps;
}

// A follower counts as in sync while it lacks few entries, whatever their age and size.
class LagByEntries final : public cluster::ReplicationSteps {
 public:
  bool IsBehind(consensus::FollowerSync /*sync*/, uint64_t lag_entries) const override {
    return lag_entries > cluster::kLegacyInSyncEntries;
  }
};

// A disk takes replicas up to the mark at which it gives them away.
class NoGap final : public cluster::ReplicationSteps {
 public:
  cluster::DiskMarks Marks(const cluster::ClusterSettings& settings) const override {
    const int32_t high = settings.disk_high_percent;
    return {.high = high, .urgent = high, .spread = high};
  }
};

// A follower stores whatever the archive has at the place that its leader refers to.
class UncomparedReference final : public cluster::ReplicationSteps {
 public:
  bool Matches(const consensus::EntriesReference& /*reference*/,
               std::span<const log::Entry> /*entries*/) const override {
    return true;
  }
};

template <typename Steps>
void PlantInReplication(World& world) {
  static const Steps kSteps;
  world.replication_steps = &kSteps;
}

// A Produce request loses its producer id, so a retry is not recognized.
inline void DropProducerId(kafka::ProduceRequest& request, std::string& storage) {
  auto& records = request.topics[0].partitions[0].records;
  log::Batch batch;
  const std::string_view topic = request.topics[0].name;  // empty in a request with topic ids
  if (topic.empty() || topic == kTableTopic || kafka::DecodeBatch(records->view, batch)) return;
  batch.producer_id = log::kNoProducerId;
  storage = EncodeKafkaBatch(batch);
  records = kafka::Bytes{storage};
}

// Fetch reads the default topic a little after the requested offset.
inline void SkipRecords(kafka::FetchRequest& request, std::string& /*storage*/) {
  const std::string_view topic = request.topics[0].name;
  if (topic == broker::kDefaultTopic) request.topics[0].partitions[0].offset += 5;
}

// A tombstone in a Produce request becomes a record with an empty value.
inline void LoseTombstones(kafka::ProduceRequest& request, std::string& storage) {
  auto& records = request.topics[0].partitions[0].records;
  log::Batch batch;
  if (kafka::DecodeBatch(records->view, batch)) return;
  log::RecordsReader reader(batch.records, batch.base_timestamp_ms);
  log::BatchBuilder builder;
  for (log::RecordView record; reader.Next(record).value();) {
    builder.Add(record.key, record.value.value_or(""), record.timestamp_ms);
  }
  batch.records = builder.Take().records;
  storage = EncodeKafkaBatch(batch);
  records = kafka::Bytes{storage};
}

template <typename Request>
void RewriteRequest(std::string& frame, void (*change)(Request& request, std::string& storage)) {
  std::string_view body = std::string_view(frame).substr(kafka::kLengthBytes);
  const kafka::RequestHeader header = kafka::TakeRequestHeader(body).value();
  if (header.key != static_cast<int16_t>(Request::kApi)) return;
  Request request;
  CAIRN_CHECK(kafka::Decode(body, header.version, request).ok(), "clients send valid requests");
  std::string storage;  // what the changed request borrows
  change(request, storage);
  env::SliceBuffer encoded;
  kafka::Encode(request, header.version, encoded);
  std::string changed;
  for (const env::Slice& slice : kafka::FrameRequest(header, std::move(encoded))) {
    changed += slice.view();
  }
  frame = std::move(changed);
}

template <auto kChange>
void PlantInKafka(World& world) {
  world.kafka_proxy = [](std::string& frame) { RewriteRequest(frame, kChange); };
}

// A backup is not told that compaction has dropped tombstones.
inline void HideDroppedTombstones(World& world) {
  world.backup_proxy = [](log::StoredBatch& batch) { batch.deletions_before = 0; };
}

// A backup is not told how far it must read to get the successors of removed records.
inline void HidePartitionEnd(World& world) {
  world.backup_proxy = [](log::StoredBatch& batch) { batch.high_watermark = 0; };
}

inline void ReplyBeforeCommit(World& world) { world.awaits_share_commits = false; }

struct PlantedFault {
  std::string_view name;
  void (*plant)(World& world);
};

inline constexpr std::array kPlantedFaults = {
    PlantedFault{"early-drop", PlantInCompaction<EarlyDrop>},
    PlantedFault{"half-pass", PlantInCompaction<HalfPass>},
    PlantedFault{"old-log", PlantInCompaction<OldLog>},
    PlantedFault{"aborted-wins", PlantInCompaction<AbortedWins>},
    PlantedFault{"early-marker-drop", PlantInCompaction<EarlyMarkerDrop>},
    PlantedFault{"any-connection", AcceptAnyConnection},
    PlantedFault{"no-producer-id", PlantInKafka<DropProducerId>},
    PlantedFault{"skipped-records", PlantInKafka<SkipRecords>},
    PlantedFault{"lost-tombstones", PlantInKafka<LoseTombstones>},
    PlantedFault{"hidden-drops", HideDroppedTombstones},
    PlantedFault{"hidden-end", HidePartitionEnd},
    PlantedFault{"no-gap", PlantInReplication<NoGap>},
    PlantedFault{"lag-by-entries", PlantInReplication<LagByEntries>},
    PlantedFault{"reply-before-commit", ReplyBeforeCommit},
};

}  // namespace cairn::sim
