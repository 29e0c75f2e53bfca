// Profiles: named sets of connection options, one for each cluster that a user works with.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::apps {

struct ProfileOption {
  const char* name;  // of the flag, and of the member in the file
  const char* variable;
};
inline constexpr std::array<ProfileOption, 9> kProfileOptions = {
    {{"addr", "CAIRN_ADDR"},
     {"tls-ca-file", "CAIRN_TLS_CA_FILE"},
     {"tls-cert-file", "CAIRN_TLS_CERT_FILE"},
     {"tls-key-file", "CAIRN_TLS_KEY_FILE"},
     {"user", "CAIRN_USER"},
     {"password-file", "CAIRN_PASSWORD_FILE"},
     {"token-file", "CAIRN_TOKEN_FILE"},
     {"token-command", "CAIRN_TOKEN_COMMAND"},
     {"allow-plaintext-credentials", "CAIRN_ALLOW_PLAINTEXT_CREDENTIALS"}}};

// The content of $XDG_CONFIG_HOME/cairn/profiles.json, which holds paths but no secrets.
struct Profiles {
  using Profile = std::map<std::string, std::string>;  // by ProfileOption::name

  std::string current;  // "": none
  std::map<std::string, Profile> by_name;

  // Empty if there is no file. Errors: FAILED_PRECONDITION for a malformed file; those of reading.
  static absl::StatusOr<Profiles> Load();
  absl::Status Save() const;
  // Errors: NOT_FOUND, listing the profiles.
  absl::StatusOr<Profile> Find(const std::string& name) const;
};

// Puts the profile that applies to `arguments` into the environment, from which the flags take
// their defaults. A profile named by --profile or CAIRN_PROFILE replaces all connection variables.
// The current profile applies only without an address or a connection variable, so that its
// credentials never reach another cluster. Credentials in `arguments` replace all those of the
// profile; `user_flag` names the user who logs in. Call it before any thread starts.
absl::Status ApplyProfile(const std::vector<std::string>& arguments, const std::string& user_flag);

}  // namespace cairn::apps
