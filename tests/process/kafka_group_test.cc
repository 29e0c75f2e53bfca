// Members of a consumer group (librdkafka) while the nodes that coordinate them are killed: they go
// on without sharing anew, and what they have committed stays.

#include <gtest/gtest.h>
#include <librdkafka/rdkafka.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>

#include "absl/strings/str_join.h"
#include "process/await.h"
#include "process/cluster_process.h"
#include "process/conditions.h"

namespace cairn::testing {
namespace {

constexpr int kPartitions = 4;
constexpr int kPollMs = 50;

// Consumes on a thread of its own, and commits each record.
class GroupMember {
 public:
  GroupMember(const std::string& addresses, const std::string& topic) {
    rd_kafka_conf_t* conf = rd_kafka_conf_new();
    const auto set = [&](const char* name, const std::string& value) {
      char why[512];
      EXPECT_EQ(rd_kafka_conf_set(conf, name, value.c_str(), why, sizeof(why)), RD_KAFKA_CONF_OK)
          << why;
    };
    for (const auto& [name, value] : KafkaSettings(addresses, "consumer")) set(name.c_str(), value);
    set("group.id", "billing");
    set("auto.offset.reset", "earliest");
    set("enable.auto.commit", "false");
    set("reconnect.backoff.max.ms", "200");
    rd_kafka_conf_set_log_cb(conf, nullptr);
    rd_kafka_conf_set_opaque(conf, this);
    rd_kafka_conf_set_rebalance_cb(conf, OnRebalance);
    char why[512];
    client_ = rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof(why));
    EXPECT_NE(client_, nullptr) << why;
    rd_kafka_poll_set_consumer(client_);
    rd_kafka_topic_partition_list_t* topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, topic.c_str(), RD_KAFKA_PARTITION_UA);
    EXPECT_EQ(rd_kafka_subscribe(client_, topics), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(topics);
    thread_ = std::thread([this] { Run(); });
  }
  ~GroupMember() {
    stop_ = true;
    thread_.join();
    rd_kafka_consumer_close(client_);
    rd_kafka_destroy(client_);
  }
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  int partitions() const { return partitions_; }
  int rebalances() const { return rebalances_; }
  int consumed() const { return consumed_; }

 private:
  static void OnRebalance(rd_kafka_t* client, rd_kafka_resp_err_t what,
                          rd_kafka_topic_partition_list_t* partitions, void* opaque) {
    auto& self = *static_cast<GroupMember*>(opaque);
    const bool assigned = what == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    rd_kafka_assign(client, assigned ? partitions : nullptr);
    self.partitions_ = assigned ? partitions->cnt : 0;
    ++self.rebalances_;
  }
  void Run() {
    while (!stop_) {
      rd_kafka_message_t* message = rd_kafka_consumer_poll(client_, kPollMs);
      if (message == nullptr) continue;
      if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        // A commit that was not answered is tried again with the next one.
        rd_kafka_commit_message(client_, message, 0);
        ++consumed_;
      }
      rd_kafka_message_destroy(message);
    }
  }

  rd_kafka_t* client_ = nullptr;
  std::atomic<bool> stop_{false};
  std::atomic<int> partitions_{0};
  std::atomic<int> rebalances_{0};
  std::atomic<int> consumed_{0};
  std::thread thread_;
};

class KafkaGroupTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(cluster_.Start()); }

  std::string Bootstrap() const { return absl::StrJoin(cluster_.addresses(), ","); }
  FinishedProcess Run(std::vector<std::string> arguments, const std::string& input = "") {
    arguments.insert(arguments.end(), {"--addr", Bootstrap()});
    return RunCommand(Cairn(std::move(arguments)), input);
  }
  void Produce(int records) {
    std::string lines;
    for (int i = 0; i < records; ++i) lines += std::to_string(i) + "\n";
    const FinishedProcess produced = Run({"produce", "orders"}, lines);
    ASSERT_EQ(produced.exit_code, 0) << produced.err;
  }

  ClusterProcess cluster_;
};

TEST_F(KafkaGroupTest, MembersDoNotNoticeThatTheirCoordinatorDies) {
  ASSERT_EQ(
      Run({"topic", "create", "orders", "--partitions", std::to_string(kPartitions)}).exit_code, 0);
  GroupMember one(Bootstrap(), "orders");
  GroupMember two(Bootstrap(), "orders");
  ASSERT_TRUE(Await([&] { return one.partitions() == 2 && two.partitions() == 2; }));
  const int rebalances = one.rebalances() + two.rebalances();
  int produced = 0;
  // One of them coordinates the group, and all lead partitions.
  for (size_t node = 0; node < cluster_.size(); ++node) {
    cluster_.Kill(node);
    ASSERT_NO_FATAL_FAILURE(Produce(100));
    produced += 100;
    EXPECT_TRUE(Await([&] { return one.consumed() + two.consumed() >= produced; }))
        << one.consumed() + two.consumed() << " of " << produced << " are consumed";
    cluster_.Restart(node);
  }
  EXPECT_EQ(one.rebalances() + two.rebalances(), rebalances);
  EXPECT_EQ(one.consumed() + two.consumed(), produced) << "nothing is consumed twice";
}

}  // namespace
}  // namespace cairn::testing
