// cairn topic verify

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "apps/admin/node_names.h"
#include "apps/admin_command.h"
#include "apps/flags/number_flag.h"
#include "apps/program.h"
#include "apps/report.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/health/network_faults.h"

namespace cairn::apps {
namespace {

struct TopicVerifyFlags {
  ClientFlags client;
  std::string topic;
  std::vector<int32_t> partitions;  // empty: all
};

struct CheckedReplica {
  int32_t partition = 0;
  int32_t node = 0;
  ReplicaVerification progress = {};
  absl::Status error = {};
  bool has_moved_away = false;

  bool is_corrupt() const { return !progress.damage.empty(); }
  bool is_intact() const { return progress.complete && !is_corrupt(); }
};

// The replicas that the partitions have now. Without a leader, those that they should have.
absl::StatusOr<std::vector<CheckedReplica>> ListReplicasToVerify(const ClusterInfo& cluster,
                                                                 const TopicVerifyFlags& flags) {
  std::set<int32_t> missing(flags.partitions.begin(), flags.partitions.end());
  std::vector<CheckedReplica> replicas;
  for (const PartitionStateInfo& partition : cluster.partitions) {
    if (!flags.partitions.empty() && missing.erase(partition.partition) == 0) continue;
    std::set<int32_t> nodes;
    for (const PartitionMember& member : partition.members) nodes.insert(member.node);
    if (nodes.empty()) nodes.insert(partition.replicas.begin(), partition.replicas.end());
    for (const int32_t node : nodes) replicas.push_back({partition.partition, node});
  }

  if (missing.empty()) return replicas;
  return base::MakeError(
      absl::StatusCode::kNotFound,
      base::StrCat("topic \"", flags.topic, "\" has no partition ", *missing.begin()),
      base::reason::kUnknownPartition);
}

std::string VerdictText(const CheckedReplica& replica) {
  if (replica.is_corrupt()) return "CORRUPT: " + OneLine(replica.progress.damage);
  if (!replica.is_intact())
    return "NOT VERIFIED: " + OneLine(base::StdView(replica.error.message()));
  return "intact, " + HumanBytes(static_cast<double>(replica.progress.verified_bytes));
}

nlohmann::ordered_json VerdictJson(const CheckedReplica& replica) {
  nlohmann::ordered_json json = {{"partition", replica.partition},
                                 {"node", replica.node},
                                 {"intact", replica.is_intact()},
                                 {"verified_bytes", replica.progress.verified_bytes}};
  if (replica.is_corrupt()) json["damage"] = replica.progress.damage;
  if (!replica.error.ok()) json["error"] = std::string(replica.error.message());
  return json;
}

// It continues after corruption, so that all of it gets repaired. `done` of `all` replicas precede
// it.
void VerifyToEnd(Admin& admin, const std::string& topic, size_t done, size_t all,
                 CheckedReplica& replica) {
  Progress display;
  while (!replica.progress.complete) {
    const auto progress =
        admin.VerifyReplica(topic, replica.partition, replica.node, replica.progress);
    replica.error = progress.status();
    if (!progress.ok()) return;
    replica.progress = *progress;

    if (!display.due()) continue;
    const auto bytes = static_cast<double>(progress->verified_bytes);
    const double part = bytes / std::max({static_cast<double>(progress->log_bytes), bytes, 1.0});
    display.Show(
        ProgressBar((static_cast<double>(done) + part) / static_cast<double>(all),
                    base::StrCat("replica ", done + 1, " of ", all, ", ", HumanBytes(bytes))));
  }
}

// Whether the replica has left its partition since the command began.
bool HasMovedAway(Admin& admin, const TopicVerifyFlags& flags, const CheckedReplica& replica) {
  const auto cluster = admin.DescribeCluster(flags.topic);
  if (!cluster.ok()) return false;
  const auto replicas = ListReplicasToVerify(*cluster, flags);
  return replicas.ok() && std::ranges::none_of(*replicas, [&](const CheckedReplica& now) {
           return now.partition == replica.partition && now.node == replica.node;
         });
}

absl::Status SummarizeVerdicts(const std::vector<CheckedReplica>& replicas) {
  const auto corrupt = std::ranges::count_if(replicas, &CheckedReplica::is_corrupt);
  const auto intact = std::ranges::count_if(replicas, &CheckedReplica::is_intact);
  const auto unverified = std::ssize(replicas) - corrupt - intact;
  const std::string of_all = " of " + cluster::Plural(replicas.size(), "replica");
  if (corrupt > 0) {
    return absl::DataLossError(
        base::StrCat("corruption was found in ", corrupt, of_all,
                     "; `cairn cluster why` shows the repair; run this command again afterwards"));
  }
  if (unverified == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(unverified, of_all, " could not be verified"));
}

absl::Status VerifyTopic(Admin& admin, const TopicVerifyFlags& flags) {
  // An empty name would describe all topics.
  CAIRN_RETURN_IF_ERROR(admin.DescribeTopic(flags.topic).status());
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster(flags.topic));
  CAIRN_ASSIGN_OR_RETURN(auto replicas, ListReplicasToVerify(cluster, flags));
  const NodeNames names = NodeNames::Of(cluster);
  const bool as_text = flags.client.output != OutputFormat::kJson;

  std::map<int32_t, absl::Status> silent;  // each of them would cost a timeout for each replica
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
  for (CheckedReplica& replica : replicas) {
    if (const auto found = silent.find(replica.node); found != silent.end()) {
      replica.error = found->second;
    } else {
      VerifyToEnd(admin, flags.topic, rows.size(), replicas.size(), replica);
    }
    if (absl::IsPermissionDenied(replica.error)) return replica.error;
    replica.has_moved_away = absl::IsFailedPrecondition(replica.error) && !replica.is_corrupt() &&
                             HasMovedAway(admin, flags, replica);
    if (replica.has_moved_away) continue;
    if (absl::IsUnavailable(replica.error) || absl::IsDeadlineExceeded(replica.error)) {
      silent[replica.node] = replica.error;
    }

    rows.push_back(VerdictJson(replica));
    if (!as_text) continue;
    std::cout << flags.topic << '/' << replica.partition << " on " << names.Text(replica.node)
              << ": " << VerdictText(replica) << std::endl;
  }

  std::erase_if(replicas, [](const CheckedReplica& replica) { return replica.has_moved_away; });
  absl::Status verdict = SummarizeVerdicts(replicas);
  if (!as_text) {
    std::cout << base::DumpJson(nlohmann::ordered_json{
                     {"topic", flags.topic}, {"intact", verdict.ok()}, {"replicas", rows}})
              << '\n';
  }
  return verdict;
}

}  // namespace

void AddTopicVerifyCommand(CLI::App& topic, Chosen& chosen) {
  auto [command, flags] = AddAdminSubcommand<TopicVerifyFlags>(
      topic, chosen, "verify",
      "Read all replicas of a topic from the nodes' disks, and start the repair of corrupt ones. "
      "Fails unless all are intact",
      VerifyTopic);
  command->add_option("NAME", flags->topic, "Topic name")->required();
  AddNumber(*command, "-p,--partition", flags->partitions,
            "Verify only this partition; may be repeated")
      ->type_name("N");
}

}  // namespace cairn::apps
