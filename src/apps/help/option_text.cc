#include "apps/help/option_text.h"

#include <algorithm>
#include <array>
#include <set>

namespace cairn::apps {
namespace {

// CLI11 adds to the name of a value how it is checked: "MS:INT in [0 - 60000]", "FORMAT:{a,b}".
constexpr std::array<std::string_view, 6> kChecks = {":INT in [", ":UINT in [", ":FLOAT in [",
                                                     ":{",        ":POSITIVE",  ":NONNEGATIVE"};

size_t EndOfName(std::string_view type) {
  size_t end = type.size();
  for (const std::string_view check : kChecks) end = std::min(end, type.find(check));
  return end;
}

// "0 to 60000"; "" when any value will do.
std::string Range(std::string_view type) {
  const size_t begin = type.find(" in [");
  const size_t middle = type.find(" - ", begin);
  const size_t end = type.find(']', middle);
  if (end == std::string_view::npos) return "";
  const std::string_view least = type.substr(begin + 5, middle - begin - 5);
  return std::string(least) + " to " + std::string(type.substr(middle + 3, end - middle - 3));
}

std::string Names(const std::set<CLI::Option*>& options, std::string_view quote) {
  std::set<std::string> names;  // `options` is in the order of addresses
  for (const CLI::Option* option : options) names.insert(option->get_name());
  std::string out;
  for (const std::string& name : names) {
    out.append(out.empty() ? "" : ", ").append(quote).append(name).append(quote);
  }
  return out;
}

}  // namespace

std::string ValueName(const CLI::Option& option) {
  if (option.get_expected_max() == 0 || option.get_type_size_max() == 0) return "";
  const std::string type = option.get_type_name();
  return type.substr(0, EndOfName(type));
}

std::string OptionText(const CLI::Option& option, std::string_view quote) {
  return OptionText(option, quote, option.get_excludes());
}

std::string OptionText(const CLI::Option& option, std::string_view quote,
                       const std::set<CLI::Option*>& excludes) {
  std::string out = option.get_description();
  const auto add = [&](std::string_view what, const std::string& value) {
    if (!value.empty()) out.append(". ").append(what).append(value);
  };
  const auto quoted = [&](const std::string& value) {
    return value.empty() ? "" : std::string(quote) + value + std::string(quote);
  };
  add("Range: ", Range(option.get_type_name()));
  add("Default: ", quoted(option.get_default_str()));
  add("Environment: ", quoted(option.get_envname()));
  add("Requires ", Names(option.get_needs(), quote));
  add("Cannot be combined with ", Names(excludes, quote));
  if (option.get_required() && !option.get_positional()) out += ". Required";
  return out;
}

std::string HelpFormatter::make_option_opts(const CLI::Option* option) const {
  if (option->get_positional()) return option->get_expected_max() > 1 ? "..." : "";
  const std::string value = ValueName(*option);
  return value.empty() ? "" : " " + value;
}

std::string HelpFormatter::make_option_desc(const CLI::Option* option) const {
  constexpr size_t kLineColumns = 100;
  std::string text = OptionText(*option);
  // CLI11 indents the lines that follow.
  const size_t width = kLineColumns - get_column_width();
  for (size_t begin = 0; text.size() - begin > width;) {
    size_t space = text.rfind(' ', begin + width);
    if (space == std::string::npos || space < begin) space = text.find(' ', begin);
    if (space == std::string::npos) break;
    text[space] = '\n';
    begin = space + 1;
  }
  return text;
}

}  // namespace cairn::apps
