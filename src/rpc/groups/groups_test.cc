// cairn.v1.Groups, as gRPC clients see it: streams as members, offsets and groups.
#include <absl/cleanup/cleanup.h>

#include <set>

#include "cairn/group_admin.h"
#include "cairn/v1/groups.grpc.pb.h"
#include "groups/group_calls.h"
#include "groups/group_errors.h"
#include "server/cluster_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using cairn::v1::Groups;
using cairn::v1::JoinRequest;
using cairn::v1::JoinResponse;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

// A stream that is a member.
class Member {
 public:
  explicit Member(const std::shared_ptr<grpc::Channel>& channel, JoinRequest::Open open = {})
      : stub_(Groups::NewStub(channel)) {
    context_.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(60));
    stream_ = stub_->Join(&context_);
    if (open.group().empty()) open.set_group("billing");
    if (open.topics().empty()) open.add_topics("orders");
    JoinRequest request;
    *request.mutable_open() = std::move(open);
    stream_->Write(request);
  }

  JoinResponse Read() {
    JoinResponse response;
    if (!stream_->Read(&response)) ended_ = api::FromGrpcStatus(stream_->Finish());
    return response;
  }
  // Gives up partitions whenever it is asked to, until it has the given number.
  std::set<int32_t> AwaitPartitions(size_t count) {
    std::set<int32_t> partitions;
    ReadUntil([&](std::set<int32_t> share) {
      partitions = std::move(share);
      return partitions.size() == count;
    });
    EXPECT_EQ(ended_, absl::OkStatus());
    return partitions;
  }
  // Waits until its assignment is `enough`, or the stream ends.
  void ReadUntil(const std::function<bool(std::set<int32_t>)>& enough) {
    while (ended_.ok()) {
      const JoinResponse response = Read();
      if (response.has_revoke()) LetGo();
      if (!response.has_assigned()) continue;
      share_ = response.assigned();
      std::set<int32_t> partitions;
      for (const auto& one : share_.partitions()) partitions.insert(one.partition());
      if (enough(std::move(partitions))) return;
    }
  }
  // May be called from any thread.
  void Cancel() { context_.TryCancel(); }
  void LetGo() {
    JoinRequest request;
    request.mutable_revoked();
    stream_->Write(request);
  }
  JoinResponse Commit(int32_t partition, uint64_t offset, int32_t generation) {
    JoinRequest request;
    request.mutable_commit()->set_generation(generation);
    auto& one = *request.mutable_commit()->add_offsets();
    one.set_topic("orders");
    one.set_partition(partition);
    one.set_offset(offset);
    stream_->Write(request);
    return Read();
  }
  absl::Status Leave() {
    stream_->WritesDone();
    while (ended_.ok()) {
      JoinResponse response;
      if (!stream_->Read(&response)) return api::FromGrpcStatus(stream_->Finish());
    }
    return ended_;
  }

  const JoinResponse::Assigned& share() const { return share_; }
  const absl::Status& ended() const { return ended_; }

 private:
  grpc::ClientContext context_;
  const std::unique_ptr<Groups::Stub> stub_;
  std::unique_ptr<grpc::ClientReaderWriter<JoinRequest, JoinResponse>> stream_;
  JoinResponse::Assigned share_;
  absl::Status ended_;
};

class GroupsTest : public ServerFixture {
 protected:
  void SetUp() override {
    ServerFixture::SetUp();
    ASSERT_TRUE(CreateTopic("orders", 4).ok());
    groups_ = Groups::NewStub(channel_);
    client_ = Client::Create({.address = server_->address()}).value();
  }
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.group_initial_delay_ms = 0;
    return config;
  }

  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(grpc::Status (Groups::Stub::*method)(grpc::ClientContext*,
                                                                     const Request&, Response*),
                                const Request& request) {
    grpc::ClientContext context;
    SetDeadline(context);
    Response response;
    absl::Status status = api::FromGrpcStatus(((*groups_).*method)(&context, request, &response));
    if (!status.ok()) return status;
    return response;
  }
  absl::Status CommitWithoutMember(int32_t partition, uint64_t offset) {
    cairn::v1::CommitOffsetsRequest request;
    request.set_group("billing");
    auto& one = *request.add_offsets();
    one.set_topic("orders");
    one.set_partition(partition);
    one.set_offset(offset);
    return Call(&Groups::Stub::CommitOffsets, request).status();
  }

  std::unique_ptr<Groups::Stub> groups_;
  std::shared_ptr<Client> client_;  // shared with its users
};

TEST_F(GroupsTest, MembersGoOnWhereTheGroupHasStopped) {
  {
    Member one(channel_);
    EXPECT_THAT(one.AwaitPartitions(4), ElementsAre(0, 1, 2, 3));
    for (const auto& place : one.share().partitions()) EXPECT_FALSE(place.has_offset());
    EXPECT_TRUE(one.Commit(2, 7, one.share().generation()).has_committed());
    EXPECT_EQ(one.Leave(), absl::OkStatus());
  }
  const auto left = GroupAdmin(client_).DescribeGroup("billing");
  ASSERT_TRUE(left.ok()) << left.status();
  EXPECT_EQ(left->state, "Empty") << "who leaves is gone at once";
  ASSERT_THAT(left->partitions, SizeIs(4)) << "uncommitted partitions stay in the lag";
  EXPECT_EQ(left->partitions[1].committed, std::nullopt);
  EXPECT_EQ(left->partitions[2].committed, 7);

  Member two(channel_);
  two.AwaitPartitions(4);
  EXPECT_EQ(two.share().partitions(2).offset(), 7);
  EXPECT_FALSE(two.share().partitions(1).has_offset());
}

TEST_F(GroupsTest, MembersShareAndHearOfEachOther) {
  Member one(channel_);
  one.AwaitPartitions(4);
  const int32_t before = one.share().generation();
  Member two(channel_);
  EXPECT_TRUE(one.Read().has_revoke());
  EXPECT_TRUE(one.Commit(0, 3, before).has_committed()) << "before it lets go";
  one.LetGo();
  std::set<int32_t> all = one.AwaitPartitions(2);
  all.merge(two.AwaitPartitions(2));
  EXPECT_THAT(all, SizeIs(4));
  const JoinResponse late = one.Commit(0, 4, before);
  EXPECT_EQ(late.error().reason(), "STALE_MEMBER") << late.error().message();

  const auto group = GroupAdmin(client_).DescribeGroup("billing");
  ASSERT_TRUE(group.ok()) << group.status();
  EXPECT_EQ(group->state, "Stable");
  EXPECT_EQ(group->assignor, "range");
  ASSERT_THAT(group->members, SizeIs(2));
  EXPECT_EQ(group->members[0].host, "/127.0.0.1");
  ASSERT_THAT(group->partitions, SizeIs(4));
  for (const auto& partition : group->partitions) EXPECT_NE(partition.member, "");
}

TEST_F(GroupsTest, WhatAMemberCannotBeIsSaidAtOnce) {
  const auto refused = [this](const std::function<void(JoinRequest::Open&)>& change) {
    JoinRequest::Open open;
    change(open);
    Member member(channel_, open);
    member.Read();
    return member.ended();
  };
  EXPECT_EQ(Reason(refused([](auto& open) { open.add_topics("orderz"); })), "UNKNOWN_TOPIC");
  EXPECT_THAT(std::string(refused([](auto& open) { open.set_session_ms(10); }).message()),
              HasSubstr("expected 6000 to 1800000"));
  EXPECT_THAT(
      std::string(refused([](auto& open) { open.set_group(std::string(40'000, 'g')); }).message()),
      HasSubstr("up to 32767"));
  EXPECT_EQ(refused([](auto& open) {
              for (int i = 0; i < 1001; ++i) open.add_topics("orders");
            }).code(),
            absl::StatusCode::kInvalidArgument);
  // Sends `revoked` without a request.
  Member eager(channel_);
  eager.AwaitPartitions(4);
  eager.LetGo();
  eager.Read();
  EXPECT_EQ(eager.ended().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(GroupsTest, AClientThatBreaksOffIsGoneAtOnce) {
  auto one = std::make_unique<Member>(NewChannel());
  one->AwaitPartitions(4);
  one.reset();  // its connection ends without a leave
  Member two(channel_);
  EXPECT_THAT(two.AwaitPartitions(4), SizeIs(4));
  EXPECT_TRUE(Await([&] { return server_->open_streams() == 1; }));
}

TEST_F(GroupsTest, AGroupWithoutMembersTakesOffsetsOfAnybody) {
  EXPECT_EQ(CommitWithoutMember(1, 5), absl::OkStatus());
  EXPECT_EQ(Reason(CommitWithoutMember(9, 5)), "UNKNOWN_PARTITION");
  cairn::v1::FetchOffsetsRequest fetch;
  fetch.set_group("billing");
  const auto fetched = Call(&Groups::Stub::FetchOffsets, fetch);
  ASSERT_TRUE(fetched.ok()) << fetched.status();
  ASSERT_EQ(fetched->offsets_size(), 1);
  EXPECT_EQ(fetched->offsets(0).offset(), 5u);

  Member member(channel_);
  member.AwaitPartitions(4);
  EXPECT_EQ(Reason(CommitWithoutMember(1, 6)), "GROUP_IN_USE");
  GroupAdmin admin(client_);
  EXPECT_EQ(Reason(admin.DeleteGroup("billing")), "GROUP_IN_USE");
  EXPECT_EQ(
      Reason(admin.ResetOffsets({.group = "billing", .topic = "orders", .dry_run = true}).status()),
      "GROUP_IN_USE");
}

TEST_F(GroupsTest, AGroupWhoseNameIsNotUtf8IsDescribedAndDeletedByItsListedName) {
  GroupAdmin admin(client_);
  ASSERT_TRUE(admin.ResetOffsets({.group = "caf\xe9", .topic = "orders"}).ok());
  const auto listed = admin.ListGroups();
  ASSERT_TRUE(listed.ok() && listed->size() == 1);
  const std::string name = listed->front().group;
  EXPECT_EQ(name, "caf\uFFFDe9");
  EXPECT_TRUE(admin.DescribeGroup(name).ok());
  EXPECT_TRUE(admin.DeleteGroup(name).ok());
  EXPECT_TRUE(absl::IsNotFound(admin.DeleteGroup("caf\xe9")));
}

TEST_F(GroupsTest, GroupsAreResetListedAndDeleted) {
  for (int i = 0; i < 20; ++i) {
    logapi::v1::ProduceRequest request;
    request.set_topic("orders");
    request.set_partition(i % 2);
    request.mutable_record()->set_value("x");
    ASSERT_TRUE(Produce(request).ok());
  }
  GroupAdmin admin(client_);
  const auto reset = [&](GroupReset::To to, int64_t value, bool dry_run = false) {
    std::vector<uint64_t> offsets;
    const auto done = admin.ResetOffsets({.group = "billing",
                                          .topic = "orders",
                                          .partitions = {0, 1},
                                          .to = to,
                                          .value = value,
                                          .dry_run = dry_run});
    EXPECT_TRUE(done.ok()) << done.status();
    for (const PartitionOffset& one : *done) offsets.push_back(one.offset);
    return offsets;
  };
  EXPECT_THAT(reset(GroupReset::To::kLatest, 0), ElementsAre(10, 10));
  EXPECT_THAT(reset(GroupReset::To::kOffset, 99), ElementsAre(10, 10));
  EXPECT_THAT(reset(GroupReset::To::kTimestamp, 1), ElementsAre(0, 0));
  EXPECT_THAT(reset(GroupReset::To::kLast, 3), ElementsAre(7, 7));
  EXPECT_THAT(reset(GroupReset::To::kEarliest, 0, true), ElementsAre(0, 0));
  const auto group = admin.DescribeGroup("billing");
  ASSERT_TRUE(group.ok()) << group.status();
  ASSERT_THAT(group->partitions, SizeIs(2));
  EXPECT_EQ(group->partitions[1].committed, 7u) << "a dry run changes nothing";
  EXPECT_EQ(group->partitions[1].end, 10u);
  EXPECT_EQ(Reason(admin.ResetOffsets({.group = "billing", .topic = "orderz"}).status()),
            "UNKNOWN_TOPIC");

  const auto groups = admin.ListGroups();
  ASSERT_TRUE(groups.ok()) << groups.status();
  ASSERT_THAT(*groups, SizeIs(1));
  EXPECT_EQ(groups->front().state, "Empty");
  EXPECT_EQ(admin.DeleteGroup("billing"), absl::OkStatus());
  EXPECT_THAT(*admin.ListGroups(), IsEmpty());
  EXPECT_EQ(Reason(admin.DeleteGroup("billing")), "UNKNOWN_GROUP");
  EXPECT_EQ(Reason(admin.DescribeGroup("billing").status()), "UNKNOWN_GROUP");
}

class ClusterGroupsTest : public ClusterFixture {
 protected:
  void Adjust(ServerConfig& config) override { config.group_initial_delay_ms = 0; }
  std::shared_ptr<grpc::Channel> ChannelTo(int index) {
    return grpc::CreateChannel(Address(index), grpc::InsecureChannelCredentials());
  }
};

TEST_F(ClusterGroupsTest, AnyNodeHasMembersOfOneGroup) {
  CreateTopic("orders", 3);
  std::vector<std::unique_ptr<Member>> members;
  members.reserve(kNodes);
  for (int i = 0; i < kNodes; ++i) members.push_back(std::make_unique<Member>(ChannelTo(i)));
  // Each member reads to the end, because a later member gets a partition only when the others give
  // it up.
  absl::Mutex mutex;
  std::array<std::set<int32_t>, kNodes> shares;
  std::vector<std::thread> readers;
  readers.reserve(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    readers.emplace_back([&, i] {
      members[i]->ReadUntil([&](std::set<int32_t> share) {
        const absl::MutexLock lock(&mutex);
        shares[i] = std::move(share);
        return false;
      });
    });
  }
  const absl::Cleanup end = [&] {
    for (const auto& one : members) one->Cancel();
    for (std::thread& one : readers) one.join();
  };
  EXPECT_TRUE(Await([&] {
    const absl::MutexLock lock(&mutex);
    std::set<int32_t> all;
    for (const std::set<int32_t>& one : shares) all.insert(one.begin(), one.end());
    return all.size() == 3 &&
           std::ranges::all_of(shares, [](auto& one) { return one.size() == 1; });
  }));

  for (int i = 0; i < kNodes; ++i) {
    GroupAdmin admin(Client::Create({.address = Address(i)}).value());
    const auto groups = admin.ListGroups();
    ASSERT_TRUE(groups.ok()) << groups.status();
    ASSERT_THAT(*groups, SizeIs(1)) << "asked node " << i + 1;
    EXPECT_EQ(groups->front().members, 3);
    const auto group = admin.DescribeGroup("billing");
    ASSERT_TRUE(group.ok()) << group.status();
    EXPECT_THAT(group->partitions, SizeIs(3));
  }
}

// Answers like a version without groups for gRPC, which does not know the method.
TEST_F(ClusterGroupsTest, ANodeThatIsTooOldIsNamed) {
  std::promise<absl::StatusOr<std::string>> answered;
  NodeAt(0).CallPeer<cluster::PeerCall<groups::kGroupsMethod, std::string, std::string, 0>>(
      NodeId(2), "\x7f",
      [&](absl::StatusOr<std::string> answer) { answered.set_value(std::move(answer)); },
      10'000'000'000);
  const absl::Status refused =
      groups::Unanswered("node 2 (node-2)", answered.get_future().get().status());
  EXPECT_TRUE(absl::IsUnimplemented(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()),
              HasSubstr("node 2 (node-2) runs an older version of cairn"));
  EXPECT_THAT(std::string(refused.message()), HasSubstr("upgrade it"));
}

TEST_F(ClusterGroupsTest, AMemberGoesOnThroughAnotherNodeWhenItsNodeStops) {
  CreateTopic("orders", 2);
  Member one(ChannelTo(0));
  one.AwaitPartitions(2);
  StopNode(0);
  while (one.ended().ok()) one.Read();
  EXPECT_TRUE(absl::IsUnavailable(one.ended())) << one.ended();
  JoinRequest::Open open;
  open.set_member(one.share().member());
  open.set_generation(one.share().generation());
  Member again(ChannelTo(1), open);
  EXPECT_THAT(again.AwaitPartitions(2), SizeIs(2));
  EXPECT_EQ(again.share().generation(), one.share().generation()) << "nothing was shared anew";
  EXPECT_EQ(again.share().member(), one.share().member());
}

}  // namespace
}  // namespace cairn::server
