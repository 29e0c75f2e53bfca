#include "schemas/transfer/bundle.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "schemas/api/call.h"

namespace cairn::schemas {
namespace {

VersionKeys WithReferences(const Bundle& bundle, std::vector<VersionKey> open) {
  VersionKeys all;
  while (!open.empty()) {
    const auto found = bundle.versions.find(open.back());
    open.pop_back();
    if (found == bundle.versions.end() || !all.insert(found->first).second) continue;
    for (const Reference& to : found->second.schema.references)
      open.emplace_back(to.subject, to.version);
  }
  return all;
}

}  // namespace

void Bundle::Add(const nlohmann::json& version) {
  const VersionKey key(TextOf(Member(version, "subject")),
                       Int32Of(Member(version, "version")).value_or(0));
  const int32_t id = Int32Of(Member(version, "id")).value_or(-1);
  last_id = std::max(last_id, id);
  auto schema = ReadSchema(version);
  if (IsInContext(key.first)) {
    left_out[key.first] = "schema contexts are not supported";
  } else if (!schema.ok()) {
    left_out[key.first] = std::string(schema.status().message());
  } else {
    versions[key] = {*std::move(schema), id, Member(version, "deleted") == true};
  }
}

VersionKeys Bundle::All() const {
  VersionKeys keys;
  for (const auto& [key, entry] : versions) keys.insert(key);
  return keys;
}

VersionKeys Bundle::OfTopic(const std::string& topic) const {
  const std::string prefix = topic + "-";
  std::vector<VersionKey> keys;
  for (auto at = versions.lower_bound({prefix, 0});
       at != versions.end() && at->first.first.starts_with(prefix); ++at) {
    if (IsSubjectOfTopic(at->first.first, topic)) keys.push_back(at->first);
  }
  return WithReferences(*this, std::move(keys));
}

VersionKeys Bundle::OfRecordNames() const {
  std::vector<VersionKey> keys;
  for (const auto& [key, entry] : versions) {
    if (TopicOfSubject(key.first) == key.first) keys.push_back(key);
  }
  return WithReferences(*this, std::move(keys));
}

bool Bundle::HasSubject(const std::string& subject) const {
  const auto first = versions.lower_bound({subject, 0});
  return first != versions.end() && first->first.first == subject;
}

std::vector<Version> Bundle::VersionsOf(const std::string& subject) const {
  std::vector<Version> found;
  for (auto at = versions.lower_bound({subject, 0});
       at != versions.end() && at->first.first == subject; ++at) {
    found.push_back({at->first.second, at->second.id, at->second.deleted});
  }
  return found;
}

bool IsSubjectOfTopic(std::string_view subject, std::string_view topic) {
  if (IsInContext(subject)) subject.remove_prefix(subject.find(':', 1) + 1);
  // The name of a record has no hyphen.
  return subject.starts_with(topic) && subject.rfind('-') == topic.size();
}

Bundle BundleOf(const SchemaTable& table) {
  Bundle bundle;
  bundle.last_id = table.last_id();
  for (const auto& [name, subject] : table.subjects()) {
    for (const Version& version : subject.versions) {
      const Schema& schema = *table.Find(version.id);
      bundle.versions[{name, version.number}] = {schema, version.id, version.deleted};
    }
  }
  for (const auto& [key, value] : table.all_settings()) {
    if (key.first == KeyType::kConfig) bundle.levels[key.second] = value;
  }
  for (const auto& [written, record] : table.unsupported()) {
    if (record.key.type == KeyType::kSchema) bundle.left_out[record.key.subject] = record.why;
  }
  return bundle;
}

bool Includes(const Bundle& whole, const Bundle& part) {
  const auto has_version = [&whole](const auto& version) {
    const auto found = whole.versions.find(version.first);
    return found != whole.versions.end() && found->second.id == version.second.id &&
           found->second.schema.HasContentOf(version.second.schema);
  };
  return part.left_out.empty() && std::ranges::all_of(part.versions, has_version) &&
         std::ranges::includes(whole.levels, part.levels);
}

nlohmann::json WriteBundle(const Bundle& bundle) {
  nlohmann::json versions = nlohmann::json::array();
  for (const auto& [key, entry] : bundle.versions) {
    versions.push_back(
        WriteVersion(key.first, {key.second, entry.id, entry.deleted}, entry.schema));
  }
  return {{"maxId", bundle.last_id}, {"levels", bundle.levels}, {"versions", std::move(versions)}};
}

absl::StatusOr<Bundle> ReadBundle(const nlohmann::json& json) {
  const auto last_id = Int32Of(Member(json, "maxId"));
  if (!last_id || !Member(json, "versions").is_array())
    return absl::DataLossError("it is not a list of schemas");
  Bundle bundle;
  bundle.last_id = *last_id;
  for (const nlohmann::json& version : json["versions"]) bundle.Add(version);
  for (const auto& level : Member(json, "levels").items())
    bundle.levels[level.key()] = TextOf(level.value());
  return bundle;
}

}  // namespace cairn::schemas
