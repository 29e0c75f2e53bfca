#include "schemas/schema_table.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::schemas {
namespace {

// Another registry knows nothing of our limits. Its topic is read up to this multiple of them.
constexpr size_t kForeignExcess = 4;
constexpr size_t kMaxUnapplied = 100;
constexpr size_t kMaxKeyBytes = 2048;
constexpr size_t kMaxSettingBytes = 32;

}  // namespace

size_t BytesOf(const Schema& schema) {
  size_t bytes = schema.text.size() + schema.extras.size();
  for (const Reference& reference : schema.references) {
    bytes += sizeof(reference) + reference.name.size() + reference.subject.size();
  }
  return bytes;
}

const Version* Subject::Find(int32_t number) const {
  const auto found = std::ranges::lower_bound(versions, number, {}, &Version::number);
  return found != versions.end() && found->number == number ? &*found : nullptr;
}

void SchemaTable::Apply(uint64_t offset, std::string_view key,
                        std::optional<std::string_view> value) {
  overflowed_ = overflowed_ || bytes_ > kForeignExcess * kMaxTableBytes ||
                std::max({versions_, settings_.size(), spellings_.size(), unsupported_.size()}) >
                    kForeignExcess * kMaxVersions;
  if (overflowed_) return;
  if (value && value->empty()) value.reset();  // Karapace writes its tombstones that way
  const std::string written(key.substr(0, kMaxKeyBytes));
  unapplied_.erase(written);
  unsupported_.erase(written);
  const auto decoded = DecodeKey(written);
  if (decoded.ok() && decoded->type != KeyType::kNoop) {
    if (const std::string usual = EncodeKey(*decoded); usual != written) {
      if (value) spellings_[usual].insert(written);
      if (!value) spellings_[usual].erase(written);
      if (spellings_[usual].empty()) spellings_.erase(usual);
    }
  }
  if (!value) {
    if (decoded.ok()) ApplyTombstone(*decoded);
    return;
  }
  const absl::Status applied = decoded.ok() ? ApplyValue(*decoded, *value) : decoded.status();
  if (applied.ok()) return;
  if (absl::IsUnimplemented(applied)) {
    unsupported_[written] = {decoded.value_or(RecordKey()), std::string(applied.message())};
    return;
  }
  forgot_problems_ = forgot_problems_ || unapplied_.size() == kMaxUnapplied;
  if (forgot_problems_) return;
  Unapplied& problem = unapplied_[written] = {offset, std::string(applied.message()), {}};
  if (absl::IsAlreadyExists(applied)) problem.value = *value;
}

void SchemaTable::ApplyTombstone(const RecordKey& key) {
  settings_.erase({key.type, key.subject});
  if (key.type != KeyType::kSchema) return;
  EraseVersion(key.subject, key.version);
  std::erase_if(unapplied_, [this](const auto& waiting) {
    return waiting.second.value &&
           ApplyValue(*DecodeKey(waiting.first), *waiting.second.value).ok();
  });
}

absl::Status SchemaTable::ApplyValue(const RecordKey& key, std::string_view bytes) {
  if (key.type == KeyType::kNoop && key.subject != kLastIdSubject) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json value, ParseObject(bytes));
  const auto subject = subjects_.find(key.subject);
  switch (key.type) {
    case KeyType::kSchema:
      return PutVersion(key, value);
    case KeyType::kConfig:
    case KeyType::kMode: {
      const auto& name = Member(value, key.type == KeyType::kMode ? "mode" : "compatibilityLevel");
      settings_.erase({key.type, key.subject});
      if (name.is_string())
        settings_[{key.type, key.subject}] = TextOf(name).substr(0, kMaxSettingBytes);
      if (const std::string why = UnsupportedSettings(value); !why.empty())
        return absl::UnimplementedError(why);
      break;
    }
    case KeyType::kDeleteSubject: {
      const auto last = Int32Of(Member(value, "version"));
      if (!last) return absl::InvalidArgumentError("it has no version");
      if (subject == subjects_.end()) break;
      for (Version& version : subject->second.versions) version.deleted |= version.number <= *last;
      break;
    }
    case KeyType::kClearSubject: {
      std::vector<std::pair<std::string, int32_t>> cleared;
      for (auto at = key.subject.empty() ? subjects_.begin() : subject;
           at != subjects_.end() && (key.subject.empty() || at == subject); ++at) {
        for (const Version& version : at->second.versions) {
          if (version.deleted) cleared.emplace_back(at->first, version.number);
        }
      }
      for (const auto& [name, number] : cleared) EraseVersion(name, number);
      break;
    }
    case KeyType::kNoop: {
      const auto id = Int32Of(Member(value, "id"));
      if (!id) return absl::InvalidArgumentError("it has no ID");
      last_id_ = std::max(last_id_, *id);
      if (Member(value, "gaps").is_string()) applied_gaps_ = value["gaps"].get<std::string>();
    }
  }
  return absl::OkStatus();
}

absl::Status SchemaTable::PutVersion(const RecordKey& key, const nlohmann::json& value) {
  const int32_t id = Int32Of(Member(value, "id")).value_or(-1);
  if (id < 0) return absl::InvalidArgumentError("it has no ID");
  last_id_ = std::max(last_id_, id);
  // Records may carry these IDs, too, so they stay reserved.
  if (IsInContext(key.subject))
    return absl::UnimplementedError("schema contexts are not supported");
  if (const std::string type = TextOf(Member(value, "schemaType"));
      !type.empty() && !ParseSchemaType(type)) {
    return absl::UnimplementedError("the schema type " + Quoted(type) + " is not supported");
  }
  CAIRN_ASSIGN_OR_RETURN(Schema schema, ReadSchema(value));
  EraseVersion(key.subject, key.version);
  const auto [entry, is_new] = schemas_.try_emplace(id);
  StoredSchema& stored = entry->second;
  if (is_new) {
    stored = {std::move(schema), id};
    guids_.emplace(stored.guid, id);
    guids_.emplace(GuidOf(stored), id);
    bytes_ += BytesOf(stored);
    for (const Reference& to : stored.references) referrers_[{to.subject, to.version}].insert(id);
  } else if (!stored.HasContentOf(schema)) {
    return absl::AlreadyExistsError(base::StrCat("it gives the ID ", id, " to a second schema"));
  }
  auto& subject = *subjects_.try_emplace(key.subject).first;
  std::vector<Version>& versions = subject.second.versions;
  versions.insert(std::ranges::lower_bound(versions, key.version, {}, &Version::number),
                  {.number = key.version, .id = id, .deleted = Member(value, "deleted") == true});
  subject.second.quota_bytes += std::max(BytesOf(stored), kLeastVersionBytes);
  stored.uses.emplace_back(&subject, key.version);
  ++versions_;
  return absl::OkStatus();
}

void SchemaTable::EraseVersion(const std::string& name, int32_t number) {
  const auto subject = subjects_.find(name);
  const Version* const version =
      subject == subjects_.end() ? nullptr : subject->second.Find(number);
  if (version == nullptr) return;
  const int32_t id = version->id;
  StoredSchema& stored = schemas_.at(id);
  std::erase(stored.uses, std::pair(&std::as_const(*subject), number));
  std::vector<Version>& versions = subject->second.versions;
  versions.erase(versions.begin() + (version - versions.data()));
  subject->second.quota_bytes -= std::max(BytesOf(stored), kLeastVersionBytes);
  if (versions.empty()) subjects_.erase(subject);
  --versions_;
  if (!stored.uses.empty()) return;
  for (const Reference& to : stored.references) {
    std::set<int32_t>& ids = referrers_[{to.subject, to.version}];
    ids.erase(id);
    if (ids.empty()) referrers_.erase({to.subject, to.version});
  }
  bytes_ -= BytesOf(stored);
  guids_.erase({stored.guid, id});
  guids_.erase({GuidOf(stored), id});
  schemas_.erase(id);
}

const StoredSchema* SchemaTable::Find(int32_t id) const {
  const auto found = schemas_.find(id);
  return found == schemas_.end() ? nullptr : &found->second;
}

const StoredSchema* SchemaTable::Find(const base::SchemaTag& tag) const {
  if (tag.empty()) return nullptr;
  if (!tag.is_guid()) return Find(static_cast<int32_t>(tag.id));
  const StoredSchema* found = nullptr;
  for (auto at = guids_.lower_bound({tag.guid, 0}); at != guids_.end() && at->first == tag.guid;
       ++at) {
    if (Find(at->second)->guid == tag.guid) return Find(at->second);
    if (found == nullptr) found = Find(at->second);
  }
  return found;
}

const Subject* SchemaTable::FindSubject(std::string_view name) const {
  const auto found = subjects_.find(name);
  return found == subjects_.end() ? nullptr : &found->second;
}

const std::string* SchemaTable::FindSetting(KeyType type, const std::string& subject) const {
  const auto found = settings_.find({type, subject});
  return found == settings_.end() ? nullptr : &found->second;
}

bool SchemaTable::IsVersionOf(std::string_view subject, const base::SchemaTag& tag) const {
  const Subject* const found = FindSubject(subject);
  if (found == nullptr || Find(tag) == nullptr) return false;
  // Producers mostly use the newest versions.
  return std::any_of(found->versions.rbegin(), found->versions.rend(), [&](const Version& version) {
    return !version.deleted && (tag.is_guid() ? guids_.contains({tag.guid, version.id})
                                              : std::cmp_equal(version.id, tag.id));
  });
}

std::vector<int32_t> SchemaTable::Referrers(const std::string& subject, int32_t version) const {
  const auto found = referrers_.find({subject, version});
  if (found == referrers_.end()) return {};
  return {found->second.begin(), found->second.end()};
}

uint64_t SchemaTable::QuotaBytes(std::string_view prefix) const {
  uint64_t bytes = 0;
  for (auto at = subjects_.lower_bound(prefix);
       at != subjects_.end() && at->first.starts_with(prefix); ++at) {
    bytes += at->second.quota_bytes;
  }
  return bytes;
}

std::vector<std::string> SchemaTable::OtherSpellings(const std::string& key) const {
  const auto found = spellings_.find(key);
  if (found == spellings_.end()) return {};
  return {found->second.begin(), found->second.end()};
}

std::string SchemaTable::Problem() const {
  if (overflowed_) {
    return base::StrCat("_schemas exceeds ", kForeignExcess, " times the limits of the registry");
  }
  if (unapplied_.empty()) {
    return forgot_problems_ ? "_schemas had many invalid records; restart the node once compaction "
                              "has removed them"
                            : "";
  }
  const Unapplied& first = unapplied_.begin()->second;
  return base::StrCat("the record at offset ", first.offset,
                      " of _schemas is invalid: ", first.why);
}

}  // namespace cairn::schemas
