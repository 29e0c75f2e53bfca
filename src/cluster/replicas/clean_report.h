// The payloads of PeerMethod::kClean: how far a node's compacted logs are clean, and the leaders'
// answers.
#pragma once

#include <cstdint>
#include <vector>

namespace cairn::cluster {

struct CleanReport {
  struct Log {
    int64_t group = 0;
    int64_t clean = 0;
    bool empty = false;  // the log has no records yet
    // The index of the configuration that the leader has named; 0: none yet.
    int64_t configuration = 0;

    template <typename Self, typename Visitor>
    static void Fields(Self& self, Visitor& v) {
      v("group", self.group);
      v("clean", self.clean);
      v("empty", self.empty);
      v("configuration", self.configuration);
    }
  };
  std::vector<Log> logs;

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("logs", self.logs);
  }
};

// Covers the groups that the answering node leads and whose members are not changing.
struct CleanAnswer {
  struct Log {
    int64_t group = 0;
    int64_t configuration = 0;
    bool member = false;   // the asking node is a member
    int64_t mark = 0;      // every member is clean up to here
    int64_t archived = 0;  // the archive has the records before this offset

    template <typename Self, typename Visitor>
    static void Fields(Self& self, Visitor& v) {
      v("group", self.group);
      v("configuration", self.configuration);
      v("member", self.member);
      v("mark", self.mark);
      v("archived", self.archived);
    }
  };
  std::vector<Log> logs;

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("logs", self.logs);
  }
};

}  // namespace cairn::cluster
