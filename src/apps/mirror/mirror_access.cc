#include "apps/mirror/mirror_access.h"

#include <algorithm>
#include <utility>

#include "apps/state/apply_plan.h"
#include "apps/state/cairn_state.h"
#include "base/items.h"
#include "base/status_macros.h"

namespace cairn::apps {
namespace {

// Each round lists all rules of both clusters.
constexpr int64_t kAccessIntervalMs = 10'000;
// A shared source may have thousands.
constexpr size_t kMostAccessLines = 20;

StateRequest MirroredSections() {
  StateRequest request{.sections = state::AccessSections()};
  request.sections.insert(state::Section::kGroups);
  return request;
}

// The destination need not be asked about these.
void DropEmptySections(state::ClusterState& state) {
  const auto drop = [](auto& section) {
    if (section && section->empty()) section.reset();
  };
  drop(state.users);
  drop(state.acls);
  drop(state.quotas);
  drop(state.groups);
}

// A standby may have other limits on purpose, and applications run without their group settings.
bool IsMissingAccess(const state::Change& change, const state::ClusterState& here) {
  if (change.action == state::Action::kCreate) return true;
  const auto* const quota = std::get_if<cluster::SetQuota>(&change.edit);
  return quota != nullptr && std::ranges::any_of(quota->limits, [&](const auto& limit) {
           return !here.quotas->at(quota->entity).contains(limit.first);
         });
}

void ShortenAccessLines(std::vector<std::string>& lines) {
  if (lines.size() <= kMostAccessLines + 1) return;
  const size_t more = lines.size() - kMostAccessLines;
  lines.resize(kMostAccessLines);
  lines.push_back(base::StrCat("and ", more, " more about users, ACLs, quotas or group settings"));
}

bool NeedsVerifiers(const state::ClusterState& source, const state::ClusterState& here,
                    const std::string& caller) {
  return source.users && here.users && std::ranges::any_of(*source.users, [&](const auto& user) {
           const auto present = here.users->find(user.first);
           return user.first != caller && (present == here.users->end() ||
                                           !state::HaveSameSalts(present->second, user.second));
         });
}

}  // namespace

absl::StatusOr<bool> MirrorAccess::HasAllTopics(
    const std::vector<broker::TopicInfo>& topics) const {
  if (!selection_.is_implicit()) return true;
  mirror::KafkaClient kafka(context_.source);
  CAIRN_ASSIGN_OR_RETURN(mirror::SourceMetadata metadata, mirror::ReadMetadata(kafka, {}));
  for (const broker::TopicInfo& topic : topics) metadata.topics.erase(topic.name);
  return std::ranges::none_of(metadata.topics, [&](const auto& topic) {
    return selection_.Matches(topic.first) && topic.first != broker::kDefaultTopic;
  });
}

absl::StatusOr<mirror::Omissions> MirrorAccess::Compare(
    const std::vector<broker::TopicInfo>& topics) {
  mirror::Omissions found;
  const auto is_read_only = [](const auto& topic) { return topic.settings.mirror.is_read_only(); };
  // Only a selection of all topics matches the empty name.
  if (!selection_.Matches("") || std::ranges::none_of(topics, is_read_only)) return found;
  CAIRN_ASSIGN_OR_RETURN(StateReading source, source_.Read(MirroredSections()));
  // The caller has logged in, if only with the password in a node's file.
  if (source.state.users) source.state.users->erase(target_->impl().options().user);
  DropEmptySections(source.state);
  CAIRN_ASSIGN_OR_RETURN(const StateReading here,
                         ReadCairnState(target_, {SectionsOf(source.state)}));
  for (const auto& line : source.warnings)
    found.warnings.push_back("the check of the source " + line);
  for (const auto& line : here.warnings)
    found.warnings.push_back("the check of this cluster " + line);
  state::Plan plan = MakePlan(here.state, source.state, {});
  for (const std::string& user : std::exchange(plan.missing_users, {})) {
    found.missing.push_back("user " + user + ": is missing here");
  }
  for (std::string& line : OmissionsOf(plan)) found.warnings.push_back(std::move(line));
  for (const state::Change& change : plan.changes) {
    if (IsMissingAccess(change, here.state)) {
      found.missing.push_back(change.subject + ": is missing here");
    } else {
      found.warnings.push_back(base::StrCat(
          change.subject, " differs from the source: ", base::JoinItems(change.details, ", ")));
    }
  }
  ShortenAccessLines(found.warnings);
  if (found.missing.empty()) return found;
  CAIRN_ASSIGN_OR_RETURN(const bool has_all, HasAllTopics(topics));
  found.warnings.push_back(
      base::StrCat("this cluster lacks ", found.missing.size(),
                   " of the source's users, ACLs and quotas; see `cairn mirror run --access`"));
  if (!has_all) found.missing.clear();
  ShortenAccessLines(found.missing);
  return found;
}

absl::Status MirrorAccess::CheckIsStandby() const {
  CAIRN_ASSIGN_OR_RETURN(const auto topics, context_.target.ListTopics());
  for (const broker::TopicInfo& topic : topics) {
    if (!topic.settings.mirror || !selection_.Matches(topic.name)) continue;
    if (topic.settings.mirror->is_promoted()) return mirror::Stopped(topic.name + " is promoted");
    if (topic.settings.mirror->source_cluster_id != source_.cluster_id()) {
      return mirror::Stopped(topic.name + " mirrors another cluster");
    }
  }
  return absl::OkStatus();
}

absl::Status MirrorAccess::Copy(const AccessCopy& options) {
  StateRequest request = MirroredSections();
  CAIRN_ASSIGN_OR_RETURN(StateReading source, source_.Read(request));
  CAIRN_ASSIGN_OR_RETURN(StateReading here, ReadCairnState(target_, request));
  const std::string& caller = target_->impl().options().user;
  CAIRN_RETURN_IF_ERROR(mirror::About("access rules are not copied", CheckIsStandby()));
  // The source audits each export of verifiers.
  request.with_verifiers =
      options.with_verifiers && NeedsVerifiers(source.state, here.state, caller);
  if (request.with_verifiers) {
    CAIRN_ASSIGN_OR_RETURN(source, source_.Read(request));
  }
  absl::Status result;
  for (StateReading* const read : {&source, &here}) {
    // Another password would lock the mirror out.
    if (read->state.users) read->state.users->erase(caller);
    for (const std::string& line : read->warnings) notes_.Once("warning: " + line);
    if (read->was_denied) {
      result.Update(mirror::Stopped(base::StrCat(read == &source ? "the source" : "this cluster",
                                                 " denies reading some access rules")));
    }
  }
  const bool deletes = options.deletes && source.warnings.empty();
  if (deletes != options.deletes) {
    notes_.Once("warning: no access rules are deleted, because some of the source's are left out");
  }
  const state::Plan plan = MakePlan(here.state, source.state, {.deletes = deletes});
  for (const std::string& line : OmissionsOf(plan)) notes_.Once("warning: " + line);
  const std::vector<absl::Status> results =
      options.dry_run ? std::vector<absl::Status>(plan.changes.size()) : ApplyPlan(target_, plan);
  for (size_t i = 0; i < results.size(); ++i) {
    result.Update(mirror::About(plan.changes[i].subject, results[i]));
    if (!results[i].ok()) continue;
    notes_.Always((options.dry_run ? "would apply " : "applied ") + Describe(plan.changes[i]));
  }
  return result;
}

void MirrorAccess::Follow(const AccessCopy& options) {
  do {
    const absl::Status status = Copy(options);
    if (!status.ok() && !context_.stop().is_set()) notes_.Retrying("--access", status);
  } while (context_.stop().Pause(kAccessIntervalMs));
}

}  // namespace cairn::apps
