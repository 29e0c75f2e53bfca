// A coordinator on a log in memory, with a simulated clock.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "env/sim/sim_executor.h"
#include "env/sim/sim_random.h"
#include "groups/coordinator.h"
#include "kafka/subscription.h"
#include "log/records.h"

namespace cairn::groups {

// Commits each append after `delay_ns`.
class MemoryLog final : public broker::Partition {
 public:
  explicit MemoryLog(env::Executor& loop) : loop_(loop) {}

  void Produce(log::Batch batch, std::optional<Offset> /*expected*/,
               ProduceCallback done) override {
    loop_.PostAfter(delay_ns, [this, added = std::move(batch), then = std::move(done)]() mutable {
      const Offset next = high_watermark();
      entries_.push_back(
          log::MakeBatchEntry(std::move(added), Index(entries_.size() + 1), Term(1), next));
      then(broker::ProduceResult{.base_offset = next, .timestamp_ms = 0});
    });
  }
  void PostBehindAnswers(absl::AnyInvocable<void()> task) override { loop_.Post(std::move(task)); }
  Offset log_start() const override { return {}; }
  Offset high_watermark() const override {
    return entries_.empty() ? Offset() : entries_.back().header.end_offset();
  }
  absl::StatusOr<broker::FetchResult> ReadNow(Offset from, size_t /*max_bytes*/,
                                              broker::ReadSource /*source*/) override {
    broker::FetchResult result{.entries = {}, .log_start = {}, .high_watermark = high_watermark()};
    for (const log::Entry& entry : entries_) {
      if (entry.header.base_offset >= from) result.entries.push_back(entry);
    }
    return result;
  }
  void CountConsumed(uint64_t /*records*/, uint64_t /*bytes*/) override {}
  broker::RecordWait AwaitRecords(Offset /*from*/, Ready /*ready*/) override { return {}; }
  absl::StatusOr<Offset> Find(broker::LogPlace /*place*/) const override { return Offset(); }
  void AwaitPlace(broker::LogPlace /*place*/, broker::EndIs /*end*/, Ready ready) override {
    loop_.Post([then = std::move(ready)]() mutable { then(absl::OkStatus()); });
  }

  int64_t delay_ns = 0;

 private:
  env::Executor& loop_;
  std::vector<log::Entry> entries_;
};

class MemoryCatalog final : public TopicCatalog {
 public:
  std::optional<KnownTopic> Find(std::string_view name) const override {
    ++lookups;
    const auto topic = topics_.find(name);
    return topic == topics_.end() ? std::nullopt : std::optional(topic->second);
  }
  bool IsEpochOfTopic(std::string_view /*name*/, const base::Uuid& /*id*/, int32_t /*partition*/,
                      int32_t epoch) const override {
    return epoch == kCurrentEpoch;
  }
  bool IsEpochOfEarlierTopic(std::string_view /*name*/, int32_t /*partition*/,
                             int32_t epoch) const override {
    return epoch == kEarlierEpoch;
  }
  bool IsHeld(std::string_view name) const override { return name == held_; }
  bool IsWithheld(std::string_view name) const override { return IsHeld(name); }
  int64_t version() const override { return version_; }
  void Confirm(absl::AnyInvocable<void(int64_t)> done) const override {
    if (has_controller) return done(version_ + lag);
    unconfirmed.push_back(std::move(done));
  }

  // Replaces a topic of this name.
  void Create(const std::string& name) {
    ++version_;
    topics_[name] = {base::Uuid::FromRandom(static_cast<uint64_t>(version_) << 32, 1), 2};
  }
  void Delete(const std::string& name) {
    ++version_;
    topics_.erase(name);
  }
  // Ends the hold of any other topic.
  void Hold(const std::string& name) {
    ++version_;
    held_ = name;
  }

  static constexpr int32_t kEarlierEpoch = 77;
  static constexpr int32_t kCurrentEpoch = 88;
  int64_t lag = 0;  // the changes that this node has not applied yet
  bool has_controller = true;
  mutable std::vector<absl::AnyInvocable<void(int64_t)>> unconfirmed;
  mutable int64_t lookups = 0;

 private:
  std::map<std::string, KnownTopic, std::less<>> topics_;
  int64_t version_ = 0;
  std::optional<std::string> held_;
};

// The group is "billing". The topics "orders" and "refunds" have two partitions each.
class LoadedCoordinatorTest : public testing::Test {
 protected:
  static constexpr int64_t kRetentionMs = 100'000;

  LoadedCoordinatorTest() {
    topics_.Create("orders");
    topics_.Create("refunds");
    Restart();
  }
  ~LoadedCoordinatorTest() override { coordinator_->End(); }

  void Restart() {
    if (coordinator_ != nullptr) coordinator_->End();
    coordinator_ = std::make_shared<Coordinator>(
        Coordinator::Dependencies{
            .executor = executor_,
            .reader = executor_,
            .clock = clock_,
            .random = random_,
            .topics = topics_,
            .may_mix_protocols = [] { return true; },
            .on_failure = [](const absl::Status& why) { ADD_FAILURE() << why; },
            .may_expire_topics = [this] { return is_upgraded_; }},
        CoordinatorOptions{
            .group = {
                .initial_delay_ms = 0,
                .settings_of =
                    [](const std::string& /*group*/) {
                      return cluster::GroupSettings{{"consumer.session.timeout.ms", "1800000"}};
                    },
                .may_share_topic_lists = [this] { return is_upgraded_; }},
            .offsets_retention_ms = kRetentionMs},
        log_, LeadsRecord());
    coordinator_->Start();
    Pass(1);
  }
  void Pass(int64_t ms) { executor_.RunFor(ms * kNsPerMs); }

  // The only member of a classic group. Pass `again` to rejoin.
  MemberRef Join(const std::vector<std::string>& topics, const MemberRef& again = {}) {
    MemberRef member;
    coordinator_->Join("billing",
                       {.who = again,
                        .protocol_type = "consumer",
                        .protocols = {{"range", kafka::EncodeSubscription(topics)}},
                        .session_ms = kMaxSessionMs,
                        .rebalance_ms = kMaxSessionMs},
                       [&member](const JoinAnswer& answer) {
                         EXPECT_EQ(answer.error, ErrorCode::kNone);
                         member = {.member = answer.member, .generation = answer.generation};
                       });
    coordinator_->Sync("billing", {.who = member},
                       [](const SyncAnswer& answer) { EXPECT_EQ(answer.error, ErrorCode::kNone); });
    Pass(1);
    return member;
  }
  // A heartbeat of the KIP-848 protocol, which updates the member's epoch.
  ConsumerAnswer Beat(MemberRef& member, ConsumerBeat beat) {
    ConsumerAnswer result;
    beat.who = member;
    beat.rebalance_ms = kMaxSessionMs;
    coordinator_->Beat("billing", std::move(beat),
                       [&result](const ConsumerAnswer& answer) { result = answer; });
    Pass(1);
    EXPECT_EQ(result.error, ErrorCode::kNone);
    member.generation = result.epoch;
    return result;
  }

  CommittedOffset OffsetIn(const std::string& topic, int32_t partition = 0) const {
    return {
        .topic = topic, .topic_id = topics_.Find(topic)->id, .partition = partition, .offset = 7};
  }
  // Does not wait for the answer.
  void BeginCommit(CommittedOffset offset, const MemberRef& who = {}) {
    coordinator_->Commit("billing", who, {std::move(offset)},
                         [](ErrorCode error) { EXPECT_EQ(error, ErrorCode::kNone); });
  }
  void Commit(const std::string& topic, int32_t partition = 0, const MemberRef& who = {}) {
    BeginCommit(OffsetIn(topic, partition), who);
    Pass(1);
  }
  ErrorCode CommitPending(CommittedOffset offset, const MemberRef& who = {}) {
    ErrorCode result = ErrorCode::kUnknown;
    coordinator_->CommitPending(
        who, {.group = "billing", .producer = 1, .number = 1, .offsets = {std::move(offset)}},
        [&result](ErrorCode error) { result = error; });
    Pass(1);
    return result;
  }
  void EndTransaction(bool commit) {
    coordinator_->EndTransaction({.group = "billing", .producer = 1, .number = 1, .commit = commit},
                                 {}, [](ErrorCode error) { EXPECT_EQ(error, ErrorCode::kNone); });
    Pass(1);
  }
  // The partitions with offsets, such as "orders/0".
  std::vector<std::string> Stored() const {
    std::vector<std::string> names;
    const GroupTable::Entry* const entry = coordinator_->table().Find("billing");
    if (entry == nullptr) return names;
    names.reserve(entry->offsets.size());
    for (const auto& [place, offset] : entry->offsets) {
      names.push_back(place.first + "/" + std::to_string(place.second));
    }
    return names;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimRandom random_{1};
  MemoryCatalog topics_;
  std::shared_ptr<MemoryLog> log_ = std::make_shared<MemoryLog>(executor_);
  bool is_upgraded_ = true;
  std::shared_ptr<Coordinator> coordinator_;
};

}  // namespace cairn::groups
