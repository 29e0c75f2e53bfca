#include "cluster/plan/commands/user_commands.h"

#include <gtest/gtest.h>

#include "base/error_info.h"
#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

using security::ScramHash;

security::PasswordRecord TestRecord(ScramHash hash, char key = 'k') {
  return {.iterations = 8192,
          .salt = "salt",
          .stored_key = std::string(security::SizeOf(hash), key),
          .server_key = std::string(security::SizeOf(hash), 's')};
}

SetUser Both(std::string name, int64_t time_ms) {
  return {.name = std::move(name),
          .passwords = {{ScramHash::kSha256, TestRecord(ScramHash::kSha256)},
                        {ScramHash::kSha512, TestRecord(ScramHash::kSha512)}},
          .decoy_key = "first",
          .time_ms = time_ms};
}

TEST(UserCommandsTest, UsersSurviveASnapshot) {
  Metadata metadata = TestCluster({""});
  EXPECT_EQ(metadata.Encode().find("users"), std::string::npos)
      << "nodes of an older program refuse them";
  Do(metadata, Both("alice", 5));
  Do(metadata, Both("böb, \"the\" builder", 6));
  const auto again = Metadata::Decode(metadata.Encode());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(*again, metadata);
}

TEST(UserCommandsTest, EachChangeHasANumberOfItsOwn) {
  Metadata metadata = TestCluster({""});
  Do(metadata, Both("alice", 5));
  const uint64_t first = metadata.users.users.at("alice").changed;
  Do(metadata, DeleteUser{"alice"});
  EXPECT_TRUE(metadata.users.users.empty());
  Do(metadata, Both("alice", 5));
  EXPECT_GT(metadata.users.users.at("alice").changed, first) << "another user of the same name";
}

TEST(UserCommandsTest, OneMechanismCanBeSetAndDeletedAlone) {
  Metadata metadata = TestCluster({""});
  Do(metadata, Both("alice", 5));
  SetUser one{.name = "alice",
              .passwords = {{ScramHash::kSha512, TestRecord(ScramHash::kSha512, 'n')}},
              .keeps_others = true,
              .time_ms = 9};
  Do(metadata, one);
  const auto passwords = metadata.users.users.at("alice").passwords;
  EXPECT_EQ(passwords.at(ScramHash::kSha256).set_ms, 5);
  EXPECT_EQ(passwords.at(ScramHash::kSha512).set_ms, 9);
  Do(metadata, DeleteUser{"alice", ScramHash::kSha256});
  EXPECT_EQ(metadata.users.users.at("alice").passwords.size(), 1u);
  EXPECT_FALSE(Apply(metadata, DeleteUser{"alice", ScramHash::kSha256}).ok());
  Do(metadata, DeleteUser{"alice", ScramHash::kSha512});
  EXPECT_TRUE(metadata.users.users.empty());
}

TEST(UserCommandsTest, RefusesWhatIsNoUser) {
  Metadata metadata = TestCluster({""});
  const auto refused = [&](const Command& command) { return !Apply(metadata, command).ok(); };
  EXPECT_TRUE(refused(Both("", 5)));
  EXPECT_TRUE(refused(Both("a:b", 5)));
  EXPECT_TRUE(refused(Both(std::string(256, 'x'), 5)));
  EXPECT_TRUE(refused(SetUser{.name = "alice"}));
  SetUser weak = Both("alice", 5);
  weak.passwords[ScramHash::kSha256].iterations = 1;
  EXPECT_TRUE(refused(weak));
  const absl::Status unknown = Apply(metadata, DeleteUser{"alice"}).status();
  EXPECT_EQ(base::GetErrorInfo(unknown)->reason, base::reason::kUnknownUser);
  EXPECT_EQ(metadata.users.changes, 0u);
}

}  // namespace
}  // namespace cairn::cluster
