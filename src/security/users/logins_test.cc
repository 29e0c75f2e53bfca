#include "security/users/logins.h"

#include <gtest/gtest.h>

#include <optional>

#include "security/users/users_testing.h"

namespace cairn::security {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

class LoginsTest : public testing::Test, protected LoginsForTest {
 protected:
  using Outcome = std::shared_ptr<std::optional<absl::StatusOr<Login>>>;

  Outcome Begin(const std::string& user, const std::string& password,
                const std::string& address = "10.0.0.1:1") {
    auto outcome = std::make_shared<std::optional<absl::StatusOr<Login>>>();
    logins->CheckPassword({.user = user, .address = address}, password,
                          [outcome](absl::StatusOr<Login> login) { *outcome = std::move(login); });
    return outcome;
  }
  // How a login ends that may wait for a minute.
  absl::Status Try(const std::string& user, const std::string& password,
                   const std::string& address = "10.0.0.1:1") {
    const Outcome outcome = Begin(user, password, address);
    executor.RunFor(60 * kSecondNs);
    return outcome->has_value() ? (*outcome)->status() : absl::DeadlineExceededError("");
  }
};

TEST_F(LoginsTest, LetsInWithTheRightPasswordAlone) {
  SetUser("alice", "secret");
  EXPECT_TRUE(Try("alice", "secret").ok());
  const absl::Status wrong_password = Try("alice", "Secret");
  const absl::Status wrong_name = Try("bob", "secret");
  EXPECT_EQ(wrong_password.code(), absl::StatusCode::kUnauthenticated);
  EXPECT_EQ(wrong_password.message(), wrong_name.message());
  EXPECT_EQ(seen, (std::vector<std::string>{"alice in", "alice refused", "bob refused"}));
}

TEST_F(LoginsTest, RemembersARightPasswordUntilTheUserChanges) {
  SetUser("alice", "secret");
  ASSERT_TRUE(Try("alice", "secret").ok());
  EXPECT_TRUE(Begin("alice", "secret")->has_value()) << "at once";
  EXPECT_EQ(checks, 1);
  SetUser("alice", "other");
  EXPECT_FALSE(Try("alice", "secret").ok());
  EXPECT_TRUE(Try("alice", "other").ok());
  DeleteUser("alice");
  EXPECT_FALSE(Try("alice", "other").ok());
}

TEST_F(LoginsTest, ChecksAPasswordOnceForLoginsThatComeTogether) {
  SetUser("alice", "secret");
  const Outcome one = Begin("alice", "secret");
  const Outcome other = Begin("alice", "secret", "10.0.0.2:1");
  executor.RunUntilIdle();
  EXPECT_TRUE(one->has_value() && (*one)->ok());
  EXPECT_TRUE(other->has_value() && (*other)->ok());
  EXPECT_EQ(checks, 1);
}

TEST_F(LoginsTest, AnswersAWrongPasswordAfterAWhile) {
  SetUser("alice", "secret");
  const Outcome outcome = Begin("alice", "wrong");
  executor.RunFor(kWrongPasswordNs - 1);
  EXPECT_FALSE(outcome->has_value());
  executor.RunFor(1);
  EXPECT_TRUE(outcome->has_value());
}

TEST_F(LoginsTest, AfterManyWrongPasswordsAnAddressWaitsLonger) {
  SetUser("alice", "secret");
  for (int i = 0; i < kWrongPasswordsAtOnce; ++i) {
    Begin("alice", "wrong " + std::to_string(i), "10.0.0.1:" + std::to_string(i + 1));
    executor.RunFor(kWrongPasswordNs);
  }
  const Outcome guess = Begin("alice", "secret", "10.0.0.1:99");
  executor.RunFor(kManyWrongPasswordsNs - 1);
  EXPECT_FALSE(guess->has_value());
  const Outcome elsewhere = Begin("alice", "secret", "10.0.0.2:1");
  executor.RunFor(1);
  EXPECT_TRUE(guess->has_value() && (*guess)->ok());
  EXPECT_TRUE(elsewhere->has_value() && (*elsewhere)->ok());
}

TEST_F(LoginsTest, AnOldPasswordDoesNotDelayOtherUsersAtItsAddress) {
  SetUser("alice", "secret");
  SetUser("bob", "secret");
  for (int i = 0; i < 2 * kWrongPasswordsAtOnce; ++i) {
    Begin("alice", "old");
    executor.RunFor(kWrongPasswordNs);
  }
  const Outcome neighbour = Begin("bob", "secret");
  executor.RunFor(1);
  EXPECT_TRUE(neighbour->has_value() && (*neighbour)->ok());
}

TEST_F(LoginsTest, AnAddressThatTriesManyNamesWaitsForAllOfThem) {
  SetUser("alice", "secret");
  for (size_t i = 0; i < kWrongUsersAtOnce; ++i) {
    Begin("user " + std::to_string(i), "secret");
    executor.RunFor(kWrongPasswordNs);
  }
  const Outcome guess = Begin("alice", "secret");
  executor.RunFor(kManyWrongPasswordsNs - 1);
  EXPECT_FALSE(guess->has_value());
  executor.RunFor(1);
  EXPECT_TRUE(guess->has_value());
}

TEST_F(LoginsTest, AThousandWrongPasswordsCostFewChecks) {
  SetUser("alice", "secret");
  for (int i = 0; i < 1'000; ++i) {
    Begin("alice", "wrong " + std::to_string(i));
    executor.RunFor(kSecondNs / 1'000);
  }
  EXPECT_LT(checks, 150);
  EXPECT_TRUE(Try("alice", "secret", "10.0.0.2:1").ok());
}

TEST_F(LoginsTest, RefusesALoginForWhichNoWorkerIsFree) {
  SetUser("alice", "secret");
  has_room = false;
  EXPECT_EQ(Try("alice", "secret").code(), absl::StatusCode::kResourceExhausted);
  has_room = true;
  EXPECT_TRUE(Try("alice", "secret").ok());
}

TEST(NetworkOfTest, IsAnAddressOrHalfAnAddressOfIpv6) {
  EXPECT_EQ(NetworkOf("10.0.0.1:1"), NetworkOf("10.0.0.1:2"));
  EXPECT_EQ(NetworkOf("10.0.0.1:1"), NetworkOf("[::ffff:10.0.0.1]:2"));
  EXPECT_NE(NetworkOf("10.0.0.1:1"), NetworkOf("10.0.0.2:1"));
  EXPECT_EQ(NetworkOf("[2001:db8::1]:1"), NetworkOf("[2001:db8::ffff:1]:2"));
  EXPECT_NE(NetworkOf("[2001:db8::1]:1"), NetworkOf("[2001:db8:0:1::1]:1"));
}

class CurrentUsersTest : public testing::Test, protected LoginsForTest {};

TEST_F(CurrentUsersTest, AnotherPasswordEndsTheConnectionsOfTheOldOne) {
  SetUser("alice", "secret");
  SetUser("bob", "secret");
  std::vector<std::string> ended;
  const auto end = [&](const absl::Status& why) { ended.emplace_back(why.message()); };
  const Login alice{.user = "alice", .changed = users.Find("alice")->changed};
  const Login bob{.user = "bob", .changed = users.Find("bob")->changed};
  const auto of_alice = users.Watch(alice, "10.0.0.1:1", end);
  const auto of_bob = users.Watch(bob, "10.0.0.1:2", end);
  EXPECT_TRUE(users.EndChanged().empty());
  SetUser("alice", "other");
  EXPECT_EQ(users.EndChanged().size(), 1u);
  DeleteUser("bob");
  EXPECT_EQ(users.EndChanged().size(), 1u);
  EXPECT_EQ(ended, (std::vector<std::string>{"the user's password has changed; log in again",
                                             "the user was deleted"}));
  users.Watch(alice, "10.0.0.1:3", end);
  EXPECT_EQ(ended.size(), 3u) << "a login that was checked before the change";
}

TEST_F(CurrentUsersTest, TheNodesFileDecidesAboutAdmin) {
  SetUser("admin", "of the cluster");
  users.SetAdminPassword("of the node");
  const uint64_t changed = users.Find("admin")->changed;
  users.SetAdminPassword("of the node");
  EXPECT_EQ(users.Find("admin")->changed, changed) << "the same password";
  const User admin = *users.Find("admin");
  EXPECT_TRUE(
      IsPassword(ScramHash::kSha512, admin.passwords.at(ScramHash::kSha512), "of the node"));
  users.SetAdminPassword(std::nullopt);
  EXPECT_EQ(*users.Find("admin"), table.users.at("admin"));
}

TEST_F(CurrentUsersTest, NamesWithoutAUserHaveTheSameSaltEachTimeAndEverywhere) {
  table.decoy_key = "key";
  SetUser("alice", "secret");
  LoginsForTest other;
  other.random.Next();
  other.users.Follow(table);
  EXPECT_EQ(users.DecoyRecord("bob", ScramHash::kSha256),
            other.users.DecoyRecord("bob", ScramHash::kSha256));
  EXPECT_NE(users.DecoyRecord("bob", ScramHash::kSha256).salt,
            users.DecoyRecord("eve", ScramHash::kSha256).salt);
}

}  // namespace
}  // namespace cairn::security
