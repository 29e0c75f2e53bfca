#include "mirror/source/source_logs.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

constexpr int64_t kLatestTimestamp = -1;
constexpr int64_t kEarliestTimestamp = -2;
constexpr int8_t kReadUncommitted = 0;
constexpr int8_t kReadCommitted = 1;

absl::Status NoAnswer(std::string_view why) {
  return SourceError(absl::StatusCode::kUnavailable, why);
}

// The partitions of one request, and their positions in the caller's list.
class PartitionIndex {
 public:
  template <typename Request>
  typename Request::Partition& Add(const Route& route, size_t position, Request& request) {
    const auto [slot, is_new] = topics_.try_emplace(route.topic, request.topics.size());
    if (is_new) {
      auto& topic = request.topics.emplace_back();
      topic.name = route.topic;
      if constexpr (requires { topic.topic_id; }) topic.topic_id = route.topic_id;
      names_[route.topic_id] = route.topic;
    }
    positions_[{route.topic, route.partition}] = position;
    auto& partition = request.topics[slot->second].partitions.emplace_back();
    partition.partition = route.partition;
    if constexpr (requires { partition.current_epoch; }) {
      partition.current_epoch = route.leader_epoch;
    }
    return partition;
  }

  // Returns null for a partition that was not requested.
  template <typename Topic>
  const size_t* Find(const Topic& topic, int32_t partition) {
    std::string_view name = topic.name;
    if constexpr (requires { topic.topic_id; }) {
      if (name.empty()) name = names_[topic.topic_id];
    }
    const auto found = positions_.find({name, partition});
    return found == positions_.end() ? nullptr : &found->second;
  }

 private:
  std::map<std::string_view, size_t> topics_;  // their positions in the request
  std::map<base::Uuid, std::string_view> names_;
  std::map<std::pair<std::string_view, int32_t>, size_t> positions_;
};

// Sends each leader a copy of `empty` with its partitions. `fill` completes a partition of the
// request, and `read` converts a partition of the response that has no error.
template <typename Result, typename Response, typename Request, typename Fill, typename Read>
std::vector<absl::StatusOr<Result>> AskEachLeader(KafkaClient& kafka,
                                                  const std::vector<const Route*>& routes,
                                                  std::string_view action, const Request& empty,
                                                  Fill fill, Read read) {
  std::map<std::string, std::vector<size_t>> by_leader;
  for (size_t i = 0; i < routes.size(); ++i) by_leader[routes[i]->address].push_back(i);
  std::vector<absl::StatusOr<Result>> results(routes.size(),
                                              NoAnswer("the source partition has no leader"));
  for (const auto& [address, positions] : by_leader) {
    if (address.empty()) continue;
    Request request = empty;
    PartitionIndex index;
    for (const size_t i : positions) fill(i, index.Add(*routes[i], i, request));
    const auto reply = kafka.Call<Response>(address, request);
    absl::Status error = reply.ok() ? NoAnswer("the source omitted the partition") : reply.status();
    if constexpr (requires { reply->body.error; }) {
      if (reply.ok() && reply->body.error != 0) error = KafkaError(reply->body.error, action);
    }
    for (const size_t i : positions) results[i] = error;
    if (!reply.ok()) continue;
    for (const auto& topic : reply->body.topics) {
      for (const auto& partition : topic.partitions) {
        const size_t* const position = index.Find(topic, partition.partition);
        if (position == nullptr) continue;
        if (partition.error != 0) {
          results[*position] = KafkaError(partition.error, action);
        } else {
          results[*position] = read(*position, partition);
        }
      }
    }
  }
  return results;
}

std::vector<absl::StatusOr<uint64_t>> ListOffsets(KafkaClient& kafka,
                                                  const std::vector<const Route*>& routes,
                                                  int64_t timestamp, int8_t isolation) {
  return AskEachLeader<uint64_t, kafka::ListOffsetsResponse>(
      kafka, routes, "list offsets", kafka::ListOffsetsRequest{.isolation = isolation},
      [timestamp](size_t, auto& partition) { partition.timestamp = timestamp; },
      [](size_t, const auto& partition) -> absl::StatusOr<uint64_t> {
        if (partition.offset < 0) return NoAnswer("the source does not know the offset yet");
        return static_cast<uint64_t>(partition.offset);
      });
}

}  // namespace

absl::StatusOr<std::optional<uint64_t>> FindSourceOffset(KafkaClient& kafka, const Route& route,
                                                         int64_t timestamp_ms) {
  using Found = std::optional<uint64_t>;
  return AskEachLeader<Found, kafka::ListOffsetsResponse>(
             kafka, {&route}, "list offsets", kafka::ListOffsetsRequest(),
             [timestamp_ms](size_t, auto& partition) { partition.timestamp = timestamp_ms; },
             [](size_t, const auto& partition) -> absl::StatusOr<Found> {
               return partition.offset < 0 ? Found()
                                           : Found(static_cast<uint64_t>(partition.offset));
             })
      .front();
}

std::vector<absl::StatusOr<SourceRange>> ReadSourceRanges(KafkaClient& kafka,
                                                          const std::vector<const Route*>& routes) {
  // In this order, each offset is at most the next one, although the log moves on.
  const auto starts = ListOffsets(kafka, routes, kEarliestTimestamp, kReadUncommitted);
  if (std::ranges::none_of(starts, [](const auto& start) { return start.ok(); })) {
    std::vector<absl::StatusOr<SourceRange>> errors;
    errors.reserve(starts.size());
    for (const auto& start : starts) errors.emplace_back(start.status());
    return errors;
  }
  const auto stable_ends = ListOffsets(kafka, routes, kLatestTimestamp, kReadCommitted);
  const auto ends = ListOffsets(kafka, routes, kLatestTimestamp, kReadUncommitted);
  std::vector<absl::StatusOr<SourceRange>> ranges;
  for (size_t i = 0; i < routes.size(); ++i) {
    absl::Status status = starts[i].status();
    status.Update(stable_ends[i].status());
    status.Update(ends[i].status());
    if (status.ok()) {
      ranges.emplace_back(SourceRange{*starts[i], *stable_ends[i], *ends[i]});
    } else {
      ranges.emplace_back(status);
    }
  }
  return ranges;
}

std::vector<absl::StatusOr<SourceRange>> ReadSourceRanges(KafkaClient& kafka,
                                                          const SourceTopic& topic) {
  std::vector<const Route*> routes;
  routes.reserve(topic.partitions.size());
  for (const Route& route : topic.partitions) routes.push_back(&route);
  return ReadSourceRanges(kafka, routes);
}

std::vector<absl::StatusOr<uint64_t>> ReadSourceEnds(KafkaClient& kafka,
                                                     const std::vector<const Route*>& routes) {
  return ListOffsets(kafka, routes, kLatestTimestamp, kReadUncommitted);
}

absl::StatusOr<std::map<std::pair<std::string, int32_t>, uint64_t>> ReadSourceEnds(
    KafkaClient& kafka, const SourceMetadata& metadata) {
  std::vector<const Route*> routes;
  for (const auto& [name, topic] : metadata.topics) {
    CAIRN_RETURN_IF_ERROR(About(name, topic.status));
    for (const Route& route : topic.partitions) routes.push_back(&route);
  }
  const auto read = ReadSourceEnds(kafka, routes);
  std::map<std::pair<std::string, int32_t>, uint64_t> ends;
  for (size_t i = 0; i < routes.size(); ++i) {
    CAIRN_RETURN_IF_ERROR(About(routes[i]->name(), read[i].status()));
    ends[{routes[i]->topic, routes[i]->partition}] = *read[i];
  }
  return ends;
}

std::vector<absl::StatusOr<Fetched>> Fetch(KafkaClient& kafka,
                                           const std::vector<const Route*>& routes,
                                           const std::vector<uint64_t>& offsets,
                                           FetchLimits limits) {
  return AskEachLeader<Fetched, kafka::FetchResponse>(
      kafka, routes, "fetch",
      kafka::FetchRequest{.max_wait_ms = limits.wait_ms,
                          .min_bytes = 1,
                          .max_bytes = limits.total_bytes,
                          .isolation = kReadCommitted},
      [&](size_t i, kafka::FetchRequest::Partition& partition) {
        partition.offset = static_cast<int64_t>(offsets[i]);
        partition.max_bytes = limits.partition_bytes;
      },
      [&](size_t i, const kafka::FetchResponse::Partition& partition) -> absl::StatusOr<Fetched> {
        CAIRN_ASSIGN_OR_RETURN(
            Chunk chunk,
            DecodeCommitted(
                partition.records ? partition.records->received : std::string_view(),
                partition.aborted.value_or(std::vector<kafka::FetchResponse::Aborted>()),
                offsets[i]));
        return Fetched{.chunk = std::move(chunk), .high_watermark = partition.high_watermark};
      });
}

std::vector<absl::StatusOr<int64_t>> ReadEpochEnds(KafkaClient& kafka,
                                                   const std::vector<const Route*>& routes,
                                                   const std::vector<int32_t>& epochs) {
  return AskEachLeader<int64_t, kafka::OffsetForLeaderEpochResponse>(
      kafka, routes, "find the end of a leader epoch",
      kafka::OffsetForLeaderEpochRequest{.replica_id = -1},
      [&](size_t i, auto& partition) { partition.leader_epoch = epochs[i]; },
      [](size_t, const auto& partition) { return partition.end_offset; });
}

std::vector<absl::StatusOr<int64_t>> Produce(KafkaClient& kafka,
                                             const std::vector<const Route*>& routes,
                                             const std::vector<std::string>& batches) {
  // The broker should give up before the connection does.
  const auto timeout_ms = static_cast<int32_t>(kafka.access().timeout_ms / 2);
  return AskEachLeader<int64_t, kafka::ProduceResponse>(
      kafka, routes, "produce", kafka::ProduceRequest{.acks = -1, .timeout_ms = timeout_ms},
      [&](size_t i, auto& partition) { partition.records = kafka::Bytes{batches[i]}; },
      [](size_t, const auto& partition) { return partition.base_offset; });
}

absl::StatusOr<int32_t> ReadLastSequence(KafkaClient& kafka, const Route& route, int64_t producer) {
  const kafka::DescribeProducersRequest request{.topics = {{route.topic, {route.partition}}}};
  CAIRN_ASSIGN_OR_RETURN(const auto reply,
                         kafka.Call<kafka::DescribeProducersResponse>(route.address, request));
  if (reply.body.topics.size() != 1 || reply.body.topics[0].partitions.size() != 1) {
    return NoAnswer("the source omitted the partition");
  }
  const auto& partition = reply.body.topics[0].partitions[0];
  if (partition.error != 0) return KafkaError(partition.error, "describe the producers");
  for (const auto& row : partition.producers) {
    if (row.producer == producer) return row.last_sequence;
  }
  return -1;
}

absl::StatusOr<int64_t> NewProducerId(KafkaClient& kafka) {
  CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka.CallAny<kafka::InitProducerIdResponse>(
                                               kafka::InitProducerIdRequest()));
  if (reply.body.error != 0) return KafkaError(reply.body.error, "get a producer id");
  return reply.body.producer_id;
}

}  // namespace cairn::mirror
