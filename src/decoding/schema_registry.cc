#include "decoding/schema_registry.h"

#include <nlohmann/json.hpp>
#include <set>
#include <string_view>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/posix.h"

namespace cairn::decoding {
namespace {

constexpr size_t kMaxSchemaReferences = 100;  // of one schema, including indirect ones
// The cache is emptied at these limits. Parsed schemas take several times the bytes of their text.
constexpr size_t kMaxCachedSchemas = 2'000;
constexpr size_t kMaxCachedSchemaBytes = 32 << 20;
constexpr size_t kMaxCachedFailures = 10'000;

}  // namespace

struct SchemaRegistry::Fetch {
  int64_t deadline_ms = 0;
  std::set<std::string> paths = {};
  std::vector<NamedSchema> schemas = {};
  size_t bytes = 0;
  std::string type = {};  // of the last schema
};

std::shared_ptr<SchemaRegistry> SchemaRegistry::Open(const RegistryOptions& options,
                                                     Misses misses) {
  if (options.url.empty()) return nullptr;
  return std::make_shared<SchemaRegistry>(
      [options](const std::string& path, int64_t timeout_ms) {
        return GetFromRegistry(options, path, timeout_ms);
      },
      env::SystemClock(), Role::kConfigured, misses);
}

absl::Status SchemaRegistry::Collect(const std::string& path, const std::string& name,
                                     Fetch& fetch) const {
  if (!fetch.paths.insert(path).second) return absl::OkStatus();
  if (fetch.paths.size() > kMaxSchemaReferences || fetch.bytes > kMaxSchemaBytes) {
    return absl::InvalidArgumentError("its references are too many or too large");
  }
  const int64_t left_ms = fetch.deadline_ms - NowMs();
  if (left_ms <= 0) return absl::UnavailableError("the registry responds too slowly");
  CAIRN_ASSIGN_OR_RETURN(const std::string body, get_(path, left_ms));
  fetch.bytes += body.size();
  nlohmann::json json = base::ParseJson(body);
  const auto malformed = [&path] {
    return absl::UnavailableError(
        base::StrCat("the response to ", path, " is not a schema; check --schema-registry-url"));
  };
  if (!json.is_object() || !json["schema"].is_string()) return malformed();
  for (nlohmann::json& reference : json["references"]) {
    if (!reference.is_object() || !reference["name"].is_string() ||
        !reference["subject"].is_string() || !reference["version"].is_number_integer()) {
      return malformed();
    }
    const std::string its_path =
        base::StrCat("/subjects/", EscapeSubject(reference["subject"].get<std::string>()),
                     "/versions/", reference["version"].get<int64_t>());
    CAIRN_RETURN_IF_ERROR(Collect(its_path, reference["name"].get<std::string>(), fetch));
  }
  fetch.schemas.push_back({.name = name, .text = json["schema"].get<std::string>()});
  fetch.type = json["schemaType"].is_string() ? json["schemaType"].get<std::string>() : "AVRO";
  return absl::OkStatus();
}

void SchemaRegistry::NoteFailure(const base::SchemaTag& id, Origin origin,
                                 const absl::Status& failure) {
  if (failures_.empty() || absl::IsUnavailable(failure)) retry_at_ms_ = NowMs() + kRetryMs;
  failures_[id] = failure;
  if (origin == Origin::kBinaryKey) ++binary_key_failures_;

  const size_t max_failures = role_ == Role::kDefault ? kMaxDefaultFailures : kMaxFailures;
  if (absl::IsUnavailable(failure)) {
    suspended_ = failure;
  } else if (misses_ == Misses::kLimited &&
             failures_.size() - binary_key_failures_ >= max_failures) {
    suspended_ = absl::UnavailableError(
        "too many lookups have failed; the registry is asked again in a few seconds");
  }
}

absl::StatusOr<std::shared_ptr<const RecordFormat>> SchemaRegistry::Find(const base::SchemaTag& id,
                                                                         Origin origin) {
  const base::MutexLock lock(mutex_);
  if (const auto cached = formats_.find(id); cached != formats_.end()) return cached->second;
  if (NowMs() >= retry_at_ms_ || failures_.size() > kMaxCachedFailures) {
    failures_.clear();
    binary_key_failures_ = 0;
    suspended_ = absl::OkStatus();
  }
  if (const auto failed = failures_.find(id); failed != failures_.end()) return failed->second;
  CAIRN_RETURN_IF_ERROR(suspended_);
  if (origin == Origin::kBinaryKey && binary_key_failures_ >= kMaxFailures)
    return absl::NotFoundError("it was not looked up, because many keys only look like IDs");

  Fetch fetch{.deadline_ms = NowMs() + kTimeoutMs};
  const absl::Status collected =
      Collect((id.is_guid() ? "/schemas/guids/" : "/schemas/ids/") + id.ToString(),
              "schema " + id.ToString(), fetch);
  auto format = collected.ok() ? RecordFormat::OfRegistry(fetch.type, fetch.schemas) : collected;
  if (!format.ok()) {
    NoteFailure(id, origin, format.status());
    return format.status();
  }
  if (formats_.size() >= kMaxCachedSchemas || cached_bytes_ > kMaxCachedSchemaBytes) {
    formats_.clear();
    cached_bytes_ = 0;
  }
  cached_bytes_ += fetch.bytes;
  return formats_[id] = *std::move(format);
}

}  // namespace cairn::decoding
