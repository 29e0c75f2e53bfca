#include "cluster/plan/identity/producer_ids.h"

#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kOwnBase = int64_t{1} << 48;

Metadata ClusterAtVersion(const std::string& version) {
  Metadata metadata = TestCluster(1);
  Do(metadata, UpdateNode{.node = NodeId(1), .version = version});
  return metadata;
}

CreateTopic RestoredWithProducersBelow(int64_t end) {
  return {.name = "restored",
          .id = TestUuid(5),
          .partitions = {Ids({1})},
          .foreign_producers_end = end};
}

TEST(ProducerIdsTest, ANewClusterNeedsABaseBeforeItsFirstIdOrRestore) {
  const Metadata metadata = ClusterAtVersion("0.8.0");
  EXPECT_TRUE(NeedsProducerBase(metadata, AllocateProducerIds{1}));
  EXPECT_TRUE(NeedsProducerBase(metadata, RestoredWithProducersBelow(5)));
  EXPECT_FALSE(NeedsProducerBase(metadata, RestoredWithProducersBelow(0)));
  EXPECT_FALSE(NeedsProducerBase(ClusterAtVersion("0.7.0"), AllocateProducerIds{1}));
}

TEST(ProducerIdsTest, SoDoesOneWhoseFirstTransactionHasCommittedALowLevel) {
  Metadata metadata = ClusterAtVersion("0.8.0");
  Do(metadata, SetFeatureLevel{feature::kTransactions.level});
  EXPECT_TRUE(NeedsProducerBase(metadata, AllocateProducerIds{1}));
}

TEST(ProducerIdsTest, AnUpgradedClusterWaitsForTheCommittedLevel) {
  Metadata metadata = ClusterAtVersion("0.7.0");
  Do(metadata, SetFeatureLevel{7});
  Do(metadata, AllocateProducerIds{1000});
  Do(metadata, UpdateNode{.node = NodeId(1), .version = "0.8.0"});
  EXPECT_FALSE(NeedsProducerBase(metadata, AllocateProducerIds{1}));
  Do(metadata, SetFeatureLevel{8});
  EXPECT_TRUE(NeedsProducerBase(metadata, AllocateProducerIds{1}));
}

TEST(ProducerIdsTest, TheBaseIsSetOnceAndAboveAllIdsInUse) {
  Metadata metadata = ClusterAtVersion("0.8.0");
  Do(metadata, AllocateProducerIds{1000});
  Do(metadata, SetProducerBase{10});
  Do(metadata, SetProducerBase{kOwnBase});
  EXPECT_EQ(Do(metadata, AllocateProducerIds{1}).producer_ids, 1000);
  EXPECT_FALSE(NeedsProducerBase(metadata, AllocateProducerIds{1}));
  EXPECT_EQ(Metadata::Decode(metadata.Encode()).value().used_features.level, 8);
}

TEST(ProducerIdsTest, EveryBaseLeavesRoomBelowTwoToThe53) {
  for (const int64_t next : {int64_t{0}, kOwnBase, kProducerBaseLimit + 5}) {
    for (const uint64_t random :
         {uint64_t{0}, uint64_t{kProducerBaseLimit - kLowestProducerBase - 1}, UINT64_MAX}) {
      Metadata metadata;
      metadata.next_producer_id = next;
      const int64_t base = ChooseProducerBase(metadata, random).base;
      EXPECT_GE(base, std::max(next, kLowestProducerBase));
      EXPECT_LT(base, (int64_t{1} << 53) - (int64_t{1} << 50));
    }
  }
}

TEST(ProducerIdsTest, OnlyAnIssuedIdIsNewerThanATopic) {
  Metadata metadata = ClusterAtVersion("0.8.0");
  const TopicNumber topic = Create(metadata, "orders", {Ids({1})});
  Do(metadata, AllocateProducerIds{100});
  Do(metadata, RestoredWithProducersBelow(500));
  Do(metadata, AllocateProducerIds{100});
  Do(metadata, SetProducerBase{kOwnBase});
  Do(metadata, AllocateProducerIds{100});

  for (const int64_t own : {int64_t{0}, int64_t{99}, int64_t{500}, kOwnBase, kOwnBase + 99}) {
    EXPECT_TRUE(metadata.IsNewerThanTopic(own, topic)) << own;
    EXPECT_FALSE(IsForeignProducer(metadata, own)) << own;
  }
  for (const int64_t foreign :
       {int64_t{100}, int64_t{499}, int64_t{600}, kOwnBase - 1, 2 * kOwnBase}) {
    EXPECT_FALSE(metadata.IsNewerThanTopic(foreign, topic)) << foreign;
    EXPECT_TRUE(IsForeignProducer(metadata, foreign)) << foreign;
  }
  EXPECT_FALSE(IsForeignProducer(metadata, kOwnBase + 100)) << "the next producer gets it";
}

TEST(ProducerIdsTest, ARestoreDoesNotMoveTheIdsOfAClusterWithABase) {
  Metadata metadata = ClusterAtVersion("0.8.0");
  Do(metadata, SetProducerBase{kOwnBase});
  Do(metadata, RestoredWithProducersBelow(2 * kOwnBase));
  EXPECT_EQ(Do(metadata, AllocateProducerIds{1}).producer_ids, kOwnBase);
}

}  // namespace
}  // namespace cairn::cluster
