// Puts the answers of several nodes to one request together.
//
// Each node answers for all partitions or groups that the request names, and refuses those that are
// another node's.
#pragma once

#include <algorithm>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "kafka/error_code.h"
#include "kafka/messages.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/gateway/pass_on.h"

namespace cairn::kafka_rpc {

inline bool IsOfAnotherNode(int16_t error) {
  return error == static_cast<int16_t>(kafka::ErrorCode::kNotLeader) ||
         error == static_cast<int16_t>(kafka::ErrorCode::kNotCoordinator);
}

// Takes over from `from` what `into` has no answer to. Both are about the same, in any order.
template <typename Parts, typename IsSame>
void MergeParts(Parts& into, Parts& from, IsSame is_same) {
  for (size_t i = 0; i < into.size(); ++i) {
    if (!IsOfAnotherNode(into[i].error)) continue;
    // Mostly they have the order of the request.
    auto found = from.begin() + static_cast<std::ptrdiff_t>(std::min(i, from.size()));
    if (found == from.end() || !is_same(into[i], *found)) {
      found = std::find_if(from.begin(), from.end(),
                           [&](const auto& other) { return is_same(into[i], other); });
    }
    if (found != from.end()) into[i] = std::move(*found);
  }
}

// The topics have the order of the request.
template <typename Response>
void MergeTopics(Response& into, Response& from) {
  for (size_t i = 0; i < std::min(into.topics.size(), from.topics.size()); ++i) {
    MergeParts(into.topics[i].partitions, from.topics[i].partitions,
               [](const auto& a, const auto& b) { return a.partition == b.partition; });
  }
}
inline void Merge(kafka::ListOffsetsResponse& into, kafka::ListOffsetsResponse& from) {
  MergeTopics(into, from);
}
inline void Merge(kafka::OffsetForLeaderEpochResponse& into,
                  kafka::OffsetForLeaderEpochResponse& from) {
  MergeTopics(into, from);
}
inline void Merge(kafka::DeleteRecordsResponse& into, kafka::DeleteRecordsResponse& from) {
  MergeTopics(into, from);
}

inline void Merge(kafka::DescribeProducersResponse& into, kafka::DescribeProducersResponse& from) {
  MergeTopics(into, from);
}
inline void Merge(kafka::WriteTxnMarkersResponse& into, kafka::WriteTxnMarkersResponse& from) {
  for (size_t i = 0; i < std::min(into.markers.size(), from.markers.size()); ++i) {
    MergeTopics(into.markers[i], from.markers[i]);
  }
}

inline constexpr auto kIsSameGroup = [](const auto& a, const auto& b) {
  return a.group == b.group;
};
inline void Merge(kafka::DescribeGroupsResponse& into, kafka::DescribeGroupsResponse& from) {
  MergeParts(into.groups, from.groups, kIsSameGroup);
}
inline void Merge(kafka::ConsumerGroupDescribeResponse& into,
                  kafka::ConsumerGroupDescribeResponse& from) {
  MergeParts(into.groups, from.groups, kIsSameGroup);
}
inline void Merge(kafka::ShareGroupDescribeResponse& into,
                  kafka::ShareGroupDescribeResponse& from) {
  MergeParts(into.groups, from.groups, kIsSameGroup);
}
inline void Merge(kafka::DescribeShareGroupOffsetsResponse& into,
                  kafka::DescribeShareGroupOffsetsResponse& from) {
  MergeParts(into.groups, from.groups, kIsSameGroup);
}
inline void Merge(kafka::OffsetFetchResponse& into, kafka::OffsetFetchResponse& from) {
  MergeParts(into.groups, from.groups, kIsSameGroup);
}
inline void Merge(kafka::DeleteGroupsResponse& into, kafka::DeleteGroupsResponse& from) {
  MergeParts(into.results, from.results, kIsSameGroup);
}

// Each node lists its own groups.
inline void Merge(kafka::ListGroupsResponse& into, kafka::ListGroupsResponse& from) {
  if (into.error == 0) into.error = from.error;
  into.groups.insert(into.groups.end(), from.groups.begin(), from.groups.end());
}

// The message in a frame that answers `request`; it borrows from the frame. Errors:
// INVALID_ARGUMENT naming the field.
template <typename Response>
absl::Status DecodeAnswer(const kafka::RequestHeader& request, std::string_view frame,
                          Response& response) {
  constexpr size_t kCorrelationBytes = 4;
  const bool has_tags = kafka::IsFlexible(Response::kApi, request.version);
  const size_t header_bytes = kafka::kLengthBytes + kCorrelationBytes + (has_tags ? 1 : 0);
  if (frame.size() < header_bytes) return absl::InvalidArgumentError("an answer without a header");
  return kafka::Decode(frame.substr(header_bytes), request.version, response);
}

// Answers the call from the frames of several nodes, of which there is one at least. What a node
// without a frame would have said is refused by the others, but for lists.
template <typename Response>
absl::Status AnswerMerged(Call& call, const NodeFrames& frames, const std::set<NodeId>& asked) {
  Response merged;
  CAIRN_RETURN_IF_ERROR(DecodeAnswer(call.header(), frames.begin()->second, merged));
  for (auto frame = std::next(frames.begin()); frame != frames.end(); ++frame) {
    Response next;
    CAIRN_RETURN_IF_ERROR(DecodeAnswer(call.header(), frame->second, next));
    Merge(merged, next);
  }
  if constexpr (std::is_same_v<Response, kafka::ListGroupsResponse>) {
    constexpr auto kMissing = static_cast<int16_t>(kafka::ErrorCode::kCoordinatorNotAvailable);
    if (frames.size() < asked.size() && merged.error == 0) merged.error = kMissing;
  }
  call.Answer(merged);
  return absl::OkStatus();
}

// A request does not say which broker it is meant for, so each broker has the directories of all
// nodes, named "node-ID:PATH". That of a node without a frame is offline.
inline absl::Status AnswerLogDirs(Call& call, const NodeFrames& frames,
                                  const std::set<NodeId>& asked) {
  kafka::DescribeLogDirsResponse merged;
  std::deque<std::string> names;  // what it borrows
  for (const NodeId node : asked) {
    kafka::DescribeLogDirsResponse one;
    if (const auto frame = frames.find(node); frame != frames.end()) {
      CAIRN_RETURN_IF_ERROR(DecodeAnswer(call.header(), frame->second, one));
    } else {
      one.results.push_back({.error = static_cast<int16_t>(kafka::ErrorCode::kStorageError)});
    }
    if (merged.error == 0) merged.error = one.error;
    for (kafka::DescribeLogDirsResponse::Result& result : one.results) {
      result.directory =
          names.emplace_back(base::StrCat("node-", node.value(), ":", result.directory));
      merged.results.push_back(std::move(result));
    }
  }
  call.Answer(merged);
  return absl::OkStatus();
}

}  // namespace cairn::kafka_rpc
