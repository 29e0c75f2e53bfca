// The payloads of calls::Clean: how far a node's compacted logs are clean, and the leaders'
// answers.
#pragma once

#include <vector>

#include "base/types.h"

namespace cairn::cluster {

struct CleanReport {
  struct Log {
    GroupId group;
    Offset clean;
    bool empty = false;  // the log has no records yet
    // The index of the configuration that the leader has named; 0: none yet.
    Index configuration;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("clean", self.clean);
      v("empty", self.empty);
      v("configuration", self.configuration);
    }
  };
  std::vector<Log> logs;

  static void Fields(auto& self, auto& v) { v("logs", self.logs); }
};

// Covers the groups that the answering node leads and whose members are not changing.
struct CleanAnswer {
  struct Log {
    GroupId group;
    Index configuration;
    bool member = false;  // the asking node is a member
    Offset mark;          // every member is clean up to here
    Offset archived;      // the archive has the records before this offset

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("configuration", self.configuration);
      v("member", self.member);
      v("mark", self.mark);
      v("archived", self.archived);
    }
  };
  std::vector<Log> logs;

  static void Fields(auto& self, auto& v) { v("logs", self.logs); }
};

}  // namespace cairn::cluster
