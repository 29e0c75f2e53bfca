// The payloads of calls::LoadEntries (docs/formats/peer.md).
#pragma once

#include <cstdint>

#include "base/types.h"

namespace cairn::cluster {

// A consensus::EntriesReference for a group.
struct LoadRequest {
  GroupId group;
  Term term;
  Index prev_index;
  Term prev_term;
  Index commit;
  Offset first_offset;
  int32_t count = 0;
  int32_t digest = 0;
  bool throttled = false;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("term", self.term);
    v("prev_index", self.prev_index);
    v("prev_term", self.prev_term);
    v("commit", self.commit);
    v("first_offset", self.first_offset);
    v("count", self.count);
    v("digest", self.digest);
    v("throttled", self.throttled);
  }
};

struct LoadAnswer {
  int8_t result = 0;  // a consensus::ReferenceResult

  static void Fields(auto& self, auto& v) { v("result", self.result); }
};

}  // namespace cairn::cluster
