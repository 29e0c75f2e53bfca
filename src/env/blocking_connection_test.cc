#include "env/blocking_connection.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <future>
#include <string>

#include "base/status_testing.h"

namespace cairn::env {
namespace {

class BlockingConnectionTest : public ::testing::Test {
 protected:
  void SetUp() override {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    ASSERT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    ASSERT_EQ(getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    server_ = {.host = "127.0.0.1", .port = ntohs(address.sin_port)};
  }
  void TearDown() override { close(listener_); }

  static absl::StatusOr<std::string> ReadFrom(Connection& connection) {
    std::array<char, 16> buffer{};
    std::promise<absl::StatusOr<size_t>> read;
    auto outcome = read.get_future();
    connection.Read(buffer, [read = std::move(read)](absl::StatusOr<size_t> size) mutable {
      read.set_value(std::move(size));
    });
    const auto size = outcome.get();
    if (!size.ok()) return size.status();
    return std::string(buffer.data(), *size);
  }

  static constexpr int64_t kMinuteNs = 60'000'000'000;
  const int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  HostPort server_;
  TaskThread thread_{"test"};
};

TEST_F(BlockingConnectionTest, ExchangesBytesAndSeesTheEnd) {
  ASSERT_EQ(listen(listener_, 1), 0);
  const auto connection = ConnectBlocking(server_, thread_, kMinuteNs);
  ASSERT_OK(connection);
  const int peer = accept(listener_, nullptr, nullptr);

  (*connection)->Write("x", [](const absl::Status& status) { EXPECT_OK(status); });
  char byte = 0;
  EXPECT_EQ(read(peer, &byte, 1), 1);
  EXPECT_EQ(write(peer, &byte, 1), 1);
  close(peer);

  EXPECT_EQ(ReadFrom(**connection).value_or("error"), "x");
  EXPECT_EQ(ReadFrom(**connection).value_or("error"), "");
}

TEST_F(BlockingConnectionTest, AClosedPortIsUnavailable) {
  EXPECT_TRUE(absl::IsUnavailable(ConnectBlocking(server_, thread_, kMinuteNs).status()));
}

TEST_F(BlockingConnectionTest, ASilentPeerEndsAtTheDeadline) {
  ASSERT_EQ(listen(listener_, 1), 0);
  const auto connection = ConnectBlocking(server_, thread_, 100'000'000);
  // On a busy machine, the deadline may pass before the connection is made.
  EXPECT_TRUE(
      absl::IsUnavailable(connection.ok() ? ReadFrom(**connection).status() : connection.status()));
}

}  // namespace
}  // namespace cairn::env
