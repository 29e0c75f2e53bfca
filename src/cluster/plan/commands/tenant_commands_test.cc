#include "cluster/plan/commands/tenant_commands.h"

#include <gtest/gtest.h>

#include <cmath>

#include "base/error_info.h"
#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/commands/command_gate.h"

namespace cairn::cluster {
namespace {

std::vector<Command> TenantCommands() {
  const security::AclRule rule{.resource = security::AclResource::kTransactionalId,
                               .name = "shöp \"1\"",
                               .prefixed = true,
                               .principal = "User:CN=shop,O=x",
                               .host = "10.0.0.0/8",
                               .deny = true};
  return {
      ChangeAcls{.add = {rule, {.name = "*", .principal = "User:*"}}, .remove = {rule}},
      SetQuota{{.user = "", .client_id = "job"},
               {{QuotaKey::kRequestPercentage, 0.1}, {QuotaKey::kProducerByteRate, std::nullopt}}},
      SetQuota{{.topics = ""}, {{QuotaKey::kStoredBytes, 5e11}}}};
}

TEST(TenantCommandsTest, RulesAndQuotasSurviveTheLogAndASnapshot) {
  Metadata metadata = TestCluster(1);
  EXPECT_EQ(metadata.Encode().find("acls"), std::string::npos) << "earlier releases reject it";
  EXPECT_EQ(metadata.Encode().find("quotas"), std::string::npos);
  for (const Command& command : TenantCommands()) {
    EXPECT_EQ(DecodeCommand(Encode(command)).value(), command);
    Do(metadata, command);
  }
  EXPECT_EQ(metadata.acls.rules, 2U);
  EXPECT_EQ(metadata.quotas.size(), 2U);
  EXPECT_EQ(Metadata::Decode(metadata.Encode()).value(), metadata);
}

TEST(TenantCommandsTest, WaitUntilEveryNodeIsUpgraded) {
  Metadata metadata = TestCluster(2);
  Do(metadata, UpdateNode{.node = NodeId(2), .version = "0.3.0"});
  for (Command command : TenantCommands()) {
    EXPECT_TRUE(base::HasReason(FitToAllNodes(metadata, command), base::reason::kMixedVersions));
  }
}

TEST(TenantCommandsTest, RejectsLimitsThatDoNotSuitTheEntity) {
  for (const SetQuota& bad :
       std::vector<SetQuota>{{{}, {{QuotaKey::kPartitions, 1}}},
                             {{.user = "a", .topics = "a"}, {{QuotaKey::kPartitions, 1}}},
                             {{.user = "a"}, {{QuotaKey::kStoredBytes, 1}}},
                             {{.client_id = "a"}, {{QuotaKey::kConnections, 1}}},
                             {{.groups = "a"}, {{QuotaKey::kProducerByteRate, 1}}},
                             {{.user = "a"}, {{QuotaKey::kProducerByteRate, 0}}},
                             {{.user = "a"}, {{QuotaKey::kProducerByteRate, 1.5}}},
                             {{.user = "a"}, {{QuotaKey::kRequestPercentage, std::nan("")}}},
                             {{.user = "\x1b"}, {{QuotaKey::kConnections, 1}}}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Validate(bad))) << Describe(bad.entity);
  }
}

TEST(TenantCommandsTest, EveryMatchingPrefixBoundsThePartitions) {
  Metadata metadata = TestCluster(1);
  Do(metadata, SetQuota{{.topics = "bulk-"}, {{QuotaKey::kPartitions, 2}}});
  Do(metadata, SetQuota{{.topics = ""}, {{QuotaKey::kPartitions, 3}}});
  Create(metadata, "bulk-a", {Ids({1}), Ids({1})});
  const AddPartitions more{.name = "bulk-a", .first = 2, .partitions = {Ids({1})}};
  EXPECT_TRUE(base::HasReason(Apply(metadata, more).status(), base::reason::kQuotaExceeded));
  EXPECT_TRUE(CheckPartitionQuotas(metadata, "shop", 1).ok());
  EXPECT_FALSE(CheckPartitionQuotas(metadata, "shop", 2).ok());
  EXPECT_TRUE(CheckPartitionQuotas(metadata, "__groups", 16).ok());
  Do(metadata, SetQuota{{.topics = "bulk-"}, {{QuotaKey::kPartitions, std::nullopt}}});
  EXPECT_EQ(metadata.quotas.size(), 1U);
  EXPECT_TRUE(Apply(metadata, more).ok());
}

}  // namespace
}  // namespace cairn::cluster
