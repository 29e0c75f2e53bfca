#include "apps/records/produce_source.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <string>
#include <vector>

#include "apps/interrupt.h"
#include "apps/records/encoding_hint.h"

namespace cairn::apps {
namespace {

using testing::HasSubstr;

// `text`, which is ASCII, with zeros before or behind each byte.
std::string Wide(std::string_view text, size_t before, size_t behind) {
  std::string wide;
  for (const char c : text) {
    wide.append(before, '\0') += c;
    wide.append(behind, '\0');
  }
  return wide;
}

class ProduceSourceTest : public testing::Test {
 protected:
  void SetUp() override {
    CatchInterrupts();
    ASSERT_EQ(pipe(pipe_.data()), 0);
  }
  void TearDown() override { close(pipe_[0]); }

  // A source of this input, which fits into a pipe.
  ProduceSource Open(const std::string& input) {
    EXPECT_EQ(write(pipe_[1], input.data(), input.size()), static_cast<ssize_t>(input.size()));
    close(pipe_[1]);
    return {options_, pipe_[0]};
  }
  // The error of the first line.
  std::string ErrorOf(const std::string& input) {
    ProduceSource source = Open(input);
    Record record;
    return std::string(source.Next(record).status().message());
  }

  SourceOptions options_;
  std::array<int, 2> pipe_{};
};

TEST_F(ProduceSourceTest, CountsLinesAndLeavesOutTheFirst) {
  options_.jsonl = true;
  ProduceSource source = Open("{\"value\":\"a\"}\n\n{\"value\":\"b\"}\n{}x\n");
  ASSERT_TRUE(source.Skip(1).ok());
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.value, "b");
  EXPECT_EQ(source.position(), 3u);
  EXPECT_THAT(source.Next(record).status().message(), HasSubstr("line 4 of the input: "));
  EXPECT_FALSE(source.Next(record).value());
}

TEST_F(ProduceSourceTest, LeavingOutMoreThanThereIsIsAnError) {
  options_.raw_bytes = 2;
  ProduceSource source = Open("aabb");
  EXPECT_THAT(source.Skip(3).message(), HasSubstr("the input has only 2 blocks"));
}

// The records of a text saved in several ways, as "key=value" each.
class SavedTextTest : public testing::TestWithParam<const char*> {
 protected:
  static std::string Save(const std::string& text) {
    const std::string how = GetParam();
    std::string lines;
    for (const char c : text) {
      if (c == '\n' && how != "clean") lines += '\r';
      lines += c;
    }
    if (how == "utf-8") return "\xef\xbb\xbf" + lines;
    if (how == "utf-16") return "\xff\xfe" + Wide(lines, 0, 1);
    if (how == "utf-16be") return "\xfe\xff" + Wide(lines, 1, 0);
    if (how == "utf-32") return std::string("\xff\xfe\0\0", 4) + Wide(lines, 0, 3);
    return lines;
  }
  std::vector<std::string> Read(const SourceOptions& options, const std::string& input) {
    CatchInterrupts();
    std::array<int, 2> ends{};
    EXPECT_EQ(pipe(ends.data()), 0);
    EXPECT_EQ(write(ends[1], input.data(), input.size()), static_cast<ssize_t>(input.size()));
    close(ends[1]);
    ProduceSource source(options, ends[0]);
    std::vector<std::string> records;
    Record record;
    absl::StatusOr<bool> more = source.Next(record);
    for (; more.ok() && *more; more = source.Next(record)) {
      records.push_back(std::string(record.key.value_or("-")) + "=" +
                        std::string(record.value.value_or("-")));
    }
    EXPECT_TRUE(more.ok()) << more.status();
    close(ends[0]);
    conversion_ = source.Conversion();
    return records;
  }

  std::string conversion_;  // of what was read last
};

TEST_P(SavedTextTest, HasTheSameRecords) {
  using testing::ElementsAre;
  EXPECT_THAT(Read({}, Save("a\n\nb b\n")), ElementsAre("-=a", "-=", "-=b b"));
  EXPECT_THAT(Read({.key_separator = ","}, Save("k,a\nl,b")), ElementsAre("k=a", "l=b"));
  EXPECT_THAT(Read({.jsonl = true}, Save("{\"key\":\"k\",\"value\":\"a\"}\n")), ElementsAre("k=a"));
  EXPECT_THAT(Read({.json_value = true, .key_field = "id"}, Save("{\"id\":7}\n")),
              ElementsAre("7={\"id\":7}"));
}

TEST_P(SavedTextTest, SaysWhatItWas) {
  Read({}, Save("a\n"));
  const std::string how = GetParam();
  EXPECT_EQ(conversion_.contains("Windows line endings"), how != "clean");
  EXPECT_EQ(conversion_.contains("UTF-"), how.starts_with("utf-16") || how == "utf-32");
  Read({.json_value = true}, "{}\r\n");
  EXPECT_EQ(conversion_, "");
}

INSTANTIATE_TEST_SUITE_P(Ways, SavedTextTest,
                         testing::Values("clean", "crlf", "utf-8", "utf-16", "utf-16be", "utf-32"));

TEST_F(ProduceSourceTest, JsonNeedsNoByteOrderMark) {
  options_.jsonl = true;
  ProduceSource source = Open(Wide("{\"value\":\"a\"}\n", 1, 0));
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.value, "a");
}

TEST_F(ProduceSourceTest, NamesTheEncodingOfLinesWithoutAMark) {
  EXPECT_THAT(
      ErrorOf(Wide("value\n", 1, 0)),
      testing::AllOf(HasSubstr("line 1"), HasSubstr("iconv -f UTF-16"), HasSubstr("--raw")));
}

TEST_F(ProduceSourceTest, BinaryLinesStayAsTheyAre) {
  const std::string line("\1\0\2\0\r", 5);
  options_.line_endings = LineEndings::kLf;
  ProduceSource source = Open(line + "\nb\r\n");
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.value, line);
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.value, "b\r");
}

TEST_F(ProduceSourceTest, MixedLineEndingsAreRejected) {
  ProduceSource source = Open("a\nb\r\n");
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_THAT(std::string(source.Next(record).status().message()),
              testing::AllOf(HasSubstr("line 2"), HasSubstr("--line-endings")));
}

TEST_F(ProduceSourceTest, LinesOfOldMacsAreNamed) {
  EXPECT_THAT(ErrorOf("one\rtwo\r"), HasSubstr("tr '\\r' '\\n'"));
}

TEST_F(ProduceSourceTest, ACarriageReturnWithoutANewlineIsData) {
  ProduceSource source = Open("50%\r100%");
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.value, "50%\r100%");
}

TEST_F(ProduceSourceTest, EmptyLinesBetweenKeysAreNoRecords) {
  options_.key_separator = "\t";
  ProduceSource source = Open("a\tb\n  \n\t\n\n");
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.key, "a");
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.key, "");
  EXPECT_EQ(source.position(), 3u);
  EXPECT_FALSE(source.Next(record).value());
}

TEST_F(ProduceSourceTest, AnInputThatEndsWithinACharacterIsAnError) {
  EXPECT_THAT(ErrorOf("\xff\xfe" + Wide("a", 0, 1) + "b"), HasSubstr("ends in the middle of a"));
}

TEST(EncodingHintTest, KnowsTheUsualOnes) {
  EXPECT_EQ(EncodingHint("plain"), "");
  EXPECT_EQ(EncodingHint("caf\xc3\xa9"), "");
  EXPECT_THAT(EncodingHint("caf\xe9"), HasSubstr("Latin-1"));
  EXPECT_THAT(EncodingHint(Wide("{\"a\":1}", 0, 1)), HasSubstr("UTF-16"));
  EXPECT_THAT(EncodingHint(Wide("{\"a\":1}", 1, 0)), HasSubstr("UTF-16"));
  EXPECT_THAT(EncodingHint(Wide("{\"a\":1}", 3, 0)), HasSubstr("UTF-32"));
}

TEST_F(ProduceSourceTest, AByteOrderMarkBeginsTheNextOfJoinedFiles) {
  ProduceSource source = Open("a\nb\r\n\xef\xbb\xbfx\r\n");
  ASSERT_TRUE(source.Skip(2).ok());
  Record record;
  ASSERT_TRUE(source.Next(record).value());
  EXPECT_EQ(record.value, "x");
  EXPECT_NE(source.Conversion(), "");
}

}  // namespace
}  // namespace cairn::apps
