#include "schemas/transfer/rest_source.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/registry_http.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

std::string VersionsPath(const std::string& subject) {
  return "/subjects/" + decoding::EscapeSubject(subject) + "/versions";
}

absl::StatusOr<Json> FetchVersion(const RegistryGet& get, const VersionKey& key) {
  auto version = get(base::StrCat(VersionsPath(key.first), "/", key.second, "?deleted=true"));
  CAIRN_RETURN_IF_ERROR(version.status());
  if (!version->is_object())
    return absl::UnavailableError("a version of " + Quoted(key.first) + " is not a JSON object");
  version->update({{"subject", key.first}, {"version", key.second}});
  return version;
}

absl::Status FetchLevel(const RegistryGet& get, const std::string& subject, Bundle& bundle) {
  const auto config =
      get(subject.empty() ? "/config" : "/config/" + decoding::EscapeSubject(subject));
  if (absl::IsNotFound(config.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(config.status());
  if (const Json& level = Member(*config, "compatibilityLevel"); level.is_string())
    bundle.levels[subject] = TextOf(level);
  if (std::string why = UnsupportedSettings(*config); !why.empty())
    bundle.ignored_settings[subject] = std::move(why);
  return absl::OkStatus();
}

// The highest ID may be that of a permanently deleted or unreadable version.
absl::Status FetchLastId(const RegistryGet& get, Bundle& bundle) {
  if (bundle.versions.empty()) return absl::OkStatus();
  const auto schema =
      get(base::StrCat("/schemas/ids/", bundle.versions.begin()->second.id, "?fetchMaxId=true"));
  if (absl::IsNotFound(schema.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(schema.status());
  bundle.last_id = std::max(bundle.last_id, Int32Of(Member(*schema, "maxId")).value_or(0));
  return absl::OkStatus();
}

absl::Status FetchSubject(const RegistryGet& get, const std::string& subject, Bundle& bundle) {
  CAIRN_ASSIGN_OR_RETURN(const Json all, get(VersionsPath(subject) + "?deleted=true"));
  const auto live = get(VersionsPath(subject));
  if (!absl::IsNotFound(live.status())) CAIRN_RETURN_IF_ERROR(live.status());
  for (const Json& number : all) {
    CAIRN_ASSIGN_OR_RETURN(Json version, FetchVersion(get, {subject, Int32Of(number).value_or(0)}));
    version["deleted"] = !live.ok() || std::count(live->begin(), live->end(), number) == 0;
    bundle.Add(version);
  }
  return IsInContext(subject) ? absl::OkStatus() : FetchLevel(get, subject, bundle);
}

// Apicurio silently cuts the list, and a registry without pages returns all of it again.
absl::StatusOr<std::set<std::string>> ListSubjects(const RegistryGet& get, Bundle& bundle) {
  constexpr size_t kApicurioLimit = 1'000;
  std::set<std::string> subjects;
  for (std::string target = "/subjects?deleted=true"; subjects.size() <= kMaxVersions;) {
    const size_t before = subjects.size();
    CAIRN_ASSIGN_OR_RETURN(const Json page, get(target));
    for (const Json& subject : page) {
      if (!subject.is_string()) return absl::UnavailableError("/subjects is not a list of names");
      subjects.insert(TextOf(subject));
    }
    if (subjects.size() == before) {
      if (page.size() == kApicurioLimit) {
        bundle.left_out["further subjects"] =
            "the registry lists exactly 1,000 and has no pages; in Apicurio, raise max-subjects";
      }
      return subjects;
    }
    target = base::StrCat("/subjects?deleted=true&offset=", subjects.size());
  }
  return absl::FailedPreconditionError(
      base::StrCat("the registry has more than ", kMaxVersions, " subjects"));
}

// One response is consistent. Pages are needed only if the registry rejects it as too large.
absl::Status FetchListed(const RegistryGet& get, Bundle& bundle) {
  constexpr size_t kShrinkFactor = 8;
  for (size_t offset = 0, limit = kMaxVersions;;) {
    const auto page = get(base::StrCat("/schemas?deleted=true&offset=", offset, "&limit=", limit));
    if (absl::IsFailedPrecondition(page.status()) && limit >= kShrinkFactor) {
      limit /= kShrinkFactor;
      continue;
    }
    CAIRN_RETURN_IF_ERROR(page.status());
    for (const Json& version : *page) bundle.Add(version);
    if (page->size() < limit) return absl::OkStatus();
    offset += limit;
  }
}

// A list omits the versions that the user may read only as references.
absl::Status FetchUnlisted(const RegistryGet& get, Bundle& bundle) {
  for (VersionKeys open = bundle.All(); !open.empty();) {
    for (const Reference& to :
         bundle.versions.at(open.extract(open.begin()).value()).schema.references) {
      const VersionKey key(to.subject, to.version);
      if (bundle.versions.contains(key)) continue;
      CAIRN_ASSIGN_OR_RETURN(const Json version, FetchVersion(get, key));
      bundle.Add(version);
      if (bundle.versions.contains(key)) open.insert(key);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Bundle> FetchRegistry(const RegistryGet& get) {
  Bundle bundle;
  CAIRN_ASSIGN_OR_RETURN(const std::set<std::string> subjects, ListSubjects(get, bundle));
  for (const std::string& subject : subjects) {
    CAIRN_RETURN_IF_ERROR(FetchSubject(get, subject, bundle));
  }
  CAIRN_RETURN_IF_ERROR(FetchLevel(get, "", bundle));
  CAIRN_RETURN_IF_ERROR(FetchLastId(get, bundle));
  return bundle;
}

absl::StatusOr<Bundle> FetchForTopics(const RegistryGet& get,
                                      const std::vector<std::string>& topics) {
  Bundle bundle;
  CAIRN_RETURN_IF_ERROR(FetchListed(get, bundle));
  CAIRN_RETURN_IF_ERROR(FetchLastId(get, bundle));
  VersionKeys wanted = bundle.OfRecordNames();
  for (const std::string& topic : topics) wanted.merge(bundle.OfTopic(topic));
  std::erase_if(bundle.versions, [&](const auto& one) { return !wanted.contains(one.first); });
  std::set<std::string> subjects;
  for (const VersionKey& key : wanted) subjects.insert(key.first);
  for (const std::string& subject : subjects)
    CAIRN_RETURN_IF_ERROR(FetchLevel(get, subject, bundle));
  CAIRN_RETURN_IF_ERROR(FetchUnlisted(get, bundle));
  return bundle;
}

}  // namespace cairn::schemas
