// Administrative changes: dry runs, atomic changes, and changes of the controller.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "base/error_info.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

// The parameter is the release that the nodes claim to run.
class CommitTest : public SimClusterTest, public testing::WithParamInterface<const char*> {
 protected:
  // Holds the argument of a callback, which may come after the test has ended.
  template <typename Value>
  struct Answer {
    auto Callback() const {
      return [to = value](Value given) {
        EXPECT_FALSE(to->has_value()) << "answered twice";
        *to = std::move(given);
      };
    }
    std::shared_ptr<std::optional<Value>> value = std::make_shared<std::optional<Value>>();
  };
  using TopicAnswer = Answer<absl::StatusOr<broker::TopicInfo>>;

  void SetUp() override {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).SetVersion(GetParam());
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateTopic());
    world_.fabric.RunFor(kSecond);  // leaders record their voters
    controller_ = cluster_.MachineOf(node().LeaderOf(cluster::kControllerGroup)).value();
    sender_ = (controller_ + 1) % 3;
  }

  cluster::Node& node() { return cluster_.machine(sender_).node(); }
  Machine& controller() { return cluster_.machine(controller_); }
  Machine& third() { return cluster_.machine((controller_ + 2) % 3); }

  template <typename Value>
  Value Await(const Answer<Value>& answer) {
    RunUntil([&] { return answer.value->has_value(); });
    return answer.value->value_or(absl::UnknownError("no answer"));
  }
  absl::StatusOr<broker::TopicInfo> Create(const std::string& name, int32_t factor,
                                           const cluster::CommitOptions& options) {
    const TopicAnswer answer;
    node().topics().CreateTopic(name, 2, factor, {.retention_ms = 7}, options, answer.Callback());
    return Await(answer);
  }
  absl::StatusOr<broker::TopicInfo> Alter(const cluster::TopicChange& change,
                                          const cluster::CommitOptions& options = {}) {
    const TopicAnswer answer;
    node().AlterTopic("t", change, options, answer.Callback());
    return Await(answer);
  }
  absl::Status AddRules(size_t count, size_t principals) {
    cluster::ChangeAcls change;
    for (size_t i = 0; i < count; ++i) {
      change.add.push_back(
          {.name = std::to_string(i), .principal = base::StrCat("User:", i * principals / count)});
    }
    const Answer<absl::Status> answer;
    node().tenants().ChangeAcls(std::move(change), answer.Callback());
    return Await(answer);
  }

  // Commits the request that was just made, and crashes the controller before the sender hears.
  void LoseTheAnswer() {
    world_.network.Cut(controller().host(), cluster_.machine(sender_).host());
    const Offset before = controller().node().metadata()->applied;
    const auto committed = [&] { return controller().node().metadata()->applied > before; };
    ASSERT_TRUE(RunUntil(committed));
    controller().Crash(/*silent=*/true);
  }

  size_t controller_ = 0;
  size_t sender_ = 0;
};

TEST_P(CommitTest, ADryRunGivesTheResultAndCommitsNothing) {
  const auto before = node().metadata();
  const auto rehearsed = Create("new", 0, {.dry_run = true});
  ASSERT_TRUE(rehearsed.ok()) << rehearsed.status();
  const auto grown =
      Alter({.settings = {.retention_ms = 9}, .partition_count = 4}, {.dry_run = true});
  ASSERT_TRUE(grown.ok()) << grown.status();
  EXPECT_EQ(grown->partition_count, 4);
  EXPECT_EQ(grown->settings.retention_ms, 9);
  EXPECT_EQ(node().metadata()->applied, before->applied);

  const auto created = Create("new", 0, {});
  ASSERT_TRUE(created.ok()) << created.status();
  EXPECT_EQ(rehearsed->partition_count, created->partition_count);
  EXPECT_EQ(rehearsed->replication_factor, created->replication_factor);
  EXPECT_EQ(rehearsed->settings, created->settings);
}

TEST_P(CommitTest, ADryRunGivesTheErrorOfTheRealRun) {
  const Answer<absl::StatusOr<cluster::CommandResult>> quota;
  node().commands().Run(
      cluster::SetQuota{{.topics = "small"}, {{cluster::QuotaKey::kPartitions, 1}}}, {},
      quota.Callback());
  ASSERT_TRUE(Await(quota).ok());
  for (const auto& [name, factor] : {std::pair("t", 0), {"a/b", 0}, {"new", 4}, {"small", 0}}) {
    const absl::Status rehearsed = Create(name, factor, {.dry_run = true}).status();
    EXPECT_FALSE(rehearsed.ok()) << name;
    EXPECT_EQ(rehearsed, Create(name, factor, {}).status());
  }
}

TEST_P(CommitTest, ATopicChangesCompletelyOrNotAtAll) {
  const cluster::Topic before = *topic();
  EXPECT_FALSE(Alter({.settings = {.segment_bytes = 1}, .partition_count = 3}).ok());
  EXPECT_FALSE(Alter({.replication_factor = 5, .partition_count = 3}).ok());
  EXPECT_FALSE(Alter({.settings = {.retention_ms = 9}, .partition_count = 1}).ok());
  EXPECT_EQ(*topic(), before);

  const auto altered =
      Alter({.settings = {.retention_ms = 9}, .replication_factor = 2, .partition_count = 3});
  ASSERT_TRUE(altered.ok()) << altered.status();
  EXPECT_EQ(altered->partition_count, 3);
  EXPECT_EQ(altered->settings.retention_ms, 9);
  EXPECT_EQ(topic()->partitions.back().initial.size(), 2U);
}

TEST_P(CommitTest, AclRulesAreStoredCompletelyOrNotAtAll) {
  EXPECT_TRUE(absl::IsFailedPrecondition(AddRules(security::kMaxAclRulesOfPrincipal + 1, 1)));
  EXPECT_TRUE(absl::IsFailedPrecondition(AddRules(cluster::kMaxAclsPerCommand + 1, 100)));
  EXPECT_EQ(node().metadata()->metadata.acls.rules, 0U);
  // Older nodes take the rules in many steps, which is slow.
  const bool in_steps = std::string(GetParam()) == "0.4.0";
  const size_t rules = in_steps ? 1'000 : cluster::kMaxAclsPerCommand;
  const Offset before = node().metadata()->applied;
  EXPECT_EQ(AddRules(rules, 100), absl::OkStatus());
  EXPECT_EQ(node().metadata()->metadata.acls.rules, rules);
  EXPECT_EQ(node().metadata()->applied, before + (in_steps ? 4 : 1));
}

TEST_P(CommitTest, WaitsForTheSuccessorOfACrashedController) {
  controller().Crash(/*silent=*/false);
  EXPECT_EQ(Create("new", 0, {}).status(), absl::OkStatus());
}

TEST_P(CommitTest, WaitsForTheSuccessorOfAPausedController) {
  controller().Pause();
  const Answer<absl::Status> deleted;
  node().DeleteTopic("t", deleted.Callback());
  ASSERT_EQ(Await(deleted), absl::OkStatus());
  const auto again = Create("t", 0, {});
  ASSERT_TRUE(again.ok()) << again.status();

  // The first attempt still waits in the old controller's connection.
  controller().Resume();
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  ASSERT_NE(topic(), nullptr);
  EXPECT_EQ(topic()->id, again->id);
}

TEST_P(CommitTest, ACreationWhoseAnswerIsLostSucceeds) {
  const TopicAnswer created;
  node().CreateTopic("new", 1, 0, {}, created.Callback());
  ASSERT_NO_FATAL_FAILURE(LoseTheAnswer());
  EXPECT_EQ(Await(created).status(), absl::OkStatus());
}

TEST_P(CommitTest, PartitionsWhoseAnswerIsLostAreAddedOnce) {
  const TopicAnswer grown;
  node().topics().AddPartitions("t", 3, {}, grown.Callback());
  ASSERT_NO_FATAL_FAILURE(LoseTheAnswer());
  EXPECT_EQ(Await(grown).status(), absl::OkStatus());
  EXPECT_EQ(topic()->partitions.size(), 3U);
}

TEST_P(CommitTest, ADeletionWhoseAnswerIsLostSparesTheNextTopicOfThatName) {
  const Answer<absl::Status> deleted;
  node().DeleteTopic("t", deleted.Callback());
  ASSERT_NO_FATAL_FAILURE(LoseTheAnswer());
  ASSERT_FALSE(deleted.value->has_value());
  const TopicAnswer created;
  third().node().CreateTopic("t", 1, 0, {}, created.Callback());
  EXPECT_EQ(Await(deleted), absl::OkStatus());
  EXPECT_EQ(Await(created).status(), absl::OkStatus());
  EXPECT_NE(topic(), nullptr);
}

TEST_P(CommitTest, TheTimeoutTellsWhetherTheChangeMayTakeEffect) {
  controller().Crash(/*silent=*/true);
  third().Crash(/*silent=*/true);
  const absl::Status sent = Create("sent", 0, {.timeout_ns = 10 * kSecond}).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(sent)) << sent;
  EXPECT_THAT(std::string(sent.message()), testing::HasSubstr("may or may not take effect"));
  const absl::Status unsent = Create("unsent", 0, {.timeout_ns = kSecond}).status();
  EXPECT_TRUE(base::HasReason(unsent, base::reason::kNotLeader)) << unsent;
  EXPECT_THAT(std::string(unsent.message()), testing::HasSubstr("no controller"));
}

TEST_P(CommitTest, ANodeThatShutsDownAnswersWaitingRequests) {
  controller().Crash(/*silent=*/false);
  third().Crash(/*silent=*/false);
  ASSERT_TRUE(RunUntil([&] { return node().LeaderOf(cluster::kControllerGroup) == NodeId(); }));
  const Answer<absl::Status> deleted;
  node().topics().DeleteTopic("t", {.timeout_ns = INT64_MAX}, deleted.Callback());
  world_.fabric.RunFor(kSecond);
  ASSERT_FALSE(deleted.value->has_value());
  node().commands().StopWaiting();
  EXPECT_TRUE(base::HasReason(Await(deleted), base::reason::kShuttingDown));
}

INSTANTIATE_TEST_SUITE_P(Releases, CommitTest, testing::Values("0.4.0", "0.5.0"));

}  // namespace
}  // namespace cairn::sim
