// One request to the REST API, as its handler sees it.
//
// A handler is a pure function of the request and the table. It returns the response, and lists the
// records that must be committed first. After a conflict with another node it runs again.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/strings.h"
#include "cluster/plan/settings/quota.h"
#include "http/http_message.h"
#include "http/query.h"
#include "operations/guard.h"
#include "schemas/schema_table.h"

namespace cairn::schemas {

inline constexpr size_t kMaxSubjectBytes = 255;

// Confluent's error codes. The first three digits are the HTTP status.
enum class ApiCode {
  kBadRequest = 400,
  kNoRoute = 404,
  kBadMethod = 405,
  kIncompatible = 409,
  kBadContentType = 415,
  kUnauthenticated = 40101,
  kForbidden = 40301,
  kNoSubject = 40401,
  kNoVersion = 40402,
  kNoSchema = 40403,
  kSubjectDeleted = 40404,
  kSubjectNotDeleted = 40405,
  kVersionDeleted = 40406,
  kVersionNotDeleted = 40407,
  kNoSubjectLevel = 40408,
  kNoSubjectMode = 40409,
  kInvalidSchema = 42201,
  kInvalidVersion = 42202,
  kInvalidLevel = 42203,
  kInvalidMode = 42204,
  kNotPermitted = 42205,
  kReferenced = 42206,
  kInvalidSubject = 42208,
  kTooManyRequests = 42901,
  kUnavailable = 50301,
};
absl::Status MakeApiError(ApiCode code, const std::string& message);
template <typename... Parts>
absl::Status ApiError(ApiCode code, const Parts&... parts) {
  return MakeApiError(code, base::StrCat(parts...));
}

// True if a deletion fails with this error because there is nothing left to delete.
bool IsAlreadyDeleted(const absl::Status& error);

// The body of a response.
using Reply = absl::StatusOr<std::string>;
// Errors without an ApiCode get the nearest one.
http::Response ToResponse(Reply reply);
Reply JsonReply(const nlohmann::json& json);

struct Route;

struct ApiRequest {
  const Route* route = nullptr;
  std::string subject = {};  // "": the path has none
  std::string item = {};     // the version, ID or GUID in the path
  http::Query query = {};
  std::string body = {};
  // The client may not read the subject, so the handler decides by the version.
  bool is_indirect = false;

  std::string_view Parameter(std::string_view name) const;
  bool Flag(std::string_view name) const;
};

// The topic whose ACLs apply to a subject.
std::string_view TopicOfSubject(std::string_view subject);

enum class Deleted : uint8_t { kHidden, kIncluded };

struct Call {
  const ApiRequest& request;
  const operations::Guard& guard;
  const SchemaTable& table;
  const cluster::QuotaTable& quotas;
  std::string_view gaps = {};  // the topic's config broker::kSchemaGapsConfig
  bool may_be_stale = false;   // after an error, the handler runs again with a current table
  bool is_repeated = false;    // the handler has succeeded with the same table
  Budget budget = {};
  std::vector<Record> records = {};

  Deleted deleted() const {
    return request.Flag("deleted") ? Deleted::kIncluded : Deleted::kHidden;
  }
  bool MayRead(std::string_view subject) const;
  // These are also true if a schema that the client may read refers to it, directly or not.
  bool MayRead(const std::string& subject, int32_t version) const;
  bool MayRead(const StoredSchema& schema) const;
  // For an indirect request: the denial, unless the client may read that version of its subject.
  absl::Status CheckIndirect(std::optional<int32_t> version) const;
  absl::StatusOr<nlohmann::json> Body() const;
  // Of the request's subject: at least one, ascending.
  absl::StatusOr<std::vector<Version>> Versions(Deleted shown) const;
  // The version in the request's path.
  absl::StatusOr<Version> FindVersion(Deleted shown) const;
  // The level or mode that applies to the request's subject.
  std::string Setting(KeyType type) const;
  absl::Status CheckNotReadOnly() const;
  // Whether the limits and quotas allow another version in the request's subject.
  absl::Status CheckRoom(const Schema& schema) const;

  // Adds a record; a null value is a tombstone.
  void Put(const RecordKey& key, const nlohmann::json& value);
  void PutVersion(const Version& version, const Schema& schema);
  // Sets the level or the mode of the request's subject, unless it has that value.
  void PutSetting(KeyType type, const std::string& value);
  void PutLastId(int32_t id, std::string_view applied_gaps);
};

// A version as the API and the topic show it.
nlohmann::json WriteVersion(const std::string& subject, const Version& version,
                            const Schema& schema);

}  // namespace cairn::schemas
