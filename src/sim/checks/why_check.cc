#include "sim/checks/why_check.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/node/reports.h"
#include "cluster/plan/health/clock_judgement.h"

namespace cairn::sim {
namespace {

constexpr int64_t kAskEveryMs = 1'000;
// After that long a question is asked again; the answer may be lost with a machine.
constexpr int64_t kReplyMs = 12'000;
// Every replica should have the entries that were committed this long ago.
constexpr int64_t kBehindMs = 2'000;

std::string WaitsOf(const cluster::ClusterReport& report) {
  std::string text;
  for (const cluster::Wait& wait : report.waits) {
    text += base::StrCat(text.empty() ? "" : "; ", wait.about, ": ", wait.why);
  }
  return text;
}

}  // namespace

// `done` runs in the simulation's own tasks, if at all.
template <typename Done>
void WhyCheck::Ask(size_t number, const Done& done) {
  cluster_.machine(number).node().reports().Report([world = &world_, done](Answer answer) {
    world->fabric.Post([done, answer = std::move(answer)] { done(answer); });
  });
}

void WhyCheck::Start() {
  world_.After(kAskEveryMs, [this] {
    if (stopped_) return;
    Poll();
    Start();
  });
}

// A node can restart between two looks, and lead again at once.
void WhyCheck::ForgetRestartedLeaders() {
  for (const size_t number : cluster_.InService()) {
    const Machine& machine = cluster_.machine(number);
    const uint64_t boot = machine.boot_number();
    if (!machine.up() || std::exchange(boots_[number], boot) == boot) continue;
    for (const auto& replica : machine.Replicas()) {
      if (replica->is_leader()) led_since_ms_.erase(replica->group());
    }
  }
}

void WhyCheck::Poll() {
  ForgetRestartedLeaders();
  const int64_t now_ms = world_.now_ms();
  uint64_t pauses = 0;
  for (const size_t number : cluster_.InService()) pauses += cluster_.machine(number).pauses();
  const bool starved = std::exchange(pauses_, pauses) != pauses;
  // A node that runs only for moments still answers often enough to pass for healthy. `why` does
  // not detect that yet.
  if (starved) {
    since_ms_.clear();
    progress_.clear();
    return;
  }
  if (!world_.network.whole()) progress_.clear();
  const std::set<std::string> found = Hindrances();
  std::erase_if(since_ms_, [&](const auto& known) { return !found.contains(known.first); });
  for (const std::string& one : found) since_ms_.emplace(one, now_ms);
  const auto oldest =
      std::min_element(since_ms_.begin(), since_ms_.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  if (oldest == since_ms_.end() || now_ms - oldest->second < kGraceMs) return;
  const size_t number = next_++ % cluster_.size();
  const Machine& machine = cluster_.machine(number);
  if (!machine.works() || machine.node().id().value() == 0 || !cluster_.Belongs(machine) ||
      machine.ended()) {
    return;
  }
  Ask(number, [this, oldest = *oldest, name = machine.name()](const Answer& answer) {
    Judge(oldest.first, oldest.second, name, answer);
  });
}

void WhyCheck::Judge(const std::string& key, int64_t since_ms, const std::string& asked,
                     const Answer& answer) {
  if (stopped_ || !answer.ok()) return;
  world_.coverage.Judged("why-during-fault");
  if (!answer->waits.empty()) return;
  const auto known = since_ms_.find(key);
  if (known == since_ms_.end() || known->second != since_ms || !Hindrances().contains(key)) return;
  world_.Find(base::StrCat(asked, " says that all is as it should be, but for ",
                           (world_.now_ms() - since_ms) / 1000, " s ", key));
}

std::set<std::string> WhyCheck::Cuts() const {
  std::set<std::string> found;
  const auto view = cluster_.Metadata();
  if (view == nullptr) return found;
  std::vector<const Machine*> running;
  for (const auto& [id, node] : view->metadata.nodes) {
    const auto number = cluster_.MachineOf(id);
    if (node.state != cluster::NodeState::kActive || !number) continue;
    const Machine& machine = cluster_.machine(*number);
    if (machine.works()) running.push_back(&machine);
  }
  for (size_t i = 0; i < running.size(); ++i) {
    for (size_t j = i + 1; j < running.size(); ++j) {
      if (world_.network.Connects(running[i]->host(), running[j]->host())) continue;
      found.insert(base::StrCat(running[i]->name(), " and ", running[j]->name(),
                                " cannot reach each other"));
    }
  }
  return found;
}

std::set<std::string> WhyCheck::Hindrances() {
  if (!world_.network.whole()) return Cuts();
  std::set<std::string> found;
  const auto view = cluster_.Metadata();
  if (view == nullptr) return found;
  for (const auto& [id, node] : view->metadata.nodes) {
    if (node.state != cluster::NodeState::kActive) continue;
    const auto number = cluster_.MachineOf(id);
    if (!number) {
      found.insert(view->metadata.NodeText(id) + " does not run");
    } else if (const Machine& machine = cluster_.machine(*number); machine.paused()) {
      found.insert(base::StrCat(view->metadata.NodeText(id), " stands still, for the ",
                                machine.pauses(), ". time"));
    } else if (cluster_.machine(*number).disk_full() && view->metadata.ReplicasOn(id) > 0) {
      found.insert(view->metadata.NodeText(id) + " has a full disk");
    } else if (!cluster_.machine(*number).takes_writes()) {
      found.insert(view->metadata.NodeText(id) + " has a disk that takes no writes");
    }
    if (number && HasLonelyClock(view->metadata, *number)) {
      found.insert(view->metadata.NodeText(id) + " has a clock that nobody agrees with");
    }
  }
  for (const auto& [number, topic] : view->metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      LookAtPartition(view->metadata, topic, i, found);
    }
  }
  return found;
}

// A node whose clock differs from all others that run.
bool WhyCheck::HasLonelyClock(const cluster::Metadata& metadata, size_t number) const {
  bool compared = false;
  for (const auto& [id, node] : metadata.nodes) {
    const auto other = node.holds_name() ? cluster_.MachineOf(id) : std::nullopt;
    if (!other || *other == number) continue;
    const int64_t apart_ms = std::abs(cluster_.machine(*other).wall_offset_ms() -
                                      cluster_.machine(number).wall_offset_ms());
    if (apart_ms < 2 * cluster::kClockToleranceMs) return false;
    compared = true;
  }
  return compared;
}

void WhyCheck::LookAtPartition(const cluster::Metadata& metadata, const cluster::Topic& topic,
                               size_t index, std::set<std::string>& found) {
  const GroupId group = topic.group(index);
  const std::string text = metadata.GroupText(group);
  const std::vector<NodeId>& replicas = topic.partitions[index].replicas;
  if (static_cast<int32_t>(replicas.size()) < metadata.ReplicationFactor(topic)) {
    found.insert(text + " has too few replicas");
  }
  bool led = false;
  for (const size_t number : cluster_.InService()) {
    Machine& machine = cluster_.machine(number);
    if (!machine.up() || !cluster_.Belongs(machine)) continue;
    const auto hosted = machine.node().host().Find(group);
    const bool open = hosted != nullptr && hosted->replica != nullptr;
    // A node that pauses for a moment still leads. After a longer pause, the node itself is the
    // cause to report.
    led = led || (open && hosted->replica->serves());
    if (!machine.works()) continue;
    if (std::find(replicas.begin(), replicas.end(), machine.node().id()) == replicas.end())
      continue;
    // The full disk is the cause to report. Once there is room, the replica gets time to open
    // again.
    if (machine.disk_full()) continue;
    // A reopened replica gets time to catch up.
    if (!open || !hosted->replica->Status().open) {
      found.insert(base::StrCat(text, " is closed on ", machine.name()));
    } else if (FallsBehind(number, group, hosted->partition->high_watermark())) {
      found.insert(base::StrCat(text, " is not complete on ", machine.name()));
    }
  }
  if (!led) found.insert(text + " has no leader");
  // A write that failed before the partition got its leader says nothing about that leader.
  if (!led) led_since_ms_.erase(group);
  const int64_t after_ms =
      led ? led_since_ms_.try_emplace(group, world_.now_ms()).first->second : 0;
  if (workload_.TakesNothing(group, after_ms)) found.insert(text + " takes no writes");
}

// Whether the replica still lacks entries that were committed a while ago.
bool WhyCheck::FallsBehind(size_t number, GroupId group, Offset high_watermark) {
  const int64_t now_ms = world_.now_ms();
  Progress& progress = progress_[{number, group}];
  if (high_watermark < progress.goal) return now_ms - progress.set_ms >= kBehindMs;
  progress = {.goal = cluster_.history().Shown(group), .set_ms = now_ms};
  return false;
}

std::string WhyCheck::Complaints() {
  const int64_t now_ms = world_.now_ms();
  std::string complaint;
  for (const size_t number : cluster_.InService()) {
    const Machine& machine = cluster_.machine(number);
    std::shared_ptr<Question>& question = questions_[number];
    if (question != nullptr && question->answered && question->complaint.empty()) continue;
    if (question != nullptr) complaint = machine.name() + " " + question->complaint;
    const bool waits = question != nullptr &&
                       now_ms - question->asked_ms < (question->answered ? kAskEveryMs : kReplyMs);
    if (waits) continue;
    auto next = std::make_shared<Question>();
    next->asked_ms = now_ms;
    if (question != nullptr) next->complaint = question->complaint;
    question = next;
    if (complaint.empty()) complaint = machine.name() + " " + next->complaint;
    if (!machine.works()) continue;
    Ask(number, [next](const Answer& answer) {
      next->answered = true;
      next->complaint = !answer.ok()            ? "says " + answer.status().ToString()
                        : answer->waits.empty() ? ""
                                                : "says " + WaitsOf(*answer);
    });
  }
  if (complaint.empty()) world_.coverage.Judged("why-at-rest");
  return complaint;
}

}  // namespace cairn::sim
