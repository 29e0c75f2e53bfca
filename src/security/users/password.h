// PasswordRecord: a password as the cluster stores it. It proves that a client knows the password,
// and nobody can compute the password from it but by guessing.
//
// The keys are those of SCRAM (RFC 5802, section 3), so that one record serves all mechanisms.
// Pure functions; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "env/random.h"

namespace cairn::security {

// With the numbers that Kafka's protocol and the metadata have for them.
enum class ScramHash : uint8_t { kSha256 = 1, kSha512 = 2 };
inline constexpr ScramHash kScramHashes[] = {ScramHash::kSha256, ScramHash::kSha512};
// "SCRAM-SHA-256".
std::string_view MechanismOf(ScramHash hash);
std::optional<ScramHash> ParseScramHash(std::string_view mechanism);
// Of what the hash makes.
size_t SizeOf(ScramHash hash);

struct PasswordRecord {
  int32_t iterations = 0;
  std::string salt;
  std::string stored_key;
  std::string server_key;
  int64_t set_ms = 0;  // since 1970

  friend bool operator==(const PasswordRecord&, const PasswordRecord&) = default;
};

// Each check of a password takes so many hashes: some 2 ms. Kafka's tools take 4,096 unless told
// otherwise.
inline constexpr int32_t kPasswordIterations = 8'192;
inline constexpr int32_t kMinPasswordIterations = 4'096;
inline constexpr int32_t kMaxPasswordIterations = 16'384;  // as in Kafka
inline constexpr size_t kMaxPasswordBytes = 1'024;
inline constexpr size_t kMaxSaltBytes = 256;
inline constexpr size_t kSaltBytes = 16;

// Errors: INVALID_ARGUMENT for an empty password, a longer one than kMaxPasswordBytes, and one with
// control characters, which no browser and no file with one line could have. Never shows it.
absl::Status ValidatePassword(std::string_view password);
// The sizes and numbers of a record that somebody else has made. Errors: INVALID_ARGUMENT.
absl::Status ValidateRecord(ScramHash hash, const PasswordRecord& record);

std::string RandomBytes(env::Random& random, size_t size);
std::string Hash(ScramHash hash, std::string_view bytes);
std::string KeyedHash(ScramHash hash, std::string_view key, std::string_view bytes);
// In a time that does not depend on the bytes.
bool AreEqual(std::string_view a, std::string_view b);

// Takes milliseconds.
std::string SaltPassword(ScramHash hash, std::string_view password, std::string_view salt,
                         int32_t iterations);
PasswordRecord RecordOf(ScramHash hash, std::string_view salted_password, std::string salt,
                        int32_t iterations);
// With a new salt and kPasswordIterations. Takes milliseconds.
PasswordRecord NewRecord(ScramHash hash, std::string_view password, env::Random& random);
// The same for all mechanisms. Their common salt shows that they stand for one password.
std::map<ScramHash, PasswordRecord> NewRecords(std::string_view password, env::Random& random);

// True if the records differ at most in the time at which they were set.
bool HaveSameKeys(const PasswordRecord& a, const PasswordRecord& b);

// Takes milliseconds.
bool IsPassword(ScramHash hash, const PasswordRecord& record, std::string_view password);

}  // namespace cairn::security
