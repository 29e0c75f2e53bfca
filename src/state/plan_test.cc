#include "state/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "state/document.h"

namespace cairn::state {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

ClusterState Parsed(std::string_view text) {
  return ReadDocument(text, ConfigCheck::kValidate).value().state;
}

std::vector<std::string> LinesOf(const Plan& plan) {
  std::vector<std::string> lines = OmissionsOf(plan);
  for (const Change& change : plan.changes) lines.push_back(Describe(change));
  return lines;
}

TEST(PlanTest, DeletesOnlyWhenAskedAndOnlyInListedSections) {
  const ClusterState current = Parsed(R"(
topics: {default: {}, old: {}, a: {configs: {retention.ms: 5ms}}}
users: {me: {}, shop: {}}
quotas: [{user: shop, connections: 3}])");
  const ClusterState wanted = Parsed("{topics: {a: {}}, users: {}}");
  EXPECT_THAT(LinesOf(MakePlan(current, wanted, {})), IsEmpty());
  EXPECT_THAT(LinesOf(MakePlan(current, wanted, {.deletes = true, .caller = "me"})),
              ElementsAre(HasSubstr("me is not deleted"), "- user shop",
                          "~ topic a: retention.ms 5 -> unset"));
  EXPECT_THAT(LinesOf(MakePlan(current, wanted, {.deletes_topics = true})),
              ElementsAre("- topic old"));
}

TEST(PlanTest, AMirrorEndsAPauseThatAFileLeaves) {
  const ClusterState current =
      Parsed("groups: {q: {cairn.queue.topics: t, cairn.queue.paused: true}}");
  const ClusterState wanted = Parsed("groups: {q: {cairn.queue.topics: t}}");
  EXPECT_THAT(LinesOf(MakePlan(current, wanted, {.deletes = true, .protects_queues = true})),
              IsEmpty());
  EXPECT_THAT(LinesOf(MakePlan(current, wanted, {.deletes = true})),
              ElementsAre(HasSubstr("paused true -> unset")));
}

TEST(PlanTest, AQueueThatAFileDoesNotListKeepsItsDeadLetters) {
  const ClusterState current =
      Parsed("groups: {q: {cairn.queue.topics: t, errors.deadletterqueue.topic.name: dead}}");
  EXPECT_THAT(
      LinesOf(MakePlan(current, Parsed("groups: {}"), {.deletes = true, .protects_queues = true})),
      ElementsAre(HasSubstr("group q is not listed, but keeps its settings")));
}

TEST(PlanTest, ADeadLetterTopicThatAFileDoesNotListStays) {
  const ClusterState current =
      Parsed("topics: {old: {}, dead: {configs: {errors.deadletterqueue.group.enable: true}}}");
  EXPECT_THAT(LinesOf(MakePlan(current, Parsed("topics: {}"),
                               {.deletes_topics = true, .protects_queues = true})),
              ElementsAre(HasSubstr("topic dead is not listed, but stays"), "- topic old"));
}

TEST(PlanTest, ReportsAnExistingQueueWithoutCopiesAndLeavesIt) {
  const ClusterState file =
      Parsed("groups: {q: {cairn.queue.topics: t, errors.deadletterqueue.topic.name: dead}}");
  EXPECT_THAT(LinesOf(MakePlan(file, file, {.deletes = true})),
              ElementsAre(HasSubstr("group q writes no dead letters")));

  ClusterState copying = file;
  copying.groups->at("q")["errors.deadletterqueue.copy.record.enable"] = "true";
  EXPECT_THAT(LinesOf(MakePlan(copying, file, {.deletes = true})), IsEmpty());
}

TEST(PlanTest, NeitherSetsNorUnsetsAnInheritedValue) {
  ClusterState current;
  current.topics.emplace()["a"] = StateOf({.name = "a", .settings = {.retention_ms = 5}});
  EXPECT_EQ(current.topics->at("a").configs, (Configs{{"retention.ms", "5"}}));
  EXPECT_THAT(LinesOf(MakePlan(current, current, {})), IsEmpty());
  EXPECT_THAT(LinesOf(MakePlan(current, Parsed("topics: {a: {}}"), {.deletes = true})), IsEmpty());
}

TEST(PlanTest, RejectsWhatTheClusterCannotAccept) {
  const Plan plan = MakePlan(
      Parsed("{topics: {a: {partitions: 3}, c: {configs: {local.retention.ms: 1ms}}}, acls: []}"),
      Parsed(R"(
topics: {a: {partitions: 2}, b: {replication_factor: 3}, c: {configs: {cleanup.policy: compact}}}
acls: [{principal: "User:a", deny: all, resource: topic, name: "shop-*"}])"),
      {.nodes = 1});
  EXPECT_THAT(LinesOf(plan), ElementsAre(HasSubstr("cannot be reduced"), HasSubstr("node count"),
                                         HasSubstr("local disk"), HasSubstr("cannot be applied")));
}

TEST(PlanTest, SetsMissingOffsetsUpToTheEndOfTheLog) {
  const ClusterState current = Parsed("offsets: {g: {t: {0: 9}}}");
  const ClusterState wanted = Parsed("offsets: {g: {t: {0: 5, 1: 10, 2: 11}, gone: {0: 0}}}");
  PlanOptions options{.log_ends = {{"t", {10, 10, 10}}}};
  EXPECT_THAT(LinesOf(MakePlan(current, wanted, options)),
              ElementsAre("group g keeps its own offsets on t",
                          HasSubstr("past the end of gone, t"), "~ offsets of group g: t/1 10"));
  options.replaces_offsets = {"t"};
  EXPECT_EQ(LinesOf(MakePlan(current, wanted, options)).back(),
            "~ offsets of group g: t/0 9 -> 5, t/1 10");
}

TEST(PlanTest, ChangesThePasswordOfTheCallerLast) {
  ClusterState wanted = Parsed("{users: {bare: {}}, topics: {a: {}}}");
  (*wanted.users)["me"][security::ScramHash::kSha256] = {4096, "salt", "stored", "server"};
  EXPECT_THAT(LinesOf(MakePlan(Parsed("{users: {me: {}}, topics: {}}"), wanted, {.caller = "me"})),
              ElementsAre(HasSubstr("bare cannot be created"), "+ topic a", "~ user me: password"));
}

}  // namespace
}  // namespace cairn::state
