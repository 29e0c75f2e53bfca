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

}  // namespace

struct SchemaRegistry::Fetch {
  int64_t deadline_ms = 0;
  std::set<std::string> paths = {};
  std::vector<NamedSchema> schemas = {};
  size_t bytes = 0;
  std::string type = {};  // of the last schema
};

std::shared_ptr<SchemaRegistry> SchemaRegistry::Open(const RegistryOptions& options) {
  if (options.url.empty()) return nullptr;
  return std::make_shared<SchemaRegistry>(
      [options](const std::string& path, int64_t timeout_ms) {
        return GetFromRegistry(options, path, timeout_ms);
      },
      env::SystemClock());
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

absl::StatusOr<std::shared_ptr<const RecordFormat>> SchemaRegistry::Find(
    const base::SchemaTag& id) {
  const base::MutexLock lock(mutex_);
  if (const auto cached = formats_.find(id); cached != formats_.end()) return cached->second;
  if (NowMs() >= retry_at_ms_) {
    failures_.clear();
    suspended_ = absl::OkStatus();
  }
  if (const auto failed = failures_.find(id); failed != failures_.end()) return failed->second;
  CAIRN_RETURN_IF_ERROR(suspended_);

  Fetch fetch{.deadline_ms = NowMs() + kTimeoutMs};
  const absl::Status collected =
      Collect((id.is_guid() ? "/schemas/guids/" : "/schemas/ids/") + id.ToString(),
              "schema " + id.ToString(), fetch);
  auto format = collected.ok() ? RecordFormat::OfRegistry(fetch.type, fetch.schemas) : collected;
  if (!format.ok()) {
    if (failures_.empty() || absl::IsUnavailable(format.status()))
      retry_at_ms_ = NowMs() + kRetryMs;
    failures_[id] = format.status();
    if (absl::IsUnavailable(format.status())) {
      suspended_ = format.status();
    } else if (role_ == Role::kDefault) {
      if (failures_.size() >= kMaxDefaultFailures) suspended_ = format.status();
    } else if (failures_.size() >= kMaxFailures) {
      suspended_ = absl::UnavailableError(
          "too many lookups have failed; the registry is asked again in a few seconds");
    }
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
