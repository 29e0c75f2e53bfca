#include "groups/consumer_group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <set>

#include "env/sim/sim_random.h"
#include "groups/group_table.h"
#include "groups/limits.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

class Topics final : public TopicCatalog {
 public:
  std::optional<KnownTopic> Find(std::string_view name) const override {
    const auto topic = known.find(name);
    return topic == known.end() ? std::nullopt : std::optional(topic->second);
  }
  int64_t version() const override { return changes; }

  void Set(const std::string& name, int32_t partitions) {
    known[name] = {base::Uuid::FromRandom(std::hash<std::string>()(name), 1), partitions};
    ++changes;
  }

  std::map<std::string, KnownTopic, std::less<>> known;
  int64_t changes = 0;
};

// Stores in the order of the calls, when the test says so.
class Disk final : public ConsumerGroupStore {
 public:
  void Keep(const ConsumerGroup& group, const std::vector<AnyRecord>& records,
            absl::AnyInvocable<void(ErrorCode error)> done) override {
    waiting.push_back({records, std::move(done)});
    if (!group.has_members()) waiting.back().records.emplace_back(group.Record(0));
    if (at_once) StoreNext();
  }
  void StoreNext() {
    auto next = std::move(waiting.front());
    waiting.pop_front();
    for (const AnyRecord& record : next.records) ASSERT_TRUE(table.Apply(Encode(record)).ok());
    next.done(ErrorCode::kNone);
  }

  struct Append {
    std::vector<AnyRecord> records;
    absl::AnyInvocable<void(ErrorCode error)> done;
  };
  std::deque<Append> waiting;
  GroupTable table;
  bool at_once = true;
};

// A member that acts as Kafka's clients do: it sends only changes, and its whole state after it
// missed an answer.
struct Consumer {
  std::string id;
  std::string instance;
  std::vector<std::string> topics = {"orders"};
  std::string regex;
  int32_t epoch = kJoins;
  Places owned;
  Places reported;
  bool tells_all = true;
  int beats = 0;  // answers to earlier heartbeats are ignored
  int heartbeat_ms = 0;
  ErrorCode error = ErrorCode::kNone;
};

class ConsumerGroupTest : public testing::Test {
 protected:
  ConsumerGroupTest() {
    topics_.Set("orders", 6);
    Restart();
  }

  // Another coordinator goes on from the stored state.
  void Restart() {
    ++lives_;
    disk_.waiting.clear();
    std::vector<ConsumerRecord> members;
    int32_t epoch = 0;
    if (const GroupTable::Entry* entry = disk_.table.Find("billing"); entry != nullptr) {
      for (const auto& [id, stored] : entry->consumers) {
        members.push_back(std::get<ConsumerRecord>(*Decode(stored)));
      }
      if (!entry->stored.empty()) epoch = std::get<GroupRecord>(*Decode(entry->stored)).generation;
    }
    group_ = std::make_unique<ConsumerGroup>("billing", epoch, members, options_, topics_, disk_,
                                             now_ns_);
  }

  ConsumerBeat BeatOf(Consumer& client) const {
    ConsumerBeat beat{
        .who = {.member = client.id, .instance = client.instance, .generation = client.epoch},
        .match = [this](const std::string& /*regex*/) {
          std::vector<std::string> all;
          all.reserve(topics_.known.size());
          for (const auto& [name, topic] : topics_.known) all.push_back(name);
          return all;
        }};
    if (client.tells_all) {
      beat.rebalance_ms = 60'000;
      beat.topics = client.topics;
      if (!client.regex.empty()) beat.regex = client.regex;
    }
    if (client.tells_all || client.owned != client.reported) beat.owned = client.owned;
    return beat;
  }
  // `is_heard`: whether the answer reaches the client.
  void Beat(Consumer& client, bool is_heard = true) {
    ConsumerBeat beat = BeatOf(client);
    client.reported = client.owned;
    client.tells_all = true;  // until there is an answer
    group_->Beat(std::move(beat), now_ns_,
                 [this, &client, id = client.id, turn = ++client.beats, is_heard,
                  life = lives_](const ConsumerAnswer& answer) {
                   const bool in_time = id == client.id && turn == client.beats;
                   if (is_heard && in_time && life == lives_) Hear(client, answer);
                 });
  }
  static void Hear(Consumer& client, const ConsumerAnswer& answer) {
    client.error = answer.error;
    client.tells_all = answer.error != ErrorCode::kNone;
    if (answer.error != ErrorCode::kNone) {
      client.epoch = kJoins;
      client.owned.clear();
      return;
    }
    client.epoch = answer.epoch;
    client.heartbeat_ms = answer.heartbeat_ms;
    if (answer.assigned) client.owned = *answer.assigned;
  }
  void BeatInTurn(const std::vector<Consumer*>& clients, int rounds = 4) {
    for (int i = 0; i < rounds; ++i) {
      for (Consumer* client : clients) Beat(*client);
    }
  }

  GroupOptions options_{.max_members = 3};
  Topics topics_;
  Disk disk_;
  int64_t now_ns_ = 1;
  int lives_ = 0;
  std::unique_ptr<ConsumerGroup> group_;
};

TEST_F(ConsumerGroupTest, APartitionGoesToTheNextMemberWhenTheLastOneHasGivenItUp) {
  Consumer first{.id = "a"};
  Consumer second{.id = "b"};
  Beat(first);
  EXPECT_THAT(first.owned, SizeIs(6));
  EXPECT_EQ(first.heartbeat_ms, kConsumerHeartbeatMs);
  Beat(second);
  EXPECT_THAT(second.owned, IsEmpty());
  EXPECT_LT(second.heartbeat_ms, kConsumerHeartbeatMs) << "it is to ask again soon";
  Beat(first);
  EXPECT_THAT(first.owned, SizeIs(3));
  Beat(second);
  EXPECT_THAT(second.owned, IsEmpty()) << "the first member has not said that it gave them up";
  Beat(first);
  Beat(second);
  EXPECT_THAT(second.owned, SizeIs(3));
  EXPECT_EQ(first.epoch, second.epoch);
  EXPECT_EQ(group_->state_name(), "Stable");
}

TEST_F(ConsumerGroupTest, OnlyMembersOfThisEpochCommit) {
  Consumer first{.id = "a"};
  Beat(first);
  EXPECT_EQ(group_->MayCommit({.member = "a", .generation = first.epoch}), ErrorCode::kNone);
  EXPECT_EQ(group_->MayCommit({.member = "a", .generation = first.epoch + 1}),
            ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(group_->MayCommit({.member = "b", .generation = first.epoch}),
            ErrorCode::kUnknownMember);
  EXPECT_EQ(group_->MayCommit({}), ErrorCode::kUnknownMember);
  first.epoch += 5;
  Beat(first);
  EXPECT_EQ(first.error, ErrorCode::kFencedMemberEpoch);
  Beat(first);
  EXPECT_THAT(first.owned, SizeIs(6)) << "it joins again";
  first.epoch = kLeaves;
  Beat(first);
  EXPECT_EQ(group_->MayCommit({}), ErrorCode::kNone) << "nobody is in the group";
  EXPECT_EQ(group_->state_name(), "Empty");
}

TEST_F(ConsumerGroupTest, SilentAndLateMembersLoseTheirPlace) {
  Consumer first{.id = "a"};
  Consumer second{.id = "b"};
  Beat(first);
  now_ns_ += 40'000 * kNsPerMs;
  Beat(second);
  EXPECT_EQ(group_->next_poll_ns(), 1 + kConsumerSessionMs * kNsPerMs);
  now_ns_ = group_->next_poll_ns();
  group_->Poll(now_ns_);
  Beat(second);
  EXPECT_THAT(second.owned, SizeIs(6));

  // A member sends heartbeats, but does not give up its revoked partitions.
  BeatInTurn({&first}, 2);
  Beat(second, false);
  for (int i = 0; i < 7; ++i) {
    now_ns_ += 10'000 * kNsPerMs;
    ConsumerBeat beat{.who = {.member = "b", .generation = second.epoch}};
    group_->Beat(std::move(beat), now_ns_, [](const ConsumerAnswer& /*answer*/) {});
    Beat(first);
    group_->Poll(now_ns_);
  }
  Beat(second);
  EXPECT_EQ(second.error, ErrorCode::kUnknownMember);
  Beat(first);
  EXPECT_THAT(first.owned, SizeIs(6));
}

TEST_F(ConsumerGroupTest, AStaticMemberComesBackToWhatItHad) {
  Consumer first{.id = "a", .instance = "one"};
  Consumer second{.id = "b", .instance = "two"};
  BeatInTurn({&first, &second});
  const Places had = first.owned;
  Consumer again{.id = "c", .instance = "one"};
  Beat(again);
  EXPECT_EQ(again.error, ErrorCode::kUnreleasedInstance) << "the first one still runs";
  const int32_t epoch = first.epoch;
  first.epoch = kComesBack;
  Beat(first);
  Beat(second);
  EXPECT_THAT(second.owned, SizeIs(3));
  Beat(again);
  EXPECT_EQ(again.owned, had);
  EXPECT_EQ(again.epoch, epoch) << "nobody else noticed";
  first.epoch = epoch;
  Beat(first);
  EXPECT_EQ(first.error, ErrorCode::kFencedInstance);
}

TEST_F(ConsumerGroupTest, ARestartedMemberKeepsNoEarlierSubscription) {
  topics_.Set("refunds", 2);
  Consumer before{.id = "a", .instance = "one", .topics = {}, .regex = ".*"};
  BeatInTurn({&before});
  ASSERT_THAT(before.owned, SizeIs(8));
  before.epoch = kComesBack;
  Beat(before);

  Consumer after{.id = "b", .instance = "one"};
  BeatInTurn({&after});
  EXPECT_THAT(after.owned, SizeIs(6));
}

TEST_F(ConsumerGroupTest, FollowsTopicsThatComeAndGrow) {
  Consumer first{.id = "a", .topics = {"orders", "later"}};
  Consumer second{.id = "b", .topics = {}, .regex = ".*"};
  BeatInTurn({&first, &second});
  EXPECT_EQ(first.owned.size() + second.owned.size(), 6u);
  topics_.Set("later", 4);
  BeatInTurn({&first, &second});
  EXPECT_THAT(first.owned, SizeIs(5));
  EXPECT_THAT(second.owned, SizeIs(5));
}

TEST_F(ConsumerGroupTest, TheNextCoordinatorDisturbsNobody) {
  Consumer first{.id = "a"};
  Consumer second{.id = "b"};
  BeatInTurn({&first, &second});
  const Places had = first.owned;
  const int32_t epoch = first.epoch;
  Restart();
  BeatInTurn({&first, &second});
  EXPECT_EQ(first.owned, had);
  EXPECT_EQ(first.epoch, epoch);
  // The last member leaves. The next member gets a later epoch.
  first.epoch = second.epoch = kLeaves;
  BeatInTurn({&first, &second}, 1);
  Restart();
  EXPECT_FALSE(group_->has_members());
  Consumer third{.id = "c"};
  Beat(third);
  EXPECT_GT(third.epoch, epoch);
}

TEST_F(ConsumerGroupTest, AGroupHasALimit) {
  std::vector<Consumer> clients = {{.id = "a"}, {.id = "b"}, {.id = "c"}, {.id = "d"}};
  for (Consumer& client : clients) Beat(client);
  EXPECT_EQ(clients[2].error, ErrorCode::kNone);
  EXPECT_EQ(clients[3].error, ErrorCode::kGroupFull);
}

// Groups with members of both protocols.
class MixedGroupTest : public ConsumerGroupTest {
 protected:
  // A version 1 subscription. Its owned partitions have the layout of an assignment's topics.
  static std::string Owning(const std::vector<int32_t>& partitions) {
    std::string subscription = kafka::EncodeSubscription({"orders"});
    subscription[1] = 1;
    const std::string owned = kafka::EncodeAssignment({{"orders", partitions}});
    return subscription + owned.substr(2, owned.size() - 6);
  }
  // Joins and syncs as `classic_`, and returns its partitions.
  std::vector<int32_t> Rejoin(const std::vector<int32_t>& owned) {
    group_->Join({.who = classic_,
                  .protocol_type = "consumer",
                  .protocols = {{"cooperative-sticky", Owning(owned)}},
                  .session_ms = 30'000,
                  .rebalance_ms = 10'000},
                 "classic", now_ns_, [this](const JoinAnswer& answer) {
                   EXPECT_EQ(answer.error, ErrorCode::kNone);
                   classic_.member = answer.member;
                   classic_.generation = answer.generation;
                 });
    std::vector<int32_t> partitions;
    group_->Sync({.who = classic_}, now_ns_, [&](const SyncAnswer& answer) {
      EXPECT_EQ(answer.error, ErrorCode::kNone);
      const auto topics = kafka::DecodeAssignment(answer.assignment);
      if (topics.ok() && !topics->empty()) partitions = topics->front().partitions;
    });
    return partitions;
  }
  ErrorCode Heartbeat() { return group_->Heartbeat(classic_, now_ns_); }

  MemberRef classic_;
};

TEST_F(MixedGroupTest, ACooperativeMemberKeepsAPartitionUntilItRejoinsWithoutIt) {
  const std::vector<int32_t> all = Rejoin({});
  ASSERT_THAT(all, SizeIs(6));
  Consumer consumer{.id = "a"};
  Beat(consumer);
  EXPECT_EQ(Heartbeat(), ErrorCode::kRebalanceInProgress);
  const std::vector<int32_t> kept = Rejoin(all);
  EXPECT_THAT(kept, SizeIs(3));
  Beat(consumer);
  EXPECT_THAT(consumer.owned, IsEmpty());
  EXPECT_EQ(Rejoin(kept), kept);
  Beat(consumer);
  EXPECT_THAT(consumer.owned, SizeIs(3));
  EXPECT_EQ(Heartbeat(), ErrorCode::kNone);
  EXPECT_FALSE(group_->Downgrade().has_value());
}

TEST_F(MixedGroupTest, ANewClassicMemberRejoinsWhenItsPartitionsAreFree) {
  Consumer consumer{.id = "a"};
  Beat(consumer);
  EXPECT_THAT(Rejoin({}), IsEmpty());
  EXPECT_EQ(Heartbeat(), ErrorCode::kNone);
  BeatInTurn({&consumer}, 2);
  EXPECT_EQ(Heartbeat(), ErrorCode::kRebalanceInProgress);
  EXPECT_THAT(Rejoin({}), SizeIs(3));
}

TEST_F(MixedGroupTest, AClassicMemberThatDoesNotRejoinIsRemoved) {
  Rejoin({});
  Consumer consumer{.id = "a"};
  Beat(consumer);
  EXPECT_EQ(Heartbeat(), ErrorCode::kRebalanceInProgress);
  now_ns_ += 10'000 * kNsPerMs;
  EXPECT_LE(group_->next_poll_ns(), now_ns_);
  group_->Poll(now_ns_);
  EXPECT_EQ(Heartbeat(), ErrorCode::kUnknownMember);
  Beat(consumer);
  EXPECT_THAT(consumer.owned, SizeIs(6));
}

TEST_F(MixedGroupTest, AStaticMemberRestartsWithTheOtherProtocol) {
  classic_.instance = "one";
  Rejoin({});
  Consumer consumer{.id = "a", .instance = "one"};
  Beat(consumer);
  EXPECT_THAT(consumer.owned, SizeIs(6));
  EXPECT_EQ(Heartbeat(), ErrorCode::kFencedInstance);
  consumer.epoch = kComesBack;
  Beat(consumer);
  classic_ = {.instance = "one"};
  EXPECT_THAT(Rejoin({}), SizeIs(6));
  EXPECT_TRUE(group_->Downgrade().has_value());
}

TEST_F(MixedGroupTest, AnUpgradeKeepsPartitionsThatAreBeingRevoked) {
  GroupRecord classic{.id = "billing", .generation = 4, .protocol_type = "consumer"};
  classic.members.push_back({.id = "classic",
                             .protocols = {{"cooperative-sticky", Owning({0, 1, 2})}},
                             .assignment = kafka::EncodeAssignment({{"orders", {0}}})});
  const auto members = ConsumerGroup::Upgrade(classic, topics_);
  ASSERT_TRUE(members.has_value());
  EXPECT_THAT(members->at(0).assigned.at(0).partitions, testing::ElementsAre(0));
  EXPECT_THAT(members->at(0).revoking.at(0).partitions, testing::ElementsAre(1, 2));
  classic.protocol_type = "connect";
  EXPECT_FALSE(ConsumerGroup::Upgrade(classic, topics_).has_value());
}

// Members come, go, miss answers and change their minds, coordinators die, and the disk is slow.
class ManyLivesTest : public ConsumerGroupTest, public testing::WithParamInterface<uint64_t> {
 protected:
  void Step(std::vector<Consumer>& clients) {
    Consumer& client = clients[random_.Below(clients.size())];
    now_ns_ += static_cast<int64_t>(random_.Below(200)) * kNsPerMs;
    switch (random_.Below(20)) {
      case 0:
        // The process died, and a new process began.
        client = {.id = "m" + std::to_string(++born_)};
        break;
      case 1:
        if (client.epoch > 0) {
          client.epoch = kLeaves;
          client.owned.clear();
          Beat(client, false);
          client.epoch = kJoins;
        }
        break;
      case 2:
        Restart();
        break;
      case 3:
        topics_.Set("invoices", static_cast<int32_t>(random_.Below(5)));
        break;
      case 4:
        client.topics = {random_.Chance(500) ? "orders" : "invoices", "payments"};
        client.tells_all = true;
        break;
      case 5:
        group_->Poll(now_ns_);
        break;
      default:
        Beat(client, random_.Chance(850));
    }
    while (!disk_.waiting.empty() && random_.Chance(700)) disk_.StoreNext();
    CheckThatNobodySharesAPartition(clients);
  }
  void CheckThatNobodySharesAPartition(const std::vector<Consumer>& clients) const {
    std::map<Place, std::string> owners;
    for (const Consumer& client : clients) {
      for (const Place& place : client.owned) {
        const auto [owner, is_first] = owners.emplace(place, client.id);
        ASSERT_TRUE(is_first) << owner->second << " and " << client.id << " read " << place.second;
      }
    }
  }

  env::SimRandom random_{GetParam()};
  int born_ = 0;
};

TEST_P(ManyLivesTest, NoPartitionHasTwoReadersAndInTheEndEachHasOne) {
  options_.max_members = 100;
  disk_.at_once = false;
  topics_.Set("payments", 3);
  topics_.Set("invoices", 2);
  std::vector<Consumer> clients(4);
  for (Consumer& client : clients) client.id = "m" + std::to_string(++born_);
  for (int i = 0; i < 2'000 && !HasFatalFailure(); ++i) Step(clients);

  disk_.at_once = true;
  while (!disk_.waiting.empty()) disk_.StoreNext();
  for (Consumer& client : clients) {
    client.topics = {"orders", "invoices", "payments"};
    client.tells_all = true;
  }
  // The group notices the members that are gone.
  for (int i = 0; i < 30; ++i) {
    now_ns_ += 3'000 * kNsPerMs;
    group_->Poll(now_ns_);
    for (Consumer& client : clients) Beat(client);
    CheckThatNobodySharesAPartition(clients);
  }
  size_t owned = 0;
  size_t least = SIZE_MAX;
  size_t most = 0;
  for (const Consumer& client : clients) {
    owned += client.owned.size();
    least = std::min(least, client.owned.size());
    most = std::max(most, client.owned.size());
  }
  size_t partitions = 0;
  for (const auto& [name, topic] : topics_.known)
    partitions += static_cast<size_t>(topic.partitions);
  EXPECT_EQ(owned, partitions);
  EXPECT_LE(most, least + 1);
  EXPECT_EQ(group_->state_name(), "Stable");
}

INSTANTIATE_TEST_SUITE_P(Seeds, ManyLivesTest, testing::Range<uint64_t>(1, 21));

TEST_F(ConsumerGroupTest, APartitionThatHadAnotherOwnerMeanwhileNeedsTheNewEpoch) {
  Consumer first{.id = "a"};
  Consumer second{.id = "b"};
  Beat(first);
  const int32_t alone = first.epoch;
  BeatInTurn({&second, &first});
  const Place kept = first.owned.at(0);
  const Place moved = second.owned.at(0);
  const auto owns_since = [&](int32_t epoch, const Place& place) {
    return group_->OwnsSince({.member = "a", .generation = epoch},
                             {{.topic_id = place.first, .partition = place.second}});
  };
  EXPECT_FALSE(owns_since(alone, moved));
  second.epoch = kLeaves;
  BeatInTurn({&second, &first}, 1);
  ASSERT_THAT(first.owned, SizeIs(6));
  for (int life = 0; life < 2; ++life, Restart()) {
    EXPECT_TRUE(owns_since(alone, kept));
    EXPECT_FALSE(owns_since(alone, moved));
    EXPECT_TRUE(owns_since(first.epoch, moved));
    EXPECT_FALSE(owns_since(first.epoch + 1, kept));
  }
}

TEST_F(ConsumerGroupTest, ASessionLastsAsLongAsTheGroupsSettingSays) {
  options_.settings_of = [](const std::string& /*group*/) {
    return cluster::GroupSettings{{"consumer.session.timeout.ms", "7000"}};
  };
  Consumer first{.id = "a"};
  Beat(first);
  EXPECT_EQ(group_->next_poll_ns(), now_ns_ + 7'000 * kNsPerMs);
  group_->Poll(group_->next_poll_ns());
  EXPECT_FALSE(group_->has_members());
}

}  // namespace
}  // namespace cairn::groups
