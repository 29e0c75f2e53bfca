// Flow control of requests: pressure pauses a stream, within the memory of the pools.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "http2/connections_testing.h"

namespace cairn::http2 {
namespace {

class RequestBufferTest : public ConnectionsTest {
 protected:
  static std::string Messages(size_t count, size_t size_bytes) {
    std::string all;
    for (size_t i = 0; i < count; ++i)
      all += MessagePrefix(size_bytes) + std::string(size_bytes, 'm');
    return all;
  }

  // Answers the kept requests now and then, until `calls` have ended. Returns the peak of memory.
  size_t RunUntilDone(int calls) {
    size_t peak_bytes = 0;
    for (int round = 1; round < 100'000 && services_.done < calls; ++round) {
      Run(kSecond / 100);
      peak_bytes = std::max(peak_bytes, used_bytes());
      if (round % 10 == 0) services_.AnswerKept();
    }
    Run();
    return peak_bytes;
  }

  size_t limit_bytes() const { return memory_.limit_bytes(); }
};

TEST_F(RequestBufferTest, ManyStreamsArePausedWithinThePoolsAndAllComplete) {
  constexpr int kStreams = 100;
  const auto client = Connect();
  std::vector<int32_t> calls;
  size_t sent_bytes = 0;
  for (int i = 0; i < kStreams; ++i) {
    const size_t size_bytes = i % 10 == 0 ? 1'500'000 : i % 2 == 0 ? 100'000 : 200;
    const size_t count = std::max<size_t>(200'000 / size_bytes, 1);
    calls.push_back(client->Request(HeadersOf("/test/Keep"), Messages(count, size_bytes)));
    sent_bytes += count * size_bytes;
  }

  const size_t peak_bytes = RunUntilDone(kStreams);
  for (const int32_t call : calls) EXPECT_EQ(client->answer(call).status(), "0");
  EXPECT_EQ(services_.kept_bytes, sent_bytes);
  EXPECT_LE(peak_bytes, limit_bytes() + kStreams * memory_.initial_window_bytes());
}

TEST_F(RequestBufferTest, EveryByteThatAClientCouldSendIsCharged) {
  const auto client = Connect();
  const std::string requests = Messages(2'000, 1'000);
  std::vector<int32_t> calls(20);
  for (int32_t& call : calls) call = client->Request(HeadersOf("/test/Keep"), requests, false);
  Run(100 * kSecond);

  size_t received_bytes = 0;
  for (const int32_t call : calls) {
    EXPECT_EQ(client->answer(call).closed, std::nullopt);
    received_bytes += requests.size() - client->unsent_bytes(call);
  }
  EXPECT_GT(received_bytes, limit_bytes() / 3);
  EXPECT_LE(received_bytes, used_bytes());
  EXPECT_LE(used_bytes(), limit_bytes());

  const int32_t short_call = client->Call("/test/Echo", "others continue");
  Run();
  EXPECT_EQ(client->answer(short_call).status(), "0");
}

TEST_F(RequestBufferTest, AStreamThatStaysAheadNeedsOnlyItsWindow) {
  const auto client = Connect();
  const int32_t call = client->Request(HeadersOf("/test/Keep"), Messages(20'000, 500));
  size_t peak_bytes = 0;
  for (int round = 0; round < 100'000 && services_.done == 0; ++round) {
    Run(kSecond / 1'000);
    services_.AnswerKept();
    peak_bytes = std::max(peak_bytes, memory_.windows->used_bytes());
  }
  Run();

  EXPECT_EQ(client->answer(call).status(), "0");
  EXPECT_GT(peak_bytes, memory_.initial_window_bytes()) << "the window grows";
  EXPECT_LE(peak_bytes, memory_.windows->limit_bytes() / 16);
}

TEST_F(RequestBufferTest, TheWindowsOfIdleStreamsDoNotKeepALongMessageOut) {
  const auto client = Connect();
  for (int i = 0; i < 100; ++i) {
    client->Request(HeadersOf("/test/Keep"), Messages(20, 2'000), false);
    Run();
    services_.AnswerKept();
  }
  ASSERT_GT(memory_.windows->used_bytes(), memory_.windows->limit_bytes() / 2);

  const int32_t call = client->Call("/test/Echo", std::string(4 << 20, 'L'));
  Run(100 * kSecond);
  EXPECT_EQ(client->answer(call).status(), "0");
}

// Until then, the client assumes a window of 64 KiB, which becomes negative.
TEST_F(RequestBufferTest, AStreamThatBeginsBeforeTheServersSettingsCompletes) {
  std::unique_ptr<TestClient> client;
  int32_t call = 0;
  client_host_->Connect("server:1", [&](auto connection) {
    client = std::make_unique<TestClient>(*std::move(connection));
    call = client->Request(HeadersOf("/test/Keep"), Messages(3, 70'000) + Messages(500, 300));
  });
  RunUntilDone(1);
  EXPECT_EQ(client->answer(call).status(), "0");
}

TEST_F(RequestBufferTest, MessagesBeyondTheInitialWindowArePipelined) {
  const auto client = Connect();
  const int32_t call = client->Request(HeadersOf("/test/Keep"), Messages(5, 40'000), false);
  Run();

  // The client can send the next one whole, without hearing from the server.
  client->Freeze();
  client->SendMore(call, Messages(1, 40'000), false);
  Run();
  EXPECT_EQ(services_.kept_bytes, 6 * 40'000u);
  client->Thaw();
}

TEST_F(RequestBufferTest, TheStreamsOfAFrozenClientHoldOthersUpOnlyOnce) {
  const auto frozen = Connect();
  std::vector<int32_t> calls(40);
  const std::string large = Messages(1, 900'000);
  for (int32_t& call : calls)
    call = frozen->Request(HeadersOf("/test/Keep"), large.substr(0, 40'000), false);
  Run();
  ASSERT_GE(memory_.waiting(), 30u);
  frozen->Freeze();

  const auto client = Connect();
  const int32_t short_one = client->Request(HeadersOf("/test/Keep"), Messages(1, 100));
  const int32_t long_one = client->Request(HeadersOf("/test/Keep"), large);
  Run();
  EXPECT_EQ(client->answer(short_one).status(), "0");
  Run(15 * kSecond);
  EXPECT_EQ(client->answer(long_one).status(), "0");

  // Those that have only lost their turns continue.
  frozen->Thaw();
  for (const int32_t call : calls) frozen->SendMore(call, large.substr(40'000), true);
  RunUntilDone(42);
  const auto is_done = [&](int32_t call) { return frozen->answer(call).status() == "0"; };
  EXPECT_GE(std::ranges::count_if(calls, is_done), 30);
}

TEST_F(RequestBufferTest, HttpBodiesWaitForMemory) {
  const auto client = Connect();
  const std::string body(1'500'000, 'b');
  std::vector<int32_t> posts;
  for (int i = 0; i < 8; ++i) {
    TestClient::Headers headers = {
        {":method", "POST"}, {":scheme", "http"}, {":path", "/a"}, {":authority", "x"}};
    if (i % 2 == 0) headers.emplace_back("content-length", std::to_string(body.size()));
    posts.push_back(client->Request(headers, body));
  }
  Run(200 * kSecond);
  for (const int32_t post : posts) EXPECT_TRUE(client->answer(post).body == "POST /a  " + body);
}

TEST_F(RequestBufferTest, UploadsThatShareASlowLinkAreNotTakenForStalled) {
  const auto client = Connect();
  fabric_.SetLinkSpeed("client", 20'000);
  std::vector<int32_t> calls(60);
  for (int32_t& call : calls) call = client->Call("/test/Echo", std::string(100'000, 'L'));
  Run(600 * kSecond);
  for (const int32_t call : calls) EXPECT_EQ(client->answer(call).status(), "0");
}

}  // namespace
}  // namespace cairn::http2
