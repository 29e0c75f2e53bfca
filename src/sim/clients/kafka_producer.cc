// Idempotent Kafka producers. They follow the Java client: up to five requests are in flight, and
// after an error all unacknowledged batches are sent again in order, with the same sequences. While
// a request hangs on one connection, later batches go to the current leader on another. The error
// DUPLICATE_SEQUENCE_NUMBER counts as a success.
#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "broker/producer_states.h"
#include "log/records.h"
#include "sim/checks/last_values.h"
#include "sim/clients/kafka_batches.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr size_t kMaxInFlight = 5;
// Later batches run this far ahead of one that hangs, which is beyond a partition's window.
constexpr size_t kMaxWindow = 3 * broker::kShortWindow;
// Longer than a node waits before it forwards the batches of a client that ignores NOT_LEADER.
constexpr int64_t kStubbornMs = 12'000;
constexpr int64_t kForeignIds = int64_t{1} << 40;
constexpr uint64_t kKafkaTableKeys = 16;

class KafkaProducer : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

  void Act() final {
    WatchHangingBatch();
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
  // False for a producer whose model needs the offset of each batch.
  virtual bool MayHang() const { return true; }
  // `floor` is History::Floor from the time when the batch was first sent.
  virtual void OnStored(const log::Batch& batch, Offset base, Offset floor) {
    cluster_.history().Acknowledged(target().group, batch, base, false, floor);
  }

 private:
  struct Outstanding {
    log::Batch batch;
    Offset floor;
    bool sent = false;  // since the last Rewind
    bool is_over = false;
    std::optional<Offset> base = std::nullopt;
    bool has_hung = false;
    int64_t hangs_until_ms = 0;  // 0: it does not hang now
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
                                          if (world_.has_foreign_producers)
                                            producer_id_ += kForeignIds;
                                          next_sequence_ = 0;
                                          stored_end_ = Offset();
                                          stubborn_ = world_.Chance(150);
                                          is_known_as_new_ = true;
                                          ActIn(0, 50);
                                        });
  }

  void Rewind() {
    failed_ = false;
    for (Outstanding& one : window_) {
      one.sent = one.is_over || one.hangs_until_ms != 0;
      counts().retried += one.sent ? 0 : 1;
    }
    const bool stays =
        stubborn_ && !workload_.stopped() && world_.now_ms() - stored_ms_ < kStubbornMs;
    if (!stays) Reroute();
  }

  void SendNext() {
    const auto unsent = std::ranges::find(window_, false, &Outstanding::sent);
    if (unsent != window_.end()) return Produce(*unsent);
    const auto open =
        static_cast<size_t>(std::ranges::count(window_, false, &Outstanding::is_over));
    const size_t max_window = MayHang() ? kMaxWindow : kMaxInFlight;
    if (open == kMaxInFlight || window_.size() == max_window || workload_.stopped()) return;
    log::Batch batch = NextBatch();
    batch.producer_id = producer_id_;
    batch.producer_epoch = 0;
    batch.base_sequence = next_sequence_;
    next_sequence_ += static_cast<int32_t>(batch.record_count);
    window_.push_back(
        {.batch = std::move(batch), .floor = cluster_.history().Floor(target().group)});
    const bool is_alone = window_.size() == 1 && in_flight_ == 0;
    const uint64_t hang_permille = window_.back().batch.base_sequence == 0 ? 300 : 10;
    if (MayHang() && is_alone && world_.Chance(hang_permille)) return Hang(window_.back());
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

  // The request arrives at once or late, and its response never.
  void Hang(Outstanding& one) {
    one.sent = true;
    one.has_hung = true;
    one.hangs_until_ms = world_.now_ms() + world_.Between(1'000, 5'000);
    const int64_t delay_ms = world_.Chance(400) ? 0 : world_.Between(0, 12'000);
    const std::string records = EncodeKafkaBatch(one.batch);
    SendLate(ProduceRequestOf(records, 5'000), AnyVersion(kafka::ApiKey::kProduce), delay_ms);
  }

  void WatchHangingBatch() {
    if (window_.empty() || !window_.front().has_hung) return;
    Outstanding& first = window_.front();
    for (const size_t number : cluster_.InService()) {
      const Machine& machine = cluster_.machine(number);
      if (!machine.up()) continue;
      is_known_as_new_ = is_known_as_new_ && machine.node().metadata()->metadata.IsNewerThanTopic(
                                                 producer_id_, cluster::TopicOf(target().group));
    }
    if (first.hangs_until_ms == 0 || world_.now_ms() < first.hangs_until_ms) return;
    first.hangs_until_ms = 0;
    failed_ = true;
  }

  void OnResponse(Outstanding& one, const kafka::ProduceResponse::Partition& response) {
    const auto error = static_cast<kafka::ErrorCode>(response.error);
    const bool is_out_of_order = error == kafka::ErrorCode::kOutOfOrderSequence;
    if (error == kafka::ErrorCode::kNone) {
      one.base = Offset(static_cast<uint64_t>(response.base_offset));
      ++counts().produced;
      OnStored(one.batch, *one.base, one.floor);
    } else if (error == kafka::ErrorCode::kDuplicateSequence && one.has_hung) {
      cluster_.history().CalledDuplicate(target().group, one.batch, one.floor);
    } else if (is_out_of_order && one.has_hung && one.batch.base_sequence == 0) {
      OnOvertaken(one);
    } else {
      // A gap is expected only after a batch that has failed or hangs.
      const bool follows_hanging = window_.front().hangs_until_ms != 0;
      if (!is_out_of_order || !(failed_ || follows_hanging)) {
        ExpectRetriable("Produce", response.error);
      }
      failed_ = true;
      return;
    }
    one.is_over = true;
    stored_ms_ = world_.now_ms();
    CheckOrder();
  }

  // The partition has let the producer begin with a later batch. The application gets an error.
  void OnOvertaken(const Outstanding& one) {
    world_.coverage.Reached("overtaken-batch");
    if (is_known_as_new_) Fail("the first batch of a new producer was overtaken");
    cluster_.history().Refused(target().group, one.batch,
                               absl::FailedPreconditionError("it was overtaken"));
  }

  // Removes the finished batches from the front of the window.
  void CheckOrder() {
    for (; !window_.empty() && window_.front().is_over; window_.pop_front()) {
      const Outstanding& first = window_.front();
      if (!first.base) continue;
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
  // While its first batch hung, every node could prove that the producer is newer than the topic.
  bool is_known_as_new_ = false;
};

class KafkaTableWriter final : public KafkaProducer {
 public:
  using KafkaProducer::KafkaProducer;

 private:
  using Values = std::vector<std::pair<std::string, std::optional<std::string>>>;

  bool ChooseTarget() override { return SetTarget(kTableTopic, kTablePartitions); }
  bool MayHang() const override { return false; }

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
