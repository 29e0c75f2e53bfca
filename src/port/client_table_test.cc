#include "port/client_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "env/sim/sim_clock.h"

namespace cairn::port {
namespace {

class ClientTableTest : public testing::Test {
 protected:
  static constexpr int64_t kSecond = 1'000'000'000;

  ClientActivity Connect(std::string address) {
    return ClientTable::Add(&table_, ClientProtocol::kKafka, std::move(address));
  }
  ClientRow Only() const { return table_.List().at(0); }

  env::SimClock clock_;
  const std::vector<std::string> networks_ = {"wide=10.0.0.0/8", " near = 10.0.1.0/24",
                                              "six=fd00::/64"};
  ClientTable table_{clock_, ParseRackNetworks(networks_).value(),
                     [](std::string_view rack) { return rack == "of-a-node"; }};
};

TEST_F(ClientTableTest, RatesFollowTheLastSecondsAndFallToZero) {
  const ClientActivity client = Connect("10.0.0.1:1");
  for (int tenth = 0; tenth < 170; ++tenth) {
    client.CountRequest("shop");
    client.CountReceived(100);
    client.NotePause(kSecond / 40);
    clock_.Advance(kSecond / 10);
  }
  EXPECT_NEAR(Only().requests_per_s, 10, 0.2);
  EXPECT_NEAR(Only().received_bytes_per_s, 1'000, 20);
  EXPECT_NEAR(Only().throttled_share, 0.25, 0.01);

  clock_.Advance(11 * kSecond);
  EXPECT_EQ(Only().requests_per_s, 0);
  EXPECT_GE(Only().idle_ns, 11 * kSecond);
  client.Close();
  EXPECT_TRUE(table_.List().empty());
}

TEST_F(ClientTableTest, ALongPauseCountsForAsLongAsItLasts) {
  Connect("10.0.0.1:1").NotePause(60 * kSecond);
  clock_.Advance(33 * kSecond);
  EXPECT_DOUBLE_EQ(Only().throttled_share, 1);
  clock_.Advance(40 * kSecond);
  EXPECT_EQ(Only().throttled_share, 0);
}

TEST_F(ClientTableTest, AKnownRackCountsFirstAndThenTheNarrowestNetwork) {
  const auto zone_of = [this](const char* address, const char* rack) {
    const ClientActivity client = Connect(address);
    client.SetRack(rack);
    const std::string zone = Only().zone;
    client.Close();
    return zone;
  };
  EXPECT_EQ(zone_of("10.0.1.9:1", ""), "near");
  EXPECT_EQ(zone_of("10.0.2.9:1", "made-up"), "wide");
  EXPECT_EQ(zone_of("10.0.1.9:1", "of-a-node"), "of-a-node");
  EXPECT_EQ(zone_of("[fd00::7]:1", ""), "six");
  EXPECT_EQ(zone_of("192.168.0.1:1", "made-up"), "other");
  for (const auto* zone : table_.zones().All()) EXPECT_NE(zone->name, "made-up");
}

TEST_F(ClientTableTest, KeepsTheRecentNamesOfTheLastUserOnly) {
  const ClientActivity client = Connect("10.0.0.1:1");
  for (size_t i = 0; i < 2 * kMaxNamesOfClient; ++i) {
    client.NoteUse("alice", ClientUse::kProduces, base::StrCat("t", i));
    client.NoteUse("alice", ClientUse::kProduces, "busy");
  }
  EXPECT_THAT(Only().produces_to,
              testing::AllOf(testing::SizeIs(kMaxNamesOfClient), testing::Contains("busy")));
  EXPECT_TRUE(Only().has_more_names);

  client.NoteUse("bob", ClientUse::kConsumes, "own");
  EXPECT_TRUE(Only().produces_to.empty());
  EXPECT_THAT(Only().consumes_from, testing::ElementsAre("own"));
}

TEST_F(ClientTableTest, TheFirstRecordsOfAConnectionCountAsAProducers) {
  const ClientActivity client = Connect("10.0.0.1:1");
  client.CountReceived(1'000);
  client.CountRequest();
  client.NoteUse("", ClientUse::kProduces, "orders");
  client.CountSent(50);
  const auto& received = table_.zones().All().at(0)->received_bytes;
  EXPECT_EQ(received[static_cast<size_t>(ClientRole::kProducer)], 1'000u);
}

TEST(RackNetworksTest, RejectsATextWithoutARackOrANetwork) {
  for (const std::string text : {"10.0.0.0/8", "=10.0.0.0/8", "a=", "a=10.0.0.0/33", "a=example"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseRackNetworks({&text, 1}).status())) << text;
  }
}

}  // namespace
}  // namespace cairn::port
