#include "oidc/issuers.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/nearest_name.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/host_port.h"

namespace cairn::oidc {
namespace {

struct IssuerKey {
  std::string_view name;
  std::string Issuer::*member;  // null: the value is not one text
};
constexpr std::array<IssuerKey, 14> kIssuerKeys = {
    {{"issuer", &Issuer::issuer},
     {"audience", nullptr},
     {"require_groups", nullptr},
     {"subject_claim", &Issuer::subject_claim},
     {"groups_claim", &Issuer::groups_claim},
     {"prefix", &Issuer::prefix},
     {"jwks_url", &Issuer::jwks_url},
     {"jwks_file", &Issuer::jwks_file},
     {"ca_file", &Issuer::ca_file},
     {"token_file", &Issuer::token_file},
     {"console_client_id", &Issuer::console_client_id},
     {"console_audience", &Issuer::console_audience},
     {"console_subject_claim", &Issuer::console_subject_claim},
     {"console_scope", &Issuer::console_scope}}};

absl::Status ErrorAt(std::string_view file, const YAML::Mark& mark, std::string_view why) {
  return absl::InvalidArgumentError(base::StrCat(file, ":", std::max(mark.line, 0) + 1, ": ", why));
}

absl::Status UnknownIssuerKey(std::string_view file, const YAML::Node& key) {
  std::vector<std::string_view> names;
  names.reserve(kIssuerKeys.size());
  for (const IssuerKey& known : kIssuerKeys) names.push_back(known.name);
  return ErrorAt(
      file, key.Mark(),
      base::StrCat("there is no key \"", base::Printable(key.Scalar()), "\"; did you mean \"",
                   base::NearestName(key.Scalar(), names), "\"?"));
}

absl::StatusOr<Issuer> ReadIssuer(const YAML::Node& node, std::string_view file) {
  if (!node.IsMap())
    return ErrorAt(file, node.Mark(), "an issuer consists of \"key: value\" lines");
  Issuer issuer;
  std::set<std::string> seen;
  for (const auto& entry : node) {
    std::string name = absl::AsciiStrToLower(entry.first.Scalar());
    std::ranges::replace(name, '-', '_');
    const auto* const key = std::ranges::find(kIssuerKeys, name, &IssuerKey::name);
    if (key == kIssuerKeys.end()) return UnknownIssuerKey(file, entry.first);
    if (!seen.insert(name).second) return ErrorAt(file, entry.first.Mark(), name + " is set twice");
    if (name == "audience" && entry.second.IsSequence()) {
      for (const YAML::Node& one : entry.second) issuer.audiences.push_back(one.Scalar());
      continue;
    }
    if (!entry.second.IsScalar()) {
      return ErrorAt(file, entry.first.Mark(), name + " requires a single value");
    }
    if (key->member != nullptr) {
      issuer.*key->member = entry.second.Scalar();
    } else if (name == "audience") {
      issuer.audiences = {entry.second.Scalar()};
    } else if (!YAML::convert<bool>::decode(entry.second, issuer.require_groups)) {
      return ErrorAt(file, entry.first.Mark(), name + " must be true or false");
    }
  }
  if (!seen.contains("console_audience") && !issuer.audiences.empty()) {
    issuer.console_audience = issuer.audiences.front();
  }
  return issuer;
}

// Returns "" if `issuer` is complete and can follow `earlier`.
std::string FaultOf(const Issuer& issuer, const std::vector<Issuer>& earlier) {
  if (issuer.issuer.empty() || issuer.audiences.empty() ||
      std::ranges::contains(issuer.audiences, "") || issuer.subject_claim.empty()) {
    return "issuer, audience and subject_claim must not be empty";
  }
  if (issuer.require_groups && issuer.groups_claim.empty()) {
    return "require_groups requires groups_claim";
  }
  if (!issuer.jwks_url.empty() && !issuer.jwks_file.empty()) {
    return "jwks_url and jwks_file are mutually exclusive";
  }
  const bool discovers =
      (issuer.jwks_url.empty() && issuer.jwks_file.empty()) || !issuer.console_client_id.empty();
  for (const std::string& url : {discovers ? issuer.issuer : "", issuer.jwks_url}) {
    if (url.empty()) continue;
    if (const auto origin = SecureOriginOf(url); !origin.ok()) {
      return std::string(origin.status().message());
    }
  }
  if (!earlier.empty() && issuer.prefix.empty()) {
    return "every issuer but the first requires a prefix, such as \"partner:\"";
  }
  for (const Issuer& other : earlier) {
    if (other.issuer == issuer.issuer) return "this issuer is listed twice";
    if (!other.prefix.empty() &&
        (other.prefix.starts_with(issuer.prefix) || issuer.prefix.starts_with(other.prefix))) {
      return "the prefix overlaps that of an earlier issuer";
    }
    if (!other.console_client_id.empty() && !issuer.console_client_id.empty()) {
      return "only one issuer can have a console_client_id";
    }
  }
  return "";
}

absl::StatusOr<std::vector<Issuer>> ReadIssuers(const YAML::Node& root, std::string_view file) {
  // An empty list is valid, so that the last issuer can be removed.
  const bool has_list = root.IsMap() && root.size() == 1 && root["issuers"].IsDefined();
  const YAML::Node list = has_list ? root["issuers"] : YAML::Node();
  if (!has_list || (!list.IsSequence() && !list.IsNull()) || list.size() > kMaxIssuers) {
    return ErrorAt(file, root.Mark(),
                   base::StrCat("expected only \"issuers:\", with a list of up to ", kMaxIssuers));
  }
  std::vector<Issuer> issuers;
  for (const YAML::Node& node : list) {
    CAIRN_ASSIGN_OR_RETURN(Issuer issuer, ReadIssuer(node, file));
    const std::string fault = FaultOf(issuer, issuers);
    if (!fault.empty()) return ErrorAt(file, node.Mark(), fault);
    issuers.push_back(std::move(issuer));
  }
  return issuers;
}

}  // namespace

absl::StatusOr<std::vector<Issuer>> ParseIssuers(const std::string& text, std::string_view file) {
  try {
    return ReadIssuers(YAML::Load(text), file);
  } catch (const YAML::Exception& error) {
    return ErrorAt(file, error.mark, error.msg);
  }
}

absl::StatusOr<std::string> SecureOriginOf(std::string_view url) {
  const bool secure = url.starts_with("https://");
  if (secure || url.starts_with("http://")) {
    const size_t begin = url.find("//") + 2;
    const std::string_view origin = url.substr(0, url.find_first_of("/?#", begin));
    const std::string_view authority = origin.substr(begin);
    const bool plain = !authority.empty() && std::ranges::all_of(authority, [](char one) {
      return absl::ascii_isalnum(static_cast<unsigned char>(one)) ||
             std::string_view(".-_:[]").find(one) != std::string_view::npos;
    });
    auto address = env::ParseHostPort(authority);
    if (!address.ok()) address = env::ParseHostPort(base::StrCat(authority, ":80"));
    if (plain && address.ok() && (secure || env::IsLoopback(address->host))) {
      return std::string(origin);
    }
  }
  return absl::InvalidArgumentError(
      base::StrCat("\"", base::Printable(url), "\" must be an https URL, except on loopback"));
}

}  // namespace cairn::oidc
