#include "kafka_rpc/shares/share_session.h"

#include "groups/share/share_agents.h"

namespace cairn::kafka_rpc {

bool ShareSession::Advance(int32_t next_epoch) {
  const bool has_wrapped = next_epoch > 0 && epoch - next_epoch > INT32_MAX / 2;
  if (next_epoch <= epoch && !has_wrapped) return false;
  epoch = next_epoch;
  return true;
}

void ShareSession::Abandon(groups::ShareAgents& agents) const {
  agents.StopFetching(group, last_fetch);
  agents.AbandonSession(group, member, id);
}

}  // namespace cairn::kafka_rpc
