#include "state/written_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"

namespace cairn::state {
namespace {

using testing::HasSubstr;

Document DocumentOf(std::string_view text) {
  return ReadDocument(text, ConfigCheck::kValidate).value();
}

// What becomes of the offset 5 from the topic "exported", for a group without offsets.
std::string FittedOffset(const TargetTopic& topic, OffsetChoice choice) {
  Document document = DocumentOf("{offsets: {g: {t: {0: 5}}}, topic_ids: {t: exported}}");
  const auto notes = FitOffsets(DocumentOf("offsets: {}").state, {{"t", topic}}, choice, document);
  if (!notes.ok()) return notes.status().ToString();
  const GroupOffsets& offsets = document.state.offsets->at("g");
  return offsets.empty() ? "unset" : base::StrCat(offsets.begin()->second.offset);
}

TEST(WrittenStateTest, SetsAMissingOffsetOnTheExportedTopicOnlyWhenAsked) {
  const TargetTopic same{.id = "exported", .partitions = {{0, 10}}};
  EXPECT_EQ(FittedOffset(same, {}), "unset");
  EXPECT_EQ(FittedOffset(same, {.resets = true}), "5");
  EXPECT_EQ(FittedOffset({.id = "exported", .partitions = {{7, 10}}}, {.resets = true}), "7");
}

TEST(WrittenStateTest, SkipsNoRecordOfAnotherTopic) {
  const TargetTopic other{.id = "other", .partitions = {{0, 10}}};
  EXPECT_THAT(FittedOffset(other, {}), HasSubstr("from another topic"));
  EXPECT_THAT(FittedOffset(other, {.resets = true}), HasSubstr("from another topic"));
  EXPECT_EQ(FittedOffset(other, {.trusts = true}), "5");
  EXPECT_THAT(FittedOffset({.id = "other", .partitions = {{0, 4}}}, {.trusts = true}),
              HasSubstr("past its end"));
  EXPECT_EQ(FittedOffset({.id = "other", .partitions = {{2, 2}}}, {}), "2");
}

TEST(WrittenStateTest, AMirrorHasTheExportedRecordsUpToItsPromotion) {
  TargetTopic mirror{
      .id = "copy", .partitions = {{0, 10}}, .source_id = "exported", .is_mirroring = true};
  EXPECT_EQ(FittedOffset(mirror, {}), "unset");
  EXPECT_EQ(FittedOffset(mirror, {.resets = true}), "5");

  mirror.is_mirroring = false;
  mirror.promoted_ends = {5};
  EXPECT_EQ(FittedOffset(mirror, {.resets = true}), "5");
  mirror.promoted_ends = {4};
  EXPECT_THAT(FittedOffset(mirror, {.resets = true}), HasSubstr("could skip records"));
}

TEST(WrittenStateTest, ABareNumberOfAnEarlierExportChangesNoExistingTopic) {
  const Document earlier = DocumentOf("{format: 1, topics: {t: {configs: {retention.ms: 600}}}}");
  const auto check = [&](std::string_view current) {
    return CheckBareNumbers(DocumentOf(current).state, earlier);
  };
  EXPECT_EQ(check("topics: {}"), absl::OkStatus());
  EXPECT_EQ(check("topics: {t: {configs: {retention.ms: 600ms}}}"), absl::OkStatus());
  EXPECT_THAT(check("topics: {t: {}}").ToString(), HasSubstr("line 1: retention.ms: 600 needs"));
  EXPECT_FALSE(check("topics: {t: {configs: {retention.ms: 7d}}}").ok());
}

TEST(WrittenStateTest, APartialSectionOrASnapshotDeletesNothing) {
  const Document partial = DocumentOf("{partial: [topics], topics: {}, users: {}}");
  EXPECT_EQ(CheckIsComplete(partial, {Section::kUsers}), absl::OkStatus());
  EXPECT_THAT(CheckIsComplete(partial, {Section::kTopics, Section::kUsers}).ToString(),
              HasSubstr("may lack some topics, which"));

  const Document snapshot = DocumentOf("{format: 1, topics: {t: {}}, topic_ids: {t: a}}");
  EXPECT_THAT(CheckIsComplete(snapshot, {Section::kTopics}).ToString(), HasSubstr("snapshot"));
  EXPECT_THAT(CheckIsComplete(DocumentOf("{format: 1, topics: {}}"), {Section::kTopics}).ToString(),
              HasSubstr("format: 2"));
  EXPECT_EQ(CheckIsComplete(DocumentOf("{format: 1, topics: {}, acls: []}"), {Section::kTopics}),
            absl::OkStatus());
}

}  // namespace
}  // namespace cairn::state
