// cairn::QueueConsumer against a real server.
#include "cairn/queue_consumer.h"

#include <atomic>
#include <thread>

#include "cairn/admin.h"
#include "cairn/group_admin.h"
#include "cairn/producer.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

class QueueConsumerTest : public ServerFixture {
 protected:
  void SetUp() override {
    ServerFixture::SetUp();
    ASSERT_TRUE(CreateTopic("mails").ok());
    client_ = Client::Create({.address = server_->address()}).value();
    const auto producer = Producer::Create(client_, {.topic = "mails"}).value();
    ASSERT_TRUE(producer->Produce({.key = "ada", .value = "hello"}).ok());
    ASSERT_TRUE(producer->Flush().ok());
  }
  void SetLock(const std::string& ms) {
    ASSERT_TRUE(
        GroupAdmin(client_)
            .Configure("q", {{"share.record.lock.duration.ms", ms}, {"cairn.retry.delay.ms", "0"}})
            .ok());
  }
  // The job outlives its consumer.
  Job NextJob(int64_t max_hold_ms = QueueOptions().max_hold_ms) {
    QueueConsumer consumer(client_,
                           {.group = "q", .topics = {"mails"}, .max_hold_ms = max_hold_ms});
    return consumer.Next(60'000).value().value();
  }
  GroupInfo::Jobs Backlog() {
    return GroupAdmin(client_).DescribeGroup("q").value().partitions.at(0).jobs.value();
  }

  std::shared_ptr<Client> client_;
};

TEST_F(QueueConsumerTest, ADroppedJobIsReleasedAndAJobIsAcknowledgedOnce) {
  SetLock("3600000");
  EXPECT_EQ(NextJob().record().key, "ada");
  Job job = NextJob();
  EXPECT_EQ(job.delivery_count(), 2);
  EXPECT_TRUE(absl::IsInvalidArgument(job.Release(-5)));
  EXPECT_EQ(Backlog().acquired, 1U);
  EXPECT_TRUE(job.Release(3'600'000).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(job.Accept()));
  EXPECT_EQ(Backlog().delayed, 1U);
}

TEST_F(QueueConsumerTest, AJobOfADeletedTopicDoesNotFinishTheJobAtItsOffsetInTheNewOne) {
  SetLock("3600000");
  QueueConsumer consumer(client_, {.group = "q", .topics = {"mails"}});
  std::vector<Job> jobs;
  jobs.push_back(consumer.Next(60'000).value().value());
  ASSERT_EQ(Admin(client_).DeleteTopic("mails"), absl::OkStatus());
  ASSERT_TRUE(CreateTopic("mails").ok());
  const auto producer = Producer::Create(client_, {.topic = "mails"}).value();
  for (const char* value : {"first", "second"})
    ASSERT_TRUE(producer->Produce({.value = value}).ok());
  ASSERT_TRUE(producer->Flush().ok());
  Job first = consumer.Next(60'000).value().value();
  jobs.push_back(consumer.Next(60'000).value().value());

  EXPECT_TRUE(absl::IsAborted(consumer.AcceptAll(jobs)));
  EXPECT_EQ(Backlog().lag(), 1U);
  EXPECT_EQ(first.Accept(), absl::OkStatus());
  EXPECT_EQ(Backlog().lag(), 0U);
}

TEST_F(QueueConsumerTest, ADeletedTopicDoesNotFailTheJobsOfAnother) {
  ASSERT_TRUE(CreateTopic("retired").ok());
  ASSERT_TRUE(ProduceValue("last", "retired").ok());
  QueueConsumer consumer(client_, {.group = "q", .topics = {"mails", "retired"}});
  std::vector<Job> jobs;
  jobs.push_back(consumer.Next(60'000).value().value());
  jobs.push_back(consumer.Next(60'000).value().value());
  ASSERT_EQ(Admin(client_).DeleteTopic("retired"), absl::OkStatus());

  EXPECT_TRUE(absl::IsAborted(consumer.AcceptAll(jobs)));
  EXPECT_EQ(Backlog().lag(), 0U);
}

TEST_F(QueueConsumerTest, AQueueCannotBeDeletedBetweenTwoCallsOfAWorker) {
  QueueConsumer consumer(client_, {.group = "q", .topics = {"mails"}});
  ASSERT_EQ(consumer.Next(60'000).value().value().Accept(), absl::OkStatus());
  std::atomic<bool> has_ended = false;
  std::thread worker([&] {
    while (!has_ended) EXPECT_FALSE(consumer.Next(0).value().has_value());
  });
  const absl::Status deleted = GroupAdmin(client_).DeleteGroup("q");
  has_ended = true;
  worker.join();
  EXPECT_TRUE(absl::IsFailedPrecondition(deleted)) << deleted;
  EXPECT_TRUE(Await([&] { return GroupAdmin(client_).DeleteGroup("q").ok(); }));
}

TEST_F(QueueConsumerTest, AHungWorkerLosesItsJobWhileAnotherRenewsItsLock) {
  SetLock("4000");
  Job renewed = NextJob();
  const auto producer = Producer::Create(client_, {.topic = "mails"}).value();
  ASSERT_TRUE(producer->Produce({.value = "second"}).ok());
  ASSERT_TRUE(producer->Flush().ok());
  Job hung = NextJob(0);
  Job taken_over = NextJob();
  EXPECT_EQ(taken_over.record().value, "second");
  EXPECT_TRUE(absl::IsAborted(hung.Accept()));
  EXPECT_TRUE(taken_over.Reject().ok());
  EXPECT_TRUE(renewed.Accept().ok());
  EXPECT_TRUE(Await([&] { return Backlog().lag() == 0; })) << "the dead letter is written";
}

}  // namespace
}  // namespace cairn::server
