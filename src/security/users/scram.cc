#include "security/users/scram.h"

#include "absl/strings/escaping.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/identity_error.h"

namespace cairn::security {
namespace {

absl::Status Malformed(std::string_view what) {
  return absl::InvalidArgumentError(base::StrCat("a SCRAM message ", what));
}

// Takes "k=value" and the comma behind it from the beginning of `rest`.
absl::StatusOr<std::string_view> TakeAttribute(char key, std::string_view& rest) {
  if (rest.size() < 2 || rest[0] != key || rest[1] != '=') {
    return Malformed(base::StrCat("has no attribute ", std::string(1, key)));
  }
  const std::string_view value = rest.substr(2, rest.find(',') - 2);
  rest.remove_prefix(std::min(rest.size(), value.size() + 3));
  return value;
}

// In names, "=2C" is a comma and "=3D" an equals sign.
absl::StatusOr<std::string> DecodeName(std::string_view encoded) {
  std::string name;
  for (size_t i = 0; i < encoded.size(); ++i) {
    if (encoded[i] != '=') {
      name += encoded[i];
      continue;
    }
    const std::string_view code = encoded.substr(i, 3);
    if (code != "=2C" && code != "=3D") return Malformed("has a name with an invalid escape");
    name += code == "=2C" ? ',' : '=';
    i += 2;
  }
  return name;
}

std::string Base64(std::string_view bytes) { return absl::Base64Escape(base::AbslView(bytes)); }

}  // namespace

absl::StatusOr<ScramBegin> ReadScramBegin(std::string_view message) {
  // gs2-header: whether there is channel binding, and for whom the user acts.
  const size_t first = message.find(',');
  const size_t second = first == std::string_view::npos ? first : message.find(',', first + 1);
  if (second == std::string_view::npos) return Malformed("has no header");
  const std::string_view binding = message.substr(0, first);
  if (binding != "n" && binding != "y") return Malformed("requires channel binding");
  std::string_view acts_for = message.substr(first + 1, second - first - 1);
  ScramBegin begin;
  begin.header = message.substr(0, second + 1);
  begin.bare = message.substr(second + 1);
  std::string_view rest = begin.bare;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view name, TakeAttribute('n', rest));
  CAIRN_ASSIGN_OR_RETURN(begin.user, DecodeName(name));
  CAIRN_ASSIGN_OR_RETURN(begin.nonce, TakeAttribute('r', rest));
  if (begin.user.empty() || begin.nonce.empty()) return Malformed("has no name or no nonce");
  if (!acts_for.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const std::string_view other, TakeAttribute('a', acts_for));
    if (other != name)
      return Malformed("has an authorization identity that differs from the user name");
  }
  return begin;
}

std::string ScramChallenge(const ScramBegin& begin, std::string_view nonce,
                           const PasswordRecord& record) {
  return base::StrCat("r=", begin.nonce, nonce, ",s=", Base64(record.salt),
                      ",i=", record.iterations);
}

absl::StatusOr<std::string> CheckScramProof(ScramHash hash, const ScramBegin& begin,
                                            std::string_view challenge,
                                            const PasswordRecord& record,
                                            std::string_view message) {
  std::string_view rest = message;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view header, TakeAttribute('c', rest));
  CAIRN_ASSIGN_OR_RETURN(const std::string_view nonce, TakeAttribute('r', rest));
  std::string_view sent = challenge;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view own_nonce, TakeAttribute('r', sent));
  // librdkafka 2.0, which Debian 12 has, puts the client's part in front of it once more. The proof
  // is over the whole message and the challenge, so that an old one does not fit either way.
  if (header != Base64(begin.header) || !nonce.ends_with(own_nonce)) {
    return Malformed("does not match the previous message");
  }
  const size_t proof_at = message.rfind(",p=");
  std::string proof;
  if (proof_at == std::string_view::npos ||
      !absl::Base64Unescape(base::AbslView(message.substr(proof_at + 3)), &proof) ||
      proof.size() != SizeOf(hash)) {
    return Malformed("has no proof");
  }
  const std::string all =
      base::StrCat(begin.bare, ",", challenge, ",", message.substr(0, proof_at));
  std::string client_key = KeyedHash(hash, record.stored_key, all);
  for (size_t i = 0; i < client_key.size(); ++i) {
    client_key[i] = static_cast<char>(client_key[i] ^ proof[i]);
  }
  if (!AreEqual(Hash(hash, client_key), record.stored_key)) {
    return IdentityError("wrong name or password", begin.user);
  }
  return base::StrCat("v=", Base64(KeyedHash(hash, record.server_key, all)));
}

}  // namespace cairn::security
