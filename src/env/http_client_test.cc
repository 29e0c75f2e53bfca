#include "env/http_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "env/scripted_server_testing.h"

namespace cairn::env {
namespace {

TEST(HttpClientTest, ReturnsARedirectWithTheRequestedHeaders) {
  const ScriptedServer server(
      {Answer("302 Found", "moved",
              "Location:  /b \r\nX-Other: 1\r\nDate: Thu, 01 Jan 1970 00:01:40 GMT\r\n")});
  const auto answer =
      HttpClient({.bypass_proxy = true})
          .Send(
              {.url = server.url() + "/a", .max_answer_bytes = 5, .answer_headers = {"location"}});
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->status, 302);
  EXPECT_EQ(answer->body, "moved");
  EXPECT_EQ(answer->date_s, 100);
  EXPECT_THAT(answer->headers, testing::ElementsAre(testing::Pair("location", "/b")));
  EXPECT_THAT(server.requests(), testing::SizeIs(1));
}

TEST(HttpClientTest, RejectsALongAnswerAndAHeaderWithALineBreak) {
  const ScriptedServer server({Answer("200 OK", "sixsix")});
  HttpClient client({.bypass_proxy = true});
  EXPECT_TRUE(absl::IsResourceExhausted(
      client.Send({.url = server.url(), .max_answer_bytes = 5}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(
      client.Send({.url = server.url(), .headers = {{"a", "b\r\nc: d"}}}).status()));
  EXPECT_THAT(server.requests(), testing::SizeIs(1));
}

}  // namespace
}  // namespace cairn::env
