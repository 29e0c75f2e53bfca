#include "apps/admin/balance_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_join.h"
#include "apps/admin/node_names.h"
#include "apps/report.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

std::string BytesCell(uint64_t bytes) { return HumanBytes(static_cast<double>(bytes)); }

std::string NodesCell(const NodeNames& names, const std::vector<int32_t>& nodes) {
  return nodes.empty() ? "-" : names.Short(nodes, ",");
}

std::string DiskCell(const NodeLoadInfo& load) {
  return load.disk_percent ? base::StrCat(*load.disk_percent, " %") : "?";
}

std::string ChangeCell(const std::string& now, const std::string& after) {
  return now == after ? now : base::StrCat(now, " -> ", after);
}

std::vector<std::string> MoveCells(const NodeNames& names, const MoveInfo& move) {
  return {base::StrCat(move.topic, "/", move.partition), NodesCell(names, move.from),
          NodesCell(names, move.to), move.reason};
}

std::string BalanceState(const BalanceInfo& balance) {
  std::string text;
  if (balance.paused) {
    text = "balancing is paused; `cairn cluster balance resume` resumes it\n";
  } else if (!balance.waits_for.empty()) {
    text = balance.waits_for + "\n";
  }
  if (balance.hold_left_ms > 0) {
    text += base::StrCat("an operator's move or transfer keeps the load from being evened out for ",
                         (balance.hold_left_ms + 59'999) / 60'000,
                         " min; `cairn cluster balance resume` ends that\n");
  }
  return text;
}

std::string NodeNotes(const NodeBalanceInfo& node) {
  if (!node.unstable) return node.not_leading;
  return base::StrCat(node.not_leading, node.not_leading.empty() ? "" : ", ",
                      "left out until it has answered for 30 s");
}

// Empty if the server does not say.
std::string RoomText(const BalanceInfo& balance) {
  const NodeNames names = NodeNames::Of(balance);
  std::string text;
  bool is_known = false;
  std::vector<int32_t> without_node;
  for (const NodeBalanceInfo& node : balance.nodes) {
    if (!node.if_lost) continue;
    is_known = true;
    if (node.if_lost->without_node > 0) without_node.push_back(node.id);
    if (node.if_lost->without_space == 0) continue;
    text += base::StrCat("no room to lose ", names.Text(node.id), ": the other disks cannot take ",
                         node.if_lost->without_space, " of its replicas (",
                         BytesCell(node.if_lost->missing_bytes), ")\n");
  }
  if (!without_node.empty()) {
    text += base::StrCat("no spare node: if ", names.Short(without_node, " or "),
                         " is lost, some partitions lack a replica until it is replaced\n");
  }
  return is_known && text.empty() ? "there is room to rebuild the replicas of any one node\n"
                                  : text;
}

std::string PinsText(const BalanceInfo& balance) {
  if (balance.pinned.empty()) return "";
  std::vector<std::vector<std::string>> rows = {{"TOPIC", "PARTITIONS"}};
  for (const auto& [topic, partitions] : balance.pinned) {
    rows.push_back({topic, absl::StrJoin(partitions, ",")});
  }
  return "pinned until `cairn cluster unpin`:\n" + AlignedRows(rows);
}

nlohmann::ordered_json LoadJson(const NodeLoadInfo& load) {
  nlohmann::ordered_json json = {
      {"replicas", load.replicas}, {"leaders", load.leaders}, {"bytes", load.bytes}};
  if (load.disk_percent) json["disk_percent"] = *load.disk_percent;
  return json;
}

std::string BudgetText(const NodeNames& names, const std::vector<MoveInfo>& moves) {
  std::set<int32_t> nodes;
  for (const MoveInfo& move : moves) nodes.insert(move.limited_by.begin(), move.limited_by.end());

  std::string text;
  for (const int32_t node : nodes) {
    text += "the disk of " + names.Short(node) +
            " limits the rate: copies get only the bandwidth that producers leave\n";
  }
  return text;
}

}  // namespace

std::string AlignedRows(const std::vector<std::vector<std::string>>& rows) {
  std::vector<size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      line += "  " + row[i] + std::string(widths[i] - row[i].size(), ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + '\n';
  }
  return text;
}

std::string BalanceText(const BalanceInfo& balance) {
  std::vector<std::vector<std::string>> rows = {
      {"NODE", "NAME", "RACK", "REPLICAS", "LEADERS", "BYTES", "DISK"}};
  for (const NodeBalanceInfo& node : balance.nodes) {
    rows.push_back({base::StrCat(node.id), node.name, node.rack.empty() ? "-" : node.rack,
                    ChangeCell(base::StrCat(node.now.replicas), base::StrCat(node.after.replicas)),
                    ChangeCell(base::StrCat(node.now.leaders), base::StrCat(node.after.leaders)),
                    ChangeCell(BytesCell(node.now.bytes), BytesCell(node.after.bytes)),
                    ChangeCell(DiskCell(node.now), DiskCell(node.after)), NodeNotes(node)});
  }
  std::string text =
      BalanceState(balance) + AlignedRows(rows) + RoomText(balance) + PinsText(balance);
  if (!balance.moving.empty()) text += "moves under way:\n" + MovesText(balance);
  if (balance.planned.empty()) return text + "no moves are planned\n";
  const NodeNames names = NodeNames::Of(balance);
  rows = {{"PARTITION", "FROM", "TO", "REASON", "BYTES"}};
  for (const MoveInfo& move : balance.planned) {
    rows.emplace_back(MoveCells(names, move)).push_back(BytesCell(move.bytes));
  }
  return text + "planned moves:\n" + AlignedRows(rows) + (balance.truncated ? "and more\n" : "");
}

std::string MovesText(const BalanceInfo& balance) {
  if (balance.moving.empty()) return "no replicas are moving\n";
  const NodeNames names = NodeNames::Of(balance);
  std::vector<std::vector<std::string>> rows = {
      {"PARTITION", "FROM", "TO", "REASON", "SOURCE", "DONE", "LEFT", "RATE"}};
  for (const MoveInfo& move : balance.moving) {
    std::vector<std::string>& row = rows.emplace_back(MoveCells(names, move));
    row.insert(row.end(),
               {move.from_archive ? "archive" : names.Short(move.leader),
                BytesCell(move.bytes - move.bytes_left), BytesCell(move.bytes_left),
                move.bytes_per_second == 0 ? "-" : BytesCell(move.bytes_per_second) + "/s"});
  }
  return AlignedRows(rows) + BudgetText(names, balance.moving);
}

nlohmann::ordered_json ToJson(const std::vector<MoveInfo>& moves) {
  auto json = nlohmann::ordered_json::array();
  for (const MoveInfo& move : moves) {
    nlohmann::ordered_json row = {{"topic", move.topic},   {"partition", move.partition},
                                  {"from", move.from},     {"to", move.to},
                                  {"reason", move.reason}, {"bytes", move.bytes}};
    if (move.leader != 0) {
      row["bytes_left"] = move.bytes_left;
      row["bytes_per_second"] = move.bytes_per_second;
      row["leader"] = move.leader;
      row["from_archive"] = move.from_archive;
      row["limited_by"] = move.limited_by;
    }
    json.push_back(std::move(row));
  }
  return json;
}

nlohmann::ordered_json ToJson(const BalanceInfo& balance) {
  auto nodes = nlohmann::ordered_json::array();
  for (const NodeBalanceInfo& node : balance.nodes) {
    nodes.push_back({{"id", node.id},
                     {"name", node.name},
                     {"rack", node.rack},
                     {"not_leading", node.not_leading},
                     {"now", LoadJson(node.now)},
                     {"after", LoadJson(node.after)},
                     {"unstable", node.unstable}});
    if (!node.if_lost) continue;
    nodes.back()["if_lost"] = {{"without_node", node.if_lost->without_node},
                               {"without_space", node.if_lost->without_space},
                               {"missing_bytes", node.if_lost->missing_bytes}};
  }
  return {{"paused", balance.paused},
          {"waits_for", balance.waits_for},
          {"hold_left_ms", balance.hold_left_ms},
          {"nodes", std::move(nodes)},
          {"moving", ToJson(balance.moving)},
          {"planned", ToJson(balance.planned)},
          {"truncated", balance.truncated},
          {"pinned", balance.pinned}};
}

}  // namespace cairn::apps
