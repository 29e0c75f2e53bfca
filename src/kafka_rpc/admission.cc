#include "kafka_rpc/admission.h"

#include "base/status_macros.h"

namespace cairn::kafka_rpc {

absl::Status CheckServing(const Services& services) {
  CAIRN_RETURN_IF_ERROR(services.node.gate().CheckCaughtUp());

  const auto view = services.node.metadata();
  const bool has_first_topic = view->metadata.next_topic != cluster::TopicNumber(1);
  if (!has_first_topic || view->metadata.FindNode(services.node.id()) == nullptr) {
    return absl::UnavailableError("the node has not joined its cluster yet");
  }

  const Guards& guards = services.guards;
  if (guards.logins != nullptr && !guards.logins->users().complete()) {
    return absl::UnavailableError("the node has not loaded the cluster's users yet");
  }
  if (guards.access != nullptr && guards.access->awaits_rules()) {
    return absl::UnavailableError("the node has not loaded the cluster's ACLs yet");
  }
  return absl::OkStatus();
}

}  // namespace cairn::kafka_rpc
