// The fixture of the tests of Connections.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_network.h"
#include "http2/client_testing.h"
#include "http2/connections.h"
#include "http2/limits.h"

namespace cairn::http2 {

inline constexpr int64_t kSecond = 1'000'000'000;

// A server and its clients on one thread, over a simulated network and simulated time.
class ConnectionsTest : public testing::Test {
 protected:
  ConnectionsTest() {
    listener_ = server_host_->Listen("server:1").value();
    Accept();
  }
  ~ConnectionsTest() override {
    services_.FinishBusy();
    bool stopped = false;
    connections_.Stop(10'000, [&] { stopped = true; });
    executor_.RunFor(20 * kSecond);
    EXPECT_TRUE(stopped) << "every call has ended";
    listener_.reset();
    services_.AnswerKept();
    executor_.RunUntilIdle();
    EXPECT_EQ(used_bytes(), 0u) << "all memory has returned";
  }

  void Accept() {
    listener_->Accept([this](absl::StatusOr<std::unique_ptr<env::Connection>> accepted) {
      if (!accepted.ok()) return;
      connections_.Serve(*std::move(accepted), nullptr, "", nullptr);
      Accept();
    });
  }

  std::unique_ptr<TestClient> Connect(TestClient::Options options = {}) {
    std::unique_ptr<TestClient> client;
    client_host_->Connect("server:1", [&](auto connection) {
      client = std::make_unique<TestClient>(*std::move(connection), options);
    });
    Run();
    return client;
  }

  static TestClient::Headers EchoHeaders(const TestClient::Headers& more = {}) {
    return HeadersOf("/test/Echo", more);
  }
  static TestClient::Headers HeadersOf(const std::string& path,
                                       const TestClient::Headers& more = {}) {
    TestClient::Headers headers = {{":method", "POST"},
                                   {":scheme", "http"},
                                   {":path", path},
                                   {":authority", "server"},
                                   {"content-type", "application/grpc+proto"}};
    headers.insert(headers.end(), more.begin(), more.end());
    return headers;
  }

  void Run(int64_t duration_ns = kSecond) { executor_.RunFor(duration_ns); }

  size_t used_bytes() const { return memory_.used_bytes(); }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimRandom random_{1};
  env::SimNetwork fabric_{clock_, executor_, random_};
  const std::unique_ptr<env::Network> server_host_ = fabric_.AddHost("server", executor_);
  const std::unique_ptr<env::Network> client_host_ = fabric_.AddHost("client", executor_);
  TestServices services_;
  std::string refused_;
  std::vector<std::string> closed_;  // the reasons
  Application application_{
      .methods = services_.methods,
      .encode_status =
          [](const absl::Status& status) {
            return WireStatus{status.raw_code(), std::string(base::StdView(status.message())), ""};
          },
      .http =
          [](const http::Request& request, const std::function<void(http::Response)>& respond) {
            respond({.body = base::StrCat(request.method, " ", request.path, " ", request.query,
                                          " ", request.body),
                     .headers = {{"X-Test", "yes"}}});
            return [] {};
          },
      .on_closing =
          [this](std::string_view /*peer*/, CloseReason reason, std::string_view why) {
            closed_.emplace_back(NameOf(reason));
            refused_ = why;
          },
      .responses = services_.responses.get()};
  const RequestMemory memory_{6 << 20};
  Connections connections_{executor_, clock_, application_, memory_};
  std::unique_ptr<env::Listener> listener_;
};

}  // namespace cairn::http2
