#include "base/printable.h"

#include <gtest/gtest.h>

namespace cairn::base {
namespace {

TEST(PrintableTest, LeavesTextAsPeopleReadIt) {
  for (const char* text : {"", "group 1", "K\xc3\xb6ln", "it's \"it\"", "\xe2\x82\xac 5",
                           "\xd8\xa7\xd9\x84", "\xf0\x9f\x98\x80"}) {
    EXPECT_EQ(Printable(text), text);
    EXPECT_EQ(EscapeControlCharacters(text), text);
  }
}

TEST(PrintableTest, EscapesWhatSteersATerminal) {
  EXPECT_EQ(Printable("a\x1b[31m\nb\t\r\x7f\\"), R"(a\x1b[31m\nb\t\r\x7f\\)");
  EXPECT_EQ(Printable("\xc2\x9b"
                      "31m"),
            R"(\u009b31m)");  // "ESC [" to xterm and VTE
  EXPECT_EQ(Printable("\xe2\x80\xae"
                      "exe.png"),
            R"(\u202eexe.png)");  // turns the line round
  EXPECT_EQ(Printable("\xd8\x9c\xe2\x81\xa6\xe2\x80\xa8"), R"(\u061c\u2066\u2028)");
  EXPECT_EQ(Printable("\x9b\xc3"), R"(\x9b\xc3)");  // the same in terminals of Latin-1
}

TEST(PrintableTest, LinesStayLinesAndJsonTheSameJson) {
  EXPECT_EQ(EscapeControlCharacters("a\n\tb\\n\x1b[0m"), "a\n\tb\\n\\u001b[0m");
  EXPECT_EQ(EscapeControlCharacters("{\"a\":\"\\u001b\xc2\x9b\x7f\"}"),
            R"({"a":"\u001b\u009b\u007f"})");
}

}  // namespace
}  // namespace cairn::base
