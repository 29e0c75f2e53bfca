#include "rpc/admin/client_rows.h"

#include <gtest/gtest.h>

namespace cairn::rpc {
namespace {

port::ClientRow ReaderIn(std::string zone, std::string client_id, double bytes_per_s) {
  return {.address = "10.0.0.1:1",
          .client_id = std::move(client_id),
          .zone = std::move(zone),
          .sent_bytes_per_s = bytes_per_s};
}

TEST(ClientRowsTest, AnApplicationIsAClientIdWithoutItsInstance) {
  EXPECT_EQ(ApplicationOf("550e8400-e29b-41d4-a716-446655440000"), "");
  EXPECT_EQ(ApplicationOf("consumer-billing-12"), "consumer-billing");
  EXPECT_EQ(ApplicationOf("app-0f8fad5b-d9cb-469f-a165-70867728950e-StreamThread-1-consumer"),
            "app");
  for (const char* const whole : {"rdkafka", "shop-v2", "-1", "a-", ""})
    EXPECT_EQ(ApplicationOf(whole), whole);
}

TEST(ClientRowsTest, TheLimitAppliesToTheSumsOfAllNodes) {
  v1::ListClientsRequest request;
  request.set_by_application(true);
  request.set_limit(1);
  const auto merged = MergeClients(
      request,
      {SelectClients(request, {1, "a"}, {ReaderIn("a", "first", 5), ReaderIn("a", "spread-1", 4)}),
       SelectClients(request, {2, "b"},
                     {ReaderIn("other", "second", 6), ReaderIn("a", "spread-2", 3)})});

  ASSERT_EQ(merged.clients_size(), 1);
  EXPECT_EQ(merged.clients(0).client_id(), "spread");
  EXPECT_EQ(merged.clients(0).connections(), 2u);
  EXPECT_EQ(merged.clients(0).sent_bytes_per_second(), 7);
  EXPECT_EQ(merged.clients(0).cross_zone_bytes_per_second(), 3);
  EXPECT_EQ(merged.omitted_connections(), 2u);
}

TEST(ClientRowsTest, AResponseFitsIntoAClientsDefaultLimit) {
  port::ClientRow large = ReaderIn("a", "large", 1);
  large.groups.assign(port::kMaxNamesOfClient, std::string(port::kMaxClientTextBytes, '\xff'));
  v1::ListClientsRequest request;
  const auto part = SelectClients(request, {1, "a"}, std::vector(500, large));
  EXPECT_LT(part.ByteSizeLong(), size_t{4} << 20);
  EXPECT_EQ(part.omitted_connections() + static_cast<uint64_t>(part.clients_size()), 500u);
}

}  // namespace
}  // namespace cairn::rpc
