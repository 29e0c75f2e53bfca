#include "cluster/node/leader_error.h"

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/plan/identity/node_argument.h"

namespace cairn::cluster {

absl::Status WithLeaderName(const Metadata& metadata, const absl::Status& error) {
  const auto info = base::GetErrorInfo(error);
  if (!info || info->reason != base::reason::kNotLeader) return error;
  const auto id = info->metadata.find("leader_id");
  if (id == info->metadata.end() || info->metadata.contains("leader_addr")) return error;
  const auto leader = ParseNodeId(id->second);
  if (!leader) return error;

  const std::string message = base::StrCat(base::StdView(error.message()), "; the leader is ",
                                           metadata.NodeText(NodeId(*leader)));
  return base::WithErrorInfo(absl::Status(error.code(), message), *info);
}

}  // namespace cairn::cluster
