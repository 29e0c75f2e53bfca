#include "apps/flags/separator_flag.h"

#include <charconv>
#include <string_view>

namespace cairn::apps {
namespace {

// The byte that the escape at the beginning of `text` stands for, which is taken away; else the
// first one of `text`.
char TakeByte(std::string_view& text) {
  constexpr std::string_view kHex = "\\x";
  char byte = text.front();
  size_t size = 1;
  if (text.starts_with("\\t")) {
    byte = '\t';
    size = 2;
  } else if (text.starts_with("\\0")) {
    byte = '\0';
    size = 2;
  } else if (text.starts_with(kHex) && text.size() >= 4) {
    unsigned char value = 0;
    const char* const end = text.data() + 4;
    if (std::from_chars(text.data() + kHex.size(), end, value, 16).ptr == end) {
      byte = static_cast<char>(value);
      size = 4;
    }
  }
  text.remove_prefix(size);
  return byte;
}

}  // namespace

CLI::Option* AddKeySeparator(CLI::App& command, std::string& separator, const std::string& help) {
  return command
      .add_option_function<std::string>(
          "--key-separator",
          [&separator](const std::string& typed) {
            separator.clear();
            for (std::string_view rest = typed; !rest.empty();) separator += TakeByte(rest);
          },
          help)
      ->type_name("TEXT");
}

}  // namespace cairn::apps
