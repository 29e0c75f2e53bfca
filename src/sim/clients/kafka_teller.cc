// A transactional Kafka producer. Each transaction processes one input: it moves money between two
// accounts, and commits the offset of the next input. See ledger.h.
//
// Some requests are held back on a connection that the producer gives up, and arrive during a later
// transaction. Sometimes the producer aborts, stalls beyond its timeout, or restarts.
#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "log/records.h"
#include "sim/checks/last_values.h"
#include "sim/checks/ledger.h"
#include "sim/clients/kafka_batches.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr int32_t kTransferTimeoutMs = 8'000;
constexpr int64_t kLatestRequestMs = 60'000;
constexpr size_t kAccounts = 6;
constexpr int16_t kFetchStableOffsets = 7;

class KafkaTeller final : public KafkaClient {
 public:
  KafkaTeller(SimCluster& cluster, Workload& workload, std::string name, KafkaRoute route,
              bool bumps_epoch)
      : KafkaClient(cluster, workload, std::move(name), route), bumps_epoch_(bumps_epoch) {}

  void Act() override {
    if (steps_.empty() && workload_.stopped()) return;
    if (steps_.empty()) Plan();
    NoteWrongClocks();
    if (!aimed_ && !Aim()) return ActIn(100, 500);
    if (!routed()) return Route();
    switch (steps_.front()) {
      case Step::kInit:
        return Init();
      case Step::kFetchOffset:
        return FetchOffset();
      case Step::kAddPartitions:
        return AddPartitions();
      case Step::kProduce:
        return Produce();
      case Step::kAddOffsets:
        return AddOffsets();
      case Step::kCommitOffset:
        return CommitOffset();
      case Step::kCommit:
      case Step::kAbort:
        return End(steps_.front() == Step::kCommit);
    }
  }

  std::string Unfinished() const override {
    return steps_.empty() ? ""
                          : base::StrCat(name_, " cannot finish its transaction: ", last_error());
  }

 private:
  enum class Step : uint8_t {
    kInit,
    kFetchOffset,
    kAddPartitions,
    kProduce,
    kAddOffsets,
    kCommitOffset,
    kCommit,
    kAbort
  };
  struct Write {
    Ledger::Place place;
    std::string key;
    log::Batch batch;
  };
  using Balances = std::array<int64_t, kAccounts>;

  // ---- the course of a transaction ----

  void Plan() {
    transaction_ = workload_.ledger().Begin();
    began_ms_ = world_.now_ms();
    saw_wrong_clock_ = false;
    planned_ = balances_;
    writes_.clear();
    const size_t from = world_.dice.Below(kAccounts);
    const size_t to = (from + 1 + world_.dice.Below(kAccounts - 1)) % kAccounts;
    const int64_t amount = world_.Between(1, 100);
    for (const auto& [account, change] : {std::pair(from, -amount), std::pair(to, amount)}) {
      planned_[account] += change;
      const std::string key = base::StrCat(name_, "-", account);
      PlanWrite(kKeptTopic, world_.dice.Below(3), base::StrCat(key, "-", *transaction_), change);
      PlanWrite(kTableTopic, account % kTablePartitions, key, planned_[account]);
    }
    if (!bumps_epoch_) steps_.push_back(Step::kAddPartitions);
    steps_.insert(steps_.end(), writes_.size(), Step::kProduce);
    if (!bumps_epoch_) steps_.push_back(Step::kAddOffsets);
    steps_.push_back(Step::kCommitOffset);
    const bool aborts = world_.Chance(250);
    if (aborts) steps_.resize(1 + world_.dice.Below(steps_.size()));
    steps_.push_back(aborts ? Step::kAbort : Step::kCommit);
    if (world_.Chance(200)) steps_.push_back(Step::kFetchOffset);
  }

  // The padding makes logs roll, so that retention and snapshots meet transactions.
  void PlanWrite(std::string_view topic, size_t partition, std::string key, int64_t money) {
    log::BatchBuilder builder;
    builder.Add(key,
                base::StrCat(*transaction_, " ", money, std::string(world_.dice.Below(3'000), ' ')),
                world_.clock.WallMs());
    writes_.push_back(
        {{std::string(topic), static_cast<int32_t>(partition)}, std::move(key), builder.Take()});
  }

  // Makes the broker of the next step the one that Route finds.
  bool Aim() {
    if (steps_.front() == Step::kProduce) {
      const auto view = cluster_.Metadata();
      const Ledger::Place& place = writes_.front().place;
      const cluster::Topic* const topic =
          view == nullptr ? nullptr : view->metadata.FindTopic(place.first);
      if (topic == nullptr) return false;
      SetPartition(*topic, static_cast<size_t>(place.second));
    } else {
      Reroute();
    }
    return aimed_ = true;
  }

  void Locate() override {
    const Step step = steps_.front();
    if (step == Step::kProduce) return KafkaClient::Locate();
    const bool of_group = step == Step::kFetchOffset || step == Step::kCommitOffset;
    of_group ? LocateCoordinator(group_, 0) : LocateCoordinator(name_, 1);
  }

  void Advance() {
    steps_.pop_front();
    aimed_ = false;
    if (workload_.stopped()) return ActIn(0, 1);
    if (world_.Chance(10)) return Restart();
    world_.Chance(3) ? ActIn(kTransferTimeoutMs, kTransferTimeoutMs + 2'000)
                     : ActIn(0, world_.Chance(100) ? 500 : 20);
  }

  // A new instance learns from the committed offset how the last transaction has ended.
  void Restart() {
    steps_ = {Step::kInit, Step::kFetchOffset};
    aimed_ = false;
    ActIn(0, 100);
  }

  void Decide(bool committed, std::string_view how) {
    workload_.ledger().Decided(*std::exchange(transaction_, std::nullopt), committed,
                               base::StrCat(name_, " by ", how));
    if (!committed) return;
    balances_ = planned_;
    ++inputs_;
  }

  // ---- requests ----

  // `error_of` gives the error of a response, and `done` takes a response without one.
  template <typename Response, typename Request, typename ErrorOf, typename Done>
  void Call(const Request& request, int16_t version, ErrorOf error_of, Done done) {
    static constexpr bool kIsInit = Request::kApi == kafka::ApiKey::kInitProducerId;
    if (!workload_.stopped() && world_.Chance(60)) {
      if (kIsInit) doubtful_init_ms_ = world_.now_ms();
      SendLate(request, version, world_.Between(0, world_.Chance(900) ? 1'500 : kLatestRequestMs));
      return ActIn(0, 20);
    }
    Send<Response>(request, version, [this, error_of, done](const Response* response) {
      if (response == nullptr && kIsInit) doubtful_init_ms_ = world_.now_ms();
      if (response == nullptr) return RouteFailed();
      if (const int16_t error = error_of(*response); error != 0)
        return OnError(Request::kApi, error);
      done(*response);
      Advance();
    });
  }

  // A new coordinator takes the age of an open transaction from the wall clocks.
  void NoteWrongClocks() {
    for (size_t i = 0; i < cluster_.size(); ++i)
      saw_wrong_clock_ = saw_wrong_clock_ || cluster_.machine(i).wall_offset_ms() != 0;
  }

  void OnError(kafka::ApiKey api, int16_t error) {
    using kafka::ErrorCode;
    const auto code = static_cast<ErrorCode>(error);
    const bool is_over =
        code == ErrorCode::kProducerFenced || code == ErrorCode::kInvalidProducerEpoch ||
        code == ErrorCode::kInvalidTransactionState || code == ErrorCode::kTransactionAbortable;
    NoteWrongClocks();
    const bool has_cause =
        saw_wrong_clock_ || world_.now_ms() - began_ms_ >= kTransferTimeoutMs ||
        (doubtful_init_ms_ && world_.now_ms() - *doubtful_init_ms_ < 2 * kLatestRequestMs);
    if (is_over && has_cause) {
      world_.coverage.Reached("producer-fenced");
      return Restart();
    }
    ExpectRetriable(kafka::FindApi(static_cast<int16_t>(api))->name, error);
    RouteFailed();
  }

  // The version with KIP-890, or any before it.
  int16_t Version(int16_t lowest, int16_t with_epochs) {
    return bumps_epoch_ ? with_epochs
                        : static_cast<int16_t>(world_.Between(lowest, with_epochs - 1));
  }
  void SetProducer(int64_t id, int16_t epoch) {
    producer_ = id;
    epoch_ = epoch;
    sequences_.clear();
  }
  static constexpr auto kError = [](const auto& response) { return response.error; };
  static constexpr auto kFirstError = [](const auto& response) {
    int16_t error = 0;
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        if (error == 0 || error == static_cast<int16_t>(kafka::ErrorCode::kNotAttempted))
          error = partition.error;
      }
    }
    return error;
  };
  static constexpr auto kNothing = [](const auto& /*response*/) {};

  void Init() {
    Call<kafka::InitProducerIdResponse>(
        kafka::InitProducerIdRequest{.transaction = name_, .transaction_ms = kTransferTimeoutMs},
        Version(0, 5), kError, [this](const auto& response) {
          SetProducer(response.producer_id, response.producer_epoch);
        });
  }

  void FetchOffset() {
    const kafka::OffsetFetchRequest request{
        .group = group_, .topics = {{{.name = kKeptTopic, .partitions = {0}}}}, .stable = true};
    Call<kafka::OffsetFetchResponse>(
        request, kFetchStableOffsets,
        [](const auto& response) {
          return response.error != 0 ? response.error : kFirstError(response);
        },
        [this](const auto& response) {
          const int64_t next = std::max<int64_t>(0, response.topics.at(0).partitions.at(0).offset);
          if (transaction_) Decide(next == inputs_ + 1, "its offset");
          if (next != inputs_)
            Fail(base::StrCat("the committed offset is ", next, " after ", inputs_, " inputs"));
        });
  }

  void AddPartitions() {
    kafka::AddPartitionsToTxnRequest request{
        .transaction = name_, .producer = producer_, .epoch = epoch_};
    for (const Write& write : writes_)
      request.topics.push_back({write.place.first, {write.place.second}});
    Call<kafka::AddPartitionsToTxnResponse>(request, Version(0, 4), kFirstError, kNothing);
  }

  void Produce() {
    Write& write = writes_.front();
    write.batch.producer_id = producer_;
    write.batch.producer_epoch = epoch_;
    write.batch.base_sequence = sequences_[write.place];
    write.batch.transaction.role = log::TransactionRole::kRecords;
    const std::string records = EncodeKafkaBatch(write.batch);
    kafka::ProduceRequest request{.transaction = name_, .acks = -1, .timeout_ms = 5'000};
    request.topics.push_back(
        {.name = write.place.first,
         .partitions = {{.partition = write.place.second, .records = kafka::Bytes{records}}}});
    Call<kafka::ProduceResponse>(
        request, Version(3, 12), kFirstError, [this, &write](const auto& response) {
          const Offset offset(
              static_cast<uint64_t>(response.topics.at(0).partitions.at(0).base_offset));
          workload_.ledger().Acknowledged(*transaction_, write.place, write.key, offset);
          ++sequences_[write.place];
          ++counts().produced;
          writes_.pop_front();
        });
  }

  void AddOffsets() {
    Call<kafka::AddOffsetsToTxnResponse>(
        kafka::AddOffsetsToTxnRequest{
            .transaction = name_, .producer = producer_, .epoch = epoch_, .group = group_},
        Version(0, 5), kError, kNothing);
  }

  void CommitOffset() {
    const kafka::TxnOffsetCommitRequest request{
        .transaction = name_,
        .group = group_,
        .producer = producer_,
        .epoch = epoch_,
        .topics = {{.name = kKeptTopic, .partitions = {{.partition = 0, .offset = inputs_ + 1}}}}};
    Call<kafka::TxnOffsetCommitResponse>(request, Version(0, 5), kFirstError,
                                         [this](const auto& /*response*/) { ++counts().offsets; });
  }

  void End(bool commit) {
    if (commit) workload_.ledger().AskedToCommit(*transaction_);
    Call<kafka::EndTxnResponse>(
        kafka::EndTxnRequest{
            .transaction = name_, .producer = producer_, .epoch = epoch_, .commit = commit},
        Version(0, 5), kError, [this, commit](const auto& response) {
          if (bumps_epoch_) SetProducer(response.producer, response.epoch);
          Decide(commit, "EndTxn");
        });
  }

  const bool bumps_epoch_;
  const std::string group_ = GroupInFirstPartition(name_);
  std::deque<Step> steps_ = {Step::kInit};
  bool aimed_ = false;
  int64_t producer_ = -1;
  int16_t epoch_ = -1;
  std::map<Ledger::Place, int32_t> sequences_;
  std::optional<int64_t> doubtful_init_ms_;  // an InitProducerId of that time may still arrive
  int64_t inputs_ = 0;                       // that committed transactions have processed
  Balances balances_{};

  // Of the transaction whose outcome is unknown.
  std::optional<size_t> transaction_;
  int64_t began_ms_ = 0;
  bool saw_wrong_clock_ = false;
  Balances planned_{};
  std::deque<Write> writes_;  // that are not acknowledged
};

}  // namespace

std::shared_ptr<Client> NewKafkaTeller(SimCluster& cluster, Workload& workload, std::string name,
                                       KafkaRoute route, bool bumps_epoch) {
  return std::make_shared<KafkaTeller>(cluster, workload, std::move(name), route, bumps_epoch);
}

}  // namespace cairn::sim
