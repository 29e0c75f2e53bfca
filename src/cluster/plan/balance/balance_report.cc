#include "cluster/plan/balance/balance_report.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/balance/leader_balance.h"
#include "cluster/plan/balance/node_fitness.h"
#include "cluster/plan/commands/balance_commands.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/placement.h"

namespace cairn::cluster {
namespace {

// A disk above its mark is not named while no other has room and the node's replicas take less than
// one in so many of its used bytes, as on a developer's machine.
constexpr uint64_t kNegligibleShare = 10;

int32_t PercentOf(uint64_t used_bytes, const DiskUse& disk) {
  if (disk.size_bytes == 0) return -1;
  const double share = static_cast<double>(used_bytes) / static_cast<double>(disk.size_bytes);
  return static_cast<int32_t>(std::min(share, 1.0) * 100);
}

// Nullopt when the group has the members that it should have.
std::optional<BalanceReport::Move> MoveUnderWay(const Observed& observed, int64_t now_ms,
                                                GroupId group, const PartitionInfo& partition) {
  const auto reported = observed.groups.find(group);
  if (reported == observed.groups.end()) return std::nullopt;
  const GroupView& view = reported->second;
  if (view.configuration.empty() || IsSettled(view.configuration, TargetOf(partition))) {
    return std::nullopt;
  }

  BalanceReport::Move move{.group = group, .leader = view.leader};
  for (const consensus::Member& member : view.configuration.members()) {
    if (member.role != consensus::MemberRole::kVoter) continue;
    move.voters.push_back(member.node);
    if (!Contains(partition.replicas, member.node)) move.from.push_back(member.node);
  }

  const auto noted = observed.moves.find(group);
  const MoveNote note = noted == observed.moves.end() ? MoveNote() : noted->second;
  move.reason = static_cast<uint8_t>(note.reason);
  const uint64_t bytes = LogBytesOf(observed, group).value_or(0);
  for (const NodeId node : partition.replicas) {
    if (view.configuration.IsVoter(node) && node != note.to) continue;
    move.to.push_back(node);
    move.bytes += bytes;
    if (view.configuration.IsVoter(node)) continue;
    const auto member = view.members.find(node);
    const MemberView seen = member == view.members.end() ? MemberView() : member->second;
    move.bytes_left += std::min(bytes, seen.lag_bytes.value_or(bytes));
    move.from_archive = move.from_archive || seen.loads_from_archive;
  }

  std::vector<NodeId> ends = move.to;
  if (!Contains(ends, move.leader)) ends.push_back(move.leader);
  std::erase_if(ends, [&](NodeId node) { return !observed.Of(node).limits_bulk_work; });
  if (move.bytes_left > 0 && !ends.empty()) move.limited_by = std::move(ends);

  if (noted != observed.moves.end() && now_ms > note.began_ms) {
    move.bytes_per_second =
        (move.bytes - move.bytes_left) * 1000 / static_cast<uint64_t>(now_ms - note.began_ms);
  }
  return move;
}

void AddMovesUnderWay(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                      BalanceReport& report) {
  size_t elements = 0;  // a reader of peers' calls limits their number
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      auto move = MoveUnderWay(observed, now_ms, topic.group(i), topic.partitions[i]);
      if (!move) continue;
      elements += 1 + move->from.size() + move->to.size() + move->voters.size();
      if (move->limited_by) elements += move->limited_by->size();
      report.truncated = elements > kMaxReportedMoves * kMaxReplicationFactor;
      if (report.truncated) return;
      report.moving.push_back(*std::move(move));
    }
  }
}

// Copies that reach the configured rate wait for that, even if their bursts meet a bulk budget.
void ExcuseCopiesAtTheirRate(const Metadata& metadata, std::vector<BalanceReport::Move>& moves) {
  std::map<NodeId, uint64_t> rates;
  for (const BalanceReport::Move& move : moves) rates[move.leader] += move.bytes_per_second;
  for (BalanceReport::Move& move : moves) {
    if (rates[move.leader] >= CopyRateOf(metadata, move.leader) / 4 * 3) move.limited_by.reset();
  }
}

// Plans the moves to come, and applies them to `partitions`.
void AddPreview(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                std::vector<LedPartition>& partitions, BalanceReport& report) {
  const std::vector<ReplicaMove> moves = Balance(
      metadata, observed, now_ms,
      {.marks = MarksOf(metadata.settings), .max_moves = kMaxPreviewMoves, .preview = true});
  report.truncated = report.truncated || moves.size() >= kMaxPreviewMoves;

  for (const ReplicaMove& move : moves) {
    auto& replicas =
        std::ranges::lower_bound(partitions, move.group, {}, &LedPartition::group)->replicas;
    std::replace(replicas.begin(), replicas.end(), move.from, move.to);
    report.planned.push_back({.group = move.group,
                              .from = {move.from},
                              .to = {move.to},
                              .reason = static_cast<uint8_t>(move.reason),
                              .bytes = LogBytesOf(observed, move.group).value_or(0)});
  }

  std::set<NodeId> active;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.state == NodeState::kActive && observed.Hears(id)) active.insert(id);
  }
  BalanceLeaders(partitions, FitToLead(metadata, observed, std::move(active)), kMaxPreviewMoves);
}

void AddLoads(const Metadata& metadata, const Observed& observed,
              const std::vector<LedPartition>& partitions, BalanceReport& report) {
  std::map<NodeId, BalanceReport::Node> nodes;
  const auto count = [](BalanceReport::Load& load, uint64_t bytes, bool leads) {
    ++load.replicas;
    load.bytes += bytes;
    if (leads) ++load.leaders;
  };

  for (const LedPartition& partition : partitions) {
    const uint64_t bytes = LogBytesOf(observed, partition.group).value_or(0);
    for (const NodeId node : partition.replicas) {
      count(nodes[node].after, bytes, node == partition.replicas.front());
    }
    const auto view = observed.groups.find(partition.group);
    if (view == observed.groups.end()) continue;
    for (const consensus::Member& member : view->second.configuration.members()) {
      if (member.role != consensus::MemberRole::kVoter) continue;
      count(nodes[member.node].now, bytes, member.node == view->second.leader);
    }
  }

  for (const auto& [id, info] : metadata.nodes) {
    if (!info.is_member()) continue;
    BalanceReport::Node& node = nodes[id];
    node.id = id;
    node.not_leading = WhyNotToLead(info, observed);
    if (const std::optional<DiskUse>& disk = observed.Of(id).disk) {
      node.now.disk_percent = PercentOf(disk->used_bytes, *disk);
      node.after.disk_percent = PercentOf(disk->other_bytes() + node.after.bytes, *disk);
    }
    report.nodes.push_back(std::move(node));
  }
}

// Rebuilds each node's replicas on paper, the largest first, by the rules of a repair.
std::vector<BalanceReport::Exposure> Exposures(const Metadata& metadata, const Observed& observed,
                                               int64_t now_ms) {
  struct Replica {
    uint64_t bytes;
    const PartitionInfo* partition;
  };
  std::map<NodeId, std::vector<Replica>> held;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.state == NodeState::kActive) held[id];
  }

  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const Replica replica{LogBytesOf(observed, topic.group(i)).value_or(0), &topic.partitions[i]};
      // A sole replica has nothing to be rebuilt from.
      if (replica.partition->replicas.size() == 1) continue;
      for (const NodeId node : replica.partition->replicas) {
        if (held.contains(node)) held[node].push_back(replica);
      }
    }
  }

  const DiskSpace before(metadata, observed, now_ms, MarksOf(metadata.settings));
  std::vector<BalanceReport::Exposure> exposures;
  for (auto& [lost, replicas] : held) {
    BalanceReport::Exposure& exposure =
        exposures.emplace_back(BalanceReport::Exposure{.node = lost});
    DiskSpace space = before;
    std::ranges::stable_sort(replicas, std::greater(), &Replica::bytes);

    for (const Replica& replica : replicas) {
      bool has_node = false;
      const auto taker = std::ranges::find_if(held, [&](const auto& other) {
        if (Contains(replica.partition->replicas, other.first)) return false;
        has_node = true;
        return space.Takes(other.first, replica.bytes, MoveReason::kRepair);
      });
      if (taker != held.end()) {
        space.Add(taker->first, replica.bytes);
      } else if (has_node) {
        ++exposure.without_space;
        exposure.missing_bytes += replica.bytes;
      } else {
        ++exposure.without_node;
      }
    }
  }
  return exposures;
}

void AddDiskWaits(const Metadata& metadata, const Observed& observed, std::vector<Wait>& waits) {
  const DiskMarks marks = MarksOf(metadata.settings);
  const bool some_have_room = std::ranges::any_of(observed.nodes, [&](const auto& node) {
    const std::optional<DiskUse>& disk = node.second.disk;
    return node.second.reachable && disk && !IsAbove(disk->used_bytes, *disk, marks.urgent);
  });

  for (const auto& [id, seen] : observed.nodes) {
    if (!seen.reachable) continue;
    if (seen.syncs_slowly) {
      waits.push_back(
          {metadata.NodeText(id),
           base::StrCat("its disk is slow: a small write takes ", seen.sync_ms.value_or(0),
                        " ms; other replicas take over its leaderships")});
    }

    // A full disk has a line of its own.
    const bool is_above_mark = seen.disk && IsAbove(seen.disk->used_bytes, *seen.disk, marks.high);
    if (!is_above_mark || seen.disk_trouble) continue;
    if (!some_have_room && seen.disk->replica_bytes < seen.disk->used_bytes / kNegligibleShare) {
      continue;
    }
    waits.push_back(
        {metadata.NodeText(id),
         base::StrCat(PercentOf(seen.disk->used_bytes, *seen.disk), " % of its disk are used; ",
                      some_have_room ? "`cairn cluster balance` shows the replicas that can move"
                                     : "no other node has room: add a node or free space")});
  }
}

// Whether one rack has so many replicas that the rest are no majority, although another placement
// on `rack_sizes` would survive the loss of any rack.
bool IsNeedlesslyExposed(const std::vector<NodeId>& replicas,
                         const std::map<NodeId, std::string>& racks,
                         const std::map<std::string, size_t>& rack_sizes) {
  const size_t may_lose = (replicas.size() - 1) / 2;
  const bool exposed = std::ranges::any_of(replicas, [&](NodeId one) {
    const auto same_rack = [&](NodeId other) { return racks.at(other) == racks.at(one); };
    return static_cast<size_t>(std::ranges::count_if(replicas, same_rack)) > may_lose;
  });
  if (!exposed) return false;
  size_t safe_places = 0;
  for (const auto& [rack, size] : rack_sizes) safe_places += std::min(size, may_lose);
  return safe_places >= replicas.size();
}

void AddRackWait(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                 std::vector<Wait>& waits) {
  std::map<NodeId, std::string> racks;
  std::map<std::string, size_t> rack_sizes;
  for (const auto& [id, node] : metadata.nodes) {
    racks[id] = RackOf(node);
    if (node.state == NodeState::kActive) ++rack_sizes[racks[id]];
  }

  std::vector<GroupId> exposed;
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (IsNeedlesslyExposed(topic.partitions[i].replicas, racks, rack_sizes)) {
        exposed.push_back(topic.group(i));
      }
    }
  }
  if (exposed.empty()) return;

  std::string about = metadata.GroupText(exposed.front());
  if (exposed.size() > 1) about += base::StrCat(" and ", Plural(exposed.size() - 1, "other"));
  const std::string why = WhyBalanceWaits(metadata, observed, now_ms);
  waits.push_back(
      {std::move(about),
       base::StrCat(
           "would lose its quorum with one rack; ",
           why.empty() ? "a replica moves when a stable node of another rack has room" : why)});
}

}  // namespace

BalanceReport ReportBalance(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                            const BalanceRequest& request) {
  BalanceReport report;
  report.waits_for = WhyBalanceWaits(metadata, observed, now_ms);
  report.hold_left_ms = HoldLeftMs(metadata, observed.wall_ms);
  AddMovesUnderWay(metadata, observed, now_ms, report);
  ExcuseCopiesAtTheirRate(metadata, report.moving);
  std::vector<LedPartition> partitions = LedPartitionsOf(metadata);
  if (request.preview) AddPreview(metadata, observed, now_ms, partitions, report);
  AddLoads(metadata, observed, partitions, report);
  BalanceReport::Outlook outlook;
  for (const auto& [id, node] : metadata.nodes) {
    const bool takes_part = node.state == NodeState::kActive && report.waits_for.empty();
    if (takes_part && !IsStable(id, observed, now_ms)) outlook.unstable.push_back(id);
  }
  if (request.preview) outlook.exposures = Exposures(metadata, observed, now_ms);
  report.outlook = std::move(outlook);
  return report;
}

std::vector<NodeId> ReplicasToCancel(const BalanceReport::Move& move, size_t factor) {
  std::vector<NodeId> replicas = move.voters;
  const auto rank = [&](NodeId node) {
    return std::tuple(Contains(move.to, node), node != move.leader, !Contains(move.from, node));
  };
  std::ranges::stable_sort(replicas, {}, rank);
  if (replicas.size() > factor) replicas.resize(factor);
  return replicas;
}

bool FollowsLowerFactor(const Metadata& metadata, const BalanceReport::Move& move) {
  const PartitionInfo* const partition = metadata.FindPartition(move.group);
  return partition != nullptr && !partition->replacement.is_known && move.to.empty() &&
         move.voters.size() > partition->replicas.size();
}

std::vector<Wait> BalanceWaits(const Metadata& metadata, const Observed& observed, int64_t now_ms) {
  std::vector<Wait> waits;
  BalanceReport report;
  AddMovesUnderWay(metadata, observed, now_ms, report);
  if (!report.moving.empty()) {
    uint64_t bytes_left = 0;
    for (const BalanceReport::Move& move : report.moving) bytes_left += move.bytes_left;
    waits.push_back({"cluster", base::StrCat("is moving the replicas of ",
                                             Plural(report.moving.size(), "partition"), ", with ",
                                             WithCommas(bytes_left >> 20),
                                             " MiB left to copy; see `cairn cluster moves`")});
  }
  AddDiskWaits(metadata, observed, waits);
  AddRackWait(metadata, observed, now_ms, waits);
  return waits;
}

}  // namespace cairn::cluster
