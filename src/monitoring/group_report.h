// What a node says of one consumer group that it coordinates: who is in it, who reads what, and
// what is left to read. JSON, for the console.
//
// Another node asks with the inquiry for diagnostics, and names: "group:" and the name of the group
// in hexadecimal digits, in several parts when it is long. Whoever asks has checked that the caller
// may see the group.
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
// Others are counted as "left_out".
inline constexpr size_t kMaxGroupPartitionsShown = 2000;

// Errors: INVALID_ARGUMENT for a name that is too long to be asked for (3,904 bytes).
absl::StatusOr<cluster::Inquiry> InquiryAboutGroup(std::string_view group);
// The group that such names ask about. Errors: INVALID_ARGUMENT for malformed ones.
absl::StatusOr<std::string> GroupOfInquiry(std::span<const std::string> names);
// Whether this is the answer: an older node passes over the names and tells all about itself.
bool IsGroupReport(std::string_view answer);

// `report`, an answer of ReportGroup, without the topics that `may_see` denies.
std::string HideTopics(const std::string& report,
                       absl::FunctionRef<bool(const std::string& topic)> may_see);

// {"group", "state", "protocol", "generation", "members": [{"id", "instance", "client_id", "host",
// "reads": [{"topic", "partitions"}]}], "partitions": [{"topic", "partition", "committed", "end",
// "lag", "member"}], "left_out"}: null is what is not known, or not there. `done` runs on the
// coordinators' executor. Errors: NOT_FOUND when there is no such group; UNAVAILABLE (NOT_LEADER)
// when this node does not coordinate it, or not yet.
void ReportGroup(groups::Coordinators& coordinators, const cluster::Node& node,
                 const std::string& group, cluster::InquiryDone done);

}  // namespace cairn::monitoring
