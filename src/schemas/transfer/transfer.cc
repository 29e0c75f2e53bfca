#include "schemas/transfer/transfer.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/json.h"
#include "base/status_macros.h"
#include "decoding/registry_http.h"
#include "schemas/api/call.h"
#include "schemas/api/references.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;
using TransferMode = TransferOptions::Mode;

// A conflict goes before a missing version.
absl::Status WorstFailure(const TransferFailures& failures, const VersionKeys& keys) {
  absl::Status worst;
  for (const VersionKey& key : keys) {
    const auto failure = failures.find(key);
    if (failure == failures.end()) continue;
    if (absl::IsAlreadyExists(failure->second)) return failure->second;
    worst.Update(failure->second);
  }
  return worst;
}

std::vector<int32_t> ActiveIds(const std::vector<Version>& versions) {
  std::vector<int32_t> ids;
  for (const Version& version : versions) {
    if (!version.deleted) ids.push_back(version.id);
  }
  return ids;
}

std::string ListIds(const std::vector<int32_t>& ids) { return base::DumpJson(Json(ids)); }

// The versions to write so that `ids` are the active ones, in that order. Activations come first,
// so that producers are accepted throughout.
std::vector<Version> ChangesToActivate(const std::vector<Version>& versions,
                                       const std::vector<int32_t>& ids) {
  std::vector<Version> changes;
  std::set<int32_t> kept;
  int64_t next_number = int64_t{versions.back().number} + 1;
  auto rest = versions.begin();
  for (const int32_t id : ids) {
    auto found = std::find_if(rest, versions.end(),
                              [id](const Version& one) { return one.id == id && !one.deleted; });
    if (found == versions.end()) found = std::ranges::find(rest, versions.end(), id, &Version::id);
    if (found == versions.end()) {
      // The node rejects a number that has wrapped around.
      changes.push_back({.number = static_cast<int32_t>(next_number++), .id = id});
      rest = found;
      continue;
    }
    if (found->deleted) changes.push_back({.number = found->number, .id = id});
    kept.insert(found->number);
    rest = found + 1;
  }

  for (const Version& one : versions) {
    if (one.deleted || kept.contains(one.number)) continue;
    changes.push_back({.number = one.number, .id = one.id, .deleted = true});
  }
  return changes;
}

}  // namespace

absl::StatusOr<Json> Transfer::Post(const std::string& target, const Json& body) const {
  auto response = post_(target, body);
  if (!absl::IsNotFound(response.status())) return response;
  return absl::UnimplementedError(
      "the node cannot compare or import schemas; that requires cairn 0.6");
}

// Whether the source has assigned no ID beyond those of the destination, and continues far beyond
// them. If each side reserved the other's reservation, they would use up all IDs.
absl::StatusOr<bool> Transfer::HasSourceMadeRoom(const Bundle& bundle) const {
  if (!options_.may_be_mutual) return false;
  CAIRN_ASSIGN_OR_RETURN(const Json here, Post("/schemas/import", Json::object()));
  const std::optional<int32_t> last_id = Int32Of(Member(here, "maxId"));
  if (!last_id || int64_t{*last_id} + options_.id_gap / 2 > bundle.last_id) return false;
  return std::ranges::all_of(bundle.versions,
                             [&](const auto& one) { return one.second.id <= *last_id; });
}

absl::Status Transfer::Reserve(const Bundle& bundle, bool is_whole) {
  refusal_ = absl::OkStatus();
  if (options_.mode == TransferMode::kCompare || bundle.last_id <= reserved_)
    return absl::OkStatus();
  Json body = {{"maxId", int64_t{bundle.last_id} + options_.id_gap}};
  if (is_whole && bundle.levels.contains("")) body["compatibilityLevel"] = bundle.levels.at("");
  const absl::StatusOr<bool> has_room = HasSourceMadeRoom(bundle);
  absl::Status reserved = has_room.status();
  if (has_room.ok() && !*has_room) reserved = Post("/schemas/import", body).status();
  if (reserved.ok()) reserved_ = bundle.last_id;
  if (!absl::IsPermissionDenied(reserved) && !absl::IsFailedPrecondition(reserved)) return reserved;
  refusal_ = std::move(reserved);
  return absl::OkStatus();
}

absl::StatusOr<TransferFailures> Transfer::Run(const Bundle& bundle, const VersionKeys& wanted) {
  CAIRN_RETURN_IF_ERROR(Reserve(bundle, wanted.size() == bundle.versions.size()));
  // After a permanent deletion, the source may use a version's number again.
  std::erase_if(arrived_, [&](const auto& one) {
    const auto now = bundle.versions.find(one.first);
    return now == bundle.versions.end() || now->second.id != one.second.id ||
           now->second.schema.guid != one.second.guid;
  });
  TransferFailures failures;
  for (const VersionKey& key : wanted) CAIRN_RETURN_IF_ERROR(Visit(bundle, key, 0, failures));
  if (options_.mode != TransferMode::kReplace || !refusal_.ok()) return failures;
  for (const auto& [subject, level] : bundle.levels) {
    absl::Status set = Post(base::StrCat("/schemas/import", subject.empty() ? "" : "/",
                                         decoding::EscapeSubject(subject), "?overwrite=true"),
                            {{"compatibilityLevel", level}})
                           .status();
    if (set.ok()) continue;
    if (!absl::IsFailedPrecondition(set)) return set;
    failures[{subject, 0}] = absl::FailedPreconditionError(base::StrCat(
        "the level of ", subject.empty() ? "the registry" : subject, ": ", set.message()));
  }
  return failures;
}

absl::Status Transfer::Visit(const Bundle& bundle, const VersionKey& key, size_t depth,
                             TransferFailures& failures) {
  const auto found = bundle.versions.find(key);
  // The entry in `failures` also ends a cycle of references.
  if (found == bundle.versions.end() || depth > kMaxReferences || arrived_.contains(key) ||
      !failures.try_emplace(key).second) {
    return absl::OkStatus();
  }
  const Bundle::Entry& entry = found->second;
  for (const Reference& to : entry.schema.references)
    CAIRN_RETURN_IF_ERROR(Visit(bundle, {to.subject, to.version}, depth + 1, failures));
  const auto here = Bring(bundle, key);
  if (here.ok()) {
    failures.erase(key);
    arrived_[key] = {entry.id, entry.schema.guid, *here};
    return absl::OkStatus();
  }
  const absl::Status& why = here.status();
  if (!absl::IsAlreadyExists(why) && !absl::IsFailedPrecondition(why)) return why;
  failures[key] = {why.code(),
                   base::StrCat(key.first, " version ", key.second, ": ", why.message())};
  return absl::OkStatus();
}

absl::StatusOr<VersionKey> Transfer::Bring(const Bundle& bundle, const VersionKey& key) {
  Bundle::Entry entry = bundle.versions.at(key);
  bool has_references = true;
  for (Reference& to : entry.schema.references) {
    const auto arrived = arrived_.find({to.subject, to.version});
    if (arrived == arrived_.end()) {
      has_references = false;
    } else {
      const VersionKey& here = arrived->second.here;
      if (!entry.deleted && here != arrived->first) moved_references_[arrived->first] = here;
      std::tie(to.subject, to.version) = here;
    }
  }
  Json body = WriteVersion(key.first, {key.second, entry.id, entry.deleted}, entry.schema);
  CAIRN_ASSIGN_OR_RETURN(Json state,
                         Post("/schemas/compare/" + decoding::EscapeSubject(key.first), body));
  const auto is = [&state](const char* name) { return Member(state, "state") == name; };
  existed_.try_emplace(key.first, Member(state, "subjectExists") == true);
  if (Member(state, "versionTaken") == true) diverged_.insert(key.first);
  if (Member(state, "guidTaken") == true) taken_guids_.insert(key);
  if (has_references && (is("missing") || is("present")) &&
      options_.mode != TransferMode::kCompare && refusal_.ok()) {
    auto stored = Store(bundle, key, std::move(body), state);
    // Records need only the ID, which a read-only registry may have in another subject.
    const bool is_enough = is("present") && options_.mode == TransferMode::kMerge &&
                           absl::IsFailedPrecondition(stored.status());
    if (!is_enough) {
      CAIRN_ASSIGN_OR_RETURN(state, std::move(stored));
    }
  }
  const std::string id = base::StrCat("the ID ", entry.id);
  if (is("conflict")) return absl::AlreadyExistsError(id + " names another schema here");
  if (is("denied"))
    return absl::AlreadyExistsError(id + " names a schema here that this user may not read");
  if (!has_references)
    return absl::FailedPreconditionError("a schema that it refers to is missing here");
  if (is("present"))
    return VersionKey(TextOf(Member(state, "subject")),
                      Int32Of(Member(state, "version")).value_or(0));
  return absl::FailedPreconditionError(
      base::StrCat(id, " is missing here",
                   refusal_.ok() ? "" : ", and cannot be imported: ", refusal_.message()));
}

absl::StatusOr<Json> Transfer::Store(const Bundle& bundle, const VersionKey& key, Json body,
                                     const Json& state) {
  std::string subject = key.first;
  const bool is_present = Member(state, "state") == "present";
  const bool is_aside = options_.mode == TransferMode::kSaveIds && existed_.at(subject);
  const bool replaces = options_.mode == TransferMode::kReplace;
  const bool is_in_subject = Member(state, "subject") == subject;
  const bool is_in_place = is_in_subject && Member(state, "version") == key.second;
  const bool has_own_history =
      diverged_.contains(subject) || (options_.keeps_latest && existed_.at(subject));
  const bool is_diverged = !replaces && has_own_history;
  if (is_present && (is_aside || (is_diverged && is_in_subject) ||
                     (is_in_place && !(replaces && body.contains("deleted"))))) {
    return absl::StatusOr<Json>(absl::in_place, state);
  }
  if (is_aside) {
    subject += options_.suffix;
  } else if (is_diverged) {
    body["deleted"] = true;
  } else if (!replaces && bundle.levels.contains(subject)) {
    body["compatibilityLevel"] = bundle.levels.at(subject);
  }
  const char* const query = replaces                  ? "?overwrite=true"
                            : is_aside || is_diverged ? "?renumber=true"
                                                      : "";
  auto stored = Post("/schemas/import/" + decoding::EscapeSubject(subject) + query, body);
  if (stored.ok() && Member(*stored, "state") == "present") ++stored_;
  return stored;
}

absl::StatusOr<std::vector<Version>> Transfer::VersionsThere(const Bundle& bundle,
                                                             const std::string& subject) const {
  std::vector<Version> versions;
  if (!bundle.HasSubject(subject)) return versions;

  const auto& [key, entry] = *bundle.versions.lower_bound({subject, 0});
  const Json body = WriteVersion(subject, {key.second, entry.id, entry.deleted}, entry.schema);
  const std::string target = "/schemas/compare/" + decoding::EscapeSubject(subject);
  CAIRN_ASSIGN_OR_RETURN(const Json state, Post(target + "?versions=true", body));
  for (const Json& one : Member(state, "versions")) {
    versions.push_back({.number = Int32Of(Member(one, "version")).value_or(0),
                        .id = Int32Of(Member(one, "id")).value_or(-1),
                        .deleted = Member(one, "deleted") == true});
  }
  return versions;
}

absl::StatusOr<bool> Transfer::IsDeletedThere(const Bundle& bundle,
                                              const std::string& subject) const {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Version> there, VersionsThere(bundle, subject));
  return !there.empty() && ActiveIds(there).empty();
}

absl::Status Transfer::FollowDeletions(const Bundle& bundle, const std::string& subject,
                                       Users users, std::vector<std::string>& warnings) {
  const std::vector<int32_t> wanted = ActiveIds(bundle.VersionsOf(subject));
  std::optional<std::vector<int32_t>>& followed = followed_[subject];
  if (followed == wanted) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const std::vector<Version> there, VersionsThere(bundle, subject));
  const std::vector<int32_t> active = ActiveIds(there);
  if (there.empty() || active == wanted) {
    followed = wanted;
    return absl::OkStatus();
  }

  const std::string difference = base::StrCat("the active IDs are ", ListIds(active), " here, but ",
                                              ListIds(wanted), " at the source");
  // Applications at the destination may depend on a shared subject, or on their own version.
  const bool has_own_version =
      std::ranges::any_of(active, [&](int32_t id) { return id > bundle.last_id; });
  if (users == Users::kAnyTopic || has_own_version) {
    warnings.push_back(base::StrCat("subject ", subject, ": ", difference));
    return absl::OkStatus();
  }
  if (options_.mode == TransferMode::kCompare || !refusal_.ok()) {
    return absl::FailedPreconditionError(difference);
  }

  for (const Version& change : ChangesToActivate(there, wanted)) {
    const Json body = {{"version", change.number}, {"id", change.id}, {"active", !change.deleted}};
    CAIRN_RETURN_IF_ERROR(
        Post("/schemas/import/" + decoding::EscapeSubject(subject), body).status());
  }
  followed = wanted;
  return absl::OkStatus();
}

absl::Status Transfer::FollowTopic(const Bundle& bundle, const TopicToCopy& topic,
                                   const VersionKeys& needed, std::vector<std::string>& warnings) {
  std::set<std::string> subjects;
  for (const VersionKey& key : needed) subjects.insert(key.first);
  for (const std::string& subject : subjects) {
    const bool is_own = IsSubjectOfTopic(subject, topic.name);
    const bool is_record_name = topic.uses_record_names && TopicOfSubject(subject) == subject;
    if (!is_own && !is_record_name) continue;  // only some of its versions are copied

    absl::Status followed =
        FollowDeletions(bundle, subject, is_own ? Users::kOneTopic : Users::kAnyTopic, warnings);
    if (followed.ok()) continue;
    if (!absl::IsFailedPrecondition(followed)) return followed;
    return absl::FailedPreconditionError(
        base::StrCat("updates of ", subject, ": ", followed.message()));
  }
  return absl::OkStatus();
}

absl::StatusOr<TopicVerdicts> Transfer::RunFor(const Bundle& bundle,
                                               const std::vector<TopicToCopy>& topics,
                                               SubjectScope scope) {
  const VersionKeys record_names = bundle.OfRecordNames();
  const auto may_use_record_names = [&](const TopicToCopy& topic) {
    return topic.uses_record_names || !bundle.HasSubject(topic.name + "-value");
  };
  VersionKeys wanted = scope == SubjectScope::kAll ? bundle.All() : VersionKeys();
  if (std::ranges::any_of(topics, may_use_record_names))
    wanted.insert(record_names.begin(), record_names.end());
  for (const TopicToCopy& topic : topics) wanted.merge(bundle.OfTopic(topic.name));
  CAIRN_ASSIGN_OR_RETURN(const TransferFailures failures, Run(bundle, wanted));

  TopicVerdicts verdicts;
  TransferFailures others = failures;
  for (const TopicToCopy& topic : topics) {
    VersionKeys needed = bundle.OfTopic(topic.name);
    if (topic.uses_record_names) needed.insert(record_names.begin(), record_names.end());
    for (const VersionKey& key : needed) others.erase(key);
    absl::Status worst = WorstFailure(failures, needed);
    for (const auto& [subject, why] : bundle.left_out) {
      // A context may have a subject of the same name for other records.
      if (!needed.empty() && IsInContext(subject)) continue;
      if (IsSubjectOfTopic(subject, topic.name))
        worst.Update(absl::FailedPreconditionError(base::StrCat(subject, ": ", why)));
    }
    if (options_.follows_deletions && worst.ok()) {
      worst = FollowTopic(bundle, topic, needed, verdicts.warnings);
      if (!absl::IsFailedPrecondition(worst)) CAIRN_RETURN_IF_ERROR(worst);
    }
    if (!worst.ok()) verdicts.topics[topic.name] = std::move(worst);
  }
  for (const auto& [key, here] : moved_references_) {
    if (!options_.follows_deletions) break;  // no application moves with a copy of the past
    verdicts.warnings.push_back(base::StrCat(
        key.first, " version ", key.second, " is ", here.first, " version ", here.second,
        " here, so change the applications that name it as a reference before they move"));
  }
  for (const auto& [subject, number] : taken_guids_) {
    verdicts.warnings.push_back(base::StrCat(subject, " version ", number,
                                             ": its GUID names another schema here, so records "
                                             "with that GUID in a header are decoded wrongly"));
  }
  for (const auto& [key, why] : others) verdicts.others.emplace_back(why.message());
  return verdicts;
}

TopicToCopy TopicToCopyOf(const std::string& name,
                          const std::map<std::string, std::string>& configs) {
  return {name, std::ranges::any_of(configs, [](const auto& config) {
            return config.first.ends_with(".subject.name.strategy") &&
                   config.second.ends_with("RecordNameStrategy") &&
                   !config.second.ends_with("TopicRecordNameStrategy");
          })};
}

}  // namespace cairn::schemas
