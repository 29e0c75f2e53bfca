// Who may connect and who may not, and what strangers can do.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/error_info.h"
#include "consensus/peer/peer_lane.h"
#include "consensus/peer/peer_transport_testing.h"

namespace cairn::consensus {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// What is refused, is refused without harm and without a busy loop.
struct Refused {
  const char* name;
  std::function<void(PeerIdentity&)> change;
  PeerRejection kind;
};
void PrintTo(const Refused& refused, std::ostream* out) { *out << refused.name; }
class PeerRefusalTest : public PeerTransportTest, public testing::WithParamInterface<Refused> {};

TEST_P(PeerRefusalTest, IsToldCountedAndNotTriedInABusyLoop) {
  a_ = NewNode(1);
  PeerIdentity identity = {.cluster = kCluster,
                           .node_uuid = base::Uuid::FromRandom(2, 2),
                           .node = NodeId(2),
                           .name = "n2",
                           .address = "n2:8400"};
  GetParam().change(identity);
  b_ = NewNode(2, {.identity = identity});
  a_->transport().SetPeer(NodeId(2), b_->address());
  executor_.RunFor(10 * kSecond);
  EXPECT_FALSE(Probe(1));
  EXPECT_THAT(a_->rejections, testing::Each(PeerRejection::kRefusedByPeer));
  EXPECT_THAT(b_->rejections, testing::Each(GetParam().kind));
  EXPECT_GE(b_->rejections.size(), 4u);
  EXPECT_LE(b_->rejections.size(), 21u);
  EXPECT_EQ(fabric_.open_streams(), 0u);
}

INSTANTIATE_TEST_SUITE_P(
    All, PeerRefusalTest,
    testing::Values(Refused{"cluster",
                            [](PeerIdentity& id) { id.cluster = base::Uuid::FromRandom(5, 5); },
                            PeerRejection::kWrongCluster},
                    Refused{"target", [](PeerIdentity& id) { id.node = NodeId(3); },
                            PeerRejection::kWrongTarget},
                    Refused{"empty disk",
                            [](PeerIdentity& id) {
                              id.node = NodeId(0);
                              id.cluster = base::Uuid();
                            },
                            PeerRejection::kWrongTarget}));

TEST_F(PeerTransportTest, AnotherNodeAtThePeersAddressIsReportedByName) {
  a_ = NewNode(1);
  b_ = NewNode(3);
  a_->transport().SetPeer(NodeId(2), b_->address());
  executor_.RunFor(kSecond);
  EXPECT_THAT(a_->transport().Trouble(NodeId(2)), HasSubstr("this is node 3 (n3), not node 2"));
}

// Callers recognize this text, and do not warn about a node that is still joining.
TEST_F(PeerTransportTest, ANodeWithoutAnIdRefusesInTheWordsOfEarlierReleases) {
  a_ = NewNode(1);
  b_ = NewNode(
      2, {.identity = {
              .node_uuid = base::Uuid::FromRandom(2, 2), .name = "n2", .address = "n2:8400"}});
  a_->transport().SetPeer(NodeId(2), b_->address());
  executor_.RunFor(kSecond);
  EXPECT_THAT(a_->transport().Trouble(NodeId(2)), HasSubstr("this is node 0, not "));
}

// A process that runs with the data directory of node 2.
PeerTransport::Options ProcessOf(uint64_t run, const std::string& name) {
  PeerTransport::Options options;
  options.identity = {.cluster = kCluster,
                      .node_uuid = base::Uuid::FromRandom(2, 2),
                      .node = NodeId(2),
                      .name = name,
                      .address = name + ":8400",
                      .run = base::Uuid::FromRandom(3, run),
                      .run_started_ms = static_cast<int64_t>(run)};
  return options;
}

// Both would acknowledge as one node what the other does not have.
TEST_F(PeerTransportTest, ACopyOfANodeIsNoPeerWhileTheOriginalIsThere) {
  a_ = NewNode(1);
  b_ = NewNode(2, ProcessOf(1, "n2"));
  b_->transport().SetPeer(NodeId(1), a_->address());
  executor_.RunFor(kSecond);
  const auto copy = NewNode(3, ProcessOf(2, "n3"));
  copy->transport().SetPeer(NodeId(1), a_->address());
  a_->transport().SetPeer(NodeId(2), std::vector{copy->address(), b_->address()});
  executor_.RunFor(10 * kSecond);
  EXPECT_THAT(copy->ups, ElementsAre());
  EXPECT_THAT(a_->introduced, testing::Not(testing::Contains("n3")));
  EXPECT_THAT(copy->introduced, testing::Contains("n2")) << "it hears of whom it is a copy";
  EXPECT_THAT(copy->transport().Trouble(NodeId(1)), HasSubstr("node 2 (n3) is connected from"));
  EXPECT_TRUE(Probe(1));
  executor_.RunFor(kSecond);
  EXPECT_THAT(b_->probes, ElementsAre(1));
  EXPECT_THAT(copy->probes, ElementsAre());
}

// The copy lacks what the node has acknowledged since, and must not vote in its place.
TEST_F(PeerTransportTest, ACopyIsNoPeerWhenTheOriginalHasGoneEither) {
  a_ = NewNode(1);
  b_ = NewNode(2, ProcessOf(1, "n2"));
  b_->transport().SetPeer(NodeId(1), a_->address());
  executor_.RunFor(kSecond);
  auto copy = NewNode(3, ProcessOf(2, "n3"));
  copy->transport().SetPeer(NodeId(1), a_->address());
  executor_.RunFor(100 * kMs);
  fabric_.Kill("n2", env::SimNetwork::Death::kSilent);
  executor_.RunFor(20 * kSecond);
  EXPECT_THAT(copy->ups, ElementsAre());
  EXPECT_THAT(copy->introduced, testing::Contains("n2")) << "it hears of whom it is a copy";

  copy.reset();
  const auto moved = NewNode(4, ProcessOf(3, "n4"));
  moved->transport().SetPeer(NodeId(1), a_->address());
  executor_.RunFor(kSecond);
  EXPECT_THAT(moved->ups, ElementsAre(1)) << "the node itself comes back elsewhere";
}

// Its machine lost power, and it starts elsewhere before that is noticed.
TEST_F(PeerTransportTest, ANodeThatMovesIsNotTakenForACopyOfItself) {
  a_ = NewNode(1);
  b_ = NewNode(2, ProcessOf(1, "n2"));
  b_->transport().SetPeer(NodeId(1), a_->address());
  executor_.RunFor(kSecond);
  fabric_.Kill("n2", env::SimNetwork::Death::kSilent);
  const auto moved = NewNode(3, ProcessOf(2, "n3"));
  moved->transport().SetPeer(NodeId(1), a_->address());
  executor_.RunFor(10 * kSecond);
  EXPECT_THAT(moved->introduced, testing::Not(testing::Contains("n2")));
  EXPECT_THAT(moved->ups, ElementsAre(1));
}

// Such a node would close the connection at an unknown frame.
TEST_F(PeerTransportTest, ANodeOfVersion2GetsNoNewerMessages) {
  Connect();
  EXPECT_TRUE(a_->transport().Send(NodeId(2), GroupId(0), NodeHeartbeat{1, 1}));

  const PeerIdentity old = HelloToB().from;
  const auto network = fabric_.AddHost(old.name, executor_);
  const auto listener = network->Listen(old.address).value();
  std::unique_ptr<env::Connection> connection;
  listener->Accept([&](auto accepted) { connection = std::move(accepted).value(); });
  a_->transport().SetPeer(old.node, old.address);
  executor_.RunFor(100 * kMs);
  env::SliceBuffer welcome;
  EncodeWelcome({.version = 2, .from = old}, welcome);
  connection->Write(Join(welcome.Take()), [](const absl::Status&) {});
  executor_.RunFor(100 * kMs);
  EXPECT_TRUE(a_->transport().Send(old.node, GroupId(7), ProbeOf(1)));
  EXPECT_FALSE(a_->transport().Send(old.node, GroupId(0), NodeHeartbeat{1, 1}));
  EXPECT_FALSE(a_->transport().Send(old.node, GroupId(7), Quiesce{Term(1), Index(1)}));
}

TEST_F(PeerTransportTest, ALaneOfVersion4GetsNoNewerMessages) {
  Connect();
  const PeerIdentity old = HelloToB().from;
  const auto network = fabric_.AddHost(old.name, executor_);
  const auto listener = network->Listen(old.address).value();
  std::unique_ptr<env::Connection> connection;
  listener->Accept([&](auto accepted) { connection = std::move(accepted).value(); });

  PlainDialer dialer(a_->network(), FirstByteOfLane(0));
  const auto main = std::make_shared<PeerContext>();
  main->deps = {&executor_, &clock_, &random_, &dialer, a_.get()};
  main->options.identity = a_->identity();
  PeerLane lane(main, {.loop = &executor_, .dialer = &dialer});
  lane.Connect(old, old.address, [](const absl::Status& state) { EXPECT_TRUE(state.ok()); });
  executor_.RunFor(100 * kMs);
  env::SliceBuffer welcome;
  EncodeWelcome({.version = 4, .from = old}, welcome);
  connection->Write(Join(welcome.Take()), [](const absl::Status&) {});
  executor_.RunFor(100 * kMs);
  EXPECT_EQ(lane.Send(old.node, GroupId(7), Wake(), Urgency::kNow), true);
  EXPECT_EQ(lane.Send(old.node, GroupId(7), Echo(), Urgency::kNow), false);
  lane.Stop();
  executor_.RunFor(100 * kMs);
}

TEST_F(PeerTransportTest, ASilentLaneFailsEarlyOnlyWhileItsShardRuns) {
  Connect();
  const PeerIdentity peer = HelloToB().from;
  const auto network = fabric_.AddHost(peer.name, executor_);
  const auto listener = network->Listen(peer.address).value();
  std::unique_ptr<env::Connection> connection;
  listener->Accept([&](auto accepted) { connection = std::move(accepted).value(); });
  PlainDialer dialer(a_->network(), FirstByteOfLane(0));
  const auto main = std::make_shared<PeerContext>();
  main->deps = {&executor_, &clock_, &random_, &dialer, a_.get()};
  main->options.identity = a_->identity();
  PeerLane lane(main, {.loop = &executor_, .dialer = &dialer});
  absl::Status state = absl::UnknownError("not connected");
  lane.Connect(peer, peer.address, [&](const absl::Status& now) { state = now; });
  executor_.RunFor(100 * kMs);
  env::SliceBuffer welcome;
  EncodeWelcome({.version = 5, .from = peer}, welcome);
  connection->Write(Join(welcome.Take()), [](const absl::Status&) {});

  executor_.RunFor(8'000 * kMs);
  for (int queued = 0; queued < 80; ++queued) lane.CheckSilence(peer.node, clock_.MonotonicNs());
  EXPECT_EQ(state, absl::OkStatus());
  // A shard that is behind draws no conclusion.
  for (int heartbeat = 0; heartbeat < 30; ++heartbeat) {
    executor_.RunFor(100 * kMs);
    lane.CheckSilence(peer.node, clock_.MonotonicNs() - 200 * kMs);
  }
  EXPECT_EQ(state, absl::OkStatus());
  for (int heartbeat = 0; heartbeat < 30; ++heartbeat) {
    executor_.RunFor(100 * kMs);
    lane.CheckSilence(peer.node, clock_.MonotonicNs());
  }
  EXPECT_TRUE(absl::IsUnavailable(state)) << state;
  lane.Stop();
  executor_.RunFor(100 * kMs);
}

TEST_F(PeerTransportTest, TheHandlerMayRefuse) {
  b_ = NewNode(2);
  b_->validate = [](const PeerIdentity& peer) {
    return absl::PermissionDeniedError("no " + peer.name);
  };
  a_ = NewNode(1);
  a_->transport().SetPeer(NodeId(2), b_->address());
  executor_.RunFor(kSecond);
  EXPECT_THAT(b_->rejections, testing::Contains(PeerRejection::kNotAllowed));
  EXPECT_THAT(std::string(base::StdView(a_->why_rejected.message())), HasSubstr("no n1"));
}

TEST_F(PeerTransportTest, WhoWasRemovedIsToldAndBothKnowWhoTheOtherIs) {
  b_ = NewNode(2);
  b_->validate = [](const PeerIdentity& peer) {
    return base::MakeError(absl::StatusCode::kFailedPrecondition, peer.name + " was removed",
                           base::reason::kNodeRemoved);
  };
  a_ = NewNode(1);
  a_->transport().SetPeer(NodeId(2), b_->address());
  executor_.RunFor(100 * kMs);
  const auto info = base::GetErrorInfo(a_->why_rejected);
  ASSERT_TRUE(info.has_value()) << a_->why_rejected;
  EXPECT_EQ(info->reason, base::reason::kNodeRemoved);
  EXPECT_THAT(a_->introduced, testing::Contains("n2"));
  EXPECT_THAT(b_->introduced, testing::Contains("n1"));
}

TEST_F(PeerTransportTest, RefusesStrangersAndTheirGarbage) {
  Connect();
  const auto rejected = [&](PeerRejection kind, std::string bytes, bool close = false) {
    const uint64_t before = b_->transport().counters().rejected(kind);
    const auto [answer, closed] = Stranger(std::move(bytes), close);
    EXPECT_EQ(b_->transport().counters().rejected(kind), before + 1) << ToString(kind);
    if (!close) {
      EXPECT_TRUE(closed) << ToString(kind);
    }
    return answer;
  };
  const std::string hello = OpeningOf(HelloToB());
  EXPECT_FALSE(Stranger(hello).second) << "this one is fine";
  rejected(PeerRejection::kBadChecksum, "\x01" + std::string(1000, '\xff'));
  rejected(PeerRejection::kBadChecksum, "\x01GET / HTTP/1.1 and more than thirty-two bytes");
  rejected(PeerRejection::kTruncated, hello.substr(0, 50), true);
  rejected(PeerRejection::kTruncated, hello + hello.substr(1, 10), true);
  rejected(PeerRejection::kUnexpected, hello + hello.substr(1));
  {
    Hello newer = HelloToB();
    newer.version_min = newer.version_max = kPeerVersionMax + 1;
    EXPECT_THAT(rejected(PeerRejection::kWrongVersion, OpeningOf(newer)),
                HasSubstr("no common version"));
    newer.version_min = 0;
    EXPECT_FALSE(Stranger(OpeningOf(newer)).second) << "there is a common version";
  }
  {
    Hello other = HelloToB();
    other.from.cluster = base::Uuid::FromRandom(4, 4);
    rejected(PeerRejection::kWrongCluster, OpeningOf(other));
  }
  {
    env::SliceBuffer buffer;
    AppendFrame(FrameType::kHello, GroupId(0), std::string(5000, 'x'), 0, 0, buffer);
    rejected(PeerRejection::kOversized, "\x01" + Join(buffer.Take()));
  }
  {
    env::SliceBuffer buffer;
    AppendFrame(FrameType::kHello, GroupId(0), "too short", 0, 0, buffer);
    rejected(PeerRejection::kMalformed, "\x01" + Join(buffer.Take()));
  }
  {
    env::SliceBuffer buffer;
    ASSERT_TRUE(EncodeMessage(GroupId(1), AppendOf(1, 10'000), buffer).ok());
    std::string bytes = Join(buffer.Take());
    bytes.back() ^= 1;
    rejected(PeerRejection::kBadChecksum, hello + bytes);
  }
  {
    Hello caller = HelloToB();
    caller.purpose = PeerPurpose::kCalls;
    env::SliceBuffer buffer;
    ASSERT_TRUE(EncodeMessage(GroupId(1), ProbeOf(1), buffer).ok());
    rejected(PeerRejection::kUnexpected, OpeningOf(caller) + Join(buffer.Take()));
  }
  EXPECT_TRUE(Probe(77)) << "the node is unharmed";
  executor_.RunFor(kSecond);
  EXPECT_EQ(b_->probes.back(), 77u);
  EXPECT_THAT(a_->downs, ElementsAre());
}

TEST_F(PeerTransportTest, ASilentStrangerIsClosedAtTheDeadline) {
  Connect();
  const auto network = fabric_.AddHost("stranger", executor_);
  std::unique_ptr<env::Connection> connection;
  network->Connect(b_->address(), [&](auto c) { connection = std::move(c).value(); });
  executor_.RunFor(100 * kMs);
  connection->Write(std::string(1, kPeerFirstByte), [](const absl::Status&) {});
  executor_.RunFor(2800 * kMs);
  EXPECT_THAT(b_->rejections, ElementsAre());
  executor_.RunFor(400 * kMs);
  EXPECT_THAT(b_->rejections, ElementsAre(PeerRejection::kHandshakeTimeout));
}

TEST_F(PeerTransportTest, IncomingConnectionsAreBounded) {
  Connect({.max_incoming = 1});
  EXPECT_TRUE(Stranger(OpeningOf(HelloToB())).second);
  EXPECT_THAT(b_->rejections, ElementsAre(PeerRejection::kOverloaded));
}

TEST_F(PeerTransportTest, ANewConnectionOfAPeerTakesThePlaceOfTheOld) {
  Connect();
  const std::string hello = OpeningOf(HelloToB());
  const auto network = fabric_.AddHost("stranger", executor_);
  std::unique_ptr<env::Connection> first;
  network->Connect(b_->address(), [&](auto c) { first = std::move(c).value(); });
  executor_.RunFor(10 * kMs);
  first->Write(hello, [](const absl::Status&) {});
  executor_.RunFor(10 * kMs);
  const size_t streams = fabric_.open_streams();
  std::unique_ptr<env::Connection> second;
  network->Connect(b_->address(), [&](auto c) { second = std::move(c).value(); });
  executor_.RunFor(10 * kMs);
  second->Write(hello, [](const absl::Status&) {});
  executor_.RunFor(10 * kMs);
  std::string buffer(1000, '\0');
  bool closed = false;
  std::function<void(absl::StatusOr<size_t>)> on_read = [&](absl::StatusOr<size_t> size) {
    closed = !size.ok() || *size == 0;
    if (!closed) first->Read(buffer, on_read);
  };
  first->Read(buffer, on_read);
  executor_.RunFor(10 * kMs);
  EXPECT_TRUE(closed);
  first.reset();
  executor_.RunFor(10 * kMs);
  EXPECT_EQ(fabric_.open_streams(), streams);
  second.reset();
  executor_.RunFor(10 * kMs);
}

}  // namespace
}  // namespace cairn::consensus
