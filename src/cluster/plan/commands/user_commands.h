// The commands that change the cluster's users. A part of command.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/commands/features.h"
#include "security/users/user.h"

namespace cairn::cluster {

using Passwords = std::map<security::ScramHash, security::PasswordRecord>;

// Gives a user these passwords, whether there is one or not. Nodes of an older program do not know
// it. Errors: INVALID_ARGUMENT; RESOURCE_EXHAUSTED beyond security::kMaxUsers.
struct SetUser {
  std::string name;
  Passwords passwords;
  // The user's passwords for other mechanisms stay: what Kafka's clients mean.
  bool keeps_others = false;
  std::string decoy_key = {};  // used when the cluster has none yet
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "set_user";
  Feature Needs() const { return feature::kUsers; }
  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("passwords", self.passwords);
    v("keeps_others", self.keeps_others, field::IfSet());
    v("decoy_key", self.decoy_key, field::kBase64);
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const SetUser&, const SetUser&) = default;
};

// With all passwords, or the one for `only`; a user without any is gone. Nodes of an older program
// do not know it. Errors: NOT_FOUND with UNKNOWN_USER.
struct DeleteUser {
  std::string name;
  std::optional<security::ScramHash> only = {};

  static constexpr std::string_view kName = "delete_user";
  Feature Needs() const { return feature::kUsers; }
  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("mechanism", self.only);
  }
  friend bool operator==(const DeleteUser&, const DeleteUser&) = default;
};

absl::Status Change(security::UserTable& table, const SetUser& command);
absl::Status Change(security::UserTable& table, const DeleteUser& command);

}  // namespace cairn::cluster
