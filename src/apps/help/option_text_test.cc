#include "apps/help/option_text.h"

#include <gtest/gtest.h>

#include "apps/command.h"
#include "apps/manual.h"

namespace cairn::apps {
namespace {

class OptionTextTest : public ::testing::Test {
 protected:
  CLI::App app_;
  int number_ = 0;
  std::string text_;
};

TEST_F(OptionTextTest, TellsRangeDefaultAndVariable) {
  const CLI::Option* option = app_.add_option("--linger-ms", number_, "How long a record waits")
                                  ->type_name("MS")
                                  ->check(CLI::Range(0, 60'000))
                                  ->envname("LINGER")
                                  ->default_str("5");
  EXPECT_EQ(ValueName(*option), "MS");
  EXPECT_EQ(OptionText(*option, "`"),
            "How long a record waits. Range: 0 to 60000. Default: `5`. Environment: `LINGER`");
}

TEST_F(OptionTextTest, KeepsColonsThatBelongToTheName) {
  const CLI::Option* option =
      app_.add_option("--addr", text_, "Address")->type_name("HOST:PORT")->required();
  EXPECT_EQ(ValueName(*option), "HOST:PORT");
  EXPECT_EQ(OptionText(*option), "Address. Required");
}

TEST_F(OptionTextTest, NamesOptionsThatExcludeEachOther) {
  bool raw = false;
  bool jsonl = false;
  CLI::Option* one = app_.add_flag("--raw", raw, "Bytes");
  CLI::Option* other = app_.add_flag("--jsonl", jsonl, "Objects")->excludes(one);
  EXPECT_EQ(ValueName(*other), "");
  EXPECT_EQ(OptionText(*other), "Objects. Cannot be combined with --raw");
}

// Whatever is added to the program: nothing of CLI11's own words gets into the manual.
TEST(CommandsPageTest, ExplainsEachOptionInWords) {
  Chosen chosen;
  const auto app = MakeApp(chosen);
  const std::string page = CommandsPage(*app);
  EXPECT_NE(page.find("\n### cairn topic create\n"), std::string::npos);
  EXPECT_NE(page.find("* `--partitions N`: "), std::string::npos);
  for (const std::string_view word : {" in [", "POSITIVE", "NONNEGATIVE", "->", "`: \n"}) {
    EXPECT_EQ(page.find(word), std::string::npos) << word;
  }
}

}  // namespace
}  // namespace cairn::apps
