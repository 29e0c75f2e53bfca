#include "console/status_json.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cairn/v1/admin.pb.h"
#include "rpc/cluster_codec.h"

namespace cairn::console {
namespace {

using Json = nlohmann::json;

// 0 stands for no node.
Json NodeOrNull(int32_t node) { return node == 0 ? Json() : Json(node); }

std::string_view NameOf(v1::NodeState state) {
  switch (state) {
    case v1::NODE_STATE_ACTIVE:
      return "active";
    case v1::NODE_STATE_DRAINING:
      return "draining";
    case v1::NODE_STATE_DEAD:
      return "dead";
    default:
      return "unknown";
  }
}

Json MembersOf(const google::protobuf::RepeatedPtrField<v1::PartitionMember>& members) {
  Json rows = Json::array();
  for (const v1::PartitionMember& member : members) {
    rows.push_back({{"node", member.node()},
                    {"voter", member.role() == v1::MEMBER_ROLE_VOTER},
                    {"reachable", member.reachable()},
                    {"damaged", member.damaged()},
                    {"lag_entries", member.has_lag_entries() ? Json(member.lag_entries()) : Json()},
                    {"lag_bytes", member.has_lag_bytes() ? Json(member.lag_bytes()) : Json()},
                    {"in_sync", member.in_sync()}});
  }
  return rows;
}

class StatusWriter {
 public:
  explicit StatusWriter(const StatusSources& sources)
      : sources_(sources), view_(sources.node.metadata()) {
    rpc::WriteCluster(view_->metadata,
                      sources.report.ok() ? *sources.report : cluster::ClusterReport(),
                      sources.gossip, sources.topic, cluster_);
    if (sources.report.ok()) {
      rpc::WriteNodeDetails(view_->metadata, *sources.report, sources.now_ms, cluster_);
    }
  }

  Json Write() {
    Json json = {{"time_ms", sources_.now_ms},
                 {"cluster_id", cluster_.cluster_id()},
                 {"node", Self()},
                 {"controller", NodeOrNull(cluster_.controller())},
                 {"controller_members", MembersOf(cluster_.controller_members())},
                 {"nodes", Nodes()}};
    AddTopics(json);
    if (!sources_.report.ok()) json["controller_error"] = Text(sources_.report.status());
    if (!sources_.topic.empty()) return json;
    if (!sources_.with_checks) {
      // The caller may see some topics, but nothing about the cluster.
      for (const char* name : {"controller", "controller_members", "nodes"}) json.erase(name);
      json["totals"] = {{"topics_found", json["totals"]["topics_found"]}};
      return json;
    }
    json["waits"] = Waits();
    json["members"] = Members();
    return json;
  }

 private:
  static std::string Text(const absl::Status& status) {
    return std::string(base::StdView(status.message()));
  }

  Json Self() const {
    Json checks = Json::array();
    for (const http::HealthCheck& check : sources_.checks) {
      if (!sources_.with_checks) break;
      Json row = {{"name", check.name}, {"ok", check.status.ok()}, {"tolerated", check.tolerated}};
      if (!check.status.ok()) row["why"] = Text(check.status);
      checks.push_back(std::move(row));
    }
    return {{"id", NodeOrNull(sources_.node.id().value())},
            {"name", sources_.node_name},
            {"ready", http::Readiness(sources_.checks).ok()},
            {"checks", std::move(checks)}};
  }

  // Only the controller knows whether a node answers.
  Json Nodes() const {
    Json rows = Json::array();
    for (const v1::Node& node : cluster_.nodes()) {
      rows.push_back({{"id", node.id()},
                      {"name", node.name()},
                      {"address", node.address()},
                      {"rack", node.rack()},
                      {"version", node.version()},
                      {"state", NameOf(node.state())},
                      {"drained", node.drained()},
                      {"reachable", sources_.report.ok() ? Json(node.reachable()) : Json()},
                      {"gossip", node.gossip()}});
    }
    return rows;
  }

  Json Waits() const {
    Json rows = Json::array();
    if (!sources_.report.ok()) return rows;
    for (const cluster::Wait& wait : sources_.report->waits) {
      rows.push_back({{"about", wait.about}, {"why", wait.why}});
    }
    return rows;
  }

  Json Members() const {
    Json rows = Json::array();
    if (!sources_.members.ok()) return rows;
    for (const cluster::GossipMember& member : *sources_.members) {
      rows.push_back({{"name", member.name},
                      {"address", member.address},
                      {"status", gossip::ToString(member.status)},
                      {"kind", cluster::ToString(member.kind)}});
    }
    return rows;
  }

  // A topic's rows in cluster_, which come topic by topic, sorted by name.
  struct Rows {
    const cluster::Topic* topic;
    int begin;
    int end;
    size_t leaderless = 0;
    size_t under_replicated = 0;
    uint64_t lag_entries = 0;  // of the slowest replica

    size_t count() const { return static_cast<size_t>(end - begin); }
  };

  static bool IsInternal(const cluster::Topic& topic) {
    broker::TopicInfo info;
    info.name = topic.name;
    info.partition_count = static_cast<int32_t>(topic.partitions.size());
    return broker::IsInternal(info);
  }

  std::pair<uint64_t, uint64_t> RankOf(const Rows& rows) const {
    switch (sources_.page.order) {
      case TopicOrder::kPartitions:
        return {rows.count(), 0};
      case TopicOrder::kReplicas:
        return {view_->metadata.ReplicationFactor(*rows.topic), 0};
      case TopicOrder::kLag:
        return {rows.lag_entries, 0};
      case TopicOrder::kState:
        return {rows.leaderless, rows.under_replicated};
      case TopicOrder::kName:
        break;
    }
    return {rows.begin, 0};
  }

  // Adds the totals over all partitions, and the requested topics.
  void AddTopics(Json& json) const {
    const TopicPage& page = sources_.page;
    const std::string find = absl::AsciiStrToLower(page.find);
    std::map<int32_t, size_t> leads;
    std::map<int32_t, size_t> holds;
    Rows all{.topic = nullptr, .begin = 0, .end = cluster_.partitions_size()};
    std::vector<Rows> found;
    size_t topics = 0;
    size_t internal_topics = 0;
    size_t internal_partitions = 0;
    for (int i = 0; i < cluster_.partitions_size(); ++topics) {
      const std::string& name = cluster_.partitions(i).topic();
      Rows rows{.topic = view_->metadata.FindTopic(name), .begin = i, .end = i};
      for (; i < cluster_.partitions_size() && cluster_.partitions(i).topic() == name; ++i) {
        const v1::PartitionState& state = cluster_.partitions(i);
        const int32_t leader = LeaderOf(*rows.topic, state);
        if (leader == 0) ++rows.leaderless;
        if (leader != 0) ++leads[leader];
        for (const int32_t node : state.replicas()) ++holds[node];
        if (sources_.report.ok() && state.under_replicated()) ++rows.under_replicated;
        for (const v1::PartitionMember& member : state.members()) {
          rows.lag_entries = std::max(rows.lag_entries, member.lag_entries());
          const bool is_moving_away = !std::ranges::contains(state.replicas(), member.node());
          if (is_moving_away) ++holds[member.node()];
        }
      }
      rows.end = i;
      all.leaderless += rows.leaderless;
      all.under_replicated += rows.under_replicated;
      const bool is_internal = IsInternal(*rows.topic);
      if (is_internal) {
        ++internal_topics;
        internal_partitions += rows.count();
      }

      if (page.unwell && rows.leaderless + rows.under_replicated == 0) continue;
      if (!page.internal && is_internal) continue;
      if (!absl::StrContains(absl::AsciiStrToLower(name), find)) continue;
      if (!page.only.empty() && !page.only.contains(name)) continue;
      if (!page.may_see || page.may_see(name)) found.push_back(rows);
    }
    std::stable_sort(found.begin(), found.end(), [&](const Rows& a, const Rows& b) {
      return page.descending ? RankOf(b) < RankOf(a) : RankOf(a) < RankOf(b);
    });
    AddPage(found, json);
    if (!sources_.topic.empty()) return;
    for (Json& node : json["nodes"]) {
      node["leads"] = leads[node["id"]];
      node["holds"] = holds[node["id"]];
    }
    // The rows may lack the leaders of a very large cluster, or a leader's first report.
    if (sources_.report.ok() && sources_.report->totals) {
      all.leaderless = static_cast<size_t>(sources_.report->totals->offline);
      all.under_replicated = static_cast<size_t>(sources_.report->totals->under_replicated);
    }
    json["totals"] = {{"topics", topics},
                      {"topics_found", found.size()},
                      {"partitions", all.count()},
                      {"internal_topics", internal_topics},
                      {"internal_partitions", internal_partitions},
                      {"leaderless", all.leaderless},
                      {"under_replicated", UnderReplicated(all)}};
  }

  void AddPage(const std::vector<Rows>& found, Json& json) const {
    const size_t begin = std::min(sources_.page.skip, found.size());
    const size_t end = std::min(begin + sources_.page.limit, found.size());
    Json topics = Json::array();
    size_t partitions_left_out = 0;
    size_t partitions_shown = 0;
    for (size_t i = begin; i < end; ++i) {
      const Rows& rows = found[i];
      const bool detailed =
          !sources_.topic.empty() || partitions_shown + rows.count() <= kMaxPartitionsShown;
      (detailed ? partitions_shown : partitions_left_out) += rows.count();
      topics.push_back(OneTopic(rows, detailed));
    }
    json["topics"] = std::move(topics);
    json["left_out"] = {{"topics", found.size() - end}, {"partitions", partitions_left_out}};
  }

  // Only the controller knows.
  Json UnderReplicated(const Rows& rows) const {
    return sources_.report.ok() ? Json(rows.under_replicated) : Json();
  }

  Json MirrorOf(const cluster::Topic& topic) const {
    if (!topic.settings.mirror) return {};
    Json json = {{"source_address", topic.settings.mirror->source_address},
                 {"promoted", topic.settings.mirror->is_promoted()},
                 {"lag", nullptr}};
    if (const auto lag = sources_.node.mirror_lags().Find(topic)) {
      json["lag"] = {{"offsets", lag->offsets},
                     {"ms", lag->ms},
                     {"stopped", lag->stopped},
                     {"age_ms", lag->age_ms}};
    }
    return json;
  }

  Json OneTopic(const Rows& rows, bool detailed) const {
    const cluster::Topic& topic = *rows.topic;
    Json partitions = Json::array();
    for (int i = rows.begin; detailed && i < rows.end; ++i) {
      partitions.push_back(OnePartition(topic, cluster_.partitions(i)));
    }
    return {{"name", topic.name},
            {"partition_count", topic.partitions.size()},
            {"replication_factor", view_->metadata.ReplicationFactor(topic)},
            {"internal", IsInternal(topic)},
            {"compacted", broker::IsCompacted(topic.settings)},
            {"mirror", MirrorOf(topic)},
            {"leaderless", rows.leaderless},
            {"under_replicated", UnderReplicated(rows)},
            {"partitions", detailed ? std::move(partitions) : Json()}};
  }

  int32_t LeaderOf(const cluster::Topic& topic, const v1::PartitionState& state) const {
    if (state.leader() != 0) return state.leader();
    return LeaderAsKnownHere(topic.group(static_cast<size_t>(state.partition())));
  }

  // The last known leader stays known after it has died or lost its majority.
  bool CanLead(NodeId leader, GroupId group) const {
    const cluster::Node& node = sources_.node;
    if (leader == node.id()) return node.LeadershipOf(group).leads_here;
    const std::vector<NodeId>& replicas = view_->metadata.FindPartition(group)->replicas;
    const auto heard =
        std::ranges::count_if(replicas, [&node](NodeId replica) { return node.Hears(replica); });
    return node.Hears(leader) && 2 * static_cast<size_t>(heard) > replicas.size();
  }

  // For a partition without a leader from the controller: the leader that this node knows, unless
  // that node is gone. 0: none.
  int32_t LeaderAsKnownHere(GroupId group) const {
    const NodeId leader = sources_.node.LeaderOf(group);
    if (!CanLead(leader, group)) return 0;
    if (!sources_.report.ok()) return leader.value();
    const std::vector<NodeId>& reachable = sources_.report->reachable;
    const bool there = std::find(reachable.begin(), reachable.end(), leader) != reachable.end();
    return there ? leader.value() : 0;
  }

  Json OnePartition(const cluster::Topic& topic, const v1::PartitionState& state) const {
    const bool reported = sources_.report.ok();
    return {{"partition", state.partition()},
            {"leader", NodeOrNull(LeaderOf(topic, state))},
            {"replicas", state.replicas()},
            {"under_replicated", reported ? Json(state.under_replicated()) : Json()},
            {"members", MembersOf(state.members())},
            {"log_start", nullptr},
            {"high_watermark", nullptr}};
  }

  const StatusSources& sources_;
  const std::shared_ptr<const cluster::MetadataView> view_;
  v1::DescribeClusterResponse cluster_;
};

}  // namespace

Json StatusJson(const StatusSources& sources) { return StatusWriter(sources).Write(); }

std::set<rpc::TopicPartition> ListedPartitions(const Json& status) {
  std::set<rpc::TopicPartition> listed;
  for (const Json& topic : status["topics"]) {
    for (const Json& row : topic["partitions"]) {
      if (row["leader"].is_null()) continue;
      listed.emplace(topic["name"].get<std::string>(), row["partition"].get<int32_t>());
    }
  }
  return listed;
}

void AddLogRanges(const rpc::LogRanges& ranges, Json& status) {
  for (Json& topic : status["topics"]) {
    for (Json& row : topic["partitions"]) {
      const auto range =
          ranges.find({topic["name"].get<std::string>(), row["partition"].get<int32_t>()});
      if (range == ranges.end()) continue;
      row["log_start"] = range->second.start;
      row["high_watermark"] = range->second.end;
      const groups::LogRange& log = range->second;
      if (log.gaps.empty()) continue;
      row["gap_offsets"] = log.end - log.start - base::CountOutside(log.gaps, {log.start, log.end});
    }
  }
}

}  // namespace cairn::console
