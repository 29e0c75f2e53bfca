// For tests: creates consumer groups on a server without TLS, as Kafka's clients do.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/strings.h"
#include "kafka_rpc/kafka_server_testing.h"

namespace cairn::monitoring {

// A consumer's assignment, as the leader of its group encodes it.
inline std::string AssignmentOf(const std::string& topic, const std::vector<int32_t>& partitions) {
  std::string bytes;
  const auto add = [&](int64_t number, int size) {
    for (int i = size - 1; i >= 0; --i) bytes += static_cast<char>(number >> (8 * i));
  };
  add(0, 2);  // version
  add(1, 4);  // topics
  add(static_cast<int64_t>(topic.size()), 2);
  bytes += topic;
  add(static_cast<int64_t>(partitions.size()), 4);
  for (const int32_t partition : partitions) add(partition, 4);
  add(-1, 4);  // no user data
  return bytes;
}

// Builds a whole frame, for connections that are not plain.
template <typename Request>
std::string KafkaFrame(const Request& request, int16_t version, int32_t correlation) {
  env::SliceBuffer body;
  kafka::Encode(request, version, body);
  const kafka::RequestHeader header{.key = static_cast<int16_t>(Request::kApi),
                                    .version = version,
                                    .correlation = correlation,
                                    .client_id = std::string_view("test")};
  std::string frame;
  for (const env::Slice& slice : kafka::FrameRequest(header, std::move(body))) {
    frame += slice.view();
  }
  return frame;
}

inline kafka::OffsetCommitRequest CommitOf(std::string_view group, std::string_view topic,
                                           int32_t partition, int64_t offset) {
  kafka::OffsetCommitRequest commit;
  commit.group = group;
  commit.topics.push_back({.name = topic});
  commit.topics.back().partitions.push_back(
      {.partition = partition, .offset = offset, .metadata = ""});
  return commit;
}

// One client of one node.
class GroupClient {
 public:
  explicit GroupClient(const std::string& address) : client_(address) {}

  // The address of the group's coordinator, or "" while there is none. The first call creates the
  // groups' topic.
  std::string Coordinator(const std::string& group) {
    kafka::FindCoordinatorRequest request;
    request.keys = {group};
    const auto found = client_.Call<kafka::FindCoordinatorResponse>(request, 4);
    const auto& only = (*found)->coordinators.at(0);
    return only.error == 0 ? base::StrCat(std::string(only.host), ":", only.port) : "";
  }

  // Commits for a group without members, as a tool does. Returns Kafka's error code.
  int16_t Commit(const std::string& group, const std::string& topic, int32_t partition,
                 int64_t offset) {
    const auto done =
        client_.Call<kafka::OffsetCommitResponse>(CommitOf(group, topic, partition, offset), 8);
    return (*done)->topics.at(0).partitions.at(0).error;
  }

  // Joins as the only member, for half an hour or until Leave. Returns the member's id.
  std::string Join(const std::string& group, const std::string& assignment) {
    kafka::JoinGroupRequest join;
    join.group = group;
    join.session_ms = join.rebalance_ms = 1'800'000;
    join.protocol_type = "consumer";
    join.protocols = {{.name = "range", .metadata = {"topics"}}};
    const auto joined = client_.Call<kafka::JoinGroupResponse>(join, 3);
    EXPECT_EQ((*joined)->error, 0);
    kafka::SyncGroupRequest sync;
    sync.group = group;
    sync.member = (*joined)->member;
    sync.generation = (*joined)->generation;
    sync.assignments = {{.member = sync.member, .assignment = {assignment}}};
    EXPECT_EQ((*client_.Call<kafka::SyncGroupResponse>(sync, 3))->error, 0);
    return std::string(sync.member);
  }

 private:
  kafka_rpc::TestClient client_;
};

}  // namespace cairn::monitoring
