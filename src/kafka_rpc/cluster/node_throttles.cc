#include "kafka_rpc/cluster/node_throttles.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/numbers.h"
#include "base/strings.h"

namespace cairn::kafka_rpc {

ThrottleChange::ThrottleChange(const cluster::Metadata& metadata, std::string_view resource,
                               bool resets_others) {
  int32_t id = 0;
  if (absl::SimpleAtoi(base::AbslView(resource), &id)) node_ = metadata.FindNode(NodeId(id));
  if (node_ != nullptr && !node_->is_member()) node_ = nullptr;
  command_.node = NodeId(id);
  for (const NodeThrottle& throttle : kNodeThrottles) {
    if (resets_others) Delete(throttle.name);
  }
}

std::optional<kafka::Refusal> ThrottleChange::Set(std::string_view name, std::string_view value) {
  const auto* const throttle = std::ranges::find(kNodeThrottles, name, &NodeThrottle::name);
  if (throttle == std::end(kNodeThrottles)) {
    return kafka::Refusal{
        kafka::ErrorCode::kInvalidRequest,
        "node settings are flags of `cairn server` and cannot be changed through the Kafka API"};
  }
  if (node_ == nullptr) {
    return kafka::Refusal{
        kafka::ErrorCode::kInvalidRequest,
        "a throttle needs the id of a node; for all nodes, use `cairn cluster set "
        "--copy-rate-mib`"};
  }
  int64_t rate = 0;
  if (!absl::SimpleAtoi(base::AbslView(value), &rate) || rate < 1) {
    return kafka::Refusal{kafka::ErrorCode::kInvalidConfig,
                          base::StrCat(name, " must be a positive number of bytes per second")};
  }
  command_.*throttle->change = rate;
  return std::nullopt;
}

void ThrottleChange::Delete(std::string_view name) {
  for (const NodeThrottle& throttle : kNodeThrottles) {
    if (throttle.name == name && node_ != nullptr && node_->*throttle.value != 0) {
      command_.*throttle.change = 0;
    }
  }
}

std::optional<cluster::ConfigureNode> ThrottleChange::command() const {
  if (!command_.leader_throttle && !command_.follower_throttle) return std::nullopt;
  return command_;
}

}  // namespace cairn::kafka_rpc
