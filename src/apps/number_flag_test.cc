#include "apps/number_flag.h"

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

TEST(NumberFlagTest, TimesAndSizesMayHaveUnits) {
  const auto read = [](std::string text, Unit unit) {
    TakeUnit(text, unit);
    return text;
  };
  EXPECT_EQ(read("7d", Unit::kMilliseconds), "604800000");
  EXPECT_EQ(read("15m", Unit::kMilliseconds), "900000");
  EXPECT_EQ(read("250ms", Unit::kMilliseconds), "250");
  EXPECT_EQ(read("10GB", Unit::kBytes), "10000000000");
  EXPECT_EQ(read("64KiB", Unit::kBytes), "65536");
  // The option itself judges values without a unit, with an unknown unit, or too large.
  for (const char* same : {"-1", "1000", "7", "7x", "7 days", "d", "", "9223372036854775807d"}) {
    EXPECT_EQ(read(same, Unit::kMilliseconds), same);
  }
  EXPECT_EQ(read("7d", Unit::kBytes), "7d");
}

TEST(NumberFlagTest, SizesIgnoreLetterCaseAndASpaceBeforeTheUnit) {
  for (std::string text : {"128kb", "128KB", "128 kB", "125kib", "125 KiB"}) {
    TakeUnit(text, Unit::kBytes);
    EXPECT_EQ(text, "128000");
  }
  std::string month = "1M";
  TakeUnit(month, Unit::kMilliseconds);
  EXPECT_EQ(month, "1M");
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
    return std::string(error.what()).find("whole number") == std::string::npos;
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

}  // namespace
}  // namespace cairn::apps
