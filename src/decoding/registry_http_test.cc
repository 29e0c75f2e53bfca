#include "decoding/registry_http.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "env/scripted_server_testing.h"

namespace cairn::decoding {
namespace {

TEST(RegistryHttpTest, EachStatusHasItsError) {
  const env::ScriptedServer server({env::Answer("200 OK", "{}"),
                                    env::Answer("404 Not Found", R"({"error_code":40403})"),
                                    env::Answer("404 Not Found", "<html>no route</html>"),
                                    env::Answer("403 Forbidden", ""), env::Answer("502 Bad", "")});
  const auto get = [&] {
    return GetFromRegistry({.url = server.url() + "/"}, "/schemas/ids/1", 60'000);
  };
  EXPECT_EQ(get().value(), "{}");
  EXPECT_TRUE(absl::IsNotFound(get().status()));
  EXPECT_TRUE(absl::IsUnavailable(get().status())) << "the 404 of a proxy";
  EXPECT_TRUE(absl::IsPermissionDenied(get().status()));
  EXPECT_TRUE(absl::IsUnavailable(get().status()));
  EXPECT_THAT(server.requests().front(), testing::StartsWith("GET /schemas/ids/1 "));
  EXPECT_THAT(server.requests().front(), testing::HasSubstr("vnd.schemaregistry.v1+json"));
}

}  // namespace
}  // namespace cairn::decoding
