#include "apps/flags/number_flag.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <limits>
#include <optional>

#include "apps/command.h"

namespace cairn::apps {
namespace {

using testing::HasSubstr;

// The value of a flag that is given `text`, or the error.
template <typename Number>
std::string Read(const std::string& text) {
  CLI::App app;
  Number value{};
  AddNumber(app, "--number", value);
  try {
    app.parse(std::vector<std::string>{"--number=" + text});
  } catch (const CLI::ParseError& error) {
    return error.what();
  }
  if constexpr (std::is_integral_v<Number>)
    return std::to_string(value);
  else
    return std::to_string(value.value());
}

TEST(NumberFlagTest, LeadingZerosMeanNothing) {
  EXPECT_EQ(Read<int32_t>("010"), "10");
  EXPECT_EQ(Read<int32_t>("08"), "8");
  EXPECT_EQ(Read<uint64_t>("0000000000000000000000000042"), "42");
  EXPECT_EQ(Read<std::optional<int64_t>>("-01"), "-1");
  EXPECT_EQ(Read<int32_t>("000"), "0");
}

TEST(NumberFlagTest, WhatWasTakenBeforeStillIs) {
  EXPECT_EQ(Read<int32_t>("0x10"), "16");
  EXPECT_EQ(Read<int32_t>("+7"), "7");
  EXPECT_EQ(Read<int32_t>("     3"), "3");  // as `wc -l` prints on some systems
  EXPECT_EQ(Read<int64_t>("-9223372036854775808"), "-9223372036854775808");
  EXPECT_EQ(Read<uint64_t>("18446744073709551615"), "18446744073709551615");
}

TEST(NumberFlagTest, NumbersBeyondTheRangeAreRefused) {
  EXPECT_THAT(Read<int64_t>("99999999999999999999"), HasSubstr("to 9223372036854775807"));
  EXPECT_THAT(Read<int64_t>("9223372036854775808"), HasSubstr("to 9223372036854775807"));
  EXPECT_THAT(Read<int32_t>("2147483648"), HasSubstr("to 2147483647"));
  EXPECT_THAT(Read<uint64_t>("-1"), HasSubstr("the range 0"));
}

TEST(NumberFlagTest, WhatIsNoNumberIsNamed) {
  for (const char* wrong : {"10MB", "1,000", "1e6", "ten", "-", "0x"}) {
    EXPECT_THAT(Read<int32_t>(wrong), HasSubstr("whole number")) << wrong;
  }
}

// Whether the option takes `text`; a number that is only out of its range counts as taken.
bool Takes(CLI::Option& option, const std::string& text) {
  option.clear();
  try {
    option.add_result(text);
    option.run_callback();
  } catch (const CLI::ConversionError&) {
    return false;
  } catch (const CLI::ValidationError& error) {
    return std::string(error.what()).find("is not a") == std::string::npos;
  }
  return true;
}

// Calls `look` for each number that `app` or a command below it takes.
void ForEachNumber(CLI::App& app, const std::function<void(CLI::Option&, std::string)>& look) {
  for (CLI::Option* option : app.get_options()) {
    const bool flag = option->get_items_expected_max() == 0;
    if (flag || option->check_name("--help") || Takes(*option, "x") || !Takes(*option, "2")) {
      continue;
    }
    look(*option, app.get_name() + " " + option->get_name());
  }
  for (CLI::App* command : app.get_subcommands({})) ForEachNumber(*command, look);
}

TEST(NumberFlagTest, EveryNumberOfTheCommandLineIsReadInTens) {
  Chosen chosen;
  const auto app = MakeApp(chosen);
  int seen = 0;
  ForEachNumber(*app, [&](CLI::Option& option, const std::string& name) {
    ++seen;
    EXPECT_TRUE(Takes(option, "08")) << name << " takes octal numbers";
  });
  EXPECT_GT(seen, 25);
}

TEST(NumberFlagTest, EverySizeAndDurationOfTheCommandLineTakesAUnit) {
  Chosen chosen;
  const auto app = MakeApp(chosen);
  int seen = 0;
  ForEachNumber(*app, [&](CLI::Option& option, const std::string& name) {
    const std::string type = option.get_type_name().substr(0, option.get_type_name().find(':'));
    const bool is_size = type == "BYTES" || name.ends_with("-mib");
    if (!is_size && type != "MS" && type != "S" && type != "SECONDS" && type != "HOURS" &&
        type != "DAYS")
      return;
    ++seen;
    EXPECT_TRUE(Takes(option, is_size ? "1.5Gi" : "1d")) << name;
  });
  EXPECT_GT(seen, 25);
}

}  // namespace
}  // namespace cairn::apps
