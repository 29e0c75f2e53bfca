// Plan: the changes that give a cluster a wanted state. `cairn apply`, restores and the mirror all
// compare states here. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "cluster/plan/commands/tenant_commands.h"
#include "cluster/plan/settings/group_settings.h"
#include "state/cluster_state.h"

namespace cairn::state {

struct TopicEdit {
  std::string name;
  TopicState set = {};
  std::vector<std::string> reset = {};
};
struct UserEdit {
  std::string name;
  Verifiers verifiers = {};
};
struct OffsetsEdit {
  std::string group;
  GroupOffsets offsets = {};
};

enum class Action : uint8_t { kCreate, kAlter, kDelete };

struct Change {
  Action action;
  std::string subject;               // "topic orders"
  std::vector<std::string> details;  // "partitions 3 -> 6"
  std::variant<TopicEdit, UserEdit, security::AclRule, cluster::SetQuota, cluster::ConfigureGroup,
               OffsetsEdit>
      edit;
};
// "~ topic orders: partitions 3 -> 6".
std::string Describe(const Change& change);

struct Rejection {
  std::string subject;
  std::string why;
};

struct Plan {
  // In the order of application. Changes that may lock the caller out come last.
  std::vector<Change> changes;
  std::vector<Rejection> rejected;         // entries that this cluster cannot accept
  std::vector<std::string> missing_users;  // that cannot be created without their verifiers
  std::vector<std::string> unset_offsets;  // a line for each group with offsets past a log's end
  std::vector<std::string> warnings;
};

struct PlanOptions {
  // Delete the configs, users, ACLs, quotas and group settings that are not wanted.
  bool deletes = false;
  bool deletes_topics = false;
  // With `deletes`, a paused queue stays paused unless the wanted state says otherwise, and a queue
  // keeps its dead-letter topic, with that topic's limits.
  bool protects_queues = false;
  // The topics on which existing offsets are replaced. Elsewhere, only missing ones are set.
  std::set<std::string> replaces_offsets = {};
  LogEnds log_ends = {};              // of the cluster, by topic name
  std::optional<int32_t> nodes = {};  // of the cluster, if known
  std::string caller = {};            // this user is never deleted
};

// Compares the sections that both states have.
Plan MakePlan(const ClusterState& current, const ClusterState& wanted, const PlanOptions& options);

// A line for each rejected entry, and each group with offsets that are not set.
std::vector<std::string> ShortfallsOf(const Plan& plan);
// The plan's warnings, and a line for each missing user: exports and backups have no verifiers by
// default.
std::vector<std::string> WarningsOf(const Plan& plan);
// Both of these.
std::vector<std::string> OmissionsOf(const Plan& plan);

}  // namespace cairn::state
