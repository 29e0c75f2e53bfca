#include "server/stop_endpoint.h"

#include "env/raw_client_testing.h"
#include "server/cluster_testing.h"

namespace cairn::server {
namespace {

using testing::StartsWith;

class StopEndpointTest : public ClusterFixture {
 protected:
  std::string MayStop(int asked, const std::string& query = "") {
    env::RawClient client(Address(asked));
    client.Send("GET /may-stop" + query + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    return client.ReceiveAll();
  }
};

TEST_F(StopEndpointTest, OneNodeMayBeStoppedAndThenNoOther) {
  CreateTopic("t");
  EXPECT_TRUE(Await([this] { return MayStop(0).starts_with("HTTP/1.1 200 "); })) << MayStop(0);
  EXPECT_THAT(MayStop(0, "?node=2"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(MayStop(0, "?node=9"), StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(MayStop(0, "?node=x"), StartsWith("HTTP/1.1 400 "));
  StopNode(2);
  EXPECT_TRUE(Await([this] { return MayStop(1).starts_with("HTTP/1.1 503 "); })) << MayStop(1);
  EXPECT_TRUE(Await([this] {
    return MayStop(1).find("too few of the other replicas are in sync") != std::string::npos;
  })) << MayStop(1);
}

}  // namespace
}  // namespace cairn::server
