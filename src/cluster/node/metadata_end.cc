#include "cluster/node/metadata_end.h"

#include <utility>

#include "cluster/node/node_core.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {

void ServeMetadataEnd(NodeCore& core) {
  core.peers.Serve<calls::FindMetadataEnd>(core.scope, [&core](NodeId, NoPayload, auto respond) {
    if (absl::Status member = core.CheckMember(); !member.ok()) return respond(std::move(member));
    core.controller->replica().ReadBarrier(
        [&core, answer = std::move(respond)](const absl::Status& leads) mutable {
          if (!leads.ok()) return answer(leads);
          answer(MetadataEnd{core.controller->high_watermark()});
        });
  });
}

}  // namespace cairn::cluster
