#include "groups/shared_topics.h"

#include <gtest/gtest.h>

#include <optional>

#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

class OneTopic final : public TopicCatalog {
 public:
  std::optional<KnownTopic> Find(std::string_view name) const override {
    return name == "orders" ? topic : std::nullopt;
  }
  int64_t version() const override { return changes; }

  std::optional<KnownTopic> topic = KnownTopic{.id = base::Uuid::FromRandom(1, 2), .partitions = 1};
  int64_t changes = 0;
};

TEST(SharedTopicsTest, ATopicThatIsCreatedAgainIsAnotherUntilTheNextGeneration) {
  OneTopic catalog;
  GroupRecord group{.id = "billing", .generation = 1, .protocol_type = "consumer"};
  GroupMember& member = group.members.emplace_back();
  member.protocols.push_back({.name = "range", .metadata = kafka::EncodeSubscription({"orders"})});
  SharedTopics topics;
  topics.Note(group, catalog);
  const CommittedOffset old{.topic = "orders", .topic_id = catalog.topic->id, .offset = 7};
  EXPECT_FALSE(topics.HaveChanged(catalog));

  const KnownTopic before = *std::exchange(catalog.topic, std::nullopt);
  ++catalog.changes;
  EXPECT_FALSE(topics.HaveChanged(catalog)) << "deleted; the members see that themselves";
  catalog.topic = KnownTopic{.id = base::Uuid::FromRandom(3, 4), .partitions = 1};
  ++catalog.changes;
  EXPECT_TRUE(topics.HaveChanged(catalog));
  EXPECT_TRUE(topics.HaveChanged(catalog)) << "until they have shared";

  const CommittedOffset current{.topic = "orders", .topic_id = catalog.topic->id};
  EXPECT_TRUE(topics.HasEarlierTopic(current));
  EXPECT_FALSE(topics.HasEarlierTopic(old));
  EXPECT_FALSE(topics.HasEarlierTopic({.topic = "others", .topic_id = before.id}));

  ++group.generation;
  topics.Note(group, catalog);
  EXPECT_FALSE(topics.HaveChanged(catalog));
  EXPECT_FALSE(topics.HasEarlierTopic(current));
}

}  // namespace
}  // namespace cairn::groups
