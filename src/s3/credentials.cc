#include "s3/credentials.h"

#include <algorithm>
#include <array>
#include <utility>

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

absl::Status Unfit(std::string_view why) {
  return absl::InvalidArgumentError(base::StrCat("the credentials file ", why));
}

}  // namespace

absl::StatusOr<Credentials> ParseCredentials(std::string_view file, std::string_view profile) {
  if (file.starts_with("\xEF\xBB\xBF")) file.remove_prefix(3);
  if (file.find('\0') != std::string_view::npos)
    return Unfit("is not UTF-8 text; save it as UTF-8");
  Credentials found;
  const std::array<std::pair<std::string_view, std::string*>, 3> fields = {{
      {"aws_access_key_id", &found.access_key},
      {"aws_secret_access_key", &found.secret_key},
      {"aws_session_token", &found.session_token},
  }};
  bool here = false;
  bool seen = false;
  int number = 0;
  while (!file.empty()) {
    const size_t end = std::min(file.find('\n'), file.size());
    const std::string_view line = Trim(file.substr(0, end));
    file.remove_prefix(std::min(end + 1, file.size()));
    ++number;
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[') {
      if (line.back() != ']') return Unfit(base::StrCat("lacks a \"]\" in line ", number));
      here = Trim(line.substr(1, line.size() - 2)) == profile;
      seen = seen || here;
      continue;
    }
    const size_t equals = line.find('=');
    if (equals == std::string_view::npos) {
      return Unfit(base::StrCat("has no \"=\" in line ", number));
    }
    if (!here) continue;
    const std::string key = Lower(Trim(line.substr(0, equals)));
    for (const auto& [name, value] : fields) {
      if (key == name) *value = Trim(WithoutTrailingComment(Trim(line.substr(equals + 1))));
    }
  }
  if (!seen) return Unfit(base::StrCat("has no profile [", profile, "]"));
  if (found.access_key.empty()) return Unfit("lacks aws_access_key_id in the profile");
  if (found.secret_key.empty()) return Unfit("lacks aws_secret_access_key in the profile");
  return found;
}

}  // namespace cairn::s3
