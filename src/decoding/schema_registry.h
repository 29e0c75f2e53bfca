// SchemaRegistry: fetches schemas by ID over Confluent's Schema Registry API, and caches them.
//
// Any producer can write any ID into a record, so the requests are bounded: a failure is
// remembered, and repeated failures suspend requests for a while. A suspension is UNAVAILABLE,
// never NOT_FOUND, except for keys that hardly name a schema.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/schema_tag.h"
#include "decoding/record_format.h"
#include "decoding/registry_http.h"
#include "env/clock.h"

namespace cairn::decoding {

// Thread-safe.
class SchemaRegistry {
 public:
  // For one schema and its references. A page of the console waits that long.
  static constexpr int64_t kTimeoutMs = 3'000;
  static constexpr int64_t kRetryMs = 10'000;
  static constexpr size_t kMaxFailures = 20;  // within kRetryMs
  // The cluster's own registry is asked by default, also about binary data that only looks like an
  // ID.
  enum class Role : uint8_t { kConfigured, kDefault };
  static constexpr size_t kMaxDefaultFailures = 200;
  // A node limits the lookups of unknown IDs. A command looks up all, because it must not miss one.
  enum class Misses : uint8_t { kLimited, kUnlimited };
  // Binary keys, such as UUIDs, often begin like an ID. Their misses have a limit of their own.
  enum class Origin : uint8_t { kLikelyId, kBinaryKey };

  // As GetFromRegistry.
  using Get =
      std::function<absl::StatusOr<std::string>(const std::string& path, int64_t timeout_ms)>;
  // `clock` outlives the registry.
  SchemaRegistry(Get get, const env::Clock& clock, Role role = Role::kConfigured,
                 Misses misses = Misses::kLimited)
      : get_(std::move(get)), clock_(clock), role_(role), misses_(misses) {}

  // nullptr if `options` has no URL. Sends no request.
  static std::shared_ptr<SchemaRegistry> Open(const RegistryOptions& options,
                                              Misses misses = Misses::kLimited);

  // Blocks while it or another thread fetches a schema. Errors: as GetFromRegistry;
  // INVALID_ARGUMENT for a schema that cannot be parsed.
  absl::StatusOr<std::shared_ptr<const RecordFormat>> Find(const base::SchemaTag& id,
                                                           Origin origin = Origin::kLikelyId);
  absl::StatusOr<std::shared_ptr<const RecordFormat>> Find(uint32_t id) {
    return Find(base::SchemaTag::OfId(id));
  }

  Role role() const { return role_; }

 private:
  struct Fetch;

  // Adds the schema at `path` to `fetch`, after its references.
  absl::Status Collect(const std::string& path, const std::string& name, Fetch& fetch) const;
  void NoteFailure(const base::SchemaTag& id, Origin origin, const absl::Status& failure)
      CAIRN_REQUIRES(mutex_);
  int64_t NowMs() const { return clock_.MonotonicNs() / 1'000'000; }

  const Get get_;
  const env::Clock& clock_;
  const Role role_;
  const Misses misses_;
  base::Mutex mutex_;
  // Shared with the threads that decode, because the cache may be emptied meanwhile.
  std::map<base::SchemaTag, std::shared_ptr<const RecordFormat>> formats_ CAIRN_GUARDED_BY(mutex_);
  size_t cached_bytes_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::map<base::SchemaTag, absl::Status> failures_ CAIRN_GUARDED_BY(mutex_);
  size_t binary_key_failures_ CAIRN_GUARDED_BY(mutex_) = 0;  // of those
  absl::Status suspended_ CAIRN_GUARDED_BY(mutex_);          // why no request is sent
  int64_t retry_at_ms_ CAIRN_GUARDED_BY(mutex_) = 0;         // when the three above are forgotten
};

}  // namespace cairn::decoding
