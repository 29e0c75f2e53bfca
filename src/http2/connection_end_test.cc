// Which clients keep their connections, and what the others are told.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "http2/connections_testing.h"

namespace cairn::http2 {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

using ConnectionEndTest = ConnectionsTest;

constexpr int64_t kMillisecond = 1'000'000;

TEST_F(ConnectionEndTest, AClientMayPingAfterEachResponse) {
  const auto client = Connect();
  const int32_t chat = client->Call("/test/Chat", "x", false);
  for (int i = 0; i < 3'000; ++i) {
    client->SendMore(chat, MessagePrefix(1) + "x", false);
    Run(kMillisecond);
    client->Ping();
  }
  Run();

  EXPECT_THAT(closed_, IsEmpty());
  EXPECT_EQ(client->answer(chat).messages().size(), 3'001u);
}

TEST_F(ConnectionEndTest, AFloodOfSettingsIsCutOff) {
  const auto client = Connect();
  for (int i = 0; i < 2 * kMaxUnearnedPings; ++i) client->SendRaw({"\0\0\0\4\0\0\0\0\0", 9});
  Run();
  EXPECT_THAT(closed_, ElementsAre("too_many_pings"));
}

TEST_F(ConnectionEndTest, AClientThatDoesSomeWorkMayCancelAnyNumberOfCalls) {
  const auto client = Connect();
  for (int i = 0; i < 3 * kMaxRapidResets; ++i) {
    const int32_t call = client->Call("/test/Silence", "");
    Run(kMillisecond / 10);
    client->Reset(call);
    if (i % 1'000 == 0) client->Call("/test/Echo", "work");
  }
  Run();

  EXPECT_THAT(closed_, IsEmpty());
  EXPECT_EQ(services_.cancelled, 3 * kMaxRapidResets);
}

// As during an outage, when every call of a client reaches its deadline.
TEST_F(ConnectionEndTest, CallsThatAreCancelledAfterAWaitAreNoFlood) {
  const auto client = Connect();
  for (int round = 0; round < 20; ++round) {
    std::vector<int32_t> calls(500);
    for (int32_t& call : calls) call = client->Call("/test/Silence", "");
    Run(100 * kMillisecond);
    for (const int32_t call : calls) client->Reset(call);
    Run(100 * kMillisecond);
  }

  EXPECT_THAT(closed_, IsEmpty());
  EXPECT_EQ(services_.cancelled, 10'000);
}

TEST_F(ConnectionEndTest, CancelledCallsCountUntilTheirWorkHasEnded) {
  const auto client = Connect();
  for (size_t started = 0; started < kMaxAbandonedCalls; started += 512) {
    std::vector<int32_t> calls(512);
    for (int32_t& call : calls) call = client->Call("/test/Busy", "");
    Run();
    for (const int32_t call : calls) client->Reset(call);
    Run();
  }
  const int32_t rejected = client->Call("/test/Echo", "x");
  Run();
  EXPECT_EQ(client->answer(rejected).status(), "8");

  services_.FinishBusy();
  const int32_t served = client->Call("/test/Echo", "x");
  Run();
  EXPECT_EQ(client->answer(served).status(), "0");
  EXPECT_THAT(closed_, IsEmpty());
}

TEST_F(ConnectionEndTest, AClientThatIsBusyForMinutesKeepsItsCalls) {
  const auto client = Connect({.window_bytes = 1 << 30});
  const int32_t quiet = client->Call("/test/Chat", "x", false);
  Run(Keepalive().time_ns - 2 * kSecond);
  client->Freeze();
  Run(Keepalive().timeout_ns - 10 * kSecond);
  client->Thaw();

  const int32_t source = client->Call("/test/Source", "100 100000");
  client->Freeze();
  Run(Keepalive().timeout_ns - 10 * kSecond);
  client->Thaw();
  Run(100 * kSecond);

  EXPECT_THAT(closed_, IsEmpty());
  EXPECT_EQ(client->answer(quiet).closed, std::nullopt);
  EXPECT_EQ(client->answer(source).messages().size(), 100u);
}

TEST_F(ConnectionEndTest, AClientThatNeverAnswersIsToldWhy) {
  const auto client = Connect();
  client->Call("/test/Silence", "");
  client->Freeze();
  Run(Keepalive().time_ns + Keepalive().timeout_ns + 5 * kSecond);
  EXPECT_THAT(closed_, ElementsAre("keepalive_timeout"));
  EXPECT_EQ(services_.cancelled, 1);

  client->Thaw();
  Run();
  EXPECT_EQ(client->goaway_reason(), "keepalive_timeout");
}

TEST_F(ConnectionEndTest, ASilentMemberLosesItsCallButNotItsConnection) {
  const auto client = Connect();
  const int32_t member = client->Call("/test/Member", "");
  const int32_t other = client->Call("/test/Silence", "");
  Run(100 * kSecond);
  client->Freeze();
  Run(kLiveClientTimeoutNs - 2 * kSecond);
  EXPECT_EQ(services_.cancelled, 0);

  Run(kLiveClientPingNs + 5 * kSecond);
  EXPECT_EQ(services_.cancelled, 1);
  client->Thaw();
  Run();
  EXPECT_EQ(client->answer(member).status(), "14");
  EXPECT_EQ(client->answer(other).closed, std::nullopt);
  EXPECT_THAT(closed_, IsEmpty());
}

TEST_F(ConnectionEndTest, AnIdleConnectionEndsGracefully) {
  const auto client = Connect();
  Run(kMaxIdleNs - 10 * kSecond);
  EXPECT_FALSE(client->received_goaway());

  Run(20 * kSecond);
  EXPECT_FALSE(client->is_open());
  EXPECT_EQ(client->goaway_reason(), "idle");
  EXPECT_THAT(closed_, ElementsAre("idle"));
}

TEST_F(ConnectionEndTest, ANodeSendsItsClientsElsewhereOnlyIfItStaysIsolated) {
  const auto client = Connect();
  for (int restarts = 0; restarts < 5; ++restarts) {
    application_.is_isolated = [] { return true; };
    Run(kIsolatedNs - 2 * kSecond);
    application_.is_isolated = [] { return false; };
    Run(2 * kSecond);
  }
  EXPECT_FALSE(client->received_goaway());

  application_.is_isolated = [] { return true; };
  Run(kIsolatedNs + 2 * kSecond);
  EXPECT_FALSE(client->is_open());
  EXPECT_EQ(client->goaway_reason(), "isolated");
}

TEST_F(ConnectionEndTest, APausedReaderEndsOnlyWhenItsMemoryIsNeededAndThenAlone) {
  constexpr uint32_t kEnhanceYourCalm = 11;
  const auto client = Connect({.window_bytes = 10'000});
  const int32_t paused = client->Call("/test/Source", "10 3000000");
  client->Pause(paused);
  const int32_t healthy = client->Call("/test/Chat", "one", false);
  Run(600 * kSecond);
  ASSERT_EQ(client->answer(paused).closed, std::nullopt);

  bool is_served = false;
  const auto waiting = services_.responses->Take(2 << 20, [&](auto) { is_served = true; });
  ASSERT_TRUE(waiting.empty());
  Run(3 * kSecond);
  EXPECT_TRUE(is_served);
  EXPECT_EQ(client->answer(paused).closed, kEnhanceYourCalm);

  client->SendMore(healthy, MessagePrefix(3) + "two", true);
  Run();
  EXPECT_THAT(client->answer(healthy).messages(), ElementsAre("one", "two"));
  EXPECT_THAT(closed_, IsEmpty());
}

}  // namespace
}  // namespace cairn::http2
