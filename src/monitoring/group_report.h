// A coordinator's report on one consumer group: its members, their partitions, and the lag. JSON,
// for the console.
//
// Another node asks with an inquiry for diagnostics. Its names hold "group:" and the group's name
// in hexadecimal, in several parts if it is long. The asking node has checked that the caller may
// see the group.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "cluster/node/node.h"
#include "groups/coordinators.h"

namespace cairn::monitoring {

inline constexpr std::string_view kGroupQuestion = "group:";
// Further partitions are counted as "left_out".
inline constexpr size_t kMaxGroupPartitionsShown = 2000;

// Errors: INVALID_ARGUMENT for a name that is too long for an inquiry (3,904 bytes).
absl::StatusOr<cluster::Inquiry> InquiryAboutGroup(std::string_view group);
// Returns the group that these names encode. Errors: INVALID_ARGUMENT for malformed names.
absl::StatusOr<std::string> GroupOfInquiry(std::span<const std::string> names);
// True if `answer` is a group report. An older node ignores the names and sends its diagnostics.
bool IsGroupReport(std::string_view answer);

// `report`, an answer of ReportGroup, without the topics that `may_see` denies.
std::string HideTopics(const std::string& report,
                       absl::FunctionRef<bool(const std::string& topic)> may_see);

// {"group", "state", "protocol", "generation", "members": [{"id", "instance", "client_id", "host",
// "reads": [{"topic", "partitions"}]}], "partitions": [{"topic", "partition", "committed", "end",
// "lag", "member"}], "left_out"}. A share group also has "queue": {"dead_letter_error"}, and its
// partitions have the records in each state, "lost", "oldest_offset", "oldest_age_ms" and
// "oldest_deliveries"; their "member" holds the oldest job. Unknown and absent values are null.
// `done` runs on any thread. Errors: NOT_FOUND when there is no such group; UNAVAILABLE
// (NOT_LEADER) when this node does not coordinate it, or not yet.
void ReportGroup(groups::Coordinators& coordinators, cluster::Node& node, const std::string& group,
                 cluster::InquiryDone done);

}  // namespace cairn::monitoring
