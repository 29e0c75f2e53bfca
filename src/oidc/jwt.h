// Signed JSON Web Tokens (RFC 7519) and key sets (RFC 7517). cjose verifies the signatures.
//
// Values; thread-compatible.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "oidc/issuers.h"
#include "security/users/current_users.h"

namespace cairn::oidc {

inline constexpr size_t kMaxKeySetBytes = 1 << 20;
inline constexpr size_t kMaxKeys = 100;
inline constexpr size_t kMaxTokenGroups = 200;

// A token that has been read, but not verified.
struct Jwt {
  std::string text;
  std::string algorithm;
  std::string key_id;  // "": none
  std::string issuer;
  nlohmann::json claims;

  // Accepts only the RS, PS and ES algorithms. Errors: UNAUTHENTICATED.
  static absl::StatusOr<Jwt> Parse(std::string text);

  // Since 1970; 0 if the token does not say.
  int64_t expires_ms() const;

  // Checks the audience and the times, and reads the subject and the groups. Call it after the
  // signature was verified. Errors: UNAUTHENTICATED.
  absl::StatusOr<security::Login> LoginFor(const Issuer& trusted, int64_t now_ms) const;
};

class KeySet {
 public:
  // Keeps the RSA and EC keys that are meant for signatures. Errors: INVALID_ARGUMENT.
  static absl::StatusOr<KeySet> Parse(std::string_view json);

  // True if there is a key with the token's key id; without an id, any key counts.
  bool HasKeyFor(const Jwt& token) const;
  // Null unless a key verifies the signature. The flag is set when that key is withdrawn.
  std::shared_ptr<const std::atomic<bool>> Verify(const Jwt& token) const;
  // Errors: INVALID_ARGUMENT if the set has no key.
  absl::Status CheckUsable() const;

  // Takes over the keys that `old` has, too, and withdraws its other keys.
  void Replace(const KeySet& old);
  void WithdrawAll() const;

 private:
  struct Key;
  std::vector<std::shared_ptr<const Key>> keys_;  // shared with the copies
};

// The member of a JSON object, if it is a string; otherwise "".
std::string TextAt(const nlohmann::json& object, const char* name);

}  // namespace cairn::oidc
