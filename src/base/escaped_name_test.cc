#include "base/escaped_name.h"

#include <gtest/gtest.h>

#include <string>

#include "base/json_bytes.h"

namespace cairn::base {
namespace {

TEST(EscapedNameTest, LeavesTextAsItIs) {
  for (const std::string name : {"billing", "café", "a\\xe9 100%DE", "x\uFFFD", "\uFFFD41"}) {
    EXPECT_EQ(EscapeName(name), name);
    EXPECT_EQ(UnescapeName(name), name);
  }
}

TEST(EscapedNameTest, EveryNameHasATextOfItsOwn) {
  EXPECT_EQ(EscapeName("caf\xe9"), "caf\uFFFDe9");
  for (const std::string& name : {std::string("caf\xe9"), std::string("caf\uFFFDe9"), std::string(),
                                  std::string("\uFFFD"), std::string("a\0b", 3)}) {
    const std::string text = EscapeName(name);
    EXPECT_TRUE(IsUtf8(text) && !text.empty() && !text.contains('\0')) << text;
    EXPECT_EQ(UnescapeName(text), name);
  }
}

}  // namespace
}  // namespace cairn::base
