#include "mirror/omissions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::mirror {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

Omissions OmissionsFor(const Inventory& inventory, std::vector<std::string> patterns) {
  return FindOmissions(inventory, TopicSelection(std::move(patterns)));
}

TEST(OmissionsTest, ATopicIsMissingIfAPatternSelectsItOrAWritableTopicBlocksIt) {
  const Inventory inventory{
      .source_topics = {"__internal", "default", "orders", "other", "refunds"},
      .mirror_topics = {"orders"},
      .writable_topics = {"default", "refunds"}};
  EXPECT_THAT(OmissionsFor(inventory, {"orders"}).missing, IsEmpty());
  EXPECT_THAT(OmissionsFor(inventory, {"*"}).missing,
              ElementsAre(StartsWith("other:"), StartsWith("refunds:")));
  const Omissions implicit = OmissionsFor(inventory, {});
  EXPECT_THAT(implicit.missing, ElementsAre(StartsWith("refunds:")));
  EXPECT_THAT(implicit.warnings, ElementsAre(HasSubstr("not mirrored: other")));
}

TEST(OmissionsTest, AStreamsApplicationNeedsItsOwnInternalTopicsOnly) {
  const Inventory inventory{.source_topics = {"app-counts-changelog", "app-two-counts-changelog",
                                              "app-words-repartition", "in", "other"},
                            .topics_by_group = {{"app", {"in", "app-words-repartition", "other"}},
                                                {"app-two", {"other"}}},
                            .mirror_topics = {"in"}};
  const Omissions found = OmissionsFor(inventory, {"in"});
  EXPECT_THAT(found.missing, ElementsAre(StartsWith("app-counts-changelog:"),
                                         StartsWith("app-words-repartition:")));
  EXPECT_THAT(found.warnings,
              ElementsAre("group app also reads topics that are not mirrored: other"));
}

}  // namespace
}  // namespace cairn::mirror
