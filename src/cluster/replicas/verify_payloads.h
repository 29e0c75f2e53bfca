// The payloads of calls::VerifyLog. The caller keeps the position, so the verifying node has no
// state between two calls, and a caller that goes away leaves no work behind.
#pragma once

#include <cstdint>
#include <string>

#include "base/types.h"

namespace cairn::cluster {

// The entries of a log that are still to be verified. The first request has 0 and 0.
struct VerifyRequest {
  GroupId group;
  Index from = {};
  Index end = {};  // 0: the log's present end

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("from", self.from);
    v("end", self.end);
  }
};

struct VerifyAnswer {
  // For the next request.
  Index next;
  Index end;
  uint64_t bytes = 0;       // that this call has verified
  uint64_t log_bytes = 0;   // the size of the whole log
  std::string damage = {};  // the log's first damage that is not repaired yet; "": none

  bool is_complete() const { return next >= end; }

  static void Fields(auto& self, auto& v) {
    v("next", self.next);
    v("end", self.end);
    v("bytes", self.bytes);
    v("log_bytes", self.log_bytes);
    v("damage", self.damage);
  }
};

}  // namespace cairn::cluster
