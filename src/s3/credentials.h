// What proves to a store of S3 who we are.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace cairn::s3 {

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;  // "": they are not temporary
};

// Called for each request, on any thread. May block until `stop` is set.
using CredentialSource = std::function<absl::StatusOr<Credentials>(const std::atomic<bool>& stop)>;

// The settings of one profile in AWS config and credentials files. Errors are INVALID_ARGUMENT and
// name the line or what is missing, never a secret.
class Profile {
 public:
  // Adds the section "[name]" or "[profile name]" of `file`, which errors call `file_name`.
  absl::Status Add(std::string_view file, std::string_view name, std::string_view file_name);
  bool exists() const { return exists_; }
  // "" if the setting is missing.
  std::string Get(std::string_view key) const;
  absl::StatusOr<Credentials> Keys() const;

 private:
  bool exists_ = false;
  std::map<std::string, std::string, std::less<>> settings_;
};

// The keys of a profile in a credentials file.
absl::StatusOr<Credentials> ParseCredentials(std::string_view file,
                                             std::string_view profile = "default");

}  // namespace cairn::s3
