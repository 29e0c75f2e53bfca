// Creates, alters and deletes topics for all protocols.
//
// Each function authorizes the request, decodes and validates it, charges the quota, and commits
// one command. A request that fails has changed nothing and costs no quota, unless its error says
// that the outcome is unknown. A dry run stops before the charge and the commit.
//
// `decode` runs only for a permitted client, so its errors reveal nothing to others. `done` runs
// once, on any thread, possibly before the function returns. Errors: those of Guard::Check, of
// `decode` and of cluster::Topics; RESOURCE_EXHAUSTED with kThrottled.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "broker/broker.h"
#include "operations/context.h"

namespace cairn::operations {

// The reason of the error for a client in debt; see InDebt.
inline constexpr std::string_view kThrottled = "THROTTLED";

using TopicDone = broker::Broker::TopicCallback;
// The replicas of each partition, the preferred leader first. Empty: the cluster chooses.
using Placement = std::vector<std::vector<NodeId>>;

struct NewTopic {
  int32_t partition_count = 0;     // 0: the default; unused with `placement` or `past`
  int32_t replication_factor = 0;  // 0: the default
  Placement placement = {};
  broker::TopicSettingsChange settings = {};
  std::optional<broker::TopicPast> past = std::nullopt;  // of a restored topic
};
// Where the records before the first offsets of a new topic are.
enum class EarlierRecords : uint8_t { kNowhere, kInArchive };
void CreateTopic(const Context& context, std::string_view name, EarlierRecords earlier,
                 absl::FunctionRef<absl::StatusOr<NewTopic>()> decode, TopicDone done);

// ACL rules have one operation for a topic's partitions and replicas, and one for its settings.
enum class Alters : uint8_t { kLayout, kSettings, kBoth };
struct Alteration {
  cluster::TopicChange change = {};
  Placement placement = {};  // of the new partitions, if the change has nothing else
};
void AlterTopic(const Context& context, std::string_view name, Alters parts,
                absl::FunctionRef<absl::StatusOr<Alteration>()> decode, TopicDone done);

void DeleteTopic(const Context& context, std::string_view name, broker::Broker::DoneCallback done);

}  // namespace cairn::operations
