#include "security/users/password_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "env/sim/sim_file_system.h"

namespace cairn::security {
namespace {

absl::StatusOr<std::string> PasswordInFile(std::string_view content) {
  env::SimFileSystem fs(1);
  const auto file = fs.Open("/password", env::OpenMode::kCreate);
  const std::string_view buffers[] = {content};
  EXPECT_TRUE(file.ok() && (*file)->WriteAt(0, buffers).ok());
  return ReadPasswordFile(fs, "/password");
}

TEST(PasswordFileTest, LineEndsAndEncodingsOfEditorsAreNotPartOfThePassword) {
  using std::string_view_literals::operator""sv;
  for (const std::string_view content :
       {"right"sv, "right\n"sv, "right\n\n"sv, "right\r\n\r\n"sv, "right\r"sv,
        "\xef\xbb\xbfright\r\n"sv, "\xff\xfer\0i\0g\0h\0t\0\r\0\n\0"sv}) {
    EXPECT_EQ(PasswordInFile(content).value_or("rejected"), "right") << content;
  }
}

TEST(PasswordFileTest, SpacesArePartOfThePassword) {
  EXPECT_EQ(PasswordInFile(" right \n").value_or("rejected"), " right ");
}

TEST(PasswordFileTest, ErrorsNameTheFileAndTheCause) {
  EXPECT_THAT(PasswordInFile("right\n# made in May\n").status().message(),
              testing::HasSubstr("/password has more than one line"));
  EXPECT_THAT(PasswordInFile("\n").status().message(),
              testing::HasSubstr("/password: the password is empty"));
}

}  // namespace
}  // namespace cairn::security
