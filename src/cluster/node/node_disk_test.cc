// A lone node whose disk runs one task at a time, when the test says so.
#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "cluster/node/health_check.h"
#include "cluster/node/node_model_testing.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// A disk that runs its tasks when the test says so.
class HeldDisk final : public env::Executor {
 public:
  explicit HeldDisk(env::Executor& executor) : executor_(executor) {}
  void Post(Task task) override {
    if (!held_) return executor_.Post(std::move(task));
    waiting_.push_back(std::move(task));
  }
  TimerId PostAfter(int64_t delay_ns, Task task) override {
    return executor_.PostAfter(delay_ns, std::move(task));
  }
  void Cancel(TimerId timer) override { executor_.Cancel(timer); }

  void Hold() { held_ = true; }
  bool RunOne() {
    if (waiting_.empty()) return false;
    executor_.Post(std::move(waiting_.front()));
    waiting_.pop_front();
    return true;
  }
  void Release() {
    held_ = false;
    while (RunOne()) {
    }
  }

 private:
  env::Executor& executor_;
  bool held_ = false;
  std::deque<Task> waiting_;
};

class NodeDiskTest : public ::testing::Test {
 protected:
  NodeDiskTest() {
    clock_.SetWallMs(1'700'000'000'000);
    node_ = Open({{loop_.get(), &disk_}}, opener_, dialer_);
    while (!node_->health().Readiness().ok()) loop_->RunFor(kMomentNs);
    partition_ = *node_->FindPartition(kDefaultTopic, PartitionId(0));
    const GroupId group = node_->metadata()->metadata.FindTopic(kDefaultTopic)->group(0);
    replica_ = node_->host().Find(group)->replica;
  }

  ~NodeDiskTest() override { loop_.reset(); }  // drops the remaining tasks

  std::unique_ptr<Node> Open(std::vector<broker::ShardExecutors> shards, HeldDisk& opener,
                             NoDialer& dialer) {
    Node::Dependencies dependencies;
    dependencies.fs = &fs_;
    dependencies.clock = &clock_;
    dependencies.random = &random_;
    dependencies.network = shards.front().loop;
    dependencies.shards = std::move(shards);
    dependencies.openers = {&opener};
    dependencies.dialer = &dialer;
    dependencies.open_store = [this](const std::string&) {
      return absl::StatusOr<std::unique_ptr<env::KeyValueStore>>(
          std::make_unique<BorrowedStore>(store_));
    };
    NodeOptions options;
    options.description = {.name = "n", .rpc_address = "n:1", .rack = "", .version = "0"};
    options.broker.data_dir = "/data";
    auto node = Node::Open(std::move(dependencies), std::move(options));
    EXPECT_TRUE(node.ok()) << node.status();
    return *std::move(node);
  }

  // The answer arrives in the returned object.
  std::shared_ptr<std::optional<absl::Status>> Produce(std::optional<Offset> expected = {}) {
    log::BatchBuilder batch;
    batch.Add(std::nullopt, "v", clock_.WallMs());
    auto answer = std::make_shared<std::optional<absl::Status>>();
    partition_->Produce(batch.Take(), expected,
                        [answer](const auto& result) { *answer = result.status(); });
    loop_->RunUntilIdle();
    return answer;
  }
  void NextWriteFindsNoRoom() {
    fs_.FailNext(env::SimOp::kWrite, "default~1", env::SimFault::kNoSpace, 1);
  }

  static constexpr int64_t kMomentNs = 10'000'000;
  static constexpr int64_t kMinuteNs = 60'000'000'000;

  env::SimClock clock_;
  env::SimRandom random_{7};
  env::SimFileSystem fs_{1};
  env::SimKeyValueStore store_;
  std::unique_ptr<env::SimExecutor> loop_ = std::make_unique<env::SimExecutor>(clock_);
  HeldDisk disk_{*loop_};
  HeldDisk opener_{*loop_};
  NoDialer dialer_{*loop_};
  std::unique_ptr<Node> node_;
  std::shared_ptr<Partition> partition_;
  std::shared_ptr<consensus::RaftReplica> replica_;
};

// The refusal waits for the proof that this node leads, which needs the first entry of its term. It
// once got no answer, and neither did any later request.
TEST_F(NodeDiskTest, ARefusalUnderWayIsAnsweredWhenTheNextEntryFindsNoRoomEither) {
  NextWriteFindsNoRoom();
  disk_.Hold();
  const auto first = Produce();
  while (replica_->is_leader()) {
    disk_.RunOne();
    loop_->RunUntilIdle();
  }
  ASSERT_TRUE(first->has_value());
  EXPECT_TRUE(absl::IsResourceExhausted(**first)) << **first;

  // The replica begins again, and its first entry is on the way to the disk.
  while (!replica_->is_leader()) {
    if (!disk_.RunOne()) loop_->RunFor(kMomentNs);
    loop_->RunUntilIdle();
  }
  ASSERT_FALSE(replica_->serves());
  const auto refused = Produce(Offset(12345));
  EXPECT_FALSE(refused->has_value());
  NextWriteFindsNoRoom();
  disk_.Release();
  loop_->RunFor(kMinuteNs);
  ASSERT_TRUE(refused->has_value());
  EXPECT_FALSE((*refused)->ok());

  for (int i = 0; i < 3; ++i) {
    const auto stored = Produce();
    loop_->RunFor(kMinuteNs);
    ASSERT_TRUE(stored->has_value());
    EXPECT_TRUE((*stored)->ok()) << **stored;
  }
}

TEST_F(NodeDiskTest, ASoleVoterServesReadsWhileItsDiskIsFull) {
  Produce();
  fs_.SetFreeBytes(1 << 20);
  const auto rejected = Produce();
  loop_->RunFor(kMinuteNs);
  ASSERT_TRUE(rejected->has_value());
  EXPECT_TRUE(absl::IsResourceExhausted(**rejected)) << **rejected;
  EXPECT_TRUE(node_->LeadershipOf(replica_->group()).serves_here);
  std::optional<absl::Status> proven;
  partition_->AwaitPlace(broker::LogPlace::End(), broker::EndIs::kProven,
                         [&](const absl::Status& status) { proven = status; });
  loop_->RunFor(kMomentNs);
  EXPECT_TRUE(proven.has_value() && proven->ok());
  EXPECT_EQ(partition_->high_watermark(), Offset(1));
}

// The partitions may start before the controller, whose disk is slower in this test.
TEST_F(NodeDiskTest, ANodeThatIsReadyAfterARestartTakesCommands) {
  std::atomic<bool> stopped = false;
  std::thread stopper([&] {
    node_->Stop();
    stopped = true;
  });
  while (!stopped) loop_->RunFor(kMomentNs);
  stopper.join();
  partition_.reset();
  replica_.reset();
  node_.reset();
  env::SimExecutor loop(clock_);
  std::deque<HeldDisk> disks;
  std::vector<broker::ShardExecutors> shards;
  for (int i = 0; i < 4; ++i) {
    disks.emplace_back(loop).Hold();
    shards.push_back({&loop, &disks.back()});
  }
  HeldDisk opener(loop);
  NoDialer dialer(loop);
  const auto node = Open(shards, opener, dialer);
  const env::Executor* controllers = node->host().executors(kControllerGroup).disk;
  while (!node->health().Readiness().ok()) {
    bool others = false;
    for (HeldDisk& disk : disks) others |= &disk != controllers && disk.RunOne();
    loop.RunFor(kMomentNs);
    if (others || node->health().Readiness().ok()) continue;
    for (HeldDisk& disk : disks) disk.RunOne();
    loop.RunFor(kMomentNs);
  }
  EXPECT_TRUE(node->controller_replica()->serves());
}

TEST_F(NodeDiskTest, APartitionTakesRecordsWhileTheLogsOfOthersAreMade) {
  opener_.Hold();
  bool created = false;
  node_->CreateTopic("big", 3, 1, {}, [&](const auto& topic) { created = topic.ok(); });
  loop_->RunFor(kMomentNs);
  const auto stored = Produce();
  loop_->RunFor(kMomentNs);
  ASSERT_TRUE(stored->has_value());
  EXPECT_TRUE((*stored)->ok()) << **stored;
  EXPECT_FALSE(created);
  EXPECT_TRUE(node_->health().Readiness().ok()) << "clients of other topics are served";
  opener_.Release();
  loop_->RunFor(kMinuteNs);
  EXPECT_TRUE(created);
  EXPECT_TRUE(node_->health().Readiness().ok()) << node_->health().Readiness();
}

TEST_F(NodeDiskTest, ANewTopicWaitsForFewRemovalsOfALargeOne) {
  constexpr int32_t kPartitions = 200;
  bool created = false;
  node_->CreateTopic("large", kPartitions, 1, {}, [&](const auto& topic) { created = topic.ok(); });
  loop_->RunFor(kMinuteNs);
  ASSERT_TRUE(created);
  opener_.Hold();
  bool deleted = false;
  node_->DeleteTopic("large", [&](const absl::Status& status) { deleted = status.ok(); });
  loop_->RunFor(kMomentNs);
  ASSERT_TRUE(deleted);
  created = false;
  node_->CreateTopic("next", 1, 1, {}, [&](const auto& topic) { created = topic.ok(); });
  loop_->RunFor(kMomentNs);
  int tasks = 0;
  for (; !created; ++tasks) {
    ASSERT_TRUE(opener_.RunOne());
    loop_->RunFor(kMomentNs);
  }
  EXPECT_LT(tasks, kPartitions / 2);
  opener_.Release();
  loop_->RunFor(kMinuteNs);
  const auto left = fs_.List("/data/topics");
  ASSERT_TRUE(left.ok()) << left.status();
  EXPECT_EQ(left->size(), 2u) << "all of it is removed in the end";
}

// The entry waits longer than a disk may hang, but the disk works all the time.
TEST_F(NodeDiskTest, AReplicaWaitsForItsTurnAtABusyDisk) {
  constexpr int64_t kTaskNs = 1'500'000'000;
  disk_.Hold();
  replica_->RunOnLog([](log::Log&) { return absl::OkStatus(); }, [](const absl::Status&) {});
  const auto stored = Produce();
  loop_->RunFor(kTaskNs);
  ASSERT_TRUE(disk_.RunOne());
  loop_->RunFor(kTaskNs);
  EXPECT_FALSE(stored->has_value());
  disk_.Release();
  loop_->RunFor(kMomentNs);
  ASSERT_TRUE(stored->has_value());
  EXPECT_TRUE((*stored)->ok()) << **stored;
}

}  // namespace
}  // namespace cairn::cluster
