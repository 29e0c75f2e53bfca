#include "schemas/transfer/transfer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/status_macros.h"
#include "decoding/registry_http.h"
#include "schemas/api/registry_testing.h"
#include "schemas/transfer/rest_source.h"
#include "schemas/transfer/review.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class SchemaTransferTest : public testing::Test {
 protected:
  using Mode = TransferOptions::Mode;

  static absl::StatusOr<Json> Send(TestRegistry& registry, const char* method,
                                   const std::string& target, const Json& body) {
    const http::Response response = registry.Serve(method, target, body);
    CAIRN_ASSIGN_OR_RETURN(const std::string text,
                           decoding::ReadRegistryResponse(response.status, response.body));
    return absl::StatusOr<Json>(absl::in_place, base::ParseJson(text));
  }
  RegistryGet Source() {
    return [this](const std::string& target) { return Send(old_, "GET", target, nullptr); };
  }
  // It fails after that many requests.
  static Transfer To(TestRegistry& registry, const TransferOptions& options, int requests = 1'000) {
    return {[&registry, requests](const std::string& target,
                                  const Json& body) mutable -> absl::StatusOr<Json> {
              if (requests-- <= 0) return absl::UnavailableError("interrupted");
              return Send(registry, "POST", target, body);
            },
            options};
  }
  TopicVerdicts Merge(const std::vector<TopicToCopy>& topics) {
    return To(new_, {.mode = Mode::kMerge, .id_gap = 100})
        .RunFor(BundleOf(*old_.table_), topics, SubjectScope::kOfTopics)
        .value();
  }

  TestRegistry old_;
  TestRegistry new_;
};

TEST_F(SchemaTransferTest, AnImportThatIsInterruptedAnywhereFreesNoIdAndResumes) {
  old_.Add("z", Enum("A"));
  old_.Add("a", Referring("z"));
  old_.Store("odd", 3, 9,
             {{"schema", "?"}, {"deleted", true}, {"metadata", {{"sensitive", {"x"}}}}});
  old_.Store(":.other:x", 1, 20, Enum("B"));
  old_.Ask("PUT", "/config/a", {{"compatibility", "FULL"}});
  const Bundle bundle = ReadBundle(WriteBundle(FetchRegistry(Source()).value())).value();
  for (int requests = 1; requests < 9; ++requests) {
    TestRegistry target;
    EXPECT_FALSE(To(target, {.mode = Mode::kReplace}, requests).Run(bundle, bundle.All()).ok());
    EXPECT_EQ(target.Add("zz", Enum("C")), 21);
    EXPECT_THAT(To(target, {.mode = Mode::kReplace}).Run(bundle, bundle.All()).value(), IsEmpty());
    target.CompactAndReload();
    for (const char* path : {"/schemas?deleted=true&limit=3", "/config/a"})
      EXPECT_EQ(target.Ask("GET", path), old_.Ask("GET", path));
  }
}

TEST_F(SchemaTransferTest, AnImportReadsAllPagesOfARegistryThatCutsItsList) {
  for (const std::string name : {"A", "B", "C"}) old_.Add(name, Enum(name));
  const RegistryGet cuts = [this](const std::string& target) {
    return Source()(target.starts_with("/subjects?") ? target + "&limit=2" : target);
  };
  EXPECT_EQ(FetchRegistry(cuts).value().versions.size(), 3U);
}

TEST_F(SchemaTransferTest, SavingIdsChangesNoSubjectOrLevel) {
  for (TestRegistry* site : {&old_, &new_}) {
    site->Add("e", Enum("A"));
    site->Add("gone", Enum("G"));
  }
  old_.Add("e", Enum("AB"));
  old_.Add("u", Referring("e", 2));
  old_.Ask("DELETE", "/subjects/gone");
  for (const char* path : {"/config", "/config/e"})
    old_.Ask("PUT", path, {{"compatibility", "NONE"}});
  const Bundle bundle = BundleOf(*old_.table_);
  for (const size_t stored : {2U, 0U}) {
    Transfer transfer = To(new_, {.mode = Mode::kSaveIds, .suffix = ".old"});
    EXPECT_THAT(transfer.Run(bundle, bundle.All()).value(), IsEmpty());
    EXPECT_EQ(transfer.stored(), stored);
  }
  EXPECT_EQ(new_.Ask("GET", "/subjects"), Json::array({"e", "e.old", "gone", "u"}));
  EXPECT_EQ(new_.Ask("GET", "/subjects/e/versions"), Json::array({1}));
  EXPECT_EQ(new_.table_->settings(), 0U);
  EXPECT_EQ(new_.table_->Find(4)->references[0].subject, "e.old");
  EXPECT_EQ(new_.table_->Find(4)->guid, old_.table_->Find(4)->guid);
}

TEST_F(SchemaTransferTest, AConflictConcernsOnlyTheTopicsThatUseItsId) {
  old_.Add("Name", Enum("A"));
  old_.Add("a-value", Referring("Name"));
  old_.Add("b-value", Enum("B"));
  old_.Add("b-c-value", Enum("C"));
  new_.Add("other", Enum("X"));
  const TopicVerdicts verdicts = Merge({{"a"}, {"b"}, {"named", true}, {"plain"}});
  EXPECT_THAT(verdicts.topics, ElementsAre(testing::Key("a"), testing::Key("named")));
  EXPECT_EQ(verdicts.topics.at("a"),
            absl::AlreadyExistsError("Name version 1: the ID 1 names another schema here"));
  EXPECT_THAT(Merge({{"plain"}}).others, ElementsAre(HasSubstr("Name version 1")));
  EXPECT_EQ(new_.Ask("GET", "/subjects"), Json::array({"b-value", "other"}));
  EXPECT_EQ(new_.Add("next", Enum("N")), 105);
}

TEST_F(SchemaTransferTest, EqualTextsWithDifferentReferencesConflict) {
  old_.Store("e", 1, 1, Enum("A"));
  new_.Store("e", 1, 2, Enum("B"));
  for (TestRegistry* site : {&old_, &new_}) site->Store("t-value", 1, 3, Referring("e"));
  EXPECT_TRUE(absl::IsAlreadyExists(Merge({{"t"}}).topics.at("t")));
}

TEST_F(SchemaTransferTest, ASubjectWithAnotherHistoryKeepsItsLatestVersion) {
  old_.Add("t-value", Enum("A"));
  old_.Add("t-value", Enum("AB"));
  new_.Store("t-value", 1, 50, Enum("X"));
  for (int i = 0; i < 2; ++i) EXPECT_THAT(Merge({{"t"}}).topics, IsEmpty());
  EXPECT_EQ(new_.Ask("GET", "/subjects/t-value/versions/latest")["id"], 50);
  EXPECT_EQ(new_.Ask("GET", "/schemas/ids/2"), old_.Ask("GET", "/schemas/ids/2"));
  EXPECT_EQ(new_.table_->versions(), 3U);
}

TEST_F(SchemaTransferTest, AFollowedSubjectHasTheActiveVersionsOfItsSource) {
  const auto follow = [this](Mode mode) {
    return To(new_, {.mode = mode, .id_gap = 100, .follows_deletions = true})
        .RunFor(BundleOf(*old_.table_), {{"t"}}, SubjectScope::kOfTopics)
        .value()
        .topics;
  };
  const auto active_ids = [](TestRegistry& site) {
    std::vector<int> ids;
    for (const Json& version : site.Ask("GET", "/schemas")) ids.push_back(version["id"]);
    return ids;
  };
  const auto expect_follows = [&] {
    EXPECT_THAT(follow(Mode::kCompare), ElementsAre(testing::Key("t")));
    EXPECT_THAT(follow(Mode::kMerge), IsEmpty());
    EXPECT_THAT(follow(Mode::kCompare), IsEmpty());
    EXPECT_EQ(active_ids(new_), active_ids(old_));
  };
  old_.Ask("PUT", "/config", {{"compatibility", "NONE"}});
  old_.Add("t-value", Enum("A"));
  old_.Add("t-value", Enum("BAD"));
  expect_follows();
  old_.Ask("DELETE", "/subjects/t-value/versions/2");
  expect_follows();
  old_.Ask("DELETE", "/subjects/t-value/versions/2?permanent=true");
  old_.Add("t-value", Enum("AB"));
  expect_follows();
  old_.Ask("DELETE", "/subjects/t-value/versions/1");
  old_.Add("t-value", Enum("A"));
  expect_follows();
  EXPECT_NE(new_.table_->Find(2), nullptr) << "copied records may have the deleted ID";

  new_.Ask("PUT", "/config", {{"compatibility", "NONE"}});
  const int own = new_.Add("t-value", Enum("OWN"));
  EXPECT_THAT(follow(Mode::kMerge), IsEmpty());
  EXPECT_EQ(active_ids(new_).back(), own);
}

TEST_F(SchemaTransferTest, TwoRegistriesThatFollowEachOtherStopReserving) {
  const auto exchange = [this] {
    const TransferOptions options{.mode = Mode::kMerge, .id_gap = 100, .may_be_mutual = true};
    for (const auto& [from, to, topic] :
         {std::tuple(&old_, &new_, "east"), {&new_, &old_, "west"}}) {
      const auto verdicts =
          To(*to, options).RunFor(BundleOf(*from->table_), {{topic}}, SubjectScope::kOfTopics);
      EXPECT_THAT(verdicts.value().topics, IsEmpty());
    }
    return old_.table_->last_id() + new_.table_->last_id();
  };
  for (const std::string site : {"east", "east", "west", "east"}) {
    TestRegistry& registry = site == "east" ? old_ : new_;
    registry.Ask("PUT", "/config", {{"compatibility", "NONE"}});
    registry.Add(site + "-value",
                 Enum(std::string(1, static_cast<char>('A' + old_.table_->versions()))));
    exchange();
    const int32_t settled = exchange();
    EXPECT_EQ(exchange(), settled);
  }
}

TEST_F(SchemaTransferTest, AReferenceThatGetsAnotherNumberIsNamedAndCanBeFetched) {
  old_.Add("e", Enum("A"));
  old_.Add("t-value", Referring("e"));
  new_.Store("e", 1, 50, Enum("X"));
  const auto verdicts = To(new_, {.mode = Mode::kMerge, .follows_deletions = true})
                            .RunFor(BundleOf(*old_.table_), {{"t"}}, SubjectScope::kOfTopics);
  EXPECT_THAT(verdicts.value().warnings,
              testing::Contains(HasSubstr("e version 1 is e version 2 here")));
  EXPECT_EQ(new_.Ask("GET", "/subjects/e/versions/2")["id"], 1);
  EXPECT_EQ(new_.Ask("GET", "/subjects/e/versions/latest")["id"], 50);
}

TEST_F(SchemaTransferTest, ARecordNameThatTheSourceDeletesStaysForOtherTopics) {
  Transfer transfer = To(new_, {.mode = Mode::kMerge, .follows_deletions = true});
  const auto follow = [&] {
    return transfer.RunFor(BundleOf(*old_.table_), {{"t", true}}, SubjectScope::kOfTopics).value();
  };
  const int id = old_.Add("Name", Enum("A"));
  EXPECT_THAT(follow().warnings, IsEmpty());

  old_.Ask("DELETE", "/subjects/Name");
  EXPECT_THAT(follow().warnings, ElementsAre(HasSubstr("subject Name: the active IDs")));
  EXPECT_EQ(new_.Ask("GET", "/subjects/Name/versions/latest")["id"], id);
}

TEST_F(SchemaTransferTest, AnImportDoesNotChangeWhatAGuidNames) {
  old_.Store("e", 1, 1, Enum("A"));
  old_.Store("t-value", 1, 2, Referring("e"));
  new_.Store("e", 1, 3, Enum("B"));
  new_.Store("t-value", 1, 4, Referring("e"));
  const base::SchemaTag tag{.size_bytes = base::SchemaTag::kGuidBytes,
                            .guid = new_.table_->Find(4)->guid};
  ASSERT_EQ(old_.table_->Find(2)->guid, tag.guid);

  const TopicVerdicts verdicts = Merge({{"t"}});
  EXPECT_THAT(verdicts.topics, IsEmpty());
  EXPECT_THAT(verdicts.warnings,
              ElementsAre(HasSubstr("t-value version 1: its GUID names another")));
  new_.CompactAndReload();
  EXPECT_EQ(new_.table_->Find(tag)->id, 4);
  EXPECT_NE(new_.table_->Find(2), nullptr);
}

TEST_F(SchemaTransferTest, ATeamOnlyComparesAndLearnsNothingOfOtherSchemas) {
  for (const std::string name : {"A", "B", "C"}) old_.Add("shop" + name + "-value", Enum(name));
  new_.Store("shopA-value", 1, 1, {{"schema", " " + TextOf(Enum("A")["schema"])}});
  new_.Add("bulk", Enum("B"));
  new_.team_ = "shop";
  const TopicVerdicts verdicts = Merge({{"shopA"}, {"shopB"}, {"shopC"}});
  EXPECT_FALSE(verdicts.topics.contains("shopA"));
  EXPECT_THAT(verdicts.topics.at("shopB").ToString(), HasSubstr("may not read"));
  EXPECT_THAT(verdicts.topics.at("shopC").ToString(), HasSubstr("cannot be imported: denied"));
  EXPECT_EQ(new_.log_.size(), 2U);
}

TEST_F(SchemaTransferTest, ATeamsBundleHasItsReferencesAndTheHighestId) {
  old_.Add("shared", Enum("A"));
  old_.Add("shop-value", Referring("shared"));
  old_.Add("shop-other-value", Enum("B"));
  old_.Add("bulk-value", Enum("C"));
  old_.team_ = "shop";
  const Bundle bundle = FetchForTopics(Source(), {"shop"}).value();
  EXPECT_EQ(bundle.All(), VersionKeys({{"shared", 1}, {"shop-value", 1}}));
  EXPECT_EQ(bundle.last_id, 4);
}

TEST_F(SchemaTransferTest, AReviewNamesEachUnsupportedSubject) {
  old_.Add("fine", Enum("A"));
  old_.Store(":.test:x", 1, 1, Enum("B"));
  old_.Store("new", 1, 2, {{"schema", "edition = '2023';"}, {"schemaType", "PROTOBUF"}});
  EXPECT_THAT(ReviewTable(*old_.table_).warnings,
              ElementsAre(HasSubstr("':.test:x': schema contexts"), HasSubstr("editions")));
  EXPECT_EQ(ReviewTable(*old_.table_).problem, "");
  old_.Store("twin", 1, 1, Enum("C"));
  EXPECT_THAT(ReviewTable(*old_.table_).problem, HasSubstr("second schema"));
}

}  // namespace
}  // namespace cairn::schemas
