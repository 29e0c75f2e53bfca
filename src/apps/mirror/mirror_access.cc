#include "apps/mirror/mirror_access.h"

#include <algorithm>
#include <set>
#include <utility>

#include "apps/mirror/standby_view.h"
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

state::StateRequest MirroredSections() {
  state::StateRequest request{.sections = state::AccessSections()};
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

// Equal passwords have other salts unless the verifiers are copied.
std::vector<std::string> FindOtherPasswords(const state::ClusterState& source,
                                            const state::ClusterState& here) {
  std::vector<std::string> lines;
  if (!source.users || !here.users) return lines;
  for (const auto& [name, verifiers] : *source.users) {
    const auto present = here.users->find(name);
    if (present != here.users->end() && !state::HaveSameSalts(present->second, verifiers))
      lines.push_back("user " + name + ": has another password than at the source");
  }
  return lines;
}

std::string SuspensionText(const StoredScope& stored) {
  return base::StrCat("access rules are not copied, because ", stored.active_topic,
                      " is writable here; at a standby, delete that topic or adopt it again");
}

AccessFindings CompareAccess(const state::StateReading& source, const state::StateReading& here,
                             const StoredScope& stored) {
  AccessFindings found;
  for (const auto& line : source.warnings)
    found.unchecked.push_back("the check of the source " + line);
  for (const auto& line : here.warnings)
    found.unchecked.push_back("the check of this cluster " + line);
  found.is_unverified = stored.has_access() && (source.was_denied || here.was_denied);
  if (stored.has_access() && stored.scope->with_verifiers)
    found.differences = FindOtherPasswords(source.state, here.state);
  state::Plan plan =
      MakePlan(here.state, source.state, {.deletes = stored.has_access() || stored.is_reversed});
  const std::vector<std::string> missing_users = std::exchange(plan.missing_users, {});
  found.warnings = OmissionsOf(plan);
  bool keeps_access = !found.differences.empty();
  for (const state::Change& change : plan.changes) {
    if (change.action == state::Action::kDelete) {
      keeps_access = true;
      (stored.is_exact() ? found.differences : found.warnings)
          .push_back(change.subject + ": exists only here");
    } else if (IsMissingAccess(change, here.state)) {
      const auto* const rule = std::get_if<security::AclRule>(&change.edit);
      keeps_access = keeps_access || (rule != nullptr && rule->deny);
      found.differences.push_back(change.subject + ": is missing here");
    } else {
      found.warnings.push_back(base::StrCat(
          change.subject, " differs from the source: ", base::JoinItems(change.details, ", ")));
    }
  }
  // Without verifiers, the operator creates the users.
  const bool lacks_users = !missing_users.empty() && stored.scope && stored.scope->with_verifiers;
  const bool differs = found.is_unverified || lacks_users || !found.differences.empty();
  found.blocks_promotion = (stored.is_exact() && differs) || (stored.is_mutual() && keeps_access);
  ptrdiff_t place = 0;
  for (const std::string& user : missing_users)
    found.differences.insert(found.differences.begin() + place++,
                             "user " + user + ": is missing here");
  return found;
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

absl::StatusOr<StoredScope> MirrorAccess::ReadScope() {
  CAIRN_ASSIGN_OR_RETURN(client::Mirrors here, client::ListMirrors(target_->impl()));
  // A site that was down may have missed the upgrade to 0.6.
  if (here.cluster_id.empty() && !here.topics.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster,
                           Admin(target_).DescribeCluster(here.topics.begin()->first));
    here.cluster_id = cluster.id;
  }
  CAIRN_ASSIGN_OR_RETURN(const auto topics, context_.target.ListTopics());
  // A source that offers only the Kafka protocol is not asked in every round.
  if (!source_mirrors_ || (!source_error_.ok() && std::ranges::any_of(topics, mirror::IsAdopted))) {
    absl::StatusOr<client::Mirrors> read;
    CAIRN_RETURN_IF_ERROR(context_.Retry([&] {
      read = source_.ReadMirrors();
      return source_.cluster_id().empty() ? read.status() : absl::OkStatus();
    }));
    source_error_ =
        mirror::About("cannot read the scope that the source has stored", read.status());
    source_mirrors_ = read.value_or(client::Mirrors());
    source_mirrors_->cluster_id = source_.cluster_id();
  }
  std::set<std::string> writable;
  for (const broker::TopicInfo& topic : topics) {
    if (!topic.settings.mirror.is_read_only()) writable.insert(topic.name);
  }
  StoredScope stored = FindStoredScope(here, writable, *source_mirrors_, selection_);
  stored.is_reversed = stored.is_reversed || std::ranges::any_of(topics, [&](const auto& topic) {
                         return mirror::IsAdopted(topic) && selection_.Matches(topic.name);
                       });
  return stored;
}

absl::Status MirrorAccess::CheckSourceIsActive() {
  CAIRN_RETURN_IF_ERROR(ReadScope().status());
  CAIRN_ASSIGN_OR_RETURN(const client::Mirrors here, client::ListMirrors(target_->impl()));
  for (const auto& [name, mirror] : source_mirrors_->topics) {
    const bool follows_this = !mirror.promoted && mirror.source_cluster_id == here.cluster_id;
    if (!follows_this || !selection_.Matches(name)) continue;
    return mirror::Stopped(
        base::StrCat("nothing was adopted: ", name,
                     " at the source is a read-only mirror of this cluster; promote it there "
                     "first, or swap the clusters in this command"));
  }
  return absl::OkStatus();
}

absl::StatusOr<AccessFindings> MirrorAccess::Compare(const std::vector<broker::TopicInfo>& topics) {
  const auto is_read_only = [](const auto& topic) { return topic.settings.mirror.is_read_only(); };
  if (std::ranges::none_of(topics, is_read_only)) return AccessFindings();
  CAIRN_ASSIGN_OR_RETURN(const StoredScope stored, ReadScope());
  AccessFindings found;
  // Only a selection of all topics matches the empty name.
  if (stored.scope ? stored.scope->access : selection_.Matches("")) {
    CAIRN_ASSIGN_OR_RETURN(state::StateReading source, source_.Read(MirroredSections()));
    // The caller has logged in, if only with the password in a node's file.
    const std::string& caller = target_->impl().options().user;
    if (source.state.users) source.state.users->erase(caller);
    if (!stored.scope && !stored.is_reversed) DropEmptySections(source.state);
    CAIRN_ASSIGN_OR_RETURN(state::StateReading here,
                           ReadCairnState(target_, {SectionsOf(source.state)}));
    if (here.state.users) here.state.users->erase(caller);
    found = CompareAccess(source, here, stored);
    // A team verifies its own topics without permissions on the cluster.
    found.fails_verification = found.is_unverified && selection_.Matches("");
  }
  if (stored.has_access() && !stored.active_topic.empty() && !stored.source_is_standby) {
    // Without topic names, the question is whether the whole site can take over.
    (selection_.Matches("") ? found.differences : found.warnings).push_back(SuspensionText(stored));
  }
  if (!stored.scope && !source_error_.ok()) found.unchecked.emplace_back(source_error_.message());
  ShortenAccessLines(found.warnings);
  if (!stored.scope && !found.differences.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const bool has_all, HasAllTopics(topics));
    found.warnings.push_back(
        base::StrCat("this cluster lacks ", found.differences.size(),
                     " of the source's users, ACLs and quotas; see `cairn mirror run --access`"));
    if (!has_all) found.differences.clear();
  }
  ShortenAccessLines(found.differences);
  return found;
}

std::vector<std::string> MirrorAccess::FindHiddenGroups(
    const std::vector<broker::TopicInfo>& topics) {
  const auto is_read_only = [](const auto& topic) { return topic.settings.mirror.is_read_only(); };
  // A source that gives no answer by gRPC is treated like Apache Kafka.
  if (std::ranges::none_of(topics, is_read_only) || !source_.HidesGroups().value_or(false))
    return {};
  return {
      "the source has groups that this user may not describe; if they read these topics, their "
      "offsets are not copied"};
}

absl::Status MirrorAccess::CheckIsStandby() {
  CAIRN_ASSIGN_OR_RETURN(const StoredScope stored, ReadScope());
  if (stored.source_is_standby) return mirror::Stopped("the source is a standby of this cluster");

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

absl::StatusOr<std::optional<client::MirrorScope>> MirrorAccess::ScopeAfterReinstallation(
    bool dry_run) {
  const FormerScope former =
      FindFormerScope(*source_mirrors_, target_->impl().options().address, selection_);
  if (!former.scope || !former.scope->access) return std::nullopt;
  if (!former.had_this_address) {
    return mirror::Stopped(base::StrCat(
        "users, ACLs and quotas are not copied, because the source was the standby of another "
        "cluster; if this one replaces it, add ",
        ScopeText(*former.scope), ", and otherwise --no-access"));
  }

  notes_.Once("the source was the standby of an earlier cluster at this address, with the scope " +
              ScopeText(*former.scope));
  return dry_run ? std::nullopt : former.scope;
}

absl::StatusOr<std::optional<client::MirrorScope>> MirrorAccess::ScopeToCopy(
    const AccessCopy& options) {
  const bool previews_adoption = options.dry_run && options.adopts;
  CAIRN_ASSIGN_OR_RETURN(const client::Mirrors here, client::ListMirrors(target_->impl()));
  const auto is_mirrored = [&](const auto& one) {
    return !one.second.promoted && selection_.Matches(one.first);
  };
  if (!previews_adoption && std::ranges::none_of(here.topics, is_mirrored)) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(const StoredScope stored, ReadScope());
  if (!stored.scope && stored.is_reversed && !source_error_.ok())
    notes_.Once(base::StrCat("warning: ", source_error_.message()));
  if (!stored.scope && options.adopts) return ScopeAfterReinstallation(options.dry_run);
  if (!stored.has_access()) return stored.scope;
  if (previews_adoption) {
    notes_.Once("once all topics are adopted, this stored scope would apply: " +
                ScopeText(*stored.scope));
    return std::nullopt;
  }
  if (!stored.active_topic.empty()) {
    notes_.Once("warning: " + SuspensionText(stored));
    is_suspended_ = true;
    return std::nullopt;
  }
  notes_.Once("the stored scope of this mirror is " + ScopeText(*stored.scope));
  return stored.scope;
}

absl::Status MirrorAccess::StoreScope(const client::MirrorScope& scope, bool replaces) {
  if (source_.cluster_id().empty()) CAIRN_RETURN_IF_ERROR(ReadScope().status());
  CAIRN_ASSIGN_OR_RETURN(const client::Mirrors here, client::ListMirrors(target_->impl()));
  for (const auto& [name, mirror] : here.topics) {
    if (mirror.promoted || mirror.source_cluster_id != source_.cluster_id() ||
        !selection_.Matches(name))
      continue;
    if (mirror.scope && (!replaces || mirror.scope == scope)) continue;
    if (context_.stop().is_set()) return absl::CancelledError("interrupted");
    CAIRN_RETURN_IF_ERROR(client::SetMirrorScope(target_->impl(), name, scope));
  }
  has_stored_ = true;
  return absl::OkStatus();
}

absl::Status MirrorAccess::Copy(const AccessCopy& options) {
  std::optional<client::MirrorScope> scope = options.scope;
  if (!scope) {
    CAIRN_ASSIGN_OR_RETURN(scope, ScopeToCopy(options));
  }
  if (!scope) return absl::OkStatus();
  absl::Status result = scope->access ? CopyRules(*scope, options.dry_run) : absl::OkStatus();
  // A scope that cannot be copied would fail every later command.
  if (options.dry_run || absl::IsUnimplemented(result) || absl::IsPermissionDenied(result) ||
      mirror::IsStopped(result))
    return result;
  // Later rounds only add new topics, so that two processes with different flags do not alternate.
  const absl::Status stored = StoreScope(*scope, options.scope && !has_stored_);
  if (absl::IsUnimplemented(stored) || absl::IsFailedPrecondition(stored) ||
      absl::IsPermissionDenied(stored)) {
    notes_.Once(base::StrCat("warning: the scope is not stored, so repeat ", ScopeText(*scope),
                             " with every `cairn mirror run`: ", stored.message()));
  } else {
    result.Update(mirror::About("cannot store the scope", stored));
  }
  return result;
}

absl::Status MirrorAccess::CopyRules(const client::MirrorScope& scope, bool dry_run) {
  state::StateRequest request = MirroredSections();
  CAIRN_ASSIGN_OR_RETURN(state::StateReading source, source_.Read(request));
  CAIRN_ASSIGN_OR_RETURN(state::StateReading here, ReadCairnState(target_, request));
  const std::string& caller = target_->impl().options().user;
  CAIRN_RETURN_IF_ERROR(mirror::About("access rules are not copied", CheckIsStandby()));
  // The source audits each export of verifiers.
  request.with_verifiers = scope.with_verifiers && NeedsVerifiers(source.state, here.state, caller);
  if (request.with_verifiers) {
    CAIRN_ASSIGN_OR_RETURN(source, source_.Read(request));
  }
  absl::Status result;
  for (state::StateReading* const read : {&source, &here}) {
    // Another password would lock the mirror out.
    if (read->state.users) read->state.users->erase(caller);
    for (const std::string& line : read->warnings) notes_.Once("warning: " + line);
    if (read->was_denied) {
      result.Update(mirror::Stopped(base::StrCat(read == &source ? "the source" : "this cluster",
                                                 " denies reading some access rules")));
    }
  }
  const bool deletes = scope.deletes && !source.lacks_entries;
  if (deletes != scope.deletes) {
    notes_.Once("warning: no access rules are deleted, because some of the source's are left out");
    is_suspended_ = true;
  }
  const state::Plan plan = MakePlan(here.state, source.state, {.deletes = deletes});
  for (const std::string& line : OmissionsOf(plan)) notes_.Once("warning: " + line);
  const std::vector<absl::Status> results =
      dry_run ? std::vector<absl::Status>(plan.changes.size()) : ApplyPlan(target_, plan);
  for (size_t i = 0; i < results.size(); ++i) {
    result.Update(mirror::About(plan.changes[i].subject, results[i]));
    if (!results[i].ok()) continue;
    notes_.Always((dry_run ? "would apply " : "applied ") + Describe(plan.changes[i]));
  }
  return result;
}

void MirrorAccess::Follow(const AccessCopy& options) {
  do {
    is_suspended_ = false;
    behind_since_ms_ = std::min(behind_since_ms_.load(), context_.NowMs());
    const absl::Status status = Copy(options);
    if (!status.ok() && !context_.stop().is_set()) notes_.Retrying("--access", status);
    if (status.ok() && !is_suspended_) behind_since_ms_ = INT64_MAX;
  } while (context_.stop().Pause(kAccessIntervalMs));
}

int64_t MirrorAccess::lag_ms() const {
  const int64_t now_ms = context_.NowMs();
  return now_ms - std::min(now_ms, behind_since_ms_.load());
}

}  // namespace cairn::apps
