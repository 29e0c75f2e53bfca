// The handlers over a table, without a node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>
#include <random>

#include "base/json.h"
#include "cluster/plan/command.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

Json Enum(std::string_view symbols) {
  Json schema = {{"type", "enum"}, {"name", "E"}};
  for (const char symbol : symbols) schema["symbols"].push_back(std::string(1, symbol));
  return {{"schema", base::DumpJson(schema)}};
}

class SchemaApiTest : public testing::Test, public operations::Guard {
 protected:
  absl::Status Check(const operations::Operation& /*operation*/,
                     const operations::Target& /*target*/) const override {
    return absl::OkStatus();
  }
  bool May(const operations::Operation& /*operation*/, std::string_view /*name*/) const override {
    return true;
  }
  bool uses_acls() const override { return false; }

  // The response, or its error code.
  Json Ask(const std::string& method, const std::string& target, const Json& body = nullptr) {
    const size_t mark = target.find('?');
    const auto request =
        AdmitRequest({.method = method,
                      .path = target.substr(0, mark),
                      .query = mark == target.npos ? "" : target.substr(mark + 1),
                      .body = base::DumpJson(body),
                      .headers = {{"content-type", "Application/JSON; charset=utf-8"}}},
                     *this);
    if (!request.ok()) return base::ParseJson(ToResponse(request.status()).body)["error_code"];
    Call call{*request, *this, *table_, quotas_, gaps_};
    const Reply reply = request->route->handle(call);
    if (!reply.ok()) return base::ParseJson(ToResponse(reply).body)["error_code"];
    for (const Record& record : call.records) Append(record);
    return base::ParseJson(*reply);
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
};

TEST_F(SchemaApiTest, EqualSchemasShareAnIdAndTypesDoNot) {
  EXPECT_EQ(Add("a", {{"schema", R"("string")"}}), 1);
  EXPECT_EQ(Add("a%2Fb+c", {{"schema", R"({ "type": "string" })"}}), 1);
  EXPECT_EQ(Ask("GET", "/schemas/ids/1/subjects?limit=-1&deleted=False&new=1"),
            Json::array({"a", "a/b+c"}));
  EXPECT_EQ(Ask("GET", "/subjects?offset=1&limit=1"), Json::array({"a/b+c"}));
  // The MD5 of the text.
  EXPECT_EQ(Ask("GET", "/schemas/guids/095d71cf-1255-6b9d-5e33-0ad575b3df5d/"),
            Ask("GET", "/schemas/ids/1"));
  const std::string both = R"({"type":"string","title":"t"})";
  EXPECT_EQ(Add("b", {{"schema", both}}), 2);
  for (const char* subject : {"c", "d"})
    EXPECT_EQ(Add(subject, {{"schema", both}, {"schemaType", "JSON"}}), 3);
  EXPECT_NE(table_->Find(2)->guid, table_->Find(3)->guid);
}

TEST_F(SchemaApiTest, EachLevelComparesItsVersionsInItsDirections) {
  Ask("PUT", "/config", {{"compatibility", "none"}});
  Add("s", Enum("AB"));
  Add("s", Enum("BC"));
  const std::map<std::string, std::string> accepted = {
      {"NONE", "ABC BCD CB C B D "}, {"BACKWARD", "ABC BCD CB "},  {"BACKWARD_TRANSITIVE", "ABC "},
      {"FORWARD", "CB C B "},        {"FORWARD_TRANSITIVE", "B "}, {"FULL", "CB "},
      {"FULL_TRANSITIVE", ""}};
  for (const auto& [level, expected] : accepted) {
    Ask("PUT", "/config/s", {{"compatibility", level}});
    std::string found;
    for (const std::string symbols : {"ABC", "BCD", "CB", "C", "B", "D"}) {
      if (Ask("POST", "/compatibility/subjects/s/versions", Enum(symbols))["is_compatible"] ==
          true) {
        found += symbols + " ";
      } else {
        EXPECT_EQ(Add("s", Enum(symbols)), 409);
      }
    }
    EXPECT_EQ(found, expected) << level;
  }
}

TEST_F(SchemaApiTest, RejectedRequestsHaveConfluentsCodesAndStoreNothing) {
  Add("s", Enum("A"));
  EXPECT_EQ(Ask("GET", "/subjects/t/versions"), 40401);
  EXPECT_EQ(Ask("GET", "/subjects/s/versions/2"), 40402);
  EXPECT_EQ(Ask("POST", "/subjects/s", Enum("B")), 40403);
  EXPECT_EQ(Ask("DELETE", "/subjects/s?permanent=true"), 40405);
  EXPECT_EQ(Ask("DELETE", "/subjects/s/versions/1?permanent=true"), 40407);
  EXPECT_EQ(Ask("GET", "/config/s"), 40408);
  EXPECT_EQ(Add("t", Enum("AA")), 42201);
  EXPECT_EQ(Add("t", {{"schema", "[]"}, {"ruleSet", {{"domainRules", {1}}}}}), 42201);
  EXPECT_EQ(Ask("GET", "/subjects/s/versions/0"), 42202);
  EXPECT_EQ(Ask("PUT", "/config/t", {{"alias", "s"}}), 42203);
  EXPECT_EQ(Ask("PUT", "/mode", {{"mode", "IMPORT"}}), 42205);
  EXPECT_EQ(Add("t", {{"schema", "[]"}, {"id", 7}}), 42205);
  for (const std::string& subject :
       {std::string(256, 's'), std::string(":.other:s"), std::string("%1b")}) {
    EXPECT_EQ(Add(subject, Enum("A")), 42208);
  }
  EXPECT_EQ(Add("", Enum("A")), 404);
  EXPECT_EQ(log_.size(), 1U);
}

TEST_F(SchemaApiTest, AReferenceOutlivesTheSchemasThatNeedIt) {
  const Json user = {{"schema", R"(["E"])"},
                     {"references", {{{"name", "E"}, {"subject", "e"}, {"version", -1}}}}};
  EXPECT_EQ(Add("u", user), 42201);
  Add("e", Enum("A"));
  EXPECT_EQ(Add("u", user), 2);
  EXPECT_EQ(Ask("GET", "/subjects/e/versions/1/referencedby"), Json::array({2}));
  EXPECT_EQ(Ask("DELETE", "/subjects/e"), 42206);
  EXPECT_EQ(Ask("DELETE", "/subjects/u"), Json::array({1}));
  EXPECT_EQ(Ask("DELETE", "/subjects/e/versions/latest"), 1);
  EXPECT_EQ(Ask("DELETE", "/subjects/e?permanent=true"), 42206);
  EXPECT_EQ(Ask("GET", "/schemas/ids/2/schema"), Json::array({"E"}));
}

TEST_F(SchemaApiTest, CompactionChangesNothingAndFreesNoId) {
  std::mt19937 random(82);
  std::map<Json, Json> named;
  Ask("PUT", "/config", {{"compatibility", "NONE"}});
  for (int step = 0; step < 2'000; ++step) {
    const std::string subject = base::StrCat("s", random() % 2);
    if (random() % 3 == 0) {
      const Json schema = Enum(std::string(1, static_cast<char>('A' + random() % 6)));
      ASSERT_EQ(named.emplace(Add(subject, schema), schema).first->second, schema);
    } else {
      const std::string version =
          random() % 2 == 0 ? "" : base::StrCat("/versions/", random() % 3 + 1);
      Ask("DELETE",
          base::StrCat("/subjects/", subject, version, random() % 2 == 0 ? "" : "?permanent=true"));
    }
    if (step % 7 != 0) continue;
    const Json before = Ask("GET", "/schemas?deleted=true");
    CompactAndReload();
    ASSERT_EQ(Ask("GET", "/schemas?deleted=true"), before);
  }
  EXPECT_GT(named.size(), 50U);
}

TEST_F(SchemaApiTest, EachGapIsAppliedOnce) {
  EXPECT_EQ(Add("a", Enum("A")), 1);
  gaps_ = "first, second";
  EXPECT_EQ(Add("b", Enum("B")), 200'002);
  Ask("DELETE", "/subjects/b");
  Ask("DELETE", "/subjects/b?permanent=true");
  CompactAndReload();
  EXPECT_EQ(Add("c", Enum("C")), 200'003);
  gaps_ = "second,third";
  EXPECT_EQ(Add("d", Enum("D")), 300'004);
}

TEST_F(SchemaApiTest, AnImportKeepsIdsAndReplacesNothing) {
  Ask("PUT", "/mode", {{"mode", "IMPORT"}});
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(Add("s", {{"schema", "[ ]"}, {"id", 70}, {"version", 4}}), 70);
  EXPECT_EQ(Add("t", {{"schema", R"("int")"}, {"id", 70}}), 42205);
  EXPECT_EQ(Add("s", {{"schema", R"("int")"}, {"id", 71}, {"version", 4}}), 42202);
  Ask("PUT", "/mode", {{"mode", "READONLY"}});
  EXPECT_EQ(Add("s", {{"schema", "[]"}}), 70);
  EXPECT_EQ(Add("s", Enum("A")), 42205);
  EXPECT_EQ(Ask("DELETE", "/subjects/s"), 42205);
  Ask("DELETE", "/mode");
  EXPECT_EQ(Add("s", Enum("A")), 71);
  EXPECT_EQ(Ask("GET", "/subjects/s/versions"), Json::array({4, 5}));
}

TEST_F(SchemaApiTest, ForeignRecordsAreServedAndDeletedUnderTheirOwnKeys) {
  Append({R"({"subject": "s", "version": 1, "magic": 1, "keytype": "SCHEMA"})",
          R"({"id":5,"schema":"?"})"});
  EXPECT_EQ(Add("s", {{"schema", "?"}}), 5);
  const std::string second = EncodeKey({KeyType::kSchema, "t", 1});
  Append({second, R"({"id":5,"schema":"!"})"});
  EXPECT_THAT(table_->Problem(),
              testing::HasSubstr("offset 1 of _schemas is invalid: it gives the ID 5"));
  EXPECT_EQ(Ask("GET", "/schemas/ids/5")["schema"], "?");
  Append({second, std::nullopt});
  EXPECT_EQ(table_->Problem(), "");
  Ask("DELETE", "/subjects/s");
  Ask("DELETE", "/subjects/s?permanent=true");
  CompactAndReload();
  EXPECT_EQ(table_->versions(), 0U);
}

TEST(SchemaFeatureTest, NodesThatWouldIgnoreASettingPreventIt) {
  constexpr int32_t kLevel = cluster::feature::kSchemaRegistry.level;
  for (const char* config : {"cairn.schema.registry", "confluent.key.schema.validation"}) {
    cluster::AlterTopic change;
    change.settings.kept[config] = "false";
    EXPECT_LT(change.Needs().level, kLevel);
    change.settings.kept[config] = "TRUE";
    EXPECT_EQ(change.Needs().level, kLevel);
  }
  const cluster::SetQuota quota{.entity = {.topics = ""},
                                .limits = {{cluster::QuotaKey::kSchemaBytes, 1.0}}};
  EXPECT_EQ(quota.Needs().level, kLevel);
}

}  // namespace
}  // namespace cairn::schemas
