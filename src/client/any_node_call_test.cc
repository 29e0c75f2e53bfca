#include "client/any_node_call.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <optional>

#include "cairn/admin.h"
#include "client/broker_testing.h"

namespace cairn::client {
namespace {

using testing::HasSubstr;

// A port of this machine at which nobody listens.
class ClosedPort {
 public:
  ClosedPort() : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    number_ = ntohs(address.sin_port);
  }
  ~ClosedPort() { LetGo(); }
  ClosedPort(const ClosedPort&) = delete;
  ClosedPort& operator=(const ClosedPort&) = delete;

  int number() const { return number_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(number_); }
  // Somebody else may have it now.
  void LetGo() {
    if (socket_ >= 0) ::close(std::exchange(socket_, -1));
  }

 private:
  int socket_;
  int number_ = 0;
};

TEST(AnyNodeCallTest, WaitsForABrokerThatIsStillStarting) {
  ClosedPort port;
  const auto client = Client::Create({.address = port.address(), .timeout_ms = 600'000}).value();
  std::optional<ScriptedBroker> broker;
  int notified = 0;
  client->OnWaiting([&](const absl::Status& why) {
    ++notified;
    EXPECT_THAT(std::string(why.message()), HasSubstr(port.address()));
    port.LetGo();
    broker.emplace([](int, const logapi::v1::ProduceRequest&) { return ScriptedBroker::Act(); }, 1,
                   port.number());
  });
  const auto topic = Admin(client).DescribeTopic("t");
  ASSERT_TRUE(topic.ok()) << topic.status();
  EXPECT_EQ(notified, 1);
}

TEST(AnyNodeCallTest, OnlyARepeatableCallIsSentAgainAfterItsOnlyConnectionBreaks) {
  const ScriptedBroker broker(
      [](int, const logapi::v1::ProduceRequest&) { return ScriptedBroker::Act(); });
  const auto client = Client::Create({.address = broker.address()}).value();
  int calls = 0;
  const BrokerCall breaks_once = [&calls](const auto& /*channel*/, auto& /*context*/) {
    ++calls;
    return calls % 2 == 1 ? grpc::Status(grpc::UNAVAILABLE, "Socket closed") : grpc::Status();
  };
  EXPECT_FALSE(CallAnyNode(client->impl(), breaks_once, Repeatable::kYes).ok()) << "never worked";
  EXPECT_TRUE(CallAnyNode(client->impl(), breaks_once).ok());
  EXPECT_TRUE(CallAnyNode(client->impl(), breaks_once, Repeatable::kYes).ok());
  EXPECT_FALSE(CallAnyNode(client->impl(), breaks_once).ok());
  EXPECT_EQ(calls, 5);
}

TEST(AnyNodeCallTest, WaitsNoLongerThanTheCallMayTake) {
  const ClosedPort port;
  const auto client = Client::Create({.address = port.address(), .timeout_ms = 300}).value();
  const absl::Status failed = Admin(client).DescribeTopic("t").status();
  EXPECT_EQ(failed.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(failed.message()), HasSubstr("onnection refused"));
}

}  // namespace
}  // namespace cairn::client
