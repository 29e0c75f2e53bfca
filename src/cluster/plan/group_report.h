// What the leaders of groups tell the controller, as bytes: the payload of calls::Report.
//
// Little-endian. Per group: group (8), flags (1: may change), configuration size (2) and bytes,
// member count (2), and per member: node (4), flags (1: reachable, 2: damaged, 4: lag known, 8:
// the leader judges lag by time, 16: behind, 32: disk trouble, 64: lag in bytes follows, 128: loads
// from the archive), reachable for ms (8), lag in entries (8), lag in bytes (8, optional).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// A report holds at most this many groups; more go into the next.
inline constexpr size_t kMaxGroupsPerReport = 10'000;

using GroupReport = std::map<GroupId, GroupView>;

// `leader` and `reported_ms` are not in it: the receiver knows them. Releases before 0.4 reject
// a report with MemberView::lag_bytes.
std::string Encode(const GroupReport& report);
// Errors: INVALID_ARGUMENT for bytes that Encode does not write.
absl::StatusOr<GroupReport> DecodeGroupReport(std::string_view bytes);

// The payload of calls::ReportChanges.
struct GroupChanges {
  std::vector<std::string> reports;  // encoded; the groups that may have changed
  int32_t unchanged = 0;             // so many other groups are as in the sender's last report

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("reports", self.reports);
    v("unchanged", self.unchanged);
  }
};

}  // namespace cairn::cluster
