#include "cluster/peers/peers.h"

#include <gtest/gtest.h>

#include "base/error_info.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/peers/relayed_call.h"
#include "env/sim/sim_executor.h"

namespace cairn::cluster {
namespace {

struct Sum {
  Offset total;
  kafka::Tagged<NodeId> from = {};

  static void Fields(auto& self, auto& v) {
    v("total", self.total);
    v("from", self.from, kafka::FieldRule().Tag(0));
  }
};
// A version of Sum from before the tag was added.
struct OldSum {
  Offset total;

  static void Fields(auto& self, auto& v) { v("total", self.total); }
};
using Increment = PeerCall<60, Sum, Sum, 1'000>;
using OldIncrement = PeerCall<60, OldSum, OldSum, 1'000>;

constexpr NodeId kSelf{1};
constexpr NodeId kRemoved{9};

class PeersTest : public testing::Test {
 protected:
  PeersTest() {
    const auto fail = [](NodeId, const auto&, auto respond) { respond(absl::AbortedError("")); };
    peers_.Serve<calls::Greeting>(fail);
    peers_.Serve<PeerCall<1, NoPayload, NoPayload, 0, PeerCallers::kNewNodes>>(fail);
    peers_.Serve<calls::Farewell>(fail);
    peers_.Serve<Increment>(scope_, [](NodeId from, const Sum& sum, auto respond) {
      respond(Sum{.total = sum.total + 1, .from = from});
    });
  }

  // As the transport delivers another node's request.
  absl::StatusOr<std::string> Receive(uint16_t method, NodeId from, bool is_member,
                                      std::string payload = "") {
    absl::StatusOr<std::string> result;
    peers_.Answer(method, from, std::move(payload),
                  consensus::PeerResponder([&](auto answer) { result = std::move(answer); }),
                  is_member);
    executor_.RunUntilIdle();
    return result;
  }
  Increment::Result CallLeader() {
    Increment::Result result;
    peers_.CallLeader<Increment>(GroupId(7), {Offset(1)},
                                 [&](auto answer) { result = std::move(answer); });
    executor_.RunUntilIdle();
    return result;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::Scope scope_{executor_};
  absl::StatusOr<NodeId> leader_ = kSelf;
  Peers peers_{{.self = [] { return kSelf; },
                .find_leader = [this](GroupId) { return leader_; },
                .admits = [](NodeId node) { return node != kRemoved; }}};
};

TEST_F(PeersTest, ANewCallIsOneDeclarationAndOneHandler) {
  const auto answer =
      Increment::DecodeResult(Receive(60, NodeId(2), true, Increment::EncodeRequest({Offset(41)})));
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->total, Offset(42));
  EXPECT_EQ(answer->from.value(), NodeId(2));
  EXPECT_TRUE(absl::IsInvalidArgument(Receive(60, NodeId(2), true, "x").status()));
}

TEST_F(PeersTest, CallsThatShareAMethodDifferInTheirFirstByte) {
  using Echo = PeerCallOfKind<PeerCall<61, std::string, std::string, 1'000>, 1>;
  using Ping = PeerCallOfKind<PeerCall<61, NoPayload, std::string, 1'000>, 2>;
  peers_.Serve<Echo>([](NodeId, const std::string& text, auto respond) { respond(text); });
  peers_.Serve<Ping>([](NodeId, NoPayload, auto respond) { respond(std::string("pong")); });
  EXPECT_EQ(Echo::EncodeRequest("text"), "\1text");
  EXPECT_EQ(Receive(61, NodeId(2), true, "\1text").value(), "text");
  EXPECT_EQ(Receive(61, NodeId(2), true, "\2").value(), "pong");
  EXPECT_TRUE(absl::IsUnimplemented(Receive(61, NodeId(2), true, "\3").status()));
  EXPECT_TRUE(absl::IsUnimplemented(Receive(61, NodeId(2), true, "").status()));
  Ping::Result local;
  peers_.Call<Ping>(kSelf, {}, [&](auto answer) { local = std::move(answer); });
  EXPECT_EQ(local.value(), "pong");
}

TEST_F(PeersTest, AnOlderNodeSkipsFieldsThatItDoesNotKnow) {
  const auto answer = OldIncrement::DecodeResult(
      Receive(60, NodeId(2), true, OldIncrement::EncodeRequest({Offset(1)})));
  EXPECT_EQ(answer.value().total, Offset(2));
}

TEST_F(PeersTest, ALocalLeaderIsCalledWithoutTheTransport) {
  EXPECT_EQ(CallLeader().value().from.value(), kSelf);
  leader_ = absl::UnavailableError("no leader");
  EXPECT_EQ(CallLeader().status(), leader_.status());
}

// Without a reason, clients would conclude that the node they called is gone.
TEST_F(PeersTest, ALeaderThatStopsGivesARetriableError) {
  scope_.Stop();
  const absl::Status gone = CallLeader().status();
  EXPECT_TRUE(absl::IsUnavailable(gone));
  EXPECT_EQ(base::GetErrorInfo(gone).value().reason, base::reason::kNotLeader);
}

TEST_F(PeersTest, NewNodesMayAskLessThanMembers) {
  EXPECT_TRUE(absl::IsAborted(Receive(calls::Greeting::kMethod, NodeId(0), true).status()));
  EXPECT_TRUE(absl::IsAborted(Receive(calls::Join::kMethod, NodeId(0), true).status()));
  EXPECT_TRUE(absl::IsUnavailable(Receive(calls::Farewell::kMethod, NodeId(0), true).status()));
  EXPECT_TRUE(absl::IsAborted(Receive(calls::Farewell::kMethod, NodeId(2), true).status()));
}

// Callers take UNIMPLEMENTED as an older version, and retry after UNAVAILABLE.
TEST_F(PeersTest, ANodeThatIsNoMemberYetDoesNotLookLikeAnOlderVersion) {
  EXPECT_TRUE(absl::IsAborted(Receive(calls::Greeting::kMethod, NodeId(2), false).status()));
  EXPECT_TRUE(absl::IsUnavailable(Receive(calls::Join::kMethod, NodeId(0), false).status()));
  EXPECT_TRUE(absl::IsUnavailable(Receive(calls::Report::kMethod, NodeId(2), false).status()));
  EXPECT_TRUE(absl::IsUnimplemented(Receive(calls::Report::kMethod, NodeId(2), true).status()));
}

TEST_F(PeersTest, ARelayedCallArrivesWithItsOrigin) {
  const std::string payload = Increment::EncodeRequest({Offset(41)});
  RelayedCall call{.origin = NodeId(3), .destination = kSelf, .method = 60, .payload = payload};
  const auto relay = [&] { return Receive(RelayedCall::kMethod, NodeId(2), true, call.Encode()); };
  EXPECT_EQ(Increment::DecodeResult(relay()).value().from.value(), NodeId(3));
  EXPECT_TRUE(
      absl::IsUnavailable(Receive(RelayedCall::kMethod, NodeId(2), false, call.Encode()).status()));
  EXPECT_TRUE(
      absl::IsInvalidArgument(Receive(RelayedCall::kMethod, NodeId(2), true, "x").status()));

  call.origin = kRemoved;
  EXPECT_TRUE(absl::IsUnavailable(relay().status()));
  call.destination = NodeId(4);
  EXPECT_TRUE(absl::IsUnavailable(relay().status())) << "a second detour";
  call.method = RelayedCall::kMethod;
  EXPECT_TRUE(absl::IsInvalidArgument(relay().status()));
}

// The payloads of release 0.3 had plain 64-bit integers in the place of these ids.
TEST(PeerCallsTest, TypedIdsKeepTheReleasedEncoding) {
  EXPECT_EQ(calls::Room::EncodeRequest({.free_bytes = 1, .logs = {{GroupId(0x0203), 4}}}),
            std::string("\0\0\0\0\0\0\0\1\2\0\0\0\0\0\0\2\3\0\0\0\0\0\0\0\4\0\0", 27));
}

}  // namespace
}  // namespace cairn::cluster
