// S3Store against a server that says what a test wants.
#include "s3/s3_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "base/strings.h"
#include "env/event_loop.h"
#include "env/object_store_testing.h"
#include "env/posix.h"
#include "env/scripted_server_testing.h"

namespace cairn::env {
// It runs against real servers: s3_gateway_test.
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(ObjectStoreTest);
}  // namespace cairn::env

namespace cairn::s3 {
namespace {

using env::Answer;
using env::Error;
using env::ScriptedServer;

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

class Client : public env::StoreUnderTest {
 public:
  explicit Client(const ScriptedServer& server)
      : store_({.executor = &loop_, .clock = &env::SystemClock(), .random = &env::SystemRandom()},
               {.bucket = "bucket",
                .prefix = "p",
                .endpoint = server.url(),
                .credentials =
                    [](const auto& /*stop*/) {
                      return Credentials{
                          .access_key = "KEY\n", .secret_key = "S\n", .session_token = ""};
                    },
                .read_patience_ms = 10'000,
                .write_patience_ms = 10'000}) {}
  env::ObjectStore& store() override { return store_; }
  void Await(const std::function<bool()>& done) override {
    while (!done()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }

 private:
  env::EventLoop loop_{"store"};
  S3Store store_;
};

TEST(S3StoreRetryTest, WhatTheStoreCannotDoIsAskedOnce) {
  const ScriptedServer server({Error("501 Not Implemented", "NotImplemented")});
  EXPECT_TRUE(absl::IsUnimplemented(Client(server).Put("a", "x").status()));
  EXPECT_EQ(server.requests().size(), 1u);
}

TEST(S3StoreRetryTest, WhatPassesIsAskedAgain) {
  const ScriptedServer server({Error("400 Bad Request", "RequestTimeout"), Answer("200 OK", "")});
  EXPECT_TRUE(Client(server).Put("a", "x").ok());
}

TEST(S3StoreRetryTest, WhoLosesARaceForANameIsToldByTheSecondAnswer) {
  const std::string conflict = Error("409 Conflict", "ConditionalRequestConflict");
  const ScriptedServer lost({conflict, Error("412 No", "PreconditionFailed")});
  EXPECT_TRUE(absl::IsAlreadyExists(Client(lost).Put("a", "x").status()));
  const ScriptedServer won({conflict, Answer("200 OK", "")});
  EXPECT_TRUE(Client(won).Put("a", "x").ok());
}

TEST(S3StoreRetryTest, EveryHeaderThatIsSignedComesOnce) {
  const ScriptedServer server({Answer("200 OK", "")});
  ASSERT_TRUE(Client(server).Put("a", "x").ok());
  const std::string request = server.requests().front();
  EXPECT_THAT(request, HasSubstr("PUT /bucket/p/a HTTP/1.1\r\n"));
  EXPECT_THAT(request, HasSubstr("\r\nif-none-match: *\r\n"));
  EXPECT_THAT(request, HasSubstr("\r\ncontent-md5: ndTkYSaMgDT1yFZOFVxnpg==\r\n"));
  EXPECT_THAT(request, HasSubstr(" Credential=KEY/"));
  std::string names = request;
  for (char& letter : names) letter = static_cast<char>(std::tolower(letter));
  for (const char* header : {"host", "x-amz-date", "x-amz-content-sha256", "authorization"}) {
    const std::string line = base::StrCat("\r\n", header, ":");
    const size_t at = names.find(line);
    ASSERT_NE(at, std::string::npos) << header;
    EXPECT_EQ(names.find(line, at + 1), std::string::npos) << header;
  }
}

TEST(S3StoreRetryTest, AnEmptyPageNeedNotBeTheLast) {
  const ScriptedServer server(
      {Answer("200 OK",
              "<ListBucketResult><IsTruncated>true</IsTruncated>"
              "<NextContinuationToken>a/b=</NextContinuationToken></ListBucketResult>"),
       Answer("200 OK",
              "<ListBucketResult><IsTruncated>false</IsTruncated>"
              "<Contents><Key>p/x</Key><Size>1</Size></Contents></ListBucketResult>")});
  EXPECT_THAT(Client(server).List("", "a"), ElementsAre(env::ObjectInfo{"x", 1}));
  const auto requests = server.requests();
  EXPECT_THAT(requests[0], HasSubstr("&start-after=p%2Fa "));
  EXPECT_THAT(requests[1], HasSubstr("?continuation-token=a%2Fb%3D&list-type=2"));
  EXPECT_THAT(requests[1], Not(HasSubstr("start-after")));
}

TEST(S3StoreRetryTest, ABucketElsewhereIsFound) {
  const ScriptedServer server(
      {Answer("301 Moved Permanently", "<Error><Code>PermanentRedirect</Code></Error>",
              "x-amz-bucket-region: eu-west-1\r\n")});
  EXPECT_THAT(Client(server).Put("a", "x").status().message(),
              HasSubstr("the bucket is in the region eu-west-1"));
}

}  // namespace
}  // namespace cairn::s3
