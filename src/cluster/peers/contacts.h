// Contacts: whom the other nodes hear, as they report it (docs/adr/0071).
//
// With these reports, a node tells a broken link from a dead peer, finds a relay for its calls, and
// knows which replicas can win an election. Only a node that has caught up with the metadata
// reports, so a report also says that its sender serves clients.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/types.h"
#include "consensus/raft/configuration.h"
#include "kafka/fields.h"

namespace cairn::cluster {

// The payload of calls::Contacts. It replaces the sender's last report.
struct ContactReport {
  std::vector<NodeId> heard;               // ascending, with the sender
  NodeId controller;                       // whom its replica of the metadata follows; 0: nobody
  Term term;                               // of that controller
  kafka::Tagged<bool> has_slow_disk = {};  // present only if true; see consensus::SlowDiskMark
  // Those of `heard` that cannot catch up with the metadata, ascending. Present only if there are
  // any.
  kafka::Tagged<std::vector<NodeId>> lacking_metadata = {};
  // As in consensus::DiskStalls, and absent without stalls. They change often, and no judgement of
  // a sleeping group depends on them, so reports that differ only in these are equal.
  kafka::Tagged<int32_t> recent_stall_ms = {};
  kafka::Tagged<int32_t> longest_stall_ms = {};
  kafka::Tagged<int32_t> stall_burden_ms = {};

  friend bool operator==(const ContactReport& a, const ContactReport& b) {
    return a.heard == b.heard && a.controller == b.controller && a.term == b.term &&
           a.has_slow_disk.value_or(false) == b.has_slow_disk.value_or(false) &&
           a.lacking_metadata.value_or(std::vector<NodeId>()) ==
               b.lacking_metadata.value_or(std::vector<NodeId>());
  }

  static void Fields(auto& self, auto& v) {
    v("heard", self.heard);
    v("controller", self.controller);
    v("term", self.term);
    v("has_slow_disk", self.has_slow_disk, kafka::FieldRule().Tag(0));
    v("lacking_metadata", self.lacking_metadata, kafka::FieldRule().Tag(1));
    v("recent_stall_ms", self.recent_stall_ms, kafka::FieldRule().Tag(2));
    v("longest_stall_ms", self.longest_stall_ms, kafka::FieldRule().Tag(3));
    v("stall_burden_ms", self.stall_burden_ms, kafka::FieldRule().Tag(4));
  }
};

// The current reports of the nodes that this node hears. A value.
struct Contacts {
  std::map<NodeId, ContactReport> reports;  // by sender
  // False while some node runs a release without reports. A missing one then means nothing.
  bool are_expected = false;

  // A node that hears `node`; 0: there is none.
  NodeId RelayFor(NodeId node) const;
  // Whether a node that hears `node` says that it cannot catch up with the metadata.
  bool LacksMetadata(NodeId node) const;
  // The controller of the highest term from `least` on that some node follows; 0: there is none.
  NodeId ReportedController(Term least) const;
  // False if `node` serves no clients yet, has a slow disk, or hears no majority of the voters.
  bool MayLead(NodeId node, const consensus::Configuration& configuration) const;
};

// Collects the reports. Thread-compatible. Times are monotonic.
class ContactTable {
 public:
  // A node reports each change at once, and repeats its report for nodes that have missed it.
  static constexpr int64_t kRepeatMs = 2'000;

  // Returns true if the report differs from the sender's last one.
  bool Take(NodeId from, ContactReport report, int64_t now_ms);
  // Drops old reports, and those of nodes that are not `heard`. Returns the same object for as long
  // as its content is the same.
  std::shared_ptr<const Contacts> Refresh(const std::set<NodeId>& heard, bool are_expected,
                                          int64_t now_ms);

 private:
  Contacts latest_;
  std::map<NodeId, int64_t> taken_ms_;
  std::shared_ptr<const Contacts> published_;  // shared with other loops; null: it is outdated
};

}  // namespace cairn::cluster
