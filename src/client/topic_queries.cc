// The questions of producers and consumers to the Admin service; client_impl.h and topic_ranges.h
// declare them.
#include <grpcpp/channel.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"
#include "client/client_impl.h"
#include "client/topic_ranges.h"

namespace cairn::client {
namespace {

// How often the leader of a partition is asked for before a replica's word is taken, and how often
// without a pause.
constexpr int kLeaderTries = 12;
constexpr int kQuickTries = 2;

}  // namespace

absl::StatusOr<ProducerIdentity> AllocateProducerId(const Client::Impl& client,
                                                    const std::string& topic) {
  v1::AllocateProducerIdRequest request;
  request.set_topic(topic);
  CAIRN_ASSIGN_OR_RETURN(
      const auto response,
      AskAnyNode(client, &v1::Admin::Stub::AllocateProducerId, request, Repeatable::kYes));
  return ProducerIdentity{.id = response.producer_id(), .epoch = response.epoch()};
}

absl::Status CheckPartition(const TopicInfo& topic, int32_t partition) {
  if (partition >= 0 && partition < topic.partition_count) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("topic '", topic.name, "' has partitions 0 to ",
                                      topic.partition_count - 1, ", not ", partition),
                         base::reason::kUnknownPartition,
                         {{"partition_count", base::StrCat(topic.partition_count)}});
}

LogRange RangeOfRow(const v1::Partition& row, const std::string& address, Isolation isolation) {
  const bool stops_early = isolation == Isolation::kCommitted && row.has_last_stable_offset();
  return LogRange{.log_start = row.log_start(),
                  .high_watermark = stops_early ? row.last_stable_offset() : row.high_watermark(),
                  .address = address,
                  .end = row.high_watermark(),
                  .is_valid = row.error().empty()};
}

absl::StatusOr<LogRange> DescribeRange(const Client::Impl& client, const std::string& topic,
                                       int32_t partition, RangeUse use, Isolation isolation) {
  return TopicRanges(client, topic, isolation).Of(partition, use);
}

absl::StatusOr<LogRange> TopicRanges::Of(int32_t partition, RangeUse use) {
  if (const auto known = known_.find(partition); known != known_.end()) return known->second;

  v1::DescribeTopicRequest request;
  request.set_name(topic_);
  const auto deadline =
      std::chrono::system_clock::now() + std::chrono::milliseconds(client_.options().timeout_ms);
  for (int attempt = 0;; ++attempt) {
    const Broker broker = client_.brokers().Replica(topic_, partition);
    const Broker best = client_.brokers().KnownLeader(topic_, partition).value_or(broker);
    v1::DescribeTopicResponse response;
    absl::Status error = CallBroker(
        client_, best, BindCall(&v1::Admin::Stub::DescribeTopic, request, response), deadline);
    if (error.ok()) {
      client_.brokers().Learn(topic_, response);
      if (partition < 0 || partition >= response.topic().partitions_size()) {
        return absl::InternalError("the broker described a topic without its partitions");
      }
      const v1::Partition& row = response.topic().partitions(partition);
      // Brokers that say nothing of leaders are their cluster.
      const bool leads = row.leader() == response.node();
      // A leader that is known and does not answer is waited for a little, then done without.
      // Without one nobody knows the range: a log may look empty that is not.
      const bool done_without = row.leader() != 0 && attempt >= kLeaderTries;
      if (row.error().empty() && (leads || done_without)) {
        for (const v1::Partition& other : response.topic().partitions()) {
          if (other.leader() != row.leader() || !other.error().empty()) continue;
          known_.try_emplace(other.partition(), RangeOfRow(other, best.address, isolation_));
        }
        return RangeOfRow(row, best.address, isolation_);
      }
      // Nobody can say more about a partition that its leader cannot serve.
      if (leads && use == RangeUse::kReadLimit) {
        return RangeOfRow(row, best.address, isolation_);
      }
      error = absl::UnavailableError(
          !row.error().empty() ? row.error()
          : row.leader() == 0
              ? "the partition currently has no leader, so its end offset is unknown"
              : "the leader of the partition does not answer");
    } else if (!IsTransient(error)) {
      return error;
    }
    if (attempt < kQuickTries) continue;  // the leader was only learned now
    const auto pause = BackOff(attempt);
    if (std::chrono::system_clock::now() + pause >= std::min(deadline, waits_until_)) return error;
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace cairn::client
