#include "client/channel.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/tls_advice.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;

TEST(ChannelTest, SplitsAddresses) {
  EXPECT_THAT(*SplitAddresses("a:1"), ::testing::ElementsAre("a:1"));
  EXPECT_THAT(*SplitAddresses("dns:///a:1"), ::testing::ElementsAre("dns:///a:1"));
  EXPECT_THAT(*SplitAddresses("a:1,[::1]:65535"), ::testing::ElementsAre("a:1", "[::1]:65535"));
}

TEST(ChannelTest, NamesWhatIsNoAddress) {
  for (const char* wrong :
       {"", "a", ":1", "a:", "a:0", "a:65536", "a:1x", "a:1,", "a:1,b", "::1:8400", "http://a:1"}) {
    const auto addresses = SplitAddresses(wrong);
    EXPECT_EQ(addresses.status().code(), absl::StatusCode::kInvalidArgument) << wrong;
    EXPECT_THAT(addresses.status().ToString(), HasSubstr("HOST:PORT"));
  }
}

TEST(ChannelTest, RefusesHalfATlsIdentity) {
  EXPECT_FALSE(Client::Create({.tls = {.cert_file = "c", .key_file = "k"}}).ok());
  EXPECT_TRUE(absl::IsNotFound(Client::Create({.tls = {.ca_file = "/no/such/ca"}}).status()));
}

TEST(ChannelTest, SendsALoginWithoutTlsOnlyToLoopbackUnlessAllowed) {
  const auto token = [] { return absl::StatusOr<std::string>("t"); };
  for (ClientOptions options :
       {ClientOptions{.user = "ann", .password = "p"}, ClientOptions{.token = token}}) {
    options.address = "localhost:1,[::1]:1,dns:///127.0.0.2:1";
    EXPECT_EQ(Client::Create(options).status(), absl::OkStatus());

    options.address += ",node.test:1";
    const absl::Status refused = Client::Create(options).status();
    EXPECT_EQ(refused.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(refused.ToString(), HasSubstr("to node.test:1 without TLS"));

    options.allow_plaintext_credentials = true;
    EXPECT_EQ(Client::Create(options).status(), absl::OkStatus());
  }
}

std::string TlsAdvice(const TlsFiles& tls, std::string_view why) {
  return TlsAdvisor().Advise({.tls = tls}, why);
}

TEST(ChannelTest, SaysWhatIsProbablyWrongWithTls) {
  const std::string closed = "failed to connect to all addresses; last error: Endpoint read failed";
  EXPECT_THAT(std::string(TlsAdvice({.ca_file = "ca"}, closed)), HasSubstr("client certificate"));
  EXPECT_THAT(std::string(TlsAdvice({.ca_file = "ca", .cert_file = "c", .key_file = "k"}, closed)),
              HasSubstr("rejects"));
  EXPECT_EQ(TlsAdvice({}, closed), "");
  EXPECT_EQ(TlsAdvice({.ca_file = "ca"}, "recvmsg:Connection reset by peer"), "")
      << "a broker that dies in the middle of a call";
}

// Some list the options without their names.
TEST(ClientOptionsTest, NewOnesStandBehindThoseOfReleasedPrograms) {
  const ClientOptions options{"127.0.0.1:1", TlsFiles(), 5'000};
  EXPECT_EQ(options.timeout_ms, 5'000);
}

}  // namespace
}  // namespace cairn::client
