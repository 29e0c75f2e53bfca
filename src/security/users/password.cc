#include "security/users/password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>

#include "base/check.h"
#include "base/json_bytes.h"
#include "base/strings.h"

namespace cairn::security {
namespace {

const EVP_MD* DigestOf(ScramHash hash) {
  return hash == ScramHash::kSha256 ? EVP_sha256() : EVP_sha512();
}

unsigned char* Bytes(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }
const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

std::string_view MechanismOf(ScramHash hash) {
  return hash == ScramHash::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramHash> ParseScramHash(std::string_view mechanism) {
  for (const ScramHash hash : kScramHashes) {
    if (MechanismOf(hash) == mechanism) return hash;
  }
  return std::nullopt;
}

size_t SizeOf(ScramHash hash) { return hash == ScramHash::kSha256 ? 32 : 64; }

absl::Status ValidatePassword(std::string_view password) {
  if (password.empty()) return absl::InvalidArgumentError("the password is empty");
  if (password.size() > kMaxPasswordBytes) {
    return absl::InvalidArgumentError(base::StrCat(
        "the password has ", password.size(), " bytes; up to ", kMaxPasswordBytes, " are allowed"));
  }
  const bool steers = std::ranges::any_of(
      password, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; });
  if (steers || !base::IsUtf8(password)) {
    return absl::InvalidArgumentError("the password must be UTF-8 without control characters");
  }
  return absl::OkStatus();
}

absl::Status ValidateRecord(ScramHash hash, const PasswordRecord& record) {
  if (record.iterations < kMinPasswordIterations || record.iterations > kMaxPasswordIterations) {
    return absl::InvalidArgumentError(base::StrCat("a password requires ", kMinPasswordIterations,
                                                   " to ", kMaxPasswordIterations,
                                                   " iterations, not ", record.iterations));
  }
  if (record.salt.empty() || record.salt.size() > kMaxSaltBytes) {
    return absl::InvalidArgumentError(
        base::StrCat("a salt must have 1 to ", kMaxSaltBytes, " bytes, not ", record.salt.size()));
  }
  if (record.stored_key.size() != SizeOf(hash) || record.server_key.size() != SizeOf(hash)) {
    return absl::InvalidArgumentError(
        base::StrCat("a key for ", MechanismOf(hash), " must have ", SizeOf(hash), " bytes"));
  }
  return absl::OkStatus();
}

std::string RandomBytes(env::Random& random, size_t size) {
  std::string bytes;
  bytes.reserve(size + sizeof(uint64_t));
  while (bytes.size() < size) {
    const uint64_t next = random.Next();
    bytes.append(reinterpret_cast<const char*>(&next), sizeof(next));
  }
  bytes.resize(size);
  return bytes;
}

std::string Hash(ScramHash hash, std::string_view bytes) {
  std::string out(SizeOf(hash), '\0');
  CAIRN_CHECK(
      EVP_Digest(bytes.data(), bytes.size(), Bytes(out), nullptr, DigestOf(hash), nullptr) == 1,
      "every build of OpenSSL has SHA-2");
  return out;
}

std::string KeyedHash(ScramHash hash, std::string_view key, std::string_view bytes) {
  std::string out(SizeOf(hash), '\0');
  CAIRN_CHECK(HMAC(DigestOf(hash), key.data(), static_cast<int>(key.size()), Bytes(bytes),
                   bytes.size(), Bytes(out), nullptr) != nullptr,
              "every build of OpenSSL has SHA-2");
  return out;
}

bool AreEqual(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string SaltPassword(ScramHash hash, std::string_view password, std::string_view salt,
                         int32_t iterations) {
  std::string out(SizeOf(hash), '\0');
  CAIRN_CHECK(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), Bytes(salt),
                                static_cast<int>(salt.size()), iterations, DigestOf(hash),
                                static_cast<int>(out.size()), Bytes(out)) == 1,
              "every build of OpenSSL has SHA-2");
  return out;
}

PasswordRecord RecordOf(ScramHash hash, std::string_view salted_password, std::string salt,
                        int32_t iterations) {
  return {.iterations = iterations,
          .salt = std::move(salt),
          .stored_key = Hash(hash, KeyedHash(hash, salted_password, "Client Key")),
          .server_key = KeyedHash(hash, salted_password, "Server Key")};
}

PasswordRecord NewRecord(ScramHash hash, std::string_view password, env::Random& random) {
  std::string salt = RandomBytes(random, kSaltBytes);
  const std::string salted = SaltPassword(hash, password, salt, kPasswordIterations);
  return RecordOf(hash, salted, std::move(salt), kPasswordIterations);
}

std::map<ScramHash, PasswordRecord> NewRecords(std::string_view password, env::Random& random) {
  const std::string salt = RandomBytes(random, kSaltBytes);
  std::map<ScramHash, PasswordRecord> records;
  for (const ScramHash hash : kScramHashes) {
    const std::string salted = SaltPassword(hash, password, salt, kPasswordIterations);
    records.emplace(hash, RecordOf(hash, salted, salt, kPasswordIterations));
  }
  return records;
}

bool HaveSameKeys(const PasswordRecord& a, const PasswordRecord& b) {
  return a.iterations == b.iterations && a.salt == b.salt && AreEqual(a.stored_key, b.stored_key) &&
         AreEqual(a.server_key, b.server_key);
}

bool IsPassword(ScramHash hash, const PasswordRecord& record, std::string_view password) {
  const std::string salted = SaltPassword(hash, password, record.salt, record.iterations);
  return AreEqual(record.stored_key, Hash(hash, KeyedHash(hash, salted, "Client Key")));
}

}  // namespace cairn::security
