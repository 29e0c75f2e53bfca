// ClusterState: what applications need from a cluster besides its records. Values and pure
// functions.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/topic.h"
#include "cluster/plan/settings/quota.h"
#include "security/acl/acl_rule.h"
#include "security/users/password.h"

namespace cairn::state {

using Configs = std::map<std::string, std::string>;

struct TopicState {
  int32_t partitions = 0;          // 0: not specified
  int32_t replication_factor = 0;  // 0: not specified
  Configs configs = {};            // by their Kafka names, and broker::kRecordLimit
  // Of a running cluster: the values that apply without having been set for this topic.
  Configs inherited = {};

  friend bool operator==(const TopicState&, const TopicState&) = default;
};

// The SCRAM records of a user. Without the keys, a record only identifies a password by its salt.
using Verifiers = std::map<security::ScramHash, security::PasswordRecord>;
bool HasKeys(const Verifiers& verifiers);
bool HaveSameSalts(const Verifiers& a, const Verifiers& b);

struct GroupOffset {
  uint64_t offset = 0;
  std::string metadata = {};
  bool of_queue = false;      // the start offset of a share group, which has no metadata
  std::string finished = {};  // its finished jobs above that, as base::SpansText

  friend bool operator==(const GroupOffset&, const GroupOffset&) = default;
};
// By topic and partition.
using GroupOffsets = std::map<std::pair<std::string, int32_t>, GroupOffset>;

// An absent section is unknown, which is different from empty. Group ids are in the form of
// base::EscapeName.
struct ClusterState {
  std::optional<std::map<std::string, TopicState>> topics = {};
  std::optional<std::map<std::string, Verifiers>> users = {};
  std::optional<std::set<security::AclRule>> acls = {};
  std::optional<std::map<cluster::QuotaEntity, cluster::QuotaLimits>> quotas = {};
  std::optional<std::map<std::string, Configs>> groups = {};  // their settings
  std::optional<std::map<std::string, GroupOffsets>> offsets = {};

  friend bool operator==(const ClusterState&, const ClusterState&) = default;
};

enum class Section : uint8_t { kTopics, kUsers, kAcls, kQuotas, kGroups, kOffsets };
inline constexpr std::array<std::string_view, 6> kSectionNames = {"topics", "users",  "acls",
                                                                  "quotas", "groups", "offsets"};
using Sections = std::set<Section>;
Sections AllSections();
// Users, ACLs and quotas.
Sections AccessSections();
Sections SectionsOf(const ClusterState& state);

// The end offset of each partition of some topics.
using LogEnds = std::map<std::string, std::vector<uint64_t>>;

// A config that was not set for the topic is included if it differs from the built-in default.
TopicState StateOf(const broker::TopicInfo& topic);

// Check a definition by itself, without a cluster. Errors: INVALID_ARGUMENT naming the config.
absl::Status CheckTopic(const TopicState& topic);
absl::Status CheckGroupSettings(const std::string& group, const Configs& settings);

// How plans and errors name an entry: "topic orders".
std::string TopicSubject(std::string_view topic);
std::string GroupSubject(std::string_view group);
std::string AclSubject(const security::AclRule& rule);
std::string QuotaSubject(const cluster::QuotaEntity& entity);

// The shortest decimal text that reads back as `limit`.
std::string LimitText(double limit);

}  // namespace cairn::state
