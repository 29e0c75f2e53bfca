#include "s3/credentials.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::s3 {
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

std::string_view ProfileName(std::string_view section) {
  constexpr std::string_view kPrefix = "profile ";
  section = Trim(section);
  return section.starts_with(kPrefix) ? Trim(section.substr(kPrefix.size())) : section;
}

}  // namespace

absl::Status Profile::Add(std::string_view file, std::string_view name,
                          std::string_view file_name) {
  const auto unfit = [file_name](const auto&... why) {
    return absl::InvalidArgumentError(base::StrCat(file_name, " ", why...));
  };
  if (file.starts_with("\xEF\xBB\xBF")) file.remove_prefix(3);
  if (file.find('\0') != std::string_view::npos)
    return unfit("is not UTF-8 text; save it as UTF-8");
  bool here = false;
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
      here = ProfileName(section.substr(1, section.size() - 2)) == name;
      exists_ = exists_ || here;
      group_indent = std::string_view::npos;
      continue;
    }
    const size_t equals = line.find('=');
    if (equals == std::string_view::npos) return unfit("has no \"=\" in line ", number);
    if (!here || indent > group_indent) continue;
    const std::string key = Lower(Trim(line.substr(0, equals)));
    const std::string_view value = Trim(line.substr(equals + 1));
    group_indent = value.empty() ? indent : std::string_view::npos;
    // The shell handles the comments of a command.
    settings_[key] = key == "credential_process" ? value : Trim(WithoutTrailingComment(value));
  }
  return absl::OkStatus();
}

std::string Profile::Get(std::string_view key) const {
  const auto found = settings_.find(key);
  return found == settings_.end() ? "" : found->second;
}

absl::StatusOr<Credentials> Profile::Keys() const {
  for (const char* const key : {"aws_access_key_id", "aws_secret_access_key"}) {
    if (!Get(key).empty()) continue;
    return absl::InvalidArgumentError(
        base::StrCat("the credentials file lacks ", key, " in the profile"));
  }
  return Credentials{.access_key = Get("aws_access_key_id"),
                     .secret_key = Get("aws_secret_access_key"),
                     .session_token = Get("aws_session_token")};
}

absl::StatusOr<Credentials> ParseCredentials(std::string_view file, std::string_view profile) {
  Profile parsed;
  CAIRN_RETURN_IF_ERROR(parsed.Add(file, profile, "the credentials file"));
  if (parsed.exists()) return parsed.Keys();
  return absl::InvalidArgumentError(
      base::StrCat("the credentials file has no profile [", profile, "]"));
}

}  // namespace cairn::s3
