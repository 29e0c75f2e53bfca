#include "cloud/profile_file.h"

#include <algorithm>

#include "base/strings.h"

namespace cairn::cloud {
namespace {

constexpr std::string_view kSpaces = " \t\r";

std::string_view Trim(std::string_view text) {
  const size_t begin = text.find_first_not_of(kSpaces);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kSpaces) - begin + 1);
}

std::string Lower(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return lower;
}

// A comment begins with '#' or ';' after white space, which no key contains.
std::string_view WithoutTrailingComment(std::string_view line) {
  for (size_t i = 1; i < line.size(); ++i) {
    const bool follows_space = line[i - 1] == ' ' || line[i - 1] == '\t';
    if (follows_space && (line[i] == '#' || line[i] == ';')) return line.substr(0, i);
  }
  return line;
}

std::string SectionName(std::string_view section) {
  section = Trim(section);
  const std::string_view kind = section.substr(0, section.find_first_of(kSpaces));
  std::string_view name = Trim(section.substr(kind.size()));
  if (name.empty() || (kind != "profile" && kind != "services")) return std::string(section);
  if (name.size() > 1 && name.front() == name.back() && (name[0] == '"' || name[0] == '\'')) {
    name = name.substr(1, name.size() - 2);
  }
  return base::StrCat(kind, " ", name);
}

}  // namespace

absl::StatusOr<ProfileFile> ParseProfileFile(std::string_view file, std::string_view file_name) {
  const auto unfit = [file_name](const auto&... why) {
    return absl::InvalidArgumentError(base::StrCat(file_name, " ", why...));
  };
  if (file.starts_with("\xEF\xBB\xBF")) file.remove_prefix(3);
  if (file.contains('\0')) return unfit("is not UTF-8 text; save it as UTF-8");
  ProfileFile sections;
  ProfileSection* here = nullptr;
  std::string group;
  // Lines that are indented further than an empty setting, such as "s3 =", belong to it.
  size_t group_indent = std::string_view::npos;
  int number = 0;
  while (!file.empty()) {
    const size_t end = std::min(file.find('\n'), file.size());
    const size_t indent = file.find_first_not_of(kSpaces);
    const std::string_view line = Trim(file.substr(0, end));
    file.remove_prefix(std::min(end + 1, file.size()));
    ++number;
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[') {
      const std::string_view section = Trim(WithoutTrailingComment(line));
      if (section.back() != ']') return unfit("lacks a \"]\" in line ", number);
      here = &sections[SectionName(section.substr(1, section.size() - 2))];
      group_indent = std::string_view::npos;
      continue;
    }
    const size_t equals = line.find_first_of("=:");
    if (equals == std::string_view::npos) return unfit("has no \"=\" in line ", number);
    if (here == nullptr) continue;
    std::string key = Lower(Trim(line.substr(0, equals)));
    const std::string_view value = Trim(line.substr(equals + 1));
    if (indent > group_indent) {
      key = base::StrCat(group, ".", key);
    } else {
      group = key;
      group_indent = value.empty() ? indent : std::string_view::npos;
    }
    // The shell handles the comments of a command.
    (*here)[key] = key == "credential_process" ? value : Trim(WithoutTrailingComment(value));
  }
  return sections;
}

std::string SettingOf(const ProfileSection& section, std::string_view key) {
  const auto found = section.find(key);
  return found == section.end() ? "" : found->second;
}

}  // namespace cairn::cloud
