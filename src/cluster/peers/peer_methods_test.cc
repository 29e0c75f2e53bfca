#include "cluster/peers/peer_methods.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

using Callers = PeerMethods::Callers;

class PeerMethodsTest : public testing::Test {
 protected:
  PeerMethodsTest() {
    const auto greet = [](PeerRequest request) { request.responder.Respond("hello"); };
    methods_.Add(PeerMethod::kGreeting, Callers::kWhoever, greet);
    methods_.Add(PeerMethod::kJoin, Callers::kNewNodes, greet);
    methods_.Add(PeerMethod::kCommand, Callers::kMembers, greet);
  }

  absl::StatusCode Ask(PeerMethod method, NodeId from, bool is_member) {
    absl::StatusCode code = absl::StatusCode::kUnknown;
    methods_.Answer(
        static_cast<uint16_t>(method),
        {from, "", consensus::PeerResponder([&](const absl::StatusOr<std::string>& answer) {
           code = answer.status().code();
         })},
        is_member);
    return code;
  }

  PeerMethods methods_;
};

TEST_F(PeerMethodsTest, NewNodesMayAskLessThanMembers) {
  EXPECT_EQ(Ask(PeerMethod::kGreeting, NodeId(0), true), absl::StatusCode::kOk);
  EXPECT_EQ(Ask(PeerMethod::kJoin, NodeId(0), true), absl::StatusCode::kOk);
  EXPECT_EQ(Ask(PeerMethod::kCommand, NodeId(0), true), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Ask(PeerMethod::kCommand, NodeId(2), true), absl::StatusCode::kOk);
}

// Callers take UNIMPLEMENTED as an older program, and retry after UNAVAILABLE.
TEST_F(PeerMethodsTest, ANodeThatIsNoMemberYetHasNoOlderProgram) {
  EXPECT_EQ(Ask(PeerMethod::kGreeting, NodeId(2), false), absl::StatusCode::kOk);
  EXPECT_EQ(Ask(PeerMethod::kJoin, NodeId(0), false), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Ask(PeerMethod::kReport, NodeId(2), false), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Ask(PeerMethod::kReport, NodeId(2), true), absl::StatusCode::kUnimplemented);
}

}  // namespace
}  // namespace cairn::cluster
