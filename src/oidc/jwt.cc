#include "oidc/jwt.h"

#include <cjose/cjose.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "base/items.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/identity_error.h"
#include "security/users/token_verifier.h"

namespace cairn::oidc {
namespace {

using Json = nlohmann::json;
using security::IdentityError;

constexpr std::array<std::string_view, 9> kAlgorithms = {
    "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"};
// The claims in which providers name the client that has asked for the token.
constexpr std::array<const char*, 4> kClientClaims = {"azp", "client_id", "cid", "appid"};
constexpr size_t kMaxSubjectBytes = 255;
constexpr size_t kLeastRsaBits = 2048;  // RFC 7518, section 3.3
constexpr double kMaxSeconds = 1e12;    // keeps milliseconds within 64 bits

Json DecodePart(absl::string_view part) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(part, &bytes) ? base::ParseJson(bytes) : Json();
}

// A claim by a path such as realm_access.roles. Each name in the path may itself contain dots.
const Json* FindClaim(const Json& claims, const std::string& path) {
  if (const auto whole = claims.find(path); whole != claims.end()) return &*whole;
  for (size_t dot = path.find('.'); dot != std::string::npos; dot = path.find('.', dot + 1)) {
    const auto outer = claims.find(path.substr(0, dot));
    if (outer == claims.end()) continue;
    if (const Json* const inner = FindClaim(*outer, path.substr(dot + 1))) return inner;
  }
  return nullptr;
}

// The strings of a claim that is a string or an array.
std::vector<std::string> TextsOf(const Json* claim) {
  if (claim == nullptr || claim->is_object()) return {};
  std::vector<std::string> texts;
  for (const Json& one : *claim) {
    if (one.is_string()) texts.push_back(one.get<std::string>());
  }
  return texts;
}

bool IsForAudience(const Json& claims, const Issuer& trusted) {
  // An access token of Amazon Cognito names only its application.
  const bool by_client = !claims.contains("aud") && TextAt(claims, "token_use") == "access";
  const std::vector<std::string> named =
      TextsOf(FindClaim(claims, by_client ? "client_id" : "aud"));
  return std::ranges::find_first_of(named, trusted.audiences) != named.end();
}

// Whether the token's subject is `client` itself, and not a person who logged in through it.
bool IsClientsOwnToken(const Json& claims, const std::string& client) {
  // RFC 9068, section 2.2.
  if (TextAt(claims, "sub") == client) return true;
  // Keycloak's subject is a user that it creates for the client.
  return TextAt(claims, "preferred_username") == "service-account-" + absl::AsciiStrToLower(client);
}

// Many people share one client, so a claim that names the client cannot name them.
std::string SubjectClaimOf(const Json& claims, const Issuer& trusted) {
  const auto names_console = [&](const std::string& claim) {
    return !trusted.console_client_id.empty() &&
           TextsOf(FindClaim(claims, claim)) == std::vector{trusted.console_client_id};
  };
  const std::string client = std::ranges::contains(kClientClaims, trusted.subject_claim)
                                 ? TextAt(claims, trusted.subject_claim.c_str())
                                 : "";
  const bool is_through_client = !client.empty() && !IsClientsOwnToken(claims, client);
  const bool is_shared = is_through_client || names_console(trusted.subject_claim);
  if (trusted.console_subject_claim.empty()) return is_shared ? "sub" : trusted.subject_claim;

  const bool is_person = is_shared || std::ranges::any_of(kClientClaims, names_console);
  return is_person ? trusted.console_subject_claim : trusted.subject_claim;
}

// A deny rule may name a group, so groups that cannot be read must not count as none.
absl::StatusOr<std::vector<std::string>> GroupsOf(const Json& claims, const Issuer& trusted,
                                                  const std::string& user) {
  const std::string& name = trusted.groups_claim;
  // OpenID Connect Core, section 5.6.2; and the short form of Microsoft Entra ID.
  const bool left_out =
      FindClaim(claims, "_claim_names." + name) != nullptr ||
      FindClaim(claims, "_claim_names." + name.substr(0, name.find('.'))) != nullptr ||
      (name == "groups" && claims.value("hasgroups", Json(false)) != Json(false));
  if (left_out) {
    return IdentityError(base::StrCat("the provider left the claim ", name,
                                      " out of the token; have it send fewer groups"),
                         user);
  }
  const Json* const claim = FindClaim(claims, name);
  std::vector<std::string> groups = TextsOf(claim);
  if (claim != nullptr && groups.size() != claim->size()) {
    return IdentityError(
        base::StrCat("the token's claim ", name, " is not a string or a list of strings"), user);
  }
  if (groups.empty() && trusted.require_groups) {
    return IdentityError(base::StrCat("the token has no groups in its claim ", name), user);
  }
  if (groups.size() > kMaxTokenGroups) {
    return IdentityError(base::StrCat("the token has more than ", kMaxTokenGroups, " groups"),
                         user);
  }
  return groups;
}

// A NumericDate in milliseconds, at least 1; 0 if the claim is no number.
int64_t TimeOf(const Json& claims, const char* name) {
  const auto claim = claims.find(name);
  if (claim == claims.end() || !claim->is_number()) return 0;
  return static_cast<int64_t>(std::clamp(claim->get<double>(), 1.0, kMaxSeconds) * 1000);
}

}  // namespace

std::string TextAt(const Json& object, const char* name) {
  const auto member = object.find(name);
  return member != object.end() && member->is_string() ? member->get<std::string>() : "";
}

absl::StatusOr<Jwt> Jwt::Parse(std::string text) {
  if (text.size() > security::kMaxTokenBytes) {
    return IdentityError(base::StrCat("the token exceeds ", security::kMaxTokenBytes, " bytes"));
  }
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '.');
  const Json header = DecodePart(parts.front());
  Json claims = parts.size() == 3 ? DecodePart(parts[1]) : Json();
  if (!header.is_object() || !claims.is_object()) {
    return IdentityError("the token is not a signed JWT");
  }
  std::string algorithm = TextAt(header, "alg");
  if (!std::ranges::contains(kAlgorithms, algorithm)) {
    return IdentityError("the token is not signed with an RS, PS or ES algorithm");
  }
  if (header.contains("crit")) return IdentityError("the token has an unknown critical header");
  std::string issuer = TextAt(claims, "iss");
  return Jwt{.text = std::move(text),
             .algorithm = std::move(algorithm),
             .key_id = TextAt(header, "kid"),
             .issuer = std::move(issuer),
             .claims = std::move(claims)};
}

int64_t Jwt::expires_ms() const { return TimeOf(claims, "exp"); }

absl::StatusOr<security::Login> Jwt::LoginFor(const Issuer& trusted, int64_t now_ms) const {
  const std::string subject_claim = SubjectClaimOf(claims, trusted);
  const Json* const subject = FindClaim(claims, subject_claim);
  const std::string name =
      subject != nullptr && subject->is_string() ? subject->get<std::string>() : "";
  if (name.empty() || name.size() > kMaxSubjectBytes || !base::IsPlainLine(name)) {
    return IdentityError(
        base::StrCat("the token has no valid user name in its claim ", subject_claim));
  }
  security::Login login{.user = trusted.prefix + name, .expires_ms = expires_ms()};
  if (!IsForAudience(claims, trusted)) {
    return IdentityError(base::StrCat("the token is not for the audience ",
                                      base::JoinItems(trusted.audiences, " or ")),
                         login.user);
  }
  if (login.expires_ms == 0) return IdentityError("the token has no expiry time", login.user);
  CAIRN_RETURN_IF_ERROR(security::CheckNotExpired(login, now_ms));
  if (TimeOf(claims, "nbf") > now_ms + security::kTokenClockSkewMs) {
    return IdentityError("the token is not valid yet; check the clocks", login.user);
  }
  if (trusted.groups_claim.empty()) return login;
  CAIRN_ASSIGN_OR_RETURN(const auto groups, GroupsOf(claims, trusted, login.user));
  std::vector<security::Principal> principals;
  principals.reserve(groups.size());
  for (const std::string& group : groups) {
    principals.push_back(security::Principal::Group(trusted.prefix + group));
  }
  login.principals = PrincipalsOf(principals);
  return login;
}

struct KeySet::Key {
  std::string id;
  std::string algorithm;   // "": any that suits the key
  std::string parameters;  // as JSON
  mutable std::atomic<bool> withdrawn{false};
  std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)> jwk{nullptr, cjose_jwk_release};

  bool IsNamedBy(const Jwt& token) const { return token.key_id.empty() || token.key_id == id; }
};

absl::StatusOr<KeySet> KeySet::Parse(std::string_view json) {
  const Json set = base::ParseJson(json);
  const auto keys = set.find("keys");
  if (keys == set.end() || !keys->is_array() || keys->size() > kMaxKeys) {
    return absl::InvalidArgumentError(
        base::StrCat("not a JSON Web Key Set with at most ", kMaxKeys, " keys"));
  }
  KeySet parsed;
  for (const Json& one : *keys) {
    const std::string type = TextAt(one, "kty");
    if ((type != "RSA" && type != "EC") || TextAt(one, "use") == "enc") continue;
    // Only the public parameters reach the library.
    Json parameters;
    for (const char* const name : {"kty", "n", "e", "crv", "x", "y"}) {
      if (const std::string value = TextAt(one, name); !value.empty()) parameters[name] = value;
    }
    const bool complete = type == "RSA" ? parameters.contains("n") && parameters.contains("e")
                                        : parameters.contains("x") && parameters.contains("y");
    if (!complete) continue;
    const std::string text = base::DumpJson(parameters);
    auto key = std::make_shared<Key>();
    key->parameters = text;
    key->id = TextAt(one, "kid");
    key->algorithm = TextAt(one, "alg");
    cjose_err error{};
    key->jwk.reset(cjose_jwk_import(text.data(), text.size(), &error));
    if (key->jwk != nullptr &&
        (type == "EC" || cjose_jwk_get_keysize(key->jwk.get(), &error) >= kLeastRsaBits)) {
      parsed.keys_.push_back(std::move(key));
    }
  }
  ERR_clear_error();
  return parsed;
}

void KeySet::Replace(const KeySet& old) {
  for (const auto& known : old.keys_) {
    const auto same = std::ranges::find_if(keys_, [&](const auto& key) {
      return key->id == known->id && key->algorithm == known->algorithm &&
             key->parameters == known->parameters && !std::ranges::contains(old.keys_, key);
    });
    if (same == keys_.end()) {
      known->withdrawn = true;
    } else {
      *same = known;
    }
  }
}

void KeySet::WithdrawAll() const {
  for (const auto& key : keys_) key->withdrawn = true;
}

absl::Status KeySet::CheckUsable() const {
  if (!keys_.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat(
      "the key set has no EC signing key, and no RSA one of ", kLeastRsaBits, " bits"));
}

bool KeySet::HasKeyFor(const Jwt& token) const {
  return std::ranges::any_of(keys_, [&](const auto& key) { return key->IsNamedBy(token); });
}

std::shared_ptr<const std::atomic<bool>> KeySet::Verify(const Jwt& token) const {
  const auto signer = std::ranges::find_if(keys_, [&](const auto& key) {
    if (!key->IsNamedBy(token) || (!key->algorithm.empty() && key->algorithm != token.algorithm)) {
      return false;
    }
    cjose_err error{};
    const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
        cjose_jws_import(token.text.data(), token.text.size(), &error), cjose_jws_release);
    return jws != nullptr && cjose_jws_verify(jws.get(), key->jwk.get(), &error);
  });
  ERR_clear_error();  // TLS connections of this thread read the same queue
  if (signer == keys_.end()) return nullptr;
  return {*signer, &(*signer)->withdrawn};
}

}  // namespace cairn::oidc
