#include "archive/store_url.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "env/posix.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"

namespace cairn::archive {
namespace {

using testing::HasSubstr;

class StoreUrlTest : public testing::Test {
 protected:
  // "": it opens.
  std::string WhyNot(const StoreSettings& settings) {
    const auto store =
        OpenStore(settings, {.executor = &executor_,
                             .fs = &fs_,
                             .clock = &env::SystemClock(),
                             .random = &env::SystemRandom(),
                             .variables = [this](const char* name) { return variables_[name]; }});
    return std::string(store.status().message());
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimFileSystem fs_{1};
  std::map<std::string, std::string> variables_ = {{"AWS_ACCESS_KEY_ID", "K"},
                                                   {"AWS_SECRET_ACCESS_KEY", "S"}};
};

TEST_F(StoreUrlTest, TakesBucketsAndDirectoriesAsPeopleWriteThem) {
  for (const char* url : {"s3://bucket", "s3://bucket/", "S3://bucket/some/prefix/",
                          "file:///var/lib/archive", "s3://my.bucket-1/a"}) {
    EXPECT_EQ(WhyNot({.url = url}), "") << url;
  }
}

TEST_F(StoreUrlTest, NamesWhatIsWrong) {
  EXPECT_THAT(WhyNot({.url = "/var/lib"}), HasSubstr("expected s3://BUCKET/PREFIX or file:///DIR"));
  EXPECT_THAT(WhyNot({.url = "file://var/lib"}), HasSubstr("file:///DIR"));
  EXPECT_THAT(WhyNot({.url = "https://bucket.s3.amazonaws.com"}), HasSubstr("s3://BUCKET"));
  EXPECT_THAT(WhyNot({.url = "s3://My_Bucket/a"}), HasSubstr("lower-case"));
  EXPECT_THAT(WhyNot({.url = "s3://bucket/a b"}), HasSubstr("prefix"));
  EXPECT_THAT(WhyNot({.url = "s3://bucket", .endpoint = "minio:9000"}),
              HasSubstr("https://HOST[:PORT]"));
  variables_ = {{"AWS_EC2_METADATA_DISABLED", "true"}};
  EXPECT_THAT(WhyNot({.url = "s3://bucket"}), HasSubstr("AWS_ACCESS_KEY_ID"));
}

TEST_F(StoreUrlTest, WithoutEncryptionOnlyThisMachineIsReached) {
  StoreSettings settings{.url = "s3://bucket", .endpoint = "http://minio.example:9000"};
  EXPECT_THAT(WhyNot(settings), HasSubstr("use https://"));
  settings.insecure = true;
  EXPECT_EQ(WhyNot(settings), "");
  EXPECT_EQ(WhyNot({.url = "s3://bucket", .endpoint = "http://127.0.0.1:9000"}), "");
}

TEST_F(StoreUrlTest, TheEndpointSettingOverridesTheAwsVariables) {
  variables_["AWS_ENDPOINT_URL"] = "http://localhost.all.example";
  EXPECT_THAT(WhyNot({.url = "s3://bucket"}), HasSubstr("localhost.all.example is not encrypted"));
  variables_["AWS_ENDPOINT_URL_S3"] = "http://s3.example";
  EXPECT_THAT(WhyNot({.url = "s3://bucket"}), HasSubstr("s3.example is not encrypted"));
  EXPECT_EQ(WhyNot({.url = "s3://bucket", .endpoint = "http://127.0.0.1:9000"}), "");
}

TEST_F(StoreUrlTest, ACredentialsFileIsReadAtOnce) {
  EXPECT_THAT(WhyNot({.url = "s3://bucket", .credentials_file = "/none"}), HasSubstr("/none"));
}

}  // namespace
}  // namespace cairn::archive
