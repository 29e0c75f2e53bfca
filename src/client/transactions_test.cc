// Transactions of the library against a real server.
#include "cairn/transactions.h"

#include <memory>
#include <string>
#include <vector>

#include "cairn/admin.h"
#include "cairn/error.h"
#include "cairn/group_admin.h"
#include "cairn/group_consumer.h"
#include "cairn/topic_reader.h"
#include "kafka/record_batch.h"
#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"
#include "monitoring/scrape_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class TransactionsTest : public ServerFixture {
 protected:
  void SetUp() override {
    ServerFixture::SetUp();
    for (const char* topic : {"in", "out"}) ASSERT_TRUE(CreateTopic(topic).ok());
    client_ = Client::Create({.address = server_->address()}).value();
  }
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.group_initial_delay_ms = 0;
    config.rpc_port = static_cast<uint16_t>(port_);
    return config;
  }

  std::unique_ptr<TransactionalProducer> Start(int32_t timeout_ms = 60'000) {
    return TransactionalProducer::Create(client_, {.id = "billing", .timeout_ms = timeout_ms})
        .value();
  }
  // The second record does not fit into the batch of the first, so the first is sent.
  static void Open(TransactionalProducer& producer) {
    for (const char* key : {"sent", "unsent"}) {
      ASSERT_TRUE(producer.Produce("out", {.key = key, .value = std::string(600'000, 'x')}).ok());
    }
  }
  static void CommitKeys(TransactionalProducer& producer, const std::string& topic,
                         const std::vector<std::string>& keys) {
    for (const std::string& key : keys)
      ASSERT_TRUE(producer.Produce(topic, {.key = key, .value = ""}).ok());
    ASSERT_EQ(producer.Commit(), absl::OkStatus());
  }
  std::vector<std::string> Keys(Isolation isolation = Isolation::kCommitted) {
    std::vector<std::string> keys;
    auto records = ReadTopic(client_, {.topic = "out", .isolation = isolation});
    for (const GroupRecord& record : records) keys.emplace_back(record.key.value_or(""));
    EXPECT_EQ(records.status(), absl::OkStatus());
    return keys;
  }
  std::unique_ptr<GroupConsumer> Member() {
    return GroupConsumer::Create(client_, {.group = "g", .topics = {"in"}, .auto_commit_ms = 0})
        .value();
  }
  static absl::Status Copy(GroupConsumer& consumer, TransactionalProducer& producer) {
    GroupRecord record;
    if (consumer.Next(record, 60'000) != GroupConsumer::Result::kRecord)
      return absl::UnknownError("no record");
    return producer.Produce("out", {.key = record.key, .value = ""});
  }

  std::shared_ptr<Client> client_;
  int port_ = 0;  // of the next start
};

TEST_F(TransactionsTest, ReadersWaitForAnOpenTransactionAndSkipAnAbortedOneAlsoAfterARestart) {
  const auto producer = Start();
  CommitKeys(*producer, "out", {"a", "b"});
  Open(*producer);
  ASSERT_TRUE(ProduceValue("plain", "out").ok());
  EXPECT_THAT(Keys(), ElementsAre("a", "b"));
  EXPECT_EQ(Admin(client_).DescribeTopic("out")->partitions[0].last_stable_offset, 3U);
  ASSERT_EQ(producer->Abort(), absl::OkStatus());
  CommitKeys(*producer, "out", {"c"});
  EXPECT_THAT(Keys(), ElementsAre("a", "b", "", "c"));
  server_.reset();
  StartServer();
  client_ = Client::Create({.address = server_->address()}).value();
  EXPECT_THAT(Keys(), ElementsAre("a", "b", "", "c"));
  EXPECT_THAT(Keys(Isolation::kUncommitted), ElementsAre("a", "b", "sent", "", "c"));
}

TEST_F(TransactionsTest, ACommitThatFailedInAnOutageSucceedsWhenItIsRepeated) {
  const std::string address = server_->address();
  const auto impatient = Client::Create({.address = address, .timeout_ms = 2'000}).value();
  const auto producer = TransactionalProducer::Create(impatient, {.id = "billing"}).value();
  const auto unlucky = TransactionalProducer::Create(impatient, {.id = "unlucky"}).value();
  Open(*producer);
  server_.reset();
  EXPECT_FALSE(producer->Commit().ok());
  EXPECT_FALSE(unlucky->Produce("out", {.key = "lost"}).ok());
  EXPECT_TRUE(absl::IsAborted(unlucky->Commit())) << "repeating it would never help";

  port_ = std::stoi(address.substr(address.rfind(':') + 1));
  StartServer();
  EXPECT_TRUE(Await([&] { return producer->Commit().ok(); }));
  EXPECT_THAT(Keys(), ElementsAre("sent", "unsent"));
}

TEST_F(TransactionsTest, ANewInstanceFencesTheOldOne) {
  const auto old = Start();
  Open(*old);
  CommitKeys(*Start(), "out", {"new"});
  EXPECT_EQ(ErrorReason(old->Commit()), "PRODUCER_FENCED");
  EXPECT_EQ(ErrorReason(old->Abort()), "PRODUCER_FENCED");
  EXPECT_THAT(Keys(), ElementsAre("new"));
}

TEST_F(TransactionsTest, AProducerContinuesAfterATimeout) {
  const auto producer = Start(2'000);
  Open(*producer);
  ASSERT_TRUE(Await(
      [&] { return TransactionAdmin(client_).Describe("billing")->state == "CompleteAbort"; }));
  EXPECT_FALSE(producer->Commit().ok());
  ASSERT_EQ(producer->Abort(), absl::OkStatus());
  CommitKeys(*producer, "out", {"later"});
  EXPECT_THAT(Keys(), ElementsAre("later"));
}

TEST_F(TransactionsTest, AnAbortRewindsTheConsumerAndACommitStoresItsOffsets) {
  const auto producer = Start();
  CommitKeys(*producer, "in", {"a", "b"});
  const auto consumer = Member();
  for (const bool commit : {false, true, false, true}) {
    ASSERT_EQ(Copy(*consumer, *producer), absl::OkStatus());
    ASSERT_EQ(commit ? producer->Commit(consumer.get()) : producer->Abort(consumer.get()),
              absl::OkStatus());
  }
  EXPECT_THAT(Keys(), ElementsAre("a", "b"));
  const GroupInfo::Partition row = GroupAdmin(client_).DescribeGroup("g")->partitions.at(0);
  EXPECT_EQ(row.committed, 2U);
  EXPECT_EQ(row.readable_end, 2U) << "the marker is no lag";
}

TEST_F(TransactionsTest, ARebalanceDuringATransactionFailsItsCommit) {
  const auto producer = Start();
  CommitKeys(*producer, "in", {"a"});
  const auto consumer = Member();
  ASSERT_EQ(Copy(*consumer, *producer), absl::OkStatus());
  {
    const auto other = Member();
    ASSERT_TRUE(Await([&] {
      GroupRecord record;
      consumer->Next(record, 10);
      const auto group = GroupAdmin(client_).DescribeGroup("g");
      return group->members.size() == 2 && group->state == "Stable";
    }));
  }
  EXPECT_EQ(ErrorReason(producer->Commit(consumer.get())), "STALE_MEMBER");
  EXPECT_EQ(producer->Abort(consumer.get()), absl::OkStatus());
  EXPECT_THAT(Keys(), IsEmpty());
}

TEST_F(TransactionsTest, AnOperatorListsAndAbortsATransaction) {
  TransactionAdmin admin(client_);
  EXPECT_EQ(ErrorReason(admin.Abort("billing")), "UNKNOWN_TRANSACTION");
  EXPECT_FALSE(Admin(client_).DescribeTopic("__transactions").ok())
      << "only a producer enables transactions";
  const auto producer = Start();
  EXPECT_THAT(admin.List(0).value(), IsEmpty());
  Open(*producer);
  EXPECT_EQ(admin.List(0)->at(0).partitions.at(0).topic, "out");
  EXPECT_THAT(admin.List(3'600'000).value(), IsEmpty());
  ASSERT_EQ(admin.Abort("billing"), absl::OkStatus());
  EXPECT_EQ(ErrorReason(admin.Abort("billing")), "TRANSACTION_OVER");
  EXPECT_EQ(ErrorReason(producer->Commit()), "PRODUCER_FENCED");
  EXPECT_THAT(Keys(), IsEmpty());
}

TEST_F(TransactionsTest, AnOpenTransactionDoesNotKeepRecordsFromBeingDeleted) {
  const auto producer = Start();
  Open(*producer);
  ASSERT_EQ(Admin(client_)
                .DeleteRecords({.topic = "out", .before = RecordDeletion::Before::kLast})
                ->at(0),
            1U);
  ASSERT_EQ(producer->Commit(), absl::OkStatus());
  EXPECT_THAT(Keys(), ElementsAre("unsent"));
}

TEST_F(TransactionsTest, MetricsShowOpenAndEndedTransactions) {
  const auto producer = Start();
  CommitKeys(*producer, "out", {"a"});
  Open(*producer);
  const auto scrape = [&] { return monitoring::ScrapeOf(server_->address()); };
  ASSERT_TRUE(
      Await([&] { return scrape().Sum("cairn_partition_oldest_transaction_seconds") > 0; }));
  EXPECT_EQ(scrape().Sum("cairn_partition_last_stable_offset"), 2);
  EXPECT_EQ(scrape()["cairn_transactions_open"], 1);
  ASSERT_EQ(producer->Abort(), absl::OkStatus());
  EXPECT_TRUE(Await([&] { return scrape()["cairn_transactions_open"] == 0; }));
  EXPECT_EQ(scrape().Sum("cairn_transactions_ended_total"), 2);
  EXPECT_EQ(scrape().Sum("cairn_partition_oldest_transaction_seconds"), 0);
}

TEST_F(TransactionsTest, ALateCommitOnAnOldKafkaConnectionDoesNotEndTheNextTransaction) {
  Start();  // creates the coordinators
  kafka_rpc::TestClient old(server_->address());
  const auto init = old.Call<kafka::InitProducerIdResponse>(
      kafka::InitProducerIdRequest{.transaction = "billing", .transaction_ms = 60'000}, 4);
  const int64_t id = (*init)->producer_id;
  const int16_t epoch = (*init)->producer_epoch;
  const kafka::AddPartitionsToTxnRequest add{
      .transaction = "billing", .producer = id, .epoch = epoch, .topics = {{"out", {0}}}};
  const kafka::EndTxnRequest commit{
      .transaction = "billing", .producer = id, .epoch = epoch, .commit = true};
  old.Call<kafka::AddPartitionsToTxnResponse>(add, 3);
  kafka_rpc::TestClient retrying(server_->address());
  ASSERT_EQ((*retrying.Call<kafka::EndTxnResponse>(commit, 3))->error, 0);
  ASSERT_TRUE(Await([&] {
    return (*retrying.Call<kafka::AddPartitionsToTxnResponse>(add, 3))
               ->topics.at(0)
               .partitions.at(0)
               .error == 0;
  }));
  old.Send(commit, 3);
  EXPECT_EQ(old.ReceiveFrame(), "") << "the connection is closed";
  EXPECT_EQ(TransactionAdmin(client_).Describe("billing")->state, "Ongoing");
  EXPECT_EQ(monitoring::ScrapeOf(server_->address())["cairn_transaction_requests_late_total"], 1);
}

// kafkajs does that after a send has timed out.
TEST_F(TransactionsTest, TheSequenceOfAnAbortedBatchIsNoDuplicateInTheNextTransaction) {
  Start();  // creates the coordinators
  kafka_rpc::TestClient client(server_->address());
  const auto init = client.Call<kafka::InitProducerIdResponse>(
      kafka::InitProducerIdRequest{.transaction = "billing", .transaction_ms = 60'000}, 4);
  const int64_t id = (*init)->producer_id;
  const int16_t epoch = (*init)->producer_epoch;
  const auto begin = [&] {
    const kafka::AddPartitionsToTxnRequest add{
        .transaction = "billing", .producer = id, .epoch = epoch, .topics = {{"out", {0}}}};
    const auto added = client.Call<kafka::AddPartitionsToTxnResponse>(add, 3);
    return (*added)->topics.at(0).partitions.at(0).error == 0;
  };
  const auto send = [&](const std::string& key) {
    log::BatchBuilder builder;
    builder.Add(key, "", env::SystemClock().WallMs());
    log::Batch batch = builder.Take();
    batch.producer_id = id;
    batch.producer_epoch = epoch;
    batch.base_sequence = 0;
    batch.transaction.role = log::TransactionRole::kRecords;
    const log::Entry entry = log::MakeBatchEntry(std::move(batch), Index(1), Term(1), Offset());
    std::string records(kafka::kBatchHeaderBytes, '\0');
    kafka::EncodeBatchHeader(entry.header, records.data());
    records += entry.body();
    kafka::ProduceRequest request{.transaction = "billing", .acks = -1, .timeout_ms = 60'000};
    request.topics.push_back({.name = "out", .partitions = {{.records = kafka::Bytes{records}}}});
    const auto answer = client.Call<kafka::ProduceResponse>(request, 7);
    return static_cast<kafka::ErrorCode>((*answer)->topics.at(0).partitions.at(0).error);
  };

  ASSERT_TRUE(Await(begin));
  EXPECT_EQ(send("aborted"), kafka::ErrorCode::kNone);
  EXPECT_EQ(send("aborted"), kafka::ErrorCode::kNone) << "a retry";
  const kafka::EndTxnRequest abort{.transaction = "billing", .producer = id, .epoch = epoch};
  ASSERT_EQ((*client.Call<kafka::EndTxnResponse>(abort, 3))->error, 0);
  ASSERT_TRUE(Await(begin));
  EXPECT_EQ(send("next"), kafka::ErrorCode::kOutOfOrderSequence);
  EXPECT_THAT(Keys(Isolation::kUncommitted), ElementsAre("aborted"));
}

TEST_F(TransactionsTest, InvalidInputIsRejected) {
  EXPECT_TRUE(absl::IsInvalidArgument(TransactionalProducer::Create(client_, {}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(
      TransactionalProducer::Create(client_, {.id = "x", .timeout_ms = 3'600'001}).status()));
  const auto producer = Start();
  for (const char* topic : {"missing", "__transactions"}) {
    absl::Status status = producer->Produce(topic, {.value = ""});
    status.Update(producer->Commit());
    EXPECT_FALSE(status.ok()) << topic;
    EXPECT_EQ(producer->Abort(), absl::OkStatus());
  }
}

}  // namespace
}  // namespace cairn::server
