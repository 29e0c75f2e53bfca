// TestRegistry: the handlers over a table, without a node. Only for tests.
#pragma once

#include <map>
#include <nlohmann/json.hpp>

#include "base/json.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {

inline nlohmann::json Enum(std::string_view symbols) {
  nlohmann::json schema = {{"type", "enum"}, {"name", "E"}};
  for (const char symbol : symbols) schema["symbols"].push_back(std::string(1, symbol));
  return {{"schema", base::DumpJson(schema)}};
}

// A union of the enum in that subject.
inline nlohmann::json Referring(const std::string& subject, int32_t version = 1,
                                const std::string& text = R"(["E"])") {
  return {{"schema", text},
          {"references", {{{"name", "E"}, {"subject", subject}, {"version", version}}}}};
}

class TestRegistry : public operations::Guard {
 public:
  using Json = nlohmann::json;

  absl::Status Check(const operations::Operation& operation,
                     const operations::Target& target) const override {
    return May(operation, target.name) ? absl::OkStatus() : absl::PermissionDeniedError("denied");
  }
  bool May(const operations::Operation& /*operation*/, std::string_view name) const override {
    return name.starts_with(team_);
  }
  bool uses_acls() const override { return false; }

  http::Response Serve(const std::string& method, const std::string& target, const Json& body) {
    const size_t mark = target.find('?');
    const auto request =
        AdmitRequest({.method = method,
                      .path = target.substr(0, mark),
                      .query = mark == target.npos ? "" : target.substr(mark + 1),
                      .body = base::DumpJson(body),
                      .headers = {{"content-type", "Application/JSON; charset=utf-8"}}},
                     *this);
    if (!request.ok()) return ToResponse(request.status());
    Call call{*request, *this, *table_, quotas_, gaps_};
    const Reply reply = request->route->handle(call);
    if (!reply.ok()) return ToResponse(reply);
    for (const Record& record : call.records) Append(record);
    return ToResponse(reply);
  }
  // The response, or its error code.
  Json Ask(const std::string& method, const std::string& target, const Json& body = nullptr) {
    const http::Response response = Serve(method, target, body);
    const Json json = base::ParseJson(response.body);
    return response.status == 200 ? json : json["error_code"];
  }
  // A version as another registry writes it.
  void Store(const std::string& subject, int32_t version, int32_t id, Json value) {
    value["id"] = id;
    Append({EncodeKey({KeyType::kSchema, subject, version}), base::DumpJson(value)});
  }
  // The ID, or the error code.
  Json Add(const std::string& subject, const Json& body) {
    const Json response = Ask("POST", "/subjects/" + subject + "/versions", body);
    return response.is_object() ? response["id"] : response;
  }
  void Append(const Record& record) {
    table_->Apply(log_.size(), record.key, record.value);
    log_.push_back(record);
  }
  void CompactAndReload() {
    const std::vector<Record> all = std::exchange(log_, {});
    std::map<std::string, const Record*> last;
    for (const Record& record : all) last[record.key] = &record;
    table_.emplace();
    for (const Record& record : all) {
      if (record.value && last[record.key] == &record) Append(record);
    }
  }

  std::optional<SchemaTable> table_{std::in_place};
  std::vector<Record> log_;
  cluster::QuotaTable quotas_;
  std::string gaps_;
  std::string team_;  // the prefix of the names that the client may use
};

}  // namespace cairn::schemas
