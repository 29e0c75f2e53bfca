#include "groups/group_calls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::groups {
namespace {

using kafka::DecodeFields;
using kafka::EncodeFields;

template <typename Call>
std::string EncodeCall(Call call) {
  return GroupMethod<Call>::EncodeRequest(std::move(call));
}

TEST(GroupCallsTest, ACallSaysWhichItIsAndReadsAsItWasWritten) {
  const JoinCall call{.group = "billing",
                      .join = {.who = {.member = "a-1", .instance = "a", .generation = 7},
                               .client_id = "client",
                               .client_host = "/127.0.0.1",
                               .protocol_type = "consumer",
                               .protocols = {{"range", std::string("\0\1", 2)}},
                               .session_ms = 10'000,
                               .rebalance_ms = 60'000,
                               .joins_twice = true}};
  const std::string bytes = EncodeCall(call);
  EXPECT_EQ(bytes.front(), 1);
  const auto read = GroupMethod<JoinCall>::DecodeRequest(std::string(bytes));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->group, "billing");
  EXPECT_EQ(read->join.who.member, "a-1");
  EXPECT_EQ(read->join.who.generation, 7);
  EXPECT_EQ(read->join.protocols, call.join.protocols);
  EXPECT_TRUE(read->join.joins_twice);
  EXPECT_FALSE(read->join.may_skip_assigning);
}

// The bytes that docs/formats/peer.md specifies.
TEST(GroupCallsTest, AHeartbeatHasTheseBytes) {
  const std::string bytes =
      EncodeCall(HeartbeatCall{.group = "g", .who = {.member = "m", .generation = 258}});
  EXPECT_EQ(bytes, std::string("\3\2g\2m\1\0\0\1\2\0\0", 12));
}

TEST(GroupCallsTest, CodesTravelAsNumbers) {
  const std::string bytes = EncodeFields(Outcome{ErrorCode::kUnknownMember});
  EXPECT_EQ(bytes, std::string("\0\x19\0", 3));
  EXPECT_EQ(DecodeFields<Outcome>(bytes)->error, ErrorCode::kUnknownMember);
}

TEST(GroupCallsTest, WhatIsCutOffIsRefusedByField) {
  const std::string bytes = EncodeCall(HeartbeatCall{.group = "billing", .who = {.member = "m"}});
  const auto read = DecodeFields<HeartbeatCall>(std::string_view(bytes).substr(1, 4));
  EXPECT_EQ(read.status().message(),
            "a call between nodes: group: a text of 7 bytes where 3 are left");
}

}  // namespace
}  // namespace cairn::groups
