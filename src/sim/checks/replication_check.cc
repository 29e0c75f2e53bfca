#include "sim/checks/replication_check.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/node/reports.h"

namespace cairn::sim {
namespace {

constexpr int64_t kReplicationLookMs = 250;
// A leader has consensus::kInSyncMs to notice a lag, and needs no report for that.
constexpr int64_t kLacksForOfferMs = 3'000;
// The bytes in flight at changes of leadership, which matter in a short run.
constexpr uint64_t kSentBytesSlack = 256 << 10;

}  // namespace

void ReplicationCheck::Start() {
  world_.After(kReplicationLookMs, [this] {
    LookAtTraffic();
    if (!stopped_) Poll();
    Start();
  });
}

bool ReplicationCheck::IsDisturbed() {
  uint64_t disturbances = 0;
  bool paused = false;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Machine& machine = cluster_.machine(i);
    disturbances += machine.boot_number() + machine.pauses();
    paused = paused || machine.paused();
  }
  return std::exchange(disturbances_, disturbances) != disturbances || paused ||
         !world_.network.whole();
}

void ReplicationCheck::LookAtLinks() {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Machine& machine = cluster_.machine(i);
    const bool member = machine.up() && machine.node().controller_replica() != nullptr;
    const uint64_t disconnects = member ? machine.node().peer_counters().disconnects : 0;
    uint64_t& known = disconnects_.try_emplace(machine.name(), disconnects).first->second;
    if (std::exchange(known, disconnects) != disconnects || !member ||
        world_.network.HasSlowLink(machine.host())) {
      out_of_touch_ms_[machine.name()] = world_.now_ms();
    }
  }
}

bool ReplicationCheck::IsInTouch(const Machine& machine) const {
  const auto last = out_of_touch_ms_.find(machine.name());
  return last == out_of_touch_ms_.end() || world_.now_ms() - last->second >= kLacksMs;
}

void ReplicationCheck::Poll() {
  LookAtLinks();
  lagging_.clear();
  if (IsDisturbed()) return followers_.clear();
  std::set<Key> seen;
  for (const size_t number : cluster_.InService()) {
    Machine& machine = cluster_.machine(number);
    if (!machine.works() || !cluster_.Belongs(machine) || machine.ended()) continue;
    for (const auto& hosted : machine.node().host().All()) {
      if (hosted->replica == nullptr || !hosted->replica->serves()) continue;
      LookAtLeader(machine, *hosted->replica, seen);
    }
  }
  std::erase_if(followers_, [&](const auto& follower) { return !seen.contains(follower.first); });
  if (!lagging_.empty()) AskController();
}

void ReplicationCheck::LookAtLeader(Machine& leader, const consensus::RaftReplica& replica,
                                    std::set<Key>& seen) {
  const consensus::ReplicaStatus status = replica.Status();
  for (const auto& [node, judged] : status.followers) {
    const auto number = cluster_.MachineOf(node);
    // A disk that rots may lose what it has acknowledged.
    if (!number || cluster_.machine(*number).rotten()) continue;
    const auto hosted = cluster_.machine(*number).node().host().Find(replica.group());
    if (hosted == nullptr || hosted->replica == nullptr) continue;
    const Key key(replica.group(), status.term, node);
    seen.insert(key);
    const auto [place, is_new] = followers_.try_emplace(key);
    Follower& follower = place->second;
    const bool offered = !std::exchange(follower.offered_lead, judged.offered_lead) &&
                         judged.offered_lead && !is_new;
    if (is_new || hosted->replica->log()->end_offset() >= follower.goal) {
      follower.goal = status.high_watermark;
      follower.since_ms = world_.now_ms();
    }
    if (offered) world_.coverage.Reached("leadership-offer");
    if (offered && world_.now_ms() - follower.since_ms >= kLacksForOfferMs) {
      return world_.Find(base::StrCat(Describe(key), ", and was offered leadership"));
    }
    if (!Lags(key)) continue;
    ++lagging_seen_;
    if (!IsInTouch(leader)) continue;
    CheckInSyncLists(leader, key);
    lagging_.emplace(key, leader.node().id());
  }
}

bool ReplicationCheck::Lags(const Key& key) const {
  const auto follower = followers_.find(key);
  return follower != followers_.end() && world_.now_ms() - follower->second.since_ms >= kLacksMs;
}

std::string ReplicationCheck::Describe(const Key& key) const {
  const Follower& follower = followers_.at(key);
  return base::StrCat("node ", std::get<NodeId>(key).value(), " has lacked records of group ",
                      std::get<GroupId>(key).value(), " before offset ", follower.goal.value(),
                      " for ", world_.now_ms() - follower.since_ms, " ms");
}

void ReplicationCheck::CheckInSyncLists(const Machine& leader, const Key& key) {
  const GroupId group = std::get<GroupId>(key);
  const auto view = leader.node().metadata();
  if (view->metadata.FindPartition(group) == nullptr) return;  // it is being deleted
  for (const auto& [id, node] : view->metadata.nodes) {
    const auto number = node.holds_name() ? cluster_.MachineOf(id) : std::nullopt;
    if (!number) continue;
    const Machine& asked = cluster_.machine(*number);
    if (!leader.node().Hears(id)) out_of_touch_ms_[asked.name()] = world_.now_ms();
    if (!IsInTouch(asked) || asked.ended()) continue;
    world_.coverage.Reached("lagging-in-sync-list");
    const auto lagging = asked.node().LaggingReplicas(group, leader.node().id());
    if (std::ranges::contains(lagging, std::get<NodeId>(key))) continue;
    return world_.Find(base::StrCat(Describe(key), ", and ", asked.name(), " lists it as in sync"));
  }
}

void ReplicationCheck::AskController() {
  for (const size_t number : cluster_.InService()) {
    Machine& machine = cluster_.machine(number);
    if (!machine.works() || !cluster_.Belongs(machine)) continue;
    const auto replica = machine.node().controller_replica();
    if (replica == nullptr || !replica->serves() || !IsInTouch(machine)) {
      continue;
    }
    machine.node().reports().Report([this, lagging = lagging_](
                                        absl::StatusOr<cluster::ClusterReport> answer) {
      if (!answer.ok()) return;
      world_.fabric.Post([this, lagging, report = *std::move(answer)] { Judge(report, lagging); });
    });
  }
}

void ReplicationCheck::Judge(const cluster::ClusterReport& report,
                             const std::map<Key, NodeId>& lagging) {
  for (const auto& [key, leader] : lagging) {
    const auto view = report.groups.find(std::get<GroupId>(key));
    if (!Lags(key) || view == report.groups.end() || view->second.leader != leader) continue;
    world_.coverage.Reached("lagging-may-stop");
    if (view->second.KeepsUp(std::get<NodeId>(key))) {
      return world_.Find(base::StrCat(Describe(key), ", and counts for may-stop"));
    }
    if (report.waits.empty()) {
      return world_.Find(base::StrCat(Describe(key), ", and all is said to be well"));
    }
  }
}

void ReplicationCheck::LookAtTraffic() {
  traffic_ = {};
  bool may_drop = false;  // a follower that is short of memory drops entries, which are sent again
  for (const size_t number : cluster_.InService()) {
    const Machine& machine = cluster_.machine(number);
    if (!machine.up() || machine.node().controller_replica() == nullptr) continue;
    traffic_.connections.emplace_back(number, machine.boot_number(),
                                      machine.node().peer_counters().disconnects);
    may_drop = may_drop || machine.node().host().replication_memory().limit_bytes() < (1 << 20);
    const consensus::RaftCounters& counters = machine.node().host().counters().raft;
    traffic_.sent += counters.sent_entry_bytes.value();
    traffic_.stored += counters.followed_entry_bytes.value();
    traffic_.loaded += counters.loaded_entry_bytes.value();
  }
  if (may_drop || traffic_.connections != baseline_.connections) baseline_ = traffic_;
}

void ReplicationCheck::CheckSentBytes() {
  LookAtTraffic();
  const uint64_t sent = traffic_.sent - baseline_.sent;
  const uint64_t stored = traffic_.stored - baseline_.stored;
  const uint64_t lacked = stored - std::min(stored, traffic_.loaded - baseline_.loaded);
  if (sent > kSentBytesSlack) world_.coverage.Judged("sent-bytes");
  if (sent <= lacked + lacked / 5 + kSentBytesSlack) return;
  world_.Find(base::StrCat("leaders sent ", sent, " bytes of entries; followers lacked ", lacked));
}

}  // namespace cairn::sim
