// Kafka consumers, which find their position with ListOffsets and read with Fetch.
#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "env/host_port.h"
#include "sim/checks/last_values.h"
#include "sim/checks/ledger.h"
#include "sim/clients/kafka_batches.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

// The special timestamps of ListOffsets.
constexpr int64_t kLatestOffset = -1;
constexpr int64_t kEarliestOffset = -2;
constexpr int16_t kFetchWithRack = 12;

class KafkaReader : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;
  void SetRack(std::string rack) { rack_ = std::move(rack); }

 protected:
  // Sets the position, and calls Act.
  void ListOffsets(int64_t timestamp) {
    kafka::ListOffsetsRequest request;
    request.topics.push_back({.name = target().topic,
                              .partitions = {{.partition = target().partition,
                                              .current_epoch = leader_epoch(),
                                              .timestamp = timestamp}}});
    Send<kafka::ListOffsetsResponse>(
        request, [this, timestamp](const kafka::ListOffsetsResponse* response) {
          const auto* const partition = OnlyPartition(response);
          if (partition == nullptr) return RouteFailed();
          if (partition->error != 0) {
            ExpectRetriable("ListOffsets", partition->error);
            return RouteFailed();
          }
          if (partition->offset < 0) return Fail("ListOffsets returned no offset and no error");
          position_ = Offset(static_cast<uint64_t>(partition->offset));
          if (timestamp == kEarliestOffset && IsKept() &&
              *position_ > cluster_.history().MayBeginAt(target().group)) {
            Fail(base::StrCat("begins at offset ", partition->offset, ", but nothing was removed"));
          }
          ActIn(0, 5);
        });
  }

  // Reads at the position, passes the result to OnBatch and OnFetched, and calls Act.
  void Fetch(int32_t max_wait_ms, int32_t max_bytes) {
    kafka::FetchRequest request{.max_wait_ms = max_wait_ms, .min_bytes = 1};
    request.topics.push_back({.name = target().topic,
                              .topic_id = target().topic_id,
                              .partitions = {{.partition = target().partition,
                                              .current_epoch = leader_epoch(),
                                              .offset = static_cast<int64_t>(position_->value()),
                                              .max_bytes = max_bytes}}});
    request.rack_id = rack_;
    request.isolation = isolation_;
    const int16_t version = rack_.empty() ? AnyVersion(kafka::ApiKey::kFetch) : kFetchWithRack;
    Send<kafka::FetchResponse>(request, version, [this](const kafka::FetchResponse* response) {
      const auto* const partition = OnlyPartition(response);
      if (partition == nullptr) return RouteFailed();
      if (partition->error == static_cast<int16_t>(kafka::ErrorCode::kOffsetOutOfRange)) {
        return OnOutOfRange();
      }
      if (partition->error != 0) {
        ExpectRetriable("Fetch", partition->error);
        return RouteFailed();
      }
      if (partition->read_replica >= 0) return ReadAt(NodeId(partition->read_replica));
      TakeBatches(*partition);
    });
  }

  // The batch ends after the position.
  virtual void OnBatch(const log::Entry& batch) = 0;
  // Ends in ActIn. A gateway may not know the high watermark.
  virtual void OnFetched(std::optional<Offset> high_watermark, bool progressed) = 0;

  std::optional<Offset> position_;
  int8_t isolation_ = 0;  // 1: read_committed

 private:
  bool IsKept() const { return target().topic == kKeptTopic || target().topic == kTableTopic; }

  void ReadAt(NodeId follower) {
    const auto number = cluster_.MachineOf(follower);
    if (!number) return RouteFailed();
    const Machine& machine = cluster_.machine(*number);
    if (machine.rack() != rack_) return Fail("a leader names a replica in another rack");
    ++counts().redirected;
    world_.coverage.Reached("read-in-rack");
    GoTo(machine.host(), env::ParseHostPort(machine.address())->port);
  }

  // Null if the connection broke.
  template <typename Response>
  const typename Response::Partition* OnlyPartition(const Response* response) {
    if (response == nullptr) return nullptr;
    if (response->topics.size() == 1 && response->topics[0].partitions.size() == 1) {
      return &response->topics[0].partitions[0];
    }
    Fail("a response does not describe the partition once");
    return nullptr;
  }

  // Real consumers reset their position after this error, and so skip or repeat records.
  void OnOutOfRange() {
    if (IsKept() && *position_ >= cluster_.history().MayBeginAt(target().group)) {
      Fail(base::StrCat("offset ", position_->value(), " is reported as out of range"));
    }
    position_.reset();
    ActIn(5, 100);
  }

  void TakeBatches(const kafka::FetchResponse::Partition& partition) {
    const auto batches = DecodeKafkaBatches(partition.records ? partition.records->received : "");
    if (!batches.ok()) return Fail(batches.status().ToString());
    std::optional<Offset> high_watermark;
    if (partition.high_watermark >= 0) {
      high_watermark = Offset(static_cast<uint64_t>(partition.high_watermark));
    }
    for (const log::Entry& batch : *batches) {
      const Offset end = batch.header.end_offset();
      if (end <= *position_ || end > high_watermark.value_or(Offset())) {
        return Fail(base::StrCat("a fetch at offset ", position_->value(),
                                 " returned a batch up to ", end.value(), " with high watermark ",
                                 partition.high_watermark));
      }
      OnBatch(batch);
      NoteLeaderEpoch(batch.header.term.value());
      position_ = end;
      ++counts().fetched;
    }
    OnFetched(high_watermark, !batches->empty());
  }

  std::string rack_;  // empty: the client names none
};

class KafkaConsumer final : public KafkaReader {
 public:
  using KafkaReader::KafkaReader;

  void Act() override {
    const auto view = cluster_.Metadata();
    if (view == nullptr || view->metadata.topics.empty()) return ActIn(100, 500);
    const bool deleted = view->metadata.FindTopic(target().topic) == nullptr;
    if (deleted || (!workload_.stopped() && world_.Chance(10))) {
      if (!ChooseTarget(view->metadata)) return ActIn(10, 100);
    }
    if (!routed()) return Route();
    if (!position_) return ListOffsets(world_.Chance(500) ? kEarliestOffset : kLatestOffset);
    floor_ = cluster_.history().Floor(target().group);
    const auto max_bytes = static_cast<int32_t>(world_.Between(1, 32 << 10));
    Fetch(static_cast<int32_t>(world_.Between(0, 1'000)), max_bytes);
  }

  std::string Unfinished() const override {
    if (served_after_stop_) return "";
    return base::StrCat(name_, " cannot fetch ", target().topic, "/", target().partition,
                        " (group ", target().group.value(), ") from offset ",
                        position_.value_or(Offset()).value(), " to ", floor_.value(), ": ",
                        last_error());
  }

 private:
  bool ChooseTarget(const cluster::Metadata& metadata) {
    const auto index = static_cast<ptrdiff_t>(world_.dice.Below(metadata.topics.size()));
    const cluster::Topic& topic = std::next(metadata.topics.begin(), index)->second;
    if (HasOwnClients(topic.name)) return false;
    SetTarget(topic, topic.partitions.size());
    position_.reset();
    return true;
  }

  void OnBatch(const log::Entry& batch) override {
    const log::EntryHeader& header = batch.header;
    world_.coverage.Judged("kafka-fetch-order");
    if (header.base_offset > *position_) {
      return Fail(base::StrCat("a fetch at offset ", position_->value(), " skipped to offset ",
                               header.base_offset.value()));
    }
    cluster_.history().ReadBatch(target().group, header.base_offset, header.end_offset(),
                                 header.is_marker() ? "" : batch.body());
  }

  void OnFetched(std::optional<Offset> /*high_watermark*/, bool progressed) override {
    if (workload_.stopped() && (progressed || *position_ >= floor_)) served_after_stop_ = true;
    ActIn(5, 150);
  }

  Offset floor_;  // acknowledged before the last fetch was sent
  bool served_after_stop_ = false;
};

class KafkaTableReader final : public KafkaReader {
 public:
  using KafkaReader::KafkaReader;

  void Act() override {
    if (!began_ms_ || world_.now_ms() - *began_ms_ >= kLongestTableReadMs) {
      if (!SetTarget(kTableTopic, kTablePartitions)) return ActIn(100, 500);
      began_ms_ = world_.now_ms();
      known_ = workload_.last_values().Of(target().partition);
      end_ = Offset();
      for (const auto& [key, value] : known_) end_ = std::max(end_, value.offset + 1);
      position_.reset();
      seen_.clear();
    }
    if (!routed()) return Route();
    if (!position_) return ListOffsets(kEarliestOffset);
    Fetch(100, 32 << 10);
  }

 private:
  void OnBatch(const log::Entry& batch) override {
    workload_.last_values().Apply(batch, *position_, seen_);
  }

  // Compaction may remove a value because a later one exists, so the table is complete only at the
  // highest end that any node has reported.
  void OnFetched(std::optional<Offset> high_watermark, bool /*progressed*/) override {
    end_ = std::max(end_, high_watermark.value_or(Offset()));
    if (*position_ < end_ || world_.now_ms() - *began_ms_ >= kLongestTableReadMs) {
      return ActIn(0, 30);
    }
    workload_.last_values().Compare(base::StrCat(name_, ", table ", target().partition),
                                    target().partition, known_, seen_);
    ++counts().tables;
    began_ms_.reset();
    ActIn(200, 2'000);
  }

  std::optional<int64_t> began_ms_;
  LastValues::Table known_;  // when the read began
  LastValues::Table seen_;
  Offset end_;
};

class KafkaLedgerReader final : public KafkaReader {
 public:
  using KafkaReader::KafkaReader;

  void Act() override {
    if (target().topic.empty() || world_.Chance(20)) {
      if (!SetTarget(world_.Chance(600) ? kKeptTopic : kTableTopic, kTablePartitions))
        return ActIn(100, 500);
      position_.reset();
    }
    if (!routed()) return Route();
    if (!position_) return ListOffsets(kEarliestOffset);
    isolation_ = 1;
    from_ = *position_;
    Fetch(500, static_cast<int32_t>(world_.Between(1, 16 << 10)));
  }

 private:
  void OnBatch(const log::Entry& batch) override { batches_.push_back(batch); }
  void OnFetched(std::optional<Offset> /*high_watermark*/, bool /*progressed*/) override {
    workload_.ledger().Compare(name_, {target().topic, target().partition}, from_, *position_,
                               std::exchange(batches_, {}));
    ActIn(5, 300);
  }

  Offset from_;
  std::vector<log::Entry> batches_;
};

}  // namespace

std::shared_ptr<Client> NewKafkaConsumer(SimCluster& cluster, Workload& workload, std::string name,
                                         KafkaRoute route) {
  return std::make_shared<KafkaConsumer>(cluster, workload, std::move(name), route);
}
std::shared_ptr<Client> NewKafkaRackConsumer(SimCluster& cluster, Workload& workload,
                                             std::string name, std::string rack) {
  auto consumer =
      std::make_shared<KafkaConsumer>(cluster, workload, std::move(name), KafkaRoute::kDirect);
  consumer->SetRack(std::move(rack));
  return consumer;
}
std::shared_ptr<Client> NewKafkaTableReader(SimCluster& cluster, Workload& workload,
                                            std::string name, KafkaRoute route) {
  return std::make_shared<KafkaTableReader>(cluster, workload, std::move(name), route);
}

std::shared_ptr<Client> NewKafkaLedgerReader(SimCluster& cluster, Workload& workload,
                                             std::string name, KafkaRoute route) {
  return std::make_shared<KafkaLedgerReader>(cluster, workload, std::move(name), route);
}

}  // namespace cairn::sim
