// The handlers over a table, without a node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>
#include <random>

#include "base/json.h"
#include "cluster/plan/command.h"
#include "schemas/api/registry_testing.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

class SchemaApiTest : public testing::Test, public TestRegistry {};

TEST_F(SchemaApiTest, ASubjectThatIsLiveAgainDoesNotCountAsDeleted) {
  EXPECT_TRUE(IsAlreadyDeleted(ApiError(ApiCode::kNoSubject, "gone")));
  EXPECT_TRUE(IsAlreadyDeleted(ApiError(ApiCode::kVersionDeleted, "soft-deleted")));
  EXPECT_FALSE(IsAlreadyDeleted(ApiError(ApiCode::kSubjectNotDeleted, "live")));
  EXPECT_FALSE(IsAlreadyDeleted(ApiError(ApiCode::kVersionNotDeleted, "live")));
  EXPECT_FALSE(IsAlreadyDeleted(absl::OkStatus()));
}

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

TEST_F(SchemaApiTest, AnEmptyValueDeletesAVersionPermanently) {
  Store("s", 1, 1, Enum("A"));
  Append({EncodeKey({KeyType::kSchema, "s", 1}), ""});
  EXPECT_EQ(table_->Problem(), "");
  EXPECT_EQ(table_->versions(), 0U);
}

TEST_F(SchemaApiTest, UnsupportedRecordsAffectOnlyTheirSubjectsAndKeepTheirIds) {
  Store("s", 1, 1, Enum("A"));
  Store(":.test:s", 1, 1, Enum("B"));
  Store("xml", 1, 2, {{"schema", "<a/>"}, {"schemaType", "XSD"}});
  Store(":.test:s", 2, 7, Enum("C"));
  Append({R"({"keytype":"ASSOC"})", "{}"});
  Append({EncodeKey({KeyType::kConfig, "s"}), R"({"alias":"t","compatibilityLevel":"FULL"})"});
  EXPECT_EQ(table_->Problem(), "");
  EXPECT_EQ(table_->unsupported().size(), 5U);
  EXPECT_EQ(Add("t", Enum("D")), 8);
  EXPECT_EQ(Add("xml", Enum("D")), 42205);
  EXPECT_EQ(Ask("GET", "/config/s")["compatibilityLevel"], "FULL");
}

TEST_F(SchemaApiTest, ForeignMetadataCountsInTheGuidAndInLookups) {
  const Json plain = {
      {"schema", R"({"type":"record","name":"R","fields":[{"name":"v","type":"long"}]})"}};
  const auto with = [&plain](const char* name, const char* value) {
    Json json = plain;
    json["metadata"]["properties"][name] = value;
    return json;
  };
  Store("s", 1, 61, with("confluent:version", "1"));
  Store("s", 2, 62, with("owner", "shop"));
  Store("s", 3, 63, with("owner", "bulk"));
  // The answers of Confluent Schema Registry 8.3.1, and of cairn 0.5.
  for (const std::string& guid : {std::string("c28ddb7b-e1dc-573a-3478-50d7a5359c61"),
                                  GuidOf(*table_->Find(61)).ToString()}) {
    EXPECT_EQ(Ask("GET", "/schemas/guids/" + guid), Ask("GET", "/schemas/ids/61"));
  }
  Json sent = with("owner", "shop");
  sent["metadata"]["tags"] = Json::object();
  EXPECT_EQ(Add("s", sent), 62);
  EXPECT_EQ(Add("s", with("confluent:version", "1")), 61);
  EXPECT_EQ(Add("s", plain), 63);
  EXPECT_EQ(Ask("POST", "/subjects/s", with("owner", "nobody")), 40403);
  EXPECT_EQ(Add("s", with("owner", "nobody")), 42201);
}

TEST_F(SchemaApiTest, AvroWithItsReferencesWrittenOutIsTheSameVersion) {
  Add("e", Enum("A"));
  EXPECT_EQ(Add("u", Referring("e")), 2);
  EXPECT_EQ(Add("u", {{"schema", "[" + TextOf(Enum("A")["schema"]) + "]"}}), 2);
  EXPECT_EQ(Add("u", {{"schema", "[" + TextOf(Enum("AB")["schema"]) + "]"}}), 3);
}

TEST_F(SchemaApiTest, VersionsThatHaveBecomeEqualKeepTheirIds) {
  Store("s", 1, 1, {{"schema", R"({"type":"array","items":"int","name":"a"})"}});
  Store("s", 2, 2, {{"schema", R"({"type":"array","items":"int"})"}});
  EXPECT_EQ(Add("s", {{"schema", R"({"name": "a", "type": "array", "items": "int"})"}}), 1);
  EXPECT_EQ(Add("s", {{"schema", R"({"type": "array", "items": "int"})"}}), 2);
}

TEST_F(SchemaApiTest, ALevelLastsUntilItsSubjectIsDeletedPermanently) {
  Ask("PUT", "/config/s", {{"compatibility", "FULL"}});
  for (const char* path : {"/subjects/s/versions/1", "/subjects/s"}) {
    Add("s", Enum("A"));
    Ask("DELETE", path);
    EXPECT_EQ(Ask("GET", "/config/s"), Json({{"compatibilityLevel", "FULL"}}));
  }
  Ask("DELETE", "/subjects/s?permanent=true");
  EXPECT_EQ(Ask("GET", "/config/s"), 40408);
}

TEST_F(SchemaApiTest, AnEmptySubjectChangesNoGlobalSetting) {
  EXPECT_EQ(Ask("PUT", "/config/", {{"compatibility", "NONE"}}), 42208);
  EXPECT_EQ(Ask("PUT", "/mode/", {{"mode", "READONLY"}}), 42208);
  EXPECT_EQ(Ask("DELETE", "/config/"), 42208);
  EXPECT_EQ(Ask("GET", "/config/")["compatibilityLevel"], "BACKWARD");
}

TEST_F(SchemaApiTest, EachVersionHasItsOwnBudgetWithinALimitForTheHistory) {
  // Each comparison takes a step for each alias and each use of the type: 900,000.
  Json type = {{"type", "fixed"}, {"name", "F"}, {"size", 1}};
  Json record = {{"type", "record"}, {"name", "R"}};
  for (int i = 0; i < 3'000; ++i) type["aliases"].push_back(base::StrCat("A", i));
  for (int i = 0; i < 300; ++i)
    record["fields"].push_back(
        {{"name", base::StrCat("f", i)}, {"type", i == 0 ? type : Json("F")}});
  const Json body = {{"schema", base::DumpJson(record)}};
  Ask("PUT", "/config", {{"compatibility", "BACKWARD_TRANSITIVE"}});
  for (int version = 1; version <= 3; ++version) Store("s", version, 1, body);
  EXPECT_EQ(Ask("POST", "/compatibility/subjects/s/versions", body),
            Json({{"is_compatible", true}}));
  for (int version = 4; version <= 13; ++version) Store("s", version, 1, body);
  EXPECT_EQ(Ask("POST", "/compatibility/subjects/s/versions", body), 42201);
}

TEST_F(SchemaApiTest, AReaderMayReadReferencedVersionsButNotReferToThem) {
  Add("deep", Enum("A"));
  Add("deep", Enum("AB"));
  Add("middle", Referring("deep"));
  const Json own = Referring("middle", 1, R"(["null","E"])");
  EXPECT_EQ(Add("shop-value", own), 4);
  team_ = "shop";
  EXPECT_EQ(Ask("GET", "/subjects/deep/versions/1")["id"], 1);
  EXPECT_EQ(Ask("POST", "/subjects/deep", Enum("A"))["id"], 1);
  EXPECT_TRUE(Ask("GET", "/schemas/ids/1").contains("schema"));
  EXPECT_EQ(Add("shop-value", own), 4);
  for (const char* path : {"/subjects/deep/versions/2", "/subjects/deep/versions/9",
                           "/subjects/middle/versions/latest", "/subjects/none/versions/1/schema",
                           "/subjects/deep/versions", "/schemas/ids/2"}) {
    EXPECT_EQ(Ask("GET", path), 40301) << path;
  }
  for (const char* symbols : {"AB", "X"})
    EXPECT_EQ(Ask("POST", "/subjects/deep", Enum(symbols)), 40301);
  EXPECT_EQ(Ask("POST", "/subjects/none", Enum("A")), 40301);
  EXPECT_EQ(Add("shop-other", own), 40301);
  EXPECT_EQ(Ask("GET", "/subjects"), Json::array({"shop-value"}));
}

TEST_F(SchemaApiTest, EncodesAValueUnlessItsSchemaHasRules) {
  Add("s", Enum("AB"));
  EXPECT_EQ(Ask("POST", "/subjects/s/versions/latest/encode", {{"json", R"("B")"}})["base64"],
            "AAAAAAEC");
  EXPECT_EQ(Ask("POST", "/subjects/s/versions/1/encode", {{"json", R"("C")"}}), 400);
  Store("t", 1, 2,
        {{"schema", R"("int")"}, {"ruleSet", {{"domainRules", {{{"type", "ENCRYPT"}}}}}}});
  EXPECT_EQ(Ask("POST", "/subjects/t/versions/1/encode", {{"json", "1"}}), 400);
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
