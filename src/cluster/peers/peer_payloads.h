// The payloads of peer_calls.h that are JSON or little-endian numbers instead of field lists.
// Produce requests have their own codec (produce_codec.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"
#include "cluster/plan/command.h"
#include "consensus/raft/configuration.h"

namespace cairn::cluster {

struct JoinRequest {
  base::Uuid node_uuid;
  NodeDescription node;
  SecurityMode security = 0;
};
struct JoinResponse {
  base::Uuid cluster_id;
  NodeId node;
};
std::string Encode(const JoinRequest& request);
absl::StatusOr<JoinRequest> DecodeJoinRequest(std::string_view text);
std::string Encode(const JoinResponse& response);
absl::StatusOr<JoinResponse> DecodeJoinResponse(std::string_view text);

// The answer to a command: the result of Apply, and the offset after the command in group 0.
struct CommandResponse {
  CommandResult result;
  Offset applied;

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("node", self.result.node);
    v("topic", self.result.topic);
    v("producer_ids", self.result.producer_ids);
    v("policy_version", self.result.policy_version);
    v("applied", self.applied);
  }
};
std::string Encode(const CommandResponse& response);
absl::StatusOr<CommandResponse> DecodeCommandResponse(std::string_view text);

// Little-endian: group (8) and term (4) of each.
struct LedGroup {
  GroupId group;
  Term term;
};
std::string Encode(const std::vector<LedGroup>& groups);
absl::StatusOr<std::vector<LedGroup>> DecodeLedGroups(std::string_view bytes);

// Little-endian: group (8), node (4).
struct TransferRequest {
  GroupId group;
  NodeId to;
};
std::string Encode(const TransferRequest& request);
absl::StatusOr<TransferRequest> DecodeTransferRequest(std::string_view bytes);

// A node's damaged logs, each with a description of its repair. JSON.
using DamageReport = std::map<GroupId, std::string>;
// the rest follows after these are repaired
inline constexpr size_t kMaxGroupsPerDamageReport = 100;
inline constexpr size_t kMaxDamageTextBytes = 1000;  // longer text is cut
std::string Encode(const DamageReport& report);
absl::StatusOr<DamageReport> DecodeDamageReport(std::string_view text);

// The request of calls::Inquire, in JSON. The answer is text.
struct Inquiry {
  enum class What : uint8_t {
    kMetrics,      // the text that Prometheus reads, of the metrics whose names begin with `names`
    kDiagnostics,  // a JSON object: build, process, configuration, health, its last log lines
    kArchive,      // ArchiveReport (archive_report.h); `names` may ask for an action first
  };
  What what = What::kMetrics;
  std::vector<std::string> names;  // kMetrics: empty means all; kArchive: see ArchiveQuestion
};
inline constexpr size_t kMaxInquiryNames = 64;       // more than a client has columns
inline constexpr size_t kMaxInquiryNameBytes = 128;  // no metric's name is as long
inline constexpr size_t kMaxArchiveWordBytes = 512;  // a topic's directory is shorter
// Errors: INVALID_ARGUMENT for names beyond the limits, or with characters that metric names cannot
// have. kArchive allows all visible ASCII characters.
absl::Status CheckInquiry(const Inquiry& inquiry);
std::string Encode(const Inquiry& inquiry);
absl::StatusOr<Inquiry> DecodeInquiry(std::string_view text);

// The answer of calls::Clock: the wall clock in ms (8).
std::string EncodeWallMs(const int64_t& wall_ms);
absl::StatusOr<int64_t> DecodeWallMs(std::string_view bytes);

// The request of calls::Members: the group (8).
std::string EncodeGroup(const GroupId& group);
absl::StatusOr<GroupId> DecodeGroup(std::string_view bytes);
// The answer of a leader that a majority has just confirmed: its term (4), its commit index (8),
// and the committed configuration (Configuration::Encode).
struct GroupMembers {
  Term term;
  Index committed;
  consensus::Configuration configuration;
};
std::string Encode(const GroupMembers& members);
absl::StatusOr<GroupMembers> DecodeGroupMembers(std::string_view bytes);

}  // namespace cairn::cluster
