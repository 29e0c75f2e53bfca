#include "security/users/scram_client.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "base/items.h"
#include "base/strings.h"

namespace cairn::security {
namespace {

// Bounds the time that a server can make a client compute.
constexpr int32_t kMaxServerIterations = 1'000'000;

}  // namespace

ScramClient::ScramClient(ScramHash hash, std::string_view user, std::string password,
                         std::string nonce)
    : hash_(hash),
      password_(std::move(password)),
      nonce_(std::move(nonce)),
      bare_(base::StrCat(
          "n=", absl::StrReplaceAll(base::AbslView(user), {{"=", "=3D"}, {",", "=2C"}}),
          ",r=", nonce_)) {}

std::string ScramClient::FirstMessage() const { return base::StrCat("n,,", bare_); }

absl::StatusOr<std::string> ScramClient::FinalMessage(std::string_view challenge) {
  const std::vector<std::string_view> parts = base::ItemsOf(challenge, ",");
  std::string salt;
  int32_t iterations = 0;
  if (parts.size() < 3 || !parts[0].starts_with(base::StrCat("r=", nonce_)) ||
      !parts[1].starts_with("s=") || !parts[2].starts_with("i=") ||
      !absl::Base64Unescape(base::AbslView(parts[1].substr(2)), &salt) ||
      !absl::SimpleAtoi(base::AbslView(parts[2].substr(2)), &iterations) ||
      iterations < kMinPasswordIterations || iterations > kMaxServerIterations) {
    return absl::InvalidArgumentError("the server's SCRAM challenge is invalid");
  }
  const std::string salted = SaltPassword(hash_, password_, salt, iterations);
  const std::string without_proof = base::StrCat("c=biws,", parts[0]);  // "n,," in Base64
  const std::string all = base::StrCat(bare_, ",", challenge, ",", without_proof);
  std::string proof = KeyedHash(hash_, salted, "Client Key");
  const std::string signature = KeyedHash(hash_, Hash(hash_, proof), all);
  for (size_t i = 0; i < proof.size(); ++i) proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  server_signature_ = KeyedHash(hash_, KeyedHash(hash_, salted, "Server Key"), all);
  return base::StrCat(without_proof, ",p=", absl::Base64Escape(proof));
}

absl::Status ScramClient::CheckServer(std::string_view message) const {
  const std::string expected = base::StrCat("v=", absl::Base64Escape(server_signature_));
  if (!server_signature_.empty() && AreEqual(message.substr(0, message.find(',')), expected)) {
    return absl::OkStatus();
  }
  return absl::UnauthenticatedError("the server's SCRAM signature is wrong");
}

}  // namespace cairn::security
