#include "server/super_user_list.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/strings.h"
#include "security/principal.h"

namespace cairn::server {
namespace {

using security::Principal;

// "OU=Platform", but not a name in Base64, which only ends with "=".
bool BeginsWithAttribute(std::string_view text) {
  const size_t equals = text.find('=');
  if (equals == 0 || equals == std::string_view::npos || equals + 1 == text.size()) return false;
  const std::string_view type = text.substr(0, equals);
  return std::string_view("=,;\n").find(text[equals + 1]) == std::string_view::npos &&
         std::all_of(type.begin(), type.end(), [](char letter) {
           return absl::ascii_isalnum(static_cast<unsigned char>(letter)) || letter == '.' ||
                  letter == ' ';
         });
}

bool IsDistinguishedName(std::string_view name) {
  return BeginsWithAttribute(base::Trim(Principal::WithoutType(name)));
}

bool EndsSuperUser(std::string_view name, char letter, std::string_view rest) {
  if (letter == ';')
    return rest.empty() || Principal::WithoutType(rest) != rest || BeginsWithAttribute(rest);
  return letter == '\n' ||
         (letter == ',' && !(IsDistinguishedName(name) && BeginsWithAttribute(rest)));
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ParseSuperUsers(std::string_view text) {
  std::vector<std::string> names(1);
  for (text = base::Trim(text); !text.empty();) {
    std::string& name = names.back();
    const size_t length = text.size() > 1 && text[0] == '\\' && IsDistinguishedName(name) ? 2 : 1;
    const std::string_view piece = text.substr(0, length);
    text.remove_prefix(length);
    const bool ends = EndsSuperUser(name, piece[0], base::Trim(text));
    if (ends || piece == ",") {
      name.resize(base::Trim(name).size());
      text = base::Trim(text);
    }
    if (ends) {
      names.emplace_back();
    } else {
      name += piece;
    }
  }
  std::erase(names, "");
  for (size_t i = 1; i < names.size(); ++i) {
    const std::string& name = names[i];
    if (IsDistinguishedName(names[i - 1]) && BeginsWithAttribute(name) &&
        !absl::StrContains(name, ',') && !absl::StartsWithIgnoreCase(name, "CN=")) {
      return absl::InvalidArgumentError(base::StrCat(
          "\"", name, "\" looks like a part of the name \"", names[i - 1],
          "\"; put the whole name in quotes, or write \"User:", name, "\" for a separate user"));
    }
  }
  return names;
}

std::string ShowSuperUsers(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) {
    if (!text.empty()) text += BeginsWithAttribute(name) ? ';' : ',';
    text += name;
  }
  return text;
}

}  // namespace cairn::server
