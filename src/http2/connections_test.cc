#include "http2/connections.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include <memory>
#include <string>
#include <vector>

#include "http2/connections_testing.h"

namespace cairn::http2 {
namespace {

using testing::ElementsAre;
using testing::SizeIs;

TEST_F(ConnectionsTest, AnswersCallsWithOneMessage) {
  const auto client = Connect();
  const int32_t hello = client->Call("/test/Echo", "hello");
  const int32_t nothing = client->Call("/test/Echo", "");
  Run();
  EXPECT_EQ(client->answer(hello).status(), "0");
  EXPECT_EQ(client->answer(hello).headers[":status"], "200");
  EXPECT_THAT(client->answer(hello).messages(), ElementsAre("hello"));
  EXPECT_EQ(client->answer(hello).closed, 0u);
  EXPECT_THAT(client->answer(nothing).messages(), ElementsAre(""));
  EXPECT_EQ(services_.done, 2);
}

TEST_F(ConnectionsTest, AStreamGoesOnUntilTheClientEndsIt) {
  const auto client = Connect();
  const int32_t chat = client->Call("/test/Chat", "one", false);
  Run();
  EXPECT_THAT(client->answer(chat).messages(), ElementsAre("one"));
  const std::string two = MessagePrefix(3) + "two";
  client->SendMore(chat, two + two.substr(0, 6), false);
  Run();
  EXPECT_THAT(client->answer(chat).messages(), ElementsAre("one", "two"));
  client->SendMore(chat, two.substr(6), true);
  Run();
  EXPECT_THAT(client->answer(chat).messages(), ElementsAre("one", "two", "two"));
  EXPECT_EQ(client->answer(chat).status(), "0");
}

TEST_F(ConnectionsTest, AMessageOfManyFramesArrivesWhole) {
  const auto client = Connect();
  const std::string large(3 << 20, 'L');
  const int32_t call = client->Call("/test/Echo", large);
  Run(60 * kSecond);
  EXPECT_EQ(client->answer(call).messages(), std::vector<std::string>{large});
}

// 4 MiB are there for all: two of them have to come one after the other.
TEST_F(ConnectionsTest, LongMessagesWaitForMemory) {
  const std::string large(3 << 20, 'L');
  std::vector<std::unique_ptr<TestClient>> clients;
  std::vector<int32_t> calls;
  for (int i = 0; i < 4; ++i) {
    clients.push_back(Connect());
    calls.push_back(clients.back()->Call("/test/Echo", large));
  }
  Run(100 * kSecond);
  for (size_t i = 0; i < clients.size(); ++i) {
    EXPECT_EQ(clients[i]->answer(calls[i]).messages(), std::vector<std::string>{large});
  }
}

TEST_F(ConnectionsTest, WhatIsWrongIsSaidInTheStatus) {
  const auto client = Connect();
  const int32_t unknown = client->Call("/test/Nothing", "x");
  const int32_t encoding = client->Call("/test/Echo", "x", true, {{"grpc-encoding", "brotli"}});
  const int32_t long_one = client->Request(EchoHeaders(), MessagePrefix(5 << 20), false);
  const int32_t half = client->Request(EchoHeaders(), MessagePrefix(10) + "half");
  const int32_t odd = client->Request(EchoHeaders(), MessagePrefix(1, 7) + "x");
  const int32_t metadata =
      client->Call("/test/Echo", "x", true, {{"x-much", std::string(kMaxHeaderBytes, 'h')}});
  Run();
  EXPECT_EQ(client->answer(unknown).status(), "12");
  EXPECT_EQ(client->answer(unknown).headers["grpc-message"], "there is no method /test/Nothing");
  EXPECT_EQ(client->answer(encoding).status(), "12");
  EXPECT_EQ(client->answer(long_one).status(), "8");
  EXPECT_EQ(client->answer(half).status(), "13");
  EXPECT_EQ(client->answer(odd).status(), "13");
  EXPECT_EQ(client->answer(metadata).status(), "8");
  const int32_t after = client->Call("/test/Echo", "x");
  Run();
  EXPECT_EQ(client->answer(after).status(), "0") << "other calls do not notice";
}

// The second part of a prefix tells of a request that is too long, and the second message of a
// stream is none.
TEST_F(ConnectionsTest, ACallEndsOnceWhereverItsMessagesGoWrong) {
  const auto client = Connect();
  const std::string too_long = MessagePrefix(5 << 20);
  const int32_t unary = client->Request(EchoHeaders(), too_long.substr(0, 2), false);
  const int32_t chat = client->Call("/test/Chat", "one", false);
  client->SendMore(chat, MessagePrefix(1, 7), false);
  Run();
  client->SendMore(unary, too_long.substr(2), false);
  Run();
  EXPECT_EQ(client->answer(unary).status(), "8");
  EXPECT_EQ(client->answer(chat).status(), "13");
  EXPECT_EQ(services_.done, 1) << "a call that never had its request did not begin";
}

TEST_F(ConnectionsTest, ACompressedMessageIsDecompressed) {
  const std::string plain(10'000, 'p');
  std::string packed(compressBound(plain.size()), '\0');
  uLongf size = packed.size();
  ASSERT_EQ(compress(reinterpret_cast<Bytef*>(packed.data()), &size,
                     reinterpret_cast<const Bytef*>(plain.data()), plain.size()),
            Z_OK);
  packed.resize(size);
  const auto client = Connect();
  const int32_t call = client->Request(EchoHeaders({{"grpc-encoding", "deflate"}}),
                                       MessagePrefix(packed.size(), 1) + packed);
  Run();
  EXPECT_THAT(client->answer(call).messages(), ElementsAre(plain));
}

TEST_F(ConnectionsTest, ACallEndsWithItsTime) {
  const auto client = Connect();
  const int32_t late = client->Call("/test/Silence", "", true, {{"grpc-timeout", "50m"}});
  const int32_t later = client->Call("/test/Silence", "", true, {{"grpc-timeout", "2S"}});
  Run(kSecond / 10);
  EXPECT_EQ(client->answer(late).status(), "4");
  EXPECT_EQ(client->answer(later).status(), "");
  EXPECT_EQ(services_.cancelled, 1);
  Run(2 * kSecond);
  EXPECT_EQ(client->answer(later).status(), "4");
}

TEST_F(ConnectionsTest, AServiceHearsWhenItsClientIsGone) {
  const auto client = Connect();
  client->Reset(client->Call("/test/Silence", ""));
  Run();
  EXPECT_EQ(services_.cancelled, 1);
  auto other = Connect();
  other->Call("/test/Silence", "");
  other->Call("/test/Chat", "x", false);
  Run();
  other.reset();
  Run();
  EXPECT_EQ(services_.cancelled, 3);
  EXPECT_EQ(services_.done, 3);
}

// A client that does not read gets no more than its window, and the server holds little more.
TEST_F(ConnectionsTest, NothingIsWrittenThatTheClientHasNoRoomFor) {
  const auto client = Connect({.window_bytes = 100'000, .lazy = true});
  const int32_t source = client->Call("/test/Source", "1000 10000");
  Run(10 * kSecond);
  EXPECT_LE(client->answer(source).body.size(), 100'000u);
  EXPECT_LT(services_.written, 20u);
  const auto reader = Connect();
  const int32_t read = reader->Call("/test/Source", "1000 10000");
  Run(100 * kSecond);
  EXPECT_THAT(reader->answer(read).messages(), SizeIs(1000));
}

TEST_F(ConnectionsTest, RequestsThatAreNoCallsGoToTheRoutes) {
  const auto client = Connect();
  const int32_t get = client->Request(
      {{":method", "GET"}, {":scheme", "http"}, {":path", "/a?b=c"}, {":authority", "x"}}, "");
  const int32_t head = client->Request(
      {{":method", "HEAD"}, {":scheme", "http"}, {":path", "/a"}, {":authority", "x"}}, "");
  const int32_t large = client->Request(
      {{":method", "POST"}, {":scheme", "http"}, {":path", "/a"}, {":authority", "x"}},
      std::string(kMaxBodyBytes + 1, 'b'));
  Run();
  EXPECT_EQ(client->answer(get).body, "GET /a b=c ");
  EXPECT_EQ(client->answer(get).headers["x-test"], "yes");
  EXPECT_EQ(client->answer(head).body, "");
  EXPECT_EQ(client->answer(head).headers["content-length"], "9");
  EXPECT_EQ(client->answer(large).headers[":status"], "413");
  EXPECT_EQ(client->answer(large).body,
            "the request's body is longer than the limit of 2097152 bytes\n");
}

TEST_F(ConnectionsTest, AClientOfAnUnknownCompressionHearsTheKnownOnes) {
  const auto client = Connect();
  const int32_t call = client->Request({{":method", "POST"},
                                        {":scheme", "http"},
                                        {":path", "/test/Echo"},
                                        {":authority", "x"},
                                        {"content-type", "application/grpc"},
                                        {"grpc-encoding", "snappy"}},
                                       "");
  Run();
  EXPECT_EQ(client->answer(call).headers["grpc-accept-encoding"], "identity,deflate,gzip");
}

TEST_F(ConnectionsTest, AbuseEndsItsConnectionAlone) {
  const auto good = Connect();
  const auto resetting = Connect();
  for (int i = 0; i < 5000 && resetting->is_open(); ++i) {
    resetting->Reset(resetting->Call("/test/Silence", ""));
    Run(1'000'000);
  }
  EXPECT_FALSE(resetting->is_open());
  EXPECT_EQ(resetting->goaway_reason(), "too_many_resets");
  const auto pinging = Connect();
  for (int i = 0; i < 2 * kMaxUnearnedPings; ++i) pinging->Ping();
  Run(3 * kSecond);
  EXPECT_FALSE(pinging->is_open());
  EXPECT_EQ(refused_, "too many pings");
  EXPECT_EQ(pinging->goaway_reason(), "too_many_pings");
  const auto garbled = Connect();
  garbled->SendRaw(std::string(1000, '\xee'));
  Run();
  EXPECT_FALSE(garbled->is_open());
  EXPECT_TRUE(garbled->received_goaway());
  EXPECT_THAT(closed_, ElementsAre("too_many_resets", "too_many_pings", "protocol_error"));
  const int32_t call = good->Call("/test/Echo", "x");
  Run();
  EXPECT_EQ(good->answer(call).status(), "0");
}

TEST_F(ConnectionsTest, WhoIsSilentIsClosed) {
  const auto idle = Connect();
  std::unique_ptr<env::Connection> silent;
  client_host_->Connect("server:1", [&](auto connection) { silent = *std::move(connection); });
  Run(20 * kSecond);
  EXPECT_TRUE(idle->is_open()) << "it has said that it is there";
  EXPECT_EQ(refused_, "timed out waiting for settings");
}

TEST_F(ConnectionsTest, AVanishedClientDoesNotHoldItsCalls) {
  const auto client = Connect();
  client->Call("/test/Silence", "");
  Run();
  Run(2 * Keepalive().timeout_ns);
  EXPECT_EQ(services_.cancelled, 0) << "it answers pings";
  fabric_.CutBoth("server", "client");
  Run(Keepalive().time_ns + Keepalive().timeout_ns + 5 * kSecond);
  EXPECT_EQ(services_.cancelled, 1);
}

TEST_F(ConnectionsTest, AStopWaitsForWhatIsUnderWay) {
  const auto client = Connect();
  const int32_t chat = client->Call("/test/Chat", "x", false);
  Run();
  bool stopped = false;
  connections_.Stop(5'000, [&] { stopped = true; });
  Run();
  EXPECT_TRUE(client->received_goaway());
  EXPECT_FALSE(stopped);
  client->SendMore(chat, "", true);
  Run();
  EXPECT_TRUE(stopped);
  EXPECT_EQ(client->answer(chat).status(), "0");
  EXPECT_EQ(client->goaway_reason(), "shutting_down");
}

// The service is gone, and the stream stays open until the client has read its responses.
TEST_F(ConnectionsTest, AFinishedServiceGetsNoFurtherEvent) {
  const auto client = Connect({.window_bytes = 1'000});
  std::vector<int32_t> calls;
  for (int i = 0; i < 4; ++i) {
    calls.push_back(client->Request(HeadersOf("/test/Quit"), "", false));
    client->Pause(calls.back());
  }
  Run();
  ASSERT_EQ(services_.done, 4);

  client->SendMore(calls[0], "", true);
  client->SendMore(calls[1], MessagePrefix(1) + "x", false);
  client->SendMore(calls[2], MessagePrefix(1, 7), false);
  client->Reset(calls[3]);
  Run();
  calls.pop_back();
  for (const int32_t call : calls) client->Resume(call);
  Run(60 * kSecond);

  for (const int32_t call : calls) EXPECT_EQ(client->answer(call).status(), "9");
  EXPECT_EQ(services_.done, 4);
  EXPECT_EQ(services_.cancelled, 0);
}

TEST_F(ConnectionsTest, AnUnreadableMessageEndsAStreamAfterTheEarlierAnswers) {
  const auto client = Connect();
  const std::string two = MessagePrefix(1) + "a" + MessagePrefix(1) + "b";
  const int32_t too_long = client->Request(HeadersOf("/test/Chat"), two + MessagePrefix(5 << 20));
  const int32_t cut = client->Request(HeadersOf("/test/Chat"), two + MessagePrefix(10) + "half");
  Run();

  EXPECT_THAT(client->answer(too_long).messages(), ElementsAre("a", "b"));
  EXPECT_EQ(client->answer(too_long).status(), "8");
  EXPECT_THAT(client->answer(cut).messages(), ElementsAre("a", "b"));
  EXPECT_EQ(client->answer(cut).status(), "13");
  EXPECT_EQ(services_.cancelled, 0);
}

// Whatever is sent in whatever pieces: the server neither fails nor leaves a call behind.
TEST_F(ConnectionsTest, SurvivesClientsThatDoAnything) {
  const std::vector<std::string> paths = {"/test/Echo",   "/test/Chat",    "/test/Silence",
                                          "/test/Source", "/test/Nothing", "/test/Keep",
                                          "/test/Quit"};
#if defined(CAIRN_SANITIZED)
  constexpr int kRounds = 20;
#else
  constexpr int kRounds = 200;
#endif
  for (int round = 0; round < kRounds; ++round) {
    auto client = Connect({.window_bytes = static_cast<int32_t>(random_.Below(100'000)),
                           .lazy = random_.Below(2) == 0});
    std::vector<int32_t> streams;
    for (int i = 0; i < 20; ++i) {
      switch (random_.Below(5)) {
        case 0:
        case 1:
          streams.push_back(
              client->Call(paths[random_.Below(paths.size())],
                           std::string(random_.Below(100'000), '3'), random_.Below(2) == 0,
                           random_.Below(2) == 0 ? TestClient::Headers{{"grpc-timeout", "10m"}}
                                                 : TestClient::Headers{}));
          break;
        case 2:
          if (!streams.empty()) client->Reset(streams[random_.Below(streams.size())]);
          break;
        case 3:
          if (!streams.empty()) {
            client->SendMore(streams.back(), std::string(random_.Below(1000), '\0'),
                             random_.Below(2) == 0);
          }
          break;
        default:
          services_.AnswerKept();
          Run(static_cast<int64_t>(random_.Below(20'000'000)));
      }
    }
  }
  Run(60 * kSecond);
  const auto client = Connect();
  const int32_t call = client->Call("/test/Echo", "still here");
  Run();
  EXPECT_THAT(client->answer(call).messages(), ElementsAre("still here"));
}

TEST_F(ConnectionsTest, AClientOnASlowLinkSendsAndReceivesALongMessage) {
  const auto client = Connect();
  for (const char* host : {"client", "server"}) fabric_.SetLinkSpeed(host, 8'000);
  const std::string large(3 << 20, 'L');
  const int32_t call = client->Call("/test/Echo", large);
  Run(900 * kSecond);
  EXPECT_EQ(refused_, "");
  EXPECT_TRUE(client->answer(call).messages() == std::vector<std::string>{large});
}

TEST_F(ConnectionsTest, AStalledUploadGivesWayToOneThatWaits) {
  const auto client = Connect();
  const std::string large(3 << 20, 'L');
  const int32_t stalled =
      client->Request(EchoHeaders(), MessagePrefix(large.size()) + large.substr(0, 100'000), false);
  Run(60 * kSecond);
  EXPECT_EQ(client->answer(stalled).status(), "");
  const int32_t call = client->Call("/test/Echo", large);
  Run(20 * kSecond);
  EXPECT_EQ(client->answer(stalled).status(), "4");
  EXPECT_EQ(client->answer(call).status(), "0");
}

}  // namespace
}  // namespace cairn::http2
