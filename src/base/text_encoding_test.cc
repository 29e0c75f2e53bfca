#include "base/text_encoding.h"

#include <gtest/gtest.h>

namespace cairn::base {
namespace {

// A text with zeros in it.
template <size_t kSize>
std::string Bytes(const char (&text)[kSize]) {
  return {text, kSize - 1};
}

TEST(TextEncodingTest, TheSameTextInEveryEncoding) {
  const std::string text = "p, J\xc3\xbcrgen \xf0\x9f\x98\x80";  // two bytes, and a pair of units
  const std::string little = Bytes("p\0,\0 \0J\0\xfc\0r\0g\0e\0n\0 \0\x3d\xd8\0\xde");
  const std::string big = Bytes("\0p\0,\0 \0J\0\xfc\0r\0g\0e\0n\0 \xd8\x3d\xde\0");
  EXPECT_EQ(DecodeText(text).value(), text);
  EXPECT_EQ(DecodeText("\xef\xbb\xbf" + text).value(), text);
  EXPECT_EQ(DecodeText("\xff\xfe" + little).value(), text);
  EXPECT_EQ(DecodeText("\xfe\xff" + big).value(), text);
  EXPECT_EQ(DecodeText(little).value(), text);
  EXPECT_EQ(DecodeText(big).value(), text);
  EXPECT_EQ(DecodeText(Bytes("\xff\xfe\0\0a\0\0\0\xfc\0\0\0")).value(), "a\xc3\xbc");
  EXPECT_EQ(DecodeText(Bytes("\0\0\xfe\xff\0\0\0a\0\0\0\xfc")).value(), "a\xc3\xbc");
  EXPECT_EQ(DecodeText(Bytes("a\0\0\0b\0\0\0")).value(), "ab");
  EXPECT_EQ(DecodeText(Bytes("\0\0\0a\0\0\0b")).value(), "ab");
}

TEST(TextEncodingTest, ShortTextsAreThemselves) {
  for (const char* text : {"", "a", "ab", "\xc3\xbc"}) EXPECT_EQ(DecodeText(text).value(), text);
  EXPECT_EQ(DecodeText("\xff\xfe").value(), "");
}

TEST(TextEncodingTest, LinesEndAsOnUnix) {
  EXPECT_EQ(DecodeText("a\r\n\r\nb\r\n").value(), "a\n\nb\n");
  EXPECT_EQ(DecodeText("a\r\rb\r").value(), "a\n\nb\n");
  EXPECT_EQ(DecodeText(Bytes("\xff\xfe"
                             "a\0\r\0\n\0b\0"))
                .value(),
            "a\nb");
}

TEST(TextEncodingTest, WhatIsBrokenIsNamed) {
  EXPECT_EQ(DecodeText(Bytes("\xff\xfe"
                             "a\0b"))
                .status()
                .message(),
            "the text ends in the middle of a UTF-16 character");
  EXPECT_EQ(DecodeText(Bytes("\xff\xfe"
                             "a\0\0\xdc"))
                .status()
                .message(),
            "byte 2 is not valid UTF-16");
}

TEST(TextEncodingTest, AMarkIsKnownAsSoonAsItsBytesSay) {
  EXPECT_FALSE(FindByteOrderMark("", false));
  EXPECT_FALSE(FindByteOrderMark("\xef\xbb", false));
  EXPECT_FALSE(FindByteOrderMark("\xff\xfe", false));  // or UTF-32
  EXPECT_EQ(FindByteOrderMark("a", false)->size_bytes, 0u);
  EXPECT_EQ(FindByteOrderMark("\xef\xbb", true)->size_bytes, 0u);
  EXPECT_EQ(FindByteOrderMark("\xff\xfe"
                              "a",
                              false)
                ->encoding,
            TextEncoding::kUtf16Le);
}

TEST(TextEncodingTest, ACharacterThatIsNotCompleteStays) {
  std::string out;
  EXPECT_EQ(AppendAsUtf8(TextEncoding::kUtf16Le, Bytes("a\0\x3d\xd8"), out).value(), 2u);
  EXPECT_EQ(AppendAsUtf8(TextEncoding::kUtf16Le, Bytes("\x3d\xd8\0\xde!"), out).value(), 4u);
  EXPECT_EQ(out, "a\xf0\x9f\x98\x80");
}

}  // namespace
}  // namespace cairn::base
