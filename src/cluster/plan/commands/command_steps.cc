#include "cluster/plan/commands/command_steps.h"

#include <algorithm>
#include <functional>
#include <span>
#include <utility>
#include <variant>

#include "cluster/plan/commands/features.h"

namespace cairn::cluster {
namespace {

using AclList = std::vector<security::AclRule>;

void AddAclSteps(std::span<const security::AclRule> rules, AclList ChangeAcls::*list,
                 std::vector<Command>& steps) {
  while (!rules.empty()) {
    const auto part = rules.first(std::min(rules.size(), kMaxAclsPerStep));
    ChangeAcls step;
    (step.*list).assign(part.begin(), part.end());
    steps.emplace_back(std::move(step));
    rules = rules.subspan(part.size());
  }
}

// Denials are added first and removed last.
std::vector<Command> AclSteps(ChangeAcls change) {
  // A rule that is removed and added stays, whatever the order of the steps.
  std::sort(change.add.begin(), change.add.end());
  std::erase_if(change.remove, [&](const security::AclRule& rule) {
    return std::binary_search(change.add.begin(), change.add.end(), rule);
  });
  const auto denies = [](const security::AclRule& rule) { return rule.deny; };
  const auto added_allows = std::stable_partition(change.add.begin(), change.add.end(), denies);
  const auto removed_allows =
      std::stable_partition(change.remove.begin(), change.remove.end(), denies);
  std::vector<Command> steps;
  AddAclSteps({change.add.begin(), added_allows}, &ChangeAcls::add, steps);
  AddAclSteps({removed_allows, change.remove.end()}, &ChangeAcls::remove, steps);
  AddAclSteps({change.remove.begin(), removed_allows}, &ChangeAcls::remove, steps);
  AddAclSteps({added_allows, change.add.end()}, &ChangeAcls::add, steps);
  return steps;
}

void TakePlacement(const NewReplicas& placed, NewReplicas& requested) {
  if (!IsPlaced(requested) && requested.size() == placed.size()) requested = placed;
}

}  // namespace

std::vector<Command> StepsOf(const Metadata& metadata, Command command) {
  std::vector<Command> steps;
  if (!Has(metadata, feature::kAtomicChanges)) {
    auto* const acls = std::get_if<ChangeAcls>(&command);
    if (acls != nullptr && acls->is_large()) return AclSteps(std::move(*acls));
    auto* const alter = std::get_if<AlterTopic>(&command);
    if (alter != nullptr && !alter->new_partitions.empty()) {
      AddPartitions more{.name = alter->name,
                         .first = std::exchange(alter->first_new_partition, 0),
                         .partitions = std::exchange(alter->new_partitions, {})};
      steps.push_back(std::move(command));
      steps.emplace_back(std::move(more));
      return steps;
    }
  }
  steps.push_back(std::move(command));
  return steps;
}

bool IsCompletionOf(const Command& logged, Command requested) {
  if (logged.index() != requested.index() || std::holds_alternative<AllocateProducerIds>(logged)) {
    return false;
  }
  std::visit(
      [&logged]<typename T>(T& command) {
        if constexpr (requires { command.time_ms; }) command.time_ms = std::get<T>(logged).time_ms;
      },
      requested);
  if (auto* topic = std::get_if<CreateTopic>(&requested)) {
    if (topic->restored_from.empty()) topic->id = std::get<CreateTopic>(logged).id;
    TakePlacement(std::get<CreateTopic>(logged).partitions, topic->partitions);
  } else if (auto* more = std::get_if<AddPartitions>(&requested)) {
    TakePlacement(std::get<AddPartitions>(logged).partitions, more->partitions);
  } else if (auto* user = std::get_if<SetUser>(&requested)) {
    user->decoy_key = std::get<SetUser>(logged).decoy_key;
  }
  return logged == requested;
}

}  // namespace cairn::cluster
