#include "rpc/produce_partition.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/partitioner.h"
#include "rpc/produce_codec.h"

namespace cairn::rpc {
namespace {

constexpr int32_t kPartitionByKey = -1;

absl::Status NeedsOnePartition(std::string_view why) {
  return base::MakeError(absl::StatusCode::kInvalidArgument, why, base::reason::kMalformedBatch);
}

absl::StatusOr<int32_t> PartitionCountOf(const ServiceContext& context, std::string_view topic) {
  // The topic may have grown while this node was down.
  CAIRN_RETURN_IF_ERROR(context.node.gate().CheckCaughtUp());
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo info, context.broker.DescribeTopic(topic));
  return info.partition_count;
}

// Returns nullopt if no record has a key.
absl::StatusOr<std::optional<int32_t>> PartitionOfKeys(const logapi::v1::ProduceRequest& request,
                                                       int32_t partition_count) {
  std::optional<int32_t> chosen;
  if (request.record().has_key()) {
    chosen = client::PartitionForKey(request.record().key(), partition_count);
  }
  for (const logapi::v1::Record& record : request.records()) {
    if (!record.has_key()) continue;
    const int32_t partition = client::PartitionForKey(record.key(), partition_count);
    if (chosen && *chosen != partition) {
      return NeedsOnePartition(base::StrCat(
          "the keys belong to the partitions ", *chosen, " and ", partition,
          ", but records that are sent together go to one partition; send each key separately"));
    }
    chosen = partition;
  }
  return chosen;
}

bool HasKey(const logapi::v1::ProduceRequest& request) {
  return request.record().has_key() ||
         std::ranges::any_of(request.records(), &logapi::v1::Record::has_key);
}

bool AppliesToOnePartition(const logapi::v1::ProduceRequest& request) {
  return request.has_batch() || request.has_producer() || request.has_expected_offset();
}

// The client may have meant 0, or may have left the choice to the node.
absl::Status CheckBelongsToZero(const auto& record, int32_t partition_count, bool may_follow_keys) {
  if (!record.has_key()) return absl::OkStatus();
  const int32_t partition = client::PartitionForKey(record.key(), partition_count);
  if (partition == 0) return absl::OkStatus();

  const std::string_view by_key =
      may_follow_keys ? ", or to -1 so that each key chooses its partition" : "";
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat("the request names no partition, and has a key that belongs to partition ",
                   partition, "; set `partition` to ", partition, by_key,
                   ". To write to partition 0 regardless, set it to 0, with code that is generated "
                   "from the .proto files of cairn 0.9 or later"),
      base::reason::kMalformedBatch, {{"key_partition", base::StrCat(partition)}});
}

}  // namespace

bool HasFixedPartition(const logapi::v1::ProduceRequest& request) {
  return request.has_partition() ? request.partition() != kPartitionByKey : !HasKey(request);
}

void FollowKeysIfOmitted(logapi::v1::ProduceRequest& request) {
  if (request.has_partition() || !HasKey(request) || AppliesToOnePartition(request)) return;
  request.set_partition(kPartitionByKey);
}

absl::StatusOr<PartitionId> PartitionOf(const ServiceContext& context,
                                        const logapi::v1::ProduceRequest& request) {
  if (HasFixedPartition(request)) return PartitionId(request.partition());
  if (request.has_partition() && AppliesToOnePartition(request)) {
    return NeedsOnePartition(
        "partition -1 cannot be combined with `batch`, `producer` or `expected_offset`, which "
        "apply to one partition; name that partition");
  }

  CAIRN_ASSIGN_OR_RETURN(const int32_t count,
                         PartitionCountOf(context, TopicName(request.topic())));
  if (!request.has_partition()) {
    const bool may_follow_keys = !AppliesToOnePartition(request);
    CAIRN_RETURN_IF_ERROR(CheckBelongsToZero(request.record(), count, may_follow_keys));
    for (const logapi::v1::Record& record : request.records()) {
      CAIRN_RETURN_IF_ERROR(CheckBelongsToZero(record, count, may_follow_keys));
    }
    return PartitionId(0);
  }

  CAIRN_ASSIGN_OR_RETURN(const std::optional<int32_t> by_key, PartitionOfKeys(request, count));
  if (by_key) return PartitionId(*by_key);

  // All topics share the counter. Without the hash, two topics that are written in turn could each
  // use only half of their partitions.
  return PartitionId(client::PartitionForKey(base::StrCat(context.streams.NewNumber()), count));
}

absl::Status CheckOmittedPartition(const ServiceContext& context,
                                   const v1::WriteRecordsRequest::Batch& batch) {
  if (batch.has_partition()) return absl::OkStatus();
  if (std::ranges::none_of(batch.records(), &v1::WriteRecordsRequest::Record::has_key)) {
    return absl::OkStatus();
  }

  CAIRN_ASSIGN_OR_RETURN(const int32_t count, PartitionCountOf(context, batch.topic()));
  for (const v1::WriteRecordsRequest::Record& record : batch.records()) {
    CAIRN_RETURN_IF_ERROR(CheckBelongsToZero(record, count, /*may_follow_keys=*/false));
  }
  return absl::OkStatus();
}

}  // namespace cairn::rpc
