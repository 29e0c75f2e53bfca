#include "cluster/peers/peer_payloads.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/strings/ascii.h"
#include "base/bytes.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/json_fields.h"

namespace cairn::cluster {
namespace {

constexpr size_t kLedGroupBytes = 12;
constexpr size_t kGroupBytes = 8;
constexpr size_t kTermBytes = 4;
// In the order of Inquiry::What.
constexpr std::array<std::string_view, 3> kWhats = {"metrics", "diagnostics", "archive"};

absl::Status MalformedCall(std::string_view what) {
  return absl::InvalidArgumentError(base::StrCat("peer request: ", what));
}

absl::StatusOr<Json> ParseCall(std::string_view text) {
  Json json = base::ParseOrderedJson(text);
  if (!json.is_object()) return MalformedCall("not a JSON object");
  return json;
}

absl::StatusOr<std::string> Text(const Json& json, const char* key) {
  if (!json.contains(key) || !json[key].is_string()) {
    return MalformedCall(base::StrCat("no text \"", key, "\""));
  }
  return json[key].get<std::string>();
}

absl::StatusOr<int64_t> Number(const Json& json, const char* key) {
  if (!json.contains(key) || !json[key].is_number_integer()) {
    return MalformedCall(base::StrCat("no number \"", key, "\""));
  }
  return json[key].get<int64_t>();
}

absl::StatusOr<base::Uuid> Id(const Json& json, const char* key) {
  CAIRN_ASSIGN_OR_RETURN(const std::string text, Text(json, key));
  return base::Uuid::Parse(text);
}

}  // namespace

std::string Encode(const JoinRequest& request) {
  Json json = {{"node_uuid", request.node_uuid.ToString()},
               {"name", request.node.name},
               {"rpc_address", request.node.rpc_address},
               {"rack", request.node.rack},
               {"version", request.node.version}};
  if (request.security != 0) json["security"] = request.security;
  return base::DumpJson(json);
}

absl::StatusOr<JoinRequest> DecodeJoinRequest(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseCall(text));
  JoinRequest request;
  CAIRN_ASSIGN_OR_RETURN(request.node_uuid, Id(json, "node_uuid"));
  CAIRN_ASSIGN_OR_RETURN(request.node.name, Text(json, "name"));
  CAIRN_ASSIGN_OR_RETURN(request.node.rpc_address, Text(json, "rpc_address"));
  CAIRN_ASSIGN_OR_RETURN(request.node.rack, Text(json, "rack"));
  CAIRN_ASSIGN_OR_RETURN(request.node.version, Text(json, "version"));
  if (json.contains("security")) {
    CAIRN_ASSIGN_OR_RETURN(const int64_t security, Number(json, "security"));
    request.security = static_cast<SecurityMode>(security & protection::kAll);
  }
  return request;
}

std::string Encode(const JoinResponse& response) {
  return base::DumpJson(
      Json{{"cluster_id", response.cluster_id.ToString()}, {"node", response.node.value()}});
}

absl::StatusOr<JoinResponse> DecodeJoinResponse(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseCall(text));
  JoinResponse response;
  CAIRN_ASSIGN_OR_RETURN(response.cluster_id, Id(json, "cluster_id"));
  CAIRN_ASSIGN_OR_RETURN(const int64_t node, Number(json, "node"));
  if (node < 1 || node > INT32_MAX) return MalformedCall("\"node\" is not a node id");
  response.node = NodeId(static_cast<int32_t>(node));
  return response;
}

std::string Encode(const CommandResponse& response) {
  return base::DumpJson(Json{{"node", response.result.node.value()},
                             {"topic", response.result.topic.value()},
                             {"producer_ids", response.result.producer_ids},
                             {"policy_version", response.result.policy_version},
                             {"applied", response.applied.value()}});
}

absl::StatusOr<CommandResponse> DecodeCommandResponse(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseCall(text));
  CommandResponse response;
  CAIRN_ASSIGN_OR_RETURN(const int64_t node, Number(json, "node"));
  CAIRN_ASSIGN_OR_RETURN(const int64_t topic, Number(json, "topic"));
  CAIRN_ASSIGN_OR_RETURN(response.result.producer_ids, Number(json, "producer_ids"));
  CAIRN_ASSIGN_OR_RETURN(const int64_t policy_version, Number(json, "policy_version"));
  CAIRN_ASSIGN_OR_RETURN(const int64_t applied, Number(json, "applied"));
  response.result.node = NodeId(static_cast<int32_t>(node));
  response.result.topic = TopicNumber(static_cast<uint64_t>(topic));
  response.result.policy_version = static_cast<uint64_t>(policy_version);
  response.applied = Offset(static_cast<uint64_t>(applied));
  return response;
}

std::string Encode(const std::vector<LedGroup>& groups) {
  std::string bytes(groups.size() * kLedGroupBytes, '\0');
  char* to = bytes.data();
  for (const LedGroup& led : groups) {
    base::StoreLittleEndian<uint64_t>(to, led.group.value());
    base::StoreLittleEndian<int32_t>(to + kGroupBytes, led.term.value());
    to += kLedGroupBytes;
  }
  return bytes;
}

absl::StatusOr<std::vector<LedGroup>> DecodeLedGroups(std::string_view bytes) {
  if (bytes.size() % kLedGroupBytes != 0) return MalformedCall("groups of a wrong size");
  std::vector<LedGroup> groups;
  for (; !bytes.empty(); bytes.remove_prefix(kLedGroupBytes)) {
    groups.push_back({GroupId(base::LoadLittleEndian<uint64_t>(bytes.data())),
                      Term(base::LoadLittleEndian<int32_t>(bytes.data() + kGroupBytes))});
  }
  return groups;
}

std::string Encode(const TransferRequest& request) {
  std::string bytes(kGroupBytes + sizeof(int32_t), '\0');
  base::StoreLittleEndian<uint64_t>(bytes.data(), request.group.value());
  base::StoreLittleEndian<int32_t>(bytes.data() + kGroupBytes, request.to.value());
  return bytes;
}

absl::StatusOr<TransferRequest> DecodeTransferRequest(std::string_view bytes) {
  if (bytes.size() != kGroupBytes + sizeof(int32_t))
    return MalformedCall("a transfer of a wrong size");
  return TransferRequest{GroupId(base::LoadLittleEndian<uint64_t>(bytes.data())),
                         NodeId(base::LoadLittleEndian<int32_t>(bytes.data() + kGroupBytes))};
}

std::string Encode(const DamageReport& report) {
  Json json = Json::array();
  for (const auto& [group, text] : report) {
    if (json.size() == kMaxGroupsPerDamageReport) break;
    json.push_back({{"group", group.value()}, {"text", text.substr(0, kMaxDamageTextBytes)}});
  }
  return base::DumpJson(json);
}

absl::StatusOr<DamageReport> DecodeDamageReport(std::string_view text) {
  const Json json = base::ParseOrderedJson(text);
  if (!json.is_array() || json.size() > kMaxGroupsPerDamageReport) {
    return MalformedCall("not an array of damaged logs");
  }
  DamageReport report;
  for (const Json& one : json) {
    if (!one.is_object()) return MalformedCall("a damaged log that is no object");
    CAIRN_ASSIGN_OR_RETURN(const int64_t group, Number(one, "group"));
    CAIRN_ASSIGN_OR_RETURN(std::string words, Text(one, "text"));
    if (group < 0 || words.size() > 3 * kMaxDamageTextBytes) return MalformedCall("no damaged log");
    report[GroupId(static_cast<uint64_t>(group))] = std::move(words);
  }
  return report;
}

namespace {

absl::Status CheckArchiveWords(const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    if (word.size() <= kMaxArchiveWordBytes && std::ranges::all_of(word, absl::ascii_isgraph)) {
      continue;
    }
    return absl::InvalidArgumentError("malformed archive request");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckInquiry(const Inquiry& inquiry) {
  if (inquiry.names.size() > kMaxInquiryNames) {
    return absl::InvalidArgumentError(base::StrCat(
        "more than ", kMaxInquiryNames, " metric names; omit the names to get all metrics"));
  }
  if (inquiry.what == Inquiry::What::kArchive) return CheckArchiveWords(inquiry.names);
  for (const std::string& name : inquiry.names) {
    const bool valid = std::all_of(name.begin(), name.end(), [](unsigned char letter) {
      return std::isalnum(letter) != 0 || letter == '_' || letter == ':';
    });
    if (name.empty() || name.size() > kMaxInquiryNameBytes || !valid) {
      return absl::InvalidArgumentError(base::StrCat("not a metric name prefix: expected 1 to ",
                                                     kMaxInquiryNameBytes,
                                                     " letters, digits, '_' or ':'"));
    }
  }
  return absl::OkStatus();
}

std::string Encode(const Inquiry& inquiry) {
  return base::DumpJson(
      Json{{"what", kWhats[static_cast<size_t>(inquiry.what)]}, {"names", inquiry.names}});
}

absl::StatusOr<Inquiry> DecodeInquiry(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseCall(text));
  CAIRN_ASSIGN_OR_RETURN(const std::string what, Text(json, "what"));
  const auto* found = std::find(kWhats.begin(), kWhats.end(), what);
  if (found == kWhats.end()) {
    return absl::UnimplementedError("this node does not support the requested status report");
  }
  Inquiry inquiry;
  inquiry.what = static_cast<Inquiry::What>(found - kWhats.begin());
  if (!json.contains("names") || !json["names"].is_array())
    return MalformedCall("no array \"names\"");
  for (const Json& name : json["names"]) {
    if (!name.is_string() || inquiry.names.size() == kMaxInquiryNames + 1) {
      return MalformedCall("\"names\" does not contain metric names");
    }
    inquiry.names.push_back(name.get<std::string>());
  }
  CAIRN_RETURN_IF_ERROR(CheckInquiry(inquiry));
  return inquiry;
}

std::string EncodeWallMs(const int64_t& wall_ms) {
  std::string bytes;
  base::AppendLittleEndian<int64_t>(bytes, wall_ms);
  return bytes;
}

absl::StatusOr<int64_t> DecodeWallMs(std::string_view bytes) {
  if (bytes.size() != sizeof(int64_t)) return MalformedCall("a time of a wrong size");
  return base::LoadLittleEndian<int64_t>(bytes.data());
}

std::string EncodeGroup(const GroupId& group) {
  std::string bytes(kGroupBytes, '\0');
  base::StoreLittleEndian<uint64_t>(bytes.data(), group.value());
  return bytes;
}

absl::StatusOr<GroupId> DecodeGroup(std::string_view bytes) {
  if (bytes.size() != kGroupBytes) return MalformedCall("a group of a wrong size");
  return GroupId(base::LoadLittleEndian<uint64_t>(bytes.data()));
}

std::string Encode(const GroupMembers& members) {
  std::string bytes(kTermBytes + sizeof(uint64_t), '\0');
  base::StoreLittleEndian<int32_t>(bytes.data(), members.term.value());
  base::StoreLittleEndian<uint64_t>(bytes.data() + kTermBytes, members.committed.value());
  return bytes + members.configuration.Encode();
}

absl::StatusOr<GroupMembers> DecodeGroupMembers(std::string_view bytes) {
  if (bytes.size() < kTermBytes + sizeof(uint64_t)) return MalformedCall("members of a wrong size");
  GroupMembers members;
  members.term = Term(base::LoadLittleEndian<int32_t>(bytes.data()));
  members.committed = Index(base::LoadLittleEndian<uint64_t>(bytes.data() + kTermBytes));
  if (members.term < Term(1)) return MalformedCall("members of no term");
  CAIRN_ASSIGN_OR_RETURN(members.configuration, consensus::Configuration::Decode(
                                                    bytes.substr(kTermBytes + sizeof(uint64_t))));
  return members;
}

}  // namespace cairn::cluster
