// The tree of commands: its examples, headings and other spellings. No command runs.
#include "apps/program.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "apps/command.h"
#include "apps/flags/spellings.h"
#include "apps/manual.h"
#include "apps/usage.h"

namespace cairn::apps {
namespace {

class ProgramTest : public testing::Test {
 protected:
  static std::vector<const CLI::App*> Leaves(const CLI::App& command) {
    std::vector<const CLI::App*> leaves;
    for (const CLI::App* sub : command.get_subcommands({}))
      std::ranges::copy(Leaves(*sub), std::back_inserter(leaves));
    if (leaves.empty()) leaves.push_back(&command);
    return leaves;
  }

  std::vector<std::string> Rewritten(const std::string& line) const {
    return WithOwnSpellings(*app_, WithCommandFirst(*app_, CLI::detail::split_up(line)));
  }

  // Returns the name of the chosen command, or the message for the user.
  std::string Parse(const std::string& line) {
    const std::vector<std::string> words = Rewritten(line);
    try {
      app_->parse(std::vector<std::string>(words.rbegin(), words.rend()));
    } catch (const CLI::ParseError& error) {
      return ExplainParseError(*app_, error);
    }
    return chosen_.name;
  }

  Chosen chosen_;
  std::unique_ptr<CLI::App> app_ = MakeApp(chosen_);
};

TEST_F(ProgramTest, EveryCommandHasExamplesThatParse) {
  const std::string page = CommandsPage(*app_);
  for (const CLI::App* command : Leaves(*app_)) {
    const HelpFooter footer = FooterOf(*command);
    EXPECT_FALSE(footer.examples.empty()) << "examples.cc lacks " << CommandPath(*command);
    for (const std::string& example : footer.examples) {
      const std::string line = example.substr(example.find("cairn ") + 6);
      EXPECT_EQ(Parse(line.substr(0, line.find_first_of(">)"))), CommandPath(*command)) << example;
      EXPECT_NE(page.find(example), std::string::npos) << example;
    }
  }
  EXPECT_TRUE(FooterOf(*app_).examples.empty()) << "an example names no command";
}

TEST_F(ProgramTest, TheReferenceNamesEveryOptionOfACommand) {
  const std::string page = CommandsPage(*app_);
  const auto section = [&page](const std::string& title) {
    const size_t begin = page.find("# " + title + "\n");
    return page.substr(begin, page.find("\n#", begin) - begin);
  };
  for (const CLI::App* command : Leaves(*app_)) {
    if (command->get_name() == "server") continue;
    const std::string text =
        section("cairn " + CommandPath(*command)) + section("Connection options") + "--help";
    for (const CLI::Option* option : command->get_options()) {
      if (option->get_positional()) continue;
      EXPECT_THAT(text, testing::HasSubstr(option->get_name()));
    }
  }
}

TEST_F(ProgramTest, TheServersFlagsHaveHeadings) {
  const CLI::App& server = *app_->get_subcommand("server");
  std::map<std::string, int> sizes;
  for (const CLI::Option* option : server.get_options()) ++sizes[option->get_group()];
  EXPECT_EQ(sizes["Options"], 2);  // --help and --config-file
  EXPECT_FALSE(sizes.contains("")) << "CLI11 hides these";
  EXPECT_THAT(sizes, testing::Each(testing::Pair(testing::_, testing::Le(15))));
  EXPECT_THAT(HelpOf(server), testing::HasSubstr("\nTiered storage:\n  --archive-url"));
}

TEST_F(ProgramTest, RarelyUsedCommandsComeLast) {
  EXPECT_EQ(Leaves(*app_).back()->get_name(), "sim");
  EXPECT_EQ(Leaves(*app_->get_subcommand("cluster")).back()->get_name(), "event");
}

TEST_F(ProgramTest, AcceptsSpellingsWithTheSameMeaning) {
  const std::pair<const char*, const char*> cases[] = {
      {"consume --bootstrap-server a:1 --topic t --from-beginning --max-messages=3",
       "consume t --addr a:1 --from=earliest --count=3"},
      {"--brokers a:1 topic remove --topic=t", "topic remove t --addr a:1"},
      {"group alter --group g --lock-ms 5000", "group alter g --lock 5000"},
      {"topic list --login-user ann", "topic list --user ann"},
      {"restore /backup a b --dry-run", "restore --from=/backup --topic=a --topic=b --dry-run"},
  };
  for (const auto& [typed, meant] : cases) {
    EXPECT_EQ(absl::StrJoin(Rewritten(typed), " "), meant);
    EXPECT_THAT(Parse(typed), testing::Not(testing::HasSubstr("--help")));
  }
}

TEST_F(ProgramTest, KeepsValuesAndOwnOptionsThatLookLikeOtherSpellings) {
  for (const char* line :
       {"consume t --find --from-beginning", "produce t -k --topic -f x", "consume -- --topic t",
        "quota set --login-user a --user b", "group reset g --topic t",
        "topic delete t --topic --yes", "restore --from /backup --topic a b"}) {
    EXPECT_EQ(absl::StrJoin(Rewritten(line), " "), line);
  }
  EXPECT_EQ(Parse("topic create set remove"), "topic create");
}

TEST_F(ProgramTest, ExplainsSpellingsWithAnotherMeaning) {
  const std::pair<const char*, const char*> cases[] = {
      {"user create ann", "use `cairn user set`"},
      {"topic --bootstrap-server a:1 --list", "use `cairn topic list`"},
      {"group reset g --topic t --to-earliest", "unless you add --dry-run"},
      {"mirror run --bootstrap-server a:1", "--from for the source"},
      {"topic list --command-config c.properties", "cairn profile set"},
      {"consume t --property print.key=true", "--key-separator"},
      {"backup --topic t", "cairn backup DEST [TOPIC...]"},
      {"topic create t --retention 7d", "'--retention-ms'"},
      {"server --retention-ms 7d", "'--default-retention-ms'"},
  };
  for (const auto& [typed, hint] : cases) EXPECT_THAT(Parse(typed), testing::HasSubstr(hint));
}

}  // namespace
}  // namespace cairn::apps
