// cairn cluster status|why|transfer|resume|remove|set|confirm-clock
// cairn cluster balance|moves|move|unpin|demote

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "apps/admin/balance_text.h"
#include "apps/admin/node_names.h"
#include "apps/admin/why_text.h"
#include "apps/admin_command.h"
#include "apps/cluster_json.h"
#include "apps/command.h"
#include "apps/commands/cluster_setup.h"
#include "apps/flags/number_flag.h"
#include "apps/mirror/standby_view.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/restore_hold.h"
#include "cairn/admin.h"
#include "cairn/group_admin.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/settings/security_mode.h"
#include "restore/holds.h"
#include "restore/stalled_groups.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct ClusterFlags {
  ClientFlags client;
  std::string topic;
  std::string node;
  std::string from;
  bool cancel = false;
  bool all = false;    // of `status`
  std::string action;  // of `balance`
  int32_t partition = 0;
  std::vector<int32_t> partitions;  // of `unpin`
  ClusterSettingsChange settings;
};

// The node's role in the controller's group.
std::string_view ControllerRole(const ClusterInfo& cluster, int32_t node) {
  if (node == cluster.controller) return ", controller";
  for (const PartitionMember& member : cluster.controller_members) {
    if (member.node == node) return member.votes ? ", votes for the controller" : "";
  }
  return "";
}

std::vector<std::string> NodeCells(const ClusterInfo& cluster, const NodeInfo& node) {
  const NodeLoad load = LoadOf(cluster, node.id);
  return {base::StrCat("node ", node.id),
          node.name,
          node.address,
          base::StrCat(node.drained ? "drained" : ToText(node.state),
                       node.reachable ? "" : ", does not answer",
                       node.stop_lease_left_ms > 0 ? ", has a stop lease" : "",
                       ControllerRole(cluster, node.id)),
          base::StrCat("leads ", load.leads, ", holds ", load.holds),
          node.gossip.empty() ? "" : "gossip " + node.gossip,
          node.version.empty() ? "" : "version " + node.version,
          node.rack.empty() ? "" : "rack " + node.rack};
}

void PrintText(const PartitionStateInfo& partition, const NodeNames& names) {
  std::cout << "  " << partition.topic << "/" << partition.partition << "  ";
  if (partition.leader == 0) {
    std::cout << "no leader";
  } else {
    std::cout << "leader " << names.Short(partition.leader);
  }
  std::cout << "  replicas " << names.Short(partition.replicas, " ");
  for (const PartitionMember& member : partition.members) {
    if (member.node == partition.leader) continue;
    std::string what;
    if (!member.in_sync) what = "is out of sync";
    if (!member.votes) what = "catches up";
    if (member.damaged) what = "repairs its log";
    if (!member.reachable) what = "does not answer";
    if (member.lag_entries.value_or(0) > 0) {
      what += base::StrCat(what.empty() ? "" : ", ", WithCommas(*member.lag_entries), " behind");
      if (const uint64_t mib = member.lag_bytes.value_or(0) >> 20; mib > 0) {
        what += base::StrCat(" (about ", WithCommas(mib), " MiB)");
      }
    }
    if (!what.empty()) std::cout << "; " << names.Short(member.node) << " " << what;
  }
  if (partition.pinned) std::cout << "  pinned";
  if (partition.under_replicated) std::cout << "  UNDER-REPLICATED";
  std::cout << '\n';
}

bool NeedsAttention(const PartitionStateInfo& partition) {
  return partition.leader == 0 || partition.under_replicated ||
         std::ranges::any_of(partition.members, [&partition](const PartitionMember& member) {
           return member.node != partition.leader &&
                  (!member.in_sync || !member.votes || member.damaged || !member.reachable);
         });
}

// Lists the partitions that need attention, those without a leader first, and counts the others.
void SummarizePartitions(const std::vector<PartitionStateInfo>& partitions,
                         const NodeNames& names) {
  constexpr size_t kMaxListed = 20;  // one failed node affects hundreds
  size_t unhealthy = 0;
  for (const bool leaderless : {true, false}) {
    for (const PartitionStateInfo& partition : partitions) {
      if ((partition.leader == 0) != leaderless || !NeedsAttention(partition)) continue;
      if (++unhealthy <= kMaxListed) PrintText(partition, names);
    }
  }
  if (unhealthy > kMaxListed)
    std::cout << "  and " << WithCommas(unhealthy - kMaxListed) << " more that need attention\n";
  std::cout << "  " << WithCommas(partitions.size() - unhealthy) << " healthy";
  if (const auto pinned = std::ranges::count(partitions, true, &PartitionStateInfo::pinned);
      pinned > 0)
    std::cout << ", " << WithCommas(static_cast<uint64_t>(pinned)) << " pinned";
  std::cout << "; --all or --topic lists each partition\n";
}

void PrintText(const ClusterInfo& cluster, std::string_view standby, const ClusterFlags& flags) {
  size_t short_of_copies = 0;
  size_t without_leader = 0;
  for (const auto& partition : cluster.partitions) {
    if (partition.under_replicated) ++short_of_copies;
    if (partition.leader == 0) ++without_leader;
  }
  std::cout << "cluster " << cluster.id << "\n" << standby;
  std::vector<std::vector<std::string>> rows;
  rows.reserve(cluster.nodes.size());
  for (const NodeInfo& node : cluster.nodes) rows.push_back(NodeCells(cluster, node));
  std::cout << AlignedRows(rows);
  std::cout << WithCommas(cluster.partitions.size())
            << (cluster.partitions.size() == 1 ? " partition" : " partitions");
  if (without_leader > 0) std::cout << ", " << WithCommas(without_leader) << " without a leader";
  if (short_of_copies > 0) std::cout << ", " << WithCommas(short_of_copies) << " under-replicated";
  std::cout << '\n';
  const NodeNames names = NodeNames::Of(cluster);
  if (PrintsToTerminal() && !flags.all && flags.topic.empty()) {
    SummarizePartitions(cluster.partitions, names);
  } else {
    for (const PartitionStateInfo& partition : cluster.partitions) PrintText(partition, names);
  }
  if (short_of_copies > 0) std::cout << "run `cairn cluster why` to see what is pending\n";
}

absl::Status Status(StandbyReader& reader, const ClusterFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, reader.admin.DescribeCluster(flags.topic));
  CAIRN_ASSIGN_OR_RETURN(const client::Mirrors mirrors, reader.List(flags.topic));
  if (flags.client.output == OutputFormat::kJson) {
    Json json = ToJson(cluster);
    for (const auto& [name, mirror] : mirrors.topics)
      json["mirrors"][name] = MirrorStateJson(mirror);
    std::cout << base::DumpJson(json) << '\n';
  } else {
    PrintText(cluster, StandbyLines(mirrors), flags);
  }
  return absl::OkStatus();
}

// The controller knows the held topics, but not the groups' assignments.
absl::Status AddStalledGroups(Admin& admin, const ClientFlags& flags,
                              std::vector<WaitInfo>& waits) {
  std::set<std::string> held;
  CAIRN_ASSIGN_OR_RETURN(const std::vector<TopicInfo> topics, admin.ListTopics());
  for (const TopicInfo& topic : topics) {
    if (restore::HeldSourceOf(topic.settings.kafka_configs)) held.insert(topic.name);
  }
  if (held.empty()) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags));
  GroupAdmin groups(std::move(client));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<GroupSummary> listed, groups.ListGroups());
  for (const GroupSummary& summary : listed) {
    if (summary.members == 0 || summary.is_queue) continue;
    const absl::StatusOr<GroupInfo> group = groups.DescribeGroup(summary.group);
    if (absl::IsNotFound(group.status())) continue;
    CAIRN_RETURN_IF_ERROR(group.status());
    std::string stall = restore::DescribeStall(*group, held);
    if (!stall.empty()) waits.push_back({"group " + summary.group, std::move(stall)});
  }
  return absl::OkStatus();
}

absl::Status Why(Admin& admin, const ClusterFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<WaitInfo> waits, admin.ExplainCluster());
  const auto is_hold = [](const WaitInfo& wait) {
    return wait.why.starts_with(broker::kRestoreHoldWait);
  };
  if (std::ranges::any_of(waits, is_hold)) {
    if (const absl::Status added = AddStalledGroups(admin, flags.client, waits); !added.ok()) {
      std::cerr << "warning: the groups that wait for a restore are unknown: " << added.message()
                << '\n';
    }
  }

  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(ToJson(waits)) << '\n';
    return absl::OkStatus();
  }
  std::cout << WhyText(waits);
  return absl::OkStatus();
}

absl::Status Transfer(Admin& admin, const ClusterFlags& flags) {
  FoundNode to;
  if (!flags.node.empty()) {
    CAIRN_ASSIGN_OR_RETURN(to, ResolveNode(admin, flags.node));
  }
  CAIRN_ASSIGN_OR_RETURN(const int32_t leader,
                         admin.TransferLeadership(flags.topic, flags.partition, to.id));
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(Json{
                     {"topic", flags.topic}, {"partition", flags.partition}, {"leader", leader}})
              << '\n';
  } else {
    std::cout << flags.topic << "/" << flags.partition << " is led by "
              << NodeNames::Ask(admin, flags.topic).Text(leader) << '\n';
  }
  return absl::OkStatus();
}

// Takes one argument of --config. Throws CLI::ValidationError.
void TakeClusterSetting(std::string_view argument, ClusterSettingsChange& change) {
  const size_t equals = argument.find('=');
  const std::string name(base::Trim(argument.substr(0, equals)));
  if (equals == std::string_view::npos) {
    throw CLI::ValidationError("--config", base::StrCat("'", argument, "' is not NAME=NUMBER"));
  }
  const auto value = base::ParseWholeQuantity(
      argument.substr(equals + 1), base::UnitOfSetting(name).value_or(base::unit::kNumber));
  if (!value.ok()) {
    throw CLI::ValidationError("--config", base::StrCat(name, ": ", value.status().message()));
  }
  if (!change.by_name.emplace(name, *value).second) {
    throw CLI::ValidationError("--config", base::StrCat(name, " is given twice"));
  }
}

absl::Status SetSettings(Admin& admin, const ClusterFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const ClusterSettings settings, admin.AlterCluster(flags.settings));
  Json shown = {{"grace_ms", settings.grace_ms},
                {"copy_rate_mib", settings.copy_rate_mib},
                {"disk_high_percent", settings.disk_high_percent}};
  for (const auto& [name, value] : settings.by_name) {
    // `cairn cluster balance` shows the pause.
    const bool is_omitted =
        name == "balance_paused" || (name.starts_with("requires_") && value == 0);
    if (!is_omitted || flags.settings.by_name.contains(name)) shown[name] = value;
  }
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(shown) << '\n';
    return absl::OkStatus();
  }
  for (const auto& setting : shown.items()) {
    std::cout << Printable(setting.key()) << ' ' << setting.value().get<int64_t>() << '\n';
  }
  return absl::OkStatus();
}

absl::Status Balance(Admin& admin, const ClusterFlags& flags) {
  const bool json = flags.client.output == OutputFormat::kJson;
  if (flags.action.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const BalanceInfo balance, admin.DescribeBalance(/*preview=*/true));
    std::cout << (json ? base::DumpJson(ToJson(balance)) + '\n' : BalanceText(balance));
    return absl::OkStatus();
  }
  const bool pause = flags.action == "pause";
  CAIRN_RETURN_IF_ERROR(admin.AlterCluster({.balance_paused = pause}).status());
  const char* const text = pause
                               ? "balancing is paused; moves under way, drains and repairs continue"
                               : "balancing is on, and no partition is pinned";
  std::cout << (json ? base::DumpJson(Json{{"paused", pause}}) : text) << '\n';
  return absl::OkStatus();
}

absl::Status ShowMoves(Admin& admin, const ClusterFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const BalanceInfo balance, admin.DescribeBalance());
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(
                     Json{{"moves", ToJson(balance.moving)}, {"truncated", balance.truncated}})
              << '\n';
  } else {
    std::cout << MovesText(balance) << (balance.truncated ? "and more\n" : "");
  }
  return absl::OkStatus();
}

absl::Status MoveReplica(Admin& admin, const ClusterFlags& flags) {
  Json json = {{"topic", flags.topic}, {"partition", flags.partition}};
  std::string text = base::StrCat(flags.topic, "/", flags.partition);
  if (flags.cancel) {
    CAIRN_RETURN_IF_ERROR(admin.CancelMove(flags.topic, flags.partition));
    json["cancelled"] = true;
    text += " stays where it is";
  } else if (flags.from.empty()) {
    return absl::InvalidArgumentError("specify --from and --to, or --cancel");
  } else {
    CAIRN_ASSIGN_OR_RETURN(const FoundNode from, ResolveNode(admin, flags.from));
    CAIRN_ASSIGN_OR_RETURN(const FoundNode to, ResolveNode(admin, flags.node));
    CAIRN_RETURN_IF_ERROR(admin.MoveReplica(flags.topic, flags.partition, from.id, to.id));
    json["from"] = from.id;
    json["to"] = to.id;
    text += base::StrCat(" is moving from ", from.text, " to ", to.text,
                         "; run `cairn cluster moves` to follow the progress");
  }
  std::cout << (flags.client.output == OutputFormat::kJson ? base::DumpJson(json) : text) << '\n';
  return absl::OkStatus();
}

absl::Status UnpinPartitions(Admin& admin, const ClusterFlags& flags) {
  CAIRN_RETURN_IF_ERROR(admin.UnpinPartitions(flags.topic, flags.partitions));
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(Json{{"topic", flags.topic}, {"unpinned", flags.partitions}})
              << '\n';
  } else {
    std::cout << "balancing may move " << (flags.partitions.empty() ? "all" : "these")
              << " partitions of " << flags.topic << " again\n";
  }
  return absl::OkStatus();
}

// resume, demote, remove and confirm-clock: makes the change, and prints `text` when it is done.
absl::Status ChangeNode(Admin& admin, const ClusterFlags& flags,
                        absl::Status (Admin::*change)(int32_t), const char* key, const char* text) {
  CAIRN_ASSIGN_OR_RETURN(const FoundNode node, ResolveNode(admin, flags.node));
  CAIRN_RETURN_IF_ERROR((admin.*change)(node.id));
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(Json{{key, node.id}}) << '\n';
  } else {
    std::cout << node.text << " " << text << '\n';
  }
  return absl::OkStatus();
}

void AddNodeCommand(CLI::App& parent, Chosen& chosen, const char* name, const char* what,
                    absl::Status (Admin::*change)(int32_t), const char* key, const char* text) {
  auto [command, flags] = AddAdminSubcommand<ClusterFlags>(
      parent, chosen, name, what, [=](Admin& admin, const ClusterFlags& given) {
        return ChangeNode(admin, given, change, key, text);
      });
  command->add_option("NODE", flags->node, "Node ID or name")->required();
}

void AddBalanceCommands(CLI::App& cluster, Chosen& chosen) {
  auto [balance, balance_flags] = AddAdminSubcommand<ClusterFlags>(
      cluster, chosen, "balance",
      "Show the load of each node and the moves that would even it out, or pause or resume "
      "automatic balancing",
      Balance);
  balance
      ->add_option("ACTION", balance_flags->action,
                   "pause, or resume, which also unpins all partitions")
      ->check(CLI::IsMember({"pause", "resume"}).description(""));
  AddAdminSubcommand<ClusterFlags>(
      cluster, chosen, "moves", "Show the replicas that are moving, and their progress", ShowMoves);
  auto [move, flags] =
      AddAdminSubcommand<ClusterFlags>(cluster, chosen, "move",
                                       "Move one replica of a partition to another node, or cancel "
                                       "its move. This pins the partition",
                                       MoveReplica);
  move->add_option("TOPIC", flags->topic, "Topic name")->required();
  AddNumber(*move, "PARTITION", flags->partition, "Partition number")
      ->required()
      ->check(CLI::NonNegativeNumber);
  CLI::Option* const from =
      move->add_option("--from", flags->from, "ID or name of the node that has the replica")
          ->type_name("NODE");
  CLI::Option* const to =
      move->add_option("--to", flags->node, "ID or name of the node that gets it")
          ->type_name("NODE");
  from->needs(to);
  to->needs(from);
  move->add_flag("--cancel", flags->cancel, "Cancel the move under way")->excludes(from, to);
  auto [unpin, unpin_flags] = AddAdminSubcommand<ClusterFlags>(
      cluster, chosen, "unpin",
      "Let balancing even out partitions again, which a move or a transfer has pinned",
      UnpinPartitions);
  unpin->add_option("TOPIC", unpin_flags->topic, "Topic name")->required();
  AddNumber(*unpin, "PARTITION", unpin_flags->partitions, "Partition numbers (default: all)")
      ->check(CLI::NonNegativeNumber);
  AddNodeCommand(cluster, chosen, "demote",
                 "Move all leaderships away from a node until it is resumed; it keeps its replicas",
                 &Admin::DemoteNode, "demoted", "hands over its leaderships");
}

}  // namespace

void AddClusterCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* cluster = app.add_subcommand("cluster", "Show and manage the nodes of a cluster");
  cluster->require_subcommand(1);
  AddClusterInitCommand(*cluster, chosen);
  AddClusterUpdateCommand(*cluster, chosen);
  AddClusterHealthCommand(*cluster, chosen);

  auto [status, status_flags] = AddAdminSubcommand<ClusterFlags, StandbyReader>(
      *cluster, chosen, "status", "Show the nodes, and the leader and replicas of each partition",
      Status);
  status->add_flag("--all", status_flags->all,
                   "List every partition; a terminal otherwise gets a summary");
  status->add_option("--topic", status_flags->topic, "Show only the partitions of this topic")
      ->type_name("NAME");

  AddAdminSubcommand<ClusterFlags>(*cluster, chosen, "why",
                                   "Show pending cluster operations and what is blocking them. For "
                                   "an exit status, use `cairn cluster health`",
                                   Why);

  AddMayStopCommand(*cluster, chosen);

  auto [transfer, transfer_flags] = AddAdminSubcommand<ClusterFlags>(
      *cluster, chosen, "transfer",
      "Transfer the leadership of a partition to another node. This pins the partition", Transfer);
  transfer->add_option("TOPIC", transfer_flags->topic, "Topic name")->required();
  AddNumber(*transfer, "PARTITION", transfer_flags->partition, "Partition number")
      ->required()
      ->check(CLI::NonNegativeNumber);
  transfer
      ->add_option("--to", transfer_flags->node,
                   "ID or name of the new leader (default: any eligible replica)")
      ->type_name("NODE");

  AddDrainCommand(*cluster, chosen);
  AddNodeCommand(*cluster, chosen, "resume", "Cancel a drain in progress, or end a demotion",
                 &Admin::ResumeNode, "resumed", "accepts replicas again");
  AddNodeCommand(*cluster, chosen, "remove", "Permanently remove a node that holds no replicas",
                 &Admin::RemoveNode, "removed", "was removed");
  AddNodeCommand(
      *cluster, chosen, "confirm-clock",
      "Confirm that a node's clock is correct, so that the node resumes time-based retention",
      &Admin::ConfirmClock, "confirmed", "has resumed time-based retention");

  auto [set, set_flags] = AddAdminSubcommand<ClusterFlags>(
      *cluster, chosen, "set", "Change cluster-wide settings without a restart, and show them",
      SetSettings);
  AddNumber(*set, "--grace-ms", set_flags->settings.grace_ms, base::unit::kMilliseconds,
            "How long a node may be unreachable before its replicas are rebuilt on other nodes "
            "(initially 5m)");
  AddNumber(*set, "--copy-rate-mib", set_flags->settings.copy_rate_mib, base::unit::kMibPerSecond,
            "MiB per second that each node may spend on filling new replicas (initially 100)")
      ->type_name("N");
  AddNumber(*set, "--disk-high-percent", set_flags->settings.disk_high_percent,
            "Disk usage above which replicas move to other nodes (initially 85)")
      ->type_name("N");
  std::vector<std::string> protections;
  for (const cluster::Protection& one : cluster::Protections()) protections.emplace_back(one.name);
  set->add_option_function<std::vector<std::string>>(
         "--lower-security",
         [change = &set_flags->settings](const std::vector<std::string>& names) {
           for (const std::string& name : names) change->by_name["requires_" + name] = 0;
         },
         "Allow nodes to start without these protections; comma-separated")
      ->type_name("NAME")
      ->delimiter(',')
      ->check(CLI::IsMember(protections));
  set->add_option_function<std::vector<std::string>>(
         "-c,--config",
         [change = &set_flags->settings](const std::vector<std::string>& arguments) {
           for (const std::string& argument : arguments) TakeClusterSetting(argument, *change);
         },
         "Set a cluster setting by name, such as grace_ms=120000; may be repeated")
      ->type_name("NAME=NUMBER")
      ->allow_extra_args(false);
  AddBalanceCommands(*cluster, chosen);
  AddAcceptLossCommand(*cluster, chosen);
  AddRecoverCommand(*cluster, chosen);
  AddGossipCommands(*cluster, chosen);
}

}  // namespace cairn::apps
