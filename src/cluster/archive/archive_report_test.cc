#include "cluster/archive/archive_report.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

TEST(ArchiveReportTest, AReportSurvivesAndNothingElseIsTaken) {
  const ArchiveReport report{.unusable = "no \"route\"",
                             .partitions = {{.group = GroupId(65'537),
                                             .log_start = Offset(5),
                                             .archived = {Offset(0), Offset(7), 99},
                                             .end = Offset(9),
                                             .waiting_ms = 12,
                                             .waiting_bytes = 3'000,
                                             .trouble = "SlowDown"},
                                            {.group = GroupId(1)}}};
  const auto decoded = DecodeArchiveReport(Encode(report));
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  EXPECT_EQ(*decoded, report);
  for (const char* bad : {"", "[]", "{}", R"({"partitions":7})", R"({"partitions":[7]})",
                          R"({"partitions":[{"group":-1,"log_start":0,"end":0}]})",
                          R"({"partitions":[],"unusable":7})"}) {
    EXPECT_EQ(DecodeArchiveReport(bad).status().code(), absl::StatusCode::kInvalidArgument) << bad;
  }
}

TEST(ArchiveReportTest, AQuestionSurvives) {
  using enum ArchiveQuestion::Action;
  for (const ArchiveQuestion& question :
       {ArchiveQuestion{}, ArchiveQuestion{.action = kFlush},
        ArchiveQuestion{.action = kRepair, .group = GroupId(65'537), .offset = Offset(12)}}) {
    const Inquiry inquiry = InquiryAboutArchive(question);
    EXPECT_TRUE(CheckInquiry(inquiry).ok()) << CheckInquiry(inquiry);
    const auto read = ReadArchiveQuestion(inquiry.names);
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(*read, question);
  }
  EXPECT_FALSE(ReadArchiveQuestion({"repair", "x", "1"}).ok());
  EXPECT_EQ(ReadArchiveQuestion({"burn"}).status().code(), absl::StatusCode::kUnimplemented);
}

}  // namespace
}  // namespace cairn::cluster
