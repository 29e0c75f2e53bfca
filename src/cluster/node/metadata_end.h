// The call with which a node proves that its metadata is current, without a write to the metadata.
// MetadataGate makes it.
#pragma once

#include "base/types.h"
#include "cluster/peers/peer_call.h"

namespace cairn::cluster {

class NodeCore;

struct MetadataEnd {
  Offset offset;  // compare it with MetadataView::applied

  static void Fields(auto& self, auto& v) { v("offset", self.offset); }
};

namespace calls {
// To the controller, which answers once a majority has confirmed it. Releases before 0.5 answer
// UNIMPLEMENTED.
using FindMetadataEnd = PeerCall<50, NoPayload, MetadataEnd, 2'000>;
}  // namespace calls

void ServeMetadataEnd(NodeCore& core);

}  // namespace cairn::cluster
