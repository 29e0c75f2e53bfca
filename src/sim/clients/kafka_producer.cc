// Idempotent Kafka producers. They follow the Java client: up to five requests are in flight, and
// after an error all unacknowledged batches are sent again in order, with the same sequences.
#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "log/records.h"
#include "sim/checks/last_values.h"
#include "sim/clients/kafka_batches.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr size_t kMaxInFlight = 5;
// Longer than a node waits before it forwards the batches of a client that ignores NOT_LEADER.
constexpr int64_t kStubbornMs = 12'000;
constexpr uint64_t kKafkaTableKeys = 16;

class KafkaProducer : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

  void Act() final {
    if (in_flight_ == 0 && failed_) Rewind();
    // Restart often, because a partition treats the first batch of a producer specially.
    if (window_.empty() && (!has_target_ || world_.Chance(40))) {
      producer_id_ = log::kNoProducerId;
      has_target_ = ChooseTarget();
      if (!has_target_) return ActIn(100, 500);
    }
    if (in_flight_ == 0 && !routed()) return Route();
    if (producer_id_ == log::kNoProducerId) return InitProducerId();
    if (!failed_ && routed()) SendNext();
    world_.Chance(550) ? ActIn(0, 1) : ActIn(20, 400);
  }

  std::string Unfinished() const final {
    if (window_.empty()) return "";
    return base::StrCat(name_, " has unacknowledged batches: ", last_error());
  }

 protected:
  virtual bool ChooseTarget() { return SetTarget(kKeptTopic); }
  virtual log::Batch NextBatch() { return MakeBatch(); }
  // `floor` is History::Floor from the time when the batch was first sent.
  virtual void OnStored(const log::Batch& batch, Offset base, Offset floor) {
    cluster_.history().Acknowledged(target().group, batch, base, false, floor);
  }

 private:
  struct Outstanding {
    log::Batch batch;
    Offset floor;
    bool sent = false;  // since the last Rewind
    std::optional<Offset> base = std::nullopt;
  };

  void InitProducerId() {
    Send<kafka::InitProducerIdResponse>(kafka::InitProducerIdRequest{},
                                        [this](const kafka::InitProducerIdResponse* response) {
                                          if (response == nullptr) return RouteFailed();
                                          if (response->error != 0) {
                                            ExpectRetriable("InitProducerId", response->error);
                                            return RouteFailed();
                                          }
                                          producer_id_ = response->producer_id;
                                          next_sequence_ = 0;
                                          stored_end_ = Offset();
                                          stubborn_ = world_.Chance(150);
                                          ActIn(0, 50);
                                        });
  }

  void Rewind() {
    failed_ = false;
    for (Outstanding& one : window_) {
      one.sent = one.base.has_value();
      counts().retried += one.sent ? 0 : 1;
    }
    const bool stays =
        stubborn_ && !workload_.stopped() && world_.now_ms() - stored_ms_ < kStubbornMs;
    if (!stays) Reroute();
  }

  void SendNext() {
    const auto unsent = std::ranges::find(window_, false, &Outstanding::sent);
    if (unsent != window_.end()) return Produce(*unsent);
    if (window_.size() == kMaxInFlight || workload_.stopped()) return;
    log::Batch batch = NextBatch();
    batch.producer_id = producer_id_;
    batch.producer_epoch = 0;
    batch.base_sequence = next_sequence_;
    next_sequence_ += static_cast<int32_t>(batch.record_count);
    window_.push_back(
        {.batch = std::move(batch), .floor = cluster_.history().Floor(target().group)});
    Produce(window_.back());
  }

  void Produce(Outstanding& one) {
    one.sent = true;
    counts().pipelined += in_flight_ > 0 ? 1 : 0;
    ++in_flight_;
    // Some requests time out on the node while their batch is being replicated.
    const int32_t timeout_ms = world_.Chance(200) ? 0 : 5'000;
    // The batch stays in the deque until it is acknowledged, so the reference remains valid.
    SendBatch(one.batch, timeout_ms, [this, &one](const kafka::ProduceResponse* response) {
      --in_flight_;
      if (response == nullptr) {
        failed_ = true;
      } else if (response->topics.size() != 1 || response->topics[0].partitions.size() != 1) {
        Fail("Produce does not answer for the partition once");
      } else {
        OnResponse(one, response->topics[0].partitions[0]);
      }
    });
  }

  void OnResponse(Outstanding& one, const kafka::ProduceResponse::Partition& response) {
    if (response.error != 0) {
      // A gap is expected only after a batch that has failed.
      const bool follows_failed =
          failed_ && response.error == static_cast<int16_t>(kafka::ErrorCode::kOutOfOrderSequence);
      if (!follows_failed) ExpectRetriable("Produce", response.error);
      failed_ = true;
      return;
    }
    one.base = Offset(static_cast<uint64_t>(response.base_offset));
    stored_ms_ = world_.now_ms();
    ++counts().produced;
    OnStored(one.batch, *one.base, one.floor);
    for (; !window_.empty() && window_.front().base; window_.pop_front()) {
      const Outstanding& first = window_.front();
      world_.coverage.Judged("kafka-produce-order");
      if (*first.base < stored_end_) {
        Fail(base::StrCat("sequence ", first.batch.base_sequence, " is stored at offset ",
                          first.base->value(), ", before its predecessor"));
      }
      stored_end_ = *first.base + first.batch.record_count;
    }
  }

  bool has_target_ = false;
  int64_t producer_id_ = log::kNoProducerId;
  int32_t next_sequence_ = 0;
  std::deque<Outstanding> window_;  // from the first unacknowledged batch on
  size_t in_flight_ = 0;
  bool failed_ = false;    // a request has failed since the last Rewind
  Offset stored_end_;      // of the batch before the window
  int64_t stored_ms_ = 0;  // the time of the last acknowledgement
  bool stubborn_ = false;  // it keeps sending to a node that is no longer the leader
};

class KafkaTableWriter final : public KafkaProducer {
 public:
  using KafkaProducer::KafkaProducer;

 private:
  using Values = std::vector<std::pair<std::string, std::optional<std::string>>>;

  bool ChooseTarget() override { return SetTarget(kTableTopic, kTablePartitions); }

  // The model allows one unacknowledged write for each key.
  log::Batch NextBatch() override {
    log::BatchBuilder builder;
    Values values;
    for (int64_t left = world_.Between(1, 3); left > 0; --left) {
      uint64_t rank = 0;
      while (rank + 1 < kKafkaTableKeys && world_.Chance(700)) ++rank;
      while (!open_keys_.insert(KeyName(rank)).second) rank = (rank + 1) % kKafkaTableKeys;
      std::optional<std::string> value;
      if (!world_.Chance(250)) value = base::StrCat(next_value_++);
      workload_.last_values().Writes(target().partition, KeyName(rank));
      builder.Add(KeyName(rank), value, world_.clock.WallMs());
      values.emplace_back(KeyName(rank), std::move(value));
    }
    const std::string first_key = values.front().first;
    unacknowledged_[first_key] = std::move(values);
    return builder.Take();
  }

  void OnStored(const log::Batch& batch, Offset base, Offset /*floor*/) override {
    const auto values = unacknowledged_.extract(KeyOf(batch.records));
    for (size_t i = 0; i < values.mapped().size(); ++i) {
      const auto& [key, value] = values.mapped()[i];
      workload_.last_values().Written(target().partition, key, {.offset = base + i, .text = value});
      open_keys_.erase(key);
    }
  }

  std::string KeyName(uint64_t rank) const { return base::StrCat(name_, "-", rank); }

  std::set<std::string> open_keys_;
  std::map<std::string, Values> unacknowledged_;  // by the first key of the batch
  uint64_t next_value_ = 1;
};

}  // namespace

std::shared_ptr<Client> NewKafkaProducer(SimCluster& cluster, Workload& workload, std::string name,
                                         KafkaRoute route) {
  return std::make_shared<KafkaProducer>(cluster, workload, std::move(name), route);
}
std::shared_ptr<Client> NewKafkaTableWriter(SimCluster& cluster, Workload& workload,
                                            std::string name, KafkaRoute route) {
  return std::make_shared<KafkaTableWriter>(cluster, workload, std::move(name), route);
}

}  // namespace cairn::sim
