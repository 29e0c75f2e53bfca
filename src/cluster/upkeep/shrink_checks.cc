#include "cluster/upkeep/shrink_checks.h"

#include "base/strings.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"
#include "cluster/replicas/verify_call.h"

namespace cairn::cluster {
namespace {

// After an error, and while a repair is awaited.
constexpr int64_t kVerifyAgainMs = 1'000;

}  // namespace

void ShrinkChecks::Update(const KeptGroups& kept, const Metadata& metadata) {
  for (const GroupId group : kept.not_led) checks_.erase(group);
  std::erase_if(checks_, [&kept](const auto& check) {
    return kept.views.contains(check.first) && !kept.shrinks.contains(check.first);
  });

  queues_.clear();
  for (const auto& [group, wanted] : kept.shrinks) Follow(group, wanted, metadata);
  for (const auto& [node, queue] : queues_) AskNext(node);
}

void ShrinkChecks::Follow(GroupId group, const Shrink& wanted, const Metadata& metadata) {
  Check& check = checks_[group];
  if (check.voters != wanted.voters) {
    check = {.number = ++last_number_, .voters = wanted.voters, .replicas = {}};
  }

  // A change that pauses keeps its progress.
  for (auto& [node, replica] : check.replicas) {
    if (!Contains(wanted.nodes, node)) replica.duty.reset();
  }

  for (const NodeId node : wanted.nodes) {
    Replica& replica = check.replicas[node];
    replica.rest.group = group;
    // The change must not wait for the end of an upgrade.
    if (!Supports(metadata, node, feature::kVerification)) replica.is_intact = true;
    if (replica.is_intact) continue;

    if (replica.duty == nullptr) {
      replica.duty = std::make_unique<telemetry::DutyItem>(
          dependencies_.duties, telemetry::Duty::kScrubbing,
          base::StrCat(metadata.GroupText(group), " on ", metadata.NodeText(node)));
    }
    queues_[node].push_back(group);
  }
}

std::shared_ptr<const Shrinks> ShrinkChecks::Verified() const {
  auto verified = std::make_shared<Shrinks>();
  for (const auto& [group, check] : checks_) {
    Shrink& shrink = (*verified)[group];
    shrink.voters = check.voters;
    for (const auto& [node, replica] : check.replicas) {
      if (replica.is_intact) shrink.nodes.push_back(node);
    }
  }
  return verified;
}

ShrinkChecks::Replica* ShrinkChecks::FindDue(GroupId group, NodeId node) {
  const auto check = checks_.find(group);
  if (check == checks_.end()) return nullptr;
  const auto found = check->second.replicas.find(node);
  if (found == check->second.replicas.end()) return nullptr;

  Replica& replica = found->second;
  const bool is_due = replica.duty != nullptr && !replica.is_intact && replica.due_ms <= NowMs();
  return is_due ? &replica : nullptr;
}

// One log is completed before the next begins, so that its partition can continue.
void ShrinkChecks::AskNext(NodeId node) {
  const auto found = queues_.find(node);
  if (found == queues_.end() || asked_.contains(node)) return;

  for (std::deque<GroupId>& queue = found->second; !queue.empty(); queue.pop_front()) {
    const GroupId group = queue.front();
    const Replica* const replica = FindDue(group, node);
    if (replica == nullptr) continue;

    asked_.insert(node);
    const uint64_t number = checks_.at(group).number;
    return dependencies_.peers->Call<calls::VerifyLog>(
        node, replica->rest,
        dependencies_.scope->Bind(
            [this, group, number, node](const absl::StatusOr<VerifyAnswer>& answer) {
              asked_.erase(node);
              OnAnswer(group, number, node, answer);
              AskNext(node);
            }));
  }
}

void ShrinkChecks::OnAnswer(GroupId group, uint64_t number, NodeId node,
                            const absl::StatusOr<VerifyAnswer>& answer) {
  const auto check = checks_.find(group);
  if (check == checks_.end() || check->second.number != number) return;
  Replica& replica = check->second.replicas.at(node);
  if (replica.duty != nullptr) replica.duty->Report(answer.status());

  // The repair checks the part of a damaged segment that the verification has skipped.
  if (answer.ok()) replica.rest = {.group = group, .from = answer->next, .end = answer->end};
  const bool has_problem = !answer.ok() || !answer->damage.empty();
  if (has_problem) replica.due_ms = NowMs() + kVerifyAgainMs;
  replica.is_intact = !has_problem && answer->is_complete();
}

}  // namespace cairn::cluster
