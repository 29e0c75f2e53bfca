#include "cluster/plan/commands/user_commands.h"

#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::cluster {
namespace {

absl::Status UnknownUser(std::string_view name) {
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("there is no user \"", name, "\""),
                         base::reason::kUnknownUser, {{"user", std::string(name)}});
}

}  // namespace

absl::Status Change(security::UserTable& table, const SetUser& command) {
  CAIRN_RETURN_IF_ERROR(security::ValidateUserName(command.name));
  if (command.passwords.empty()) return absl::InvalidArgumentError("a user needs a password");
  for (const auto& [hash, record] : command.passwords) {
    CAIRN_RETURN_IF_ERROR(security::ValidateRecord(hash, record));
  }
  const auto old = table.users.find(command.name);
  if (old == table.users.end() && table.users.size() >= security::kMaxUsers) {
    return absl::ResourceExhaustedError(base::StrCat("the cluster has ", table.users.size(),
                                                     " users; the limit is ", security::kMaxUsers));
  }

  security::User user;
  if (command.keeps_others && old != table.users.end()) user.passwords = old->second.passwords;
  for (const auto& [hash, record] : command.passwords) {
    user.passwords[hash] = record;
    user.passwords[hash].set_ms = command.time_ms;
  }
  ++table.changes;
  user.changed = table.changes;
  if (table.decoy_key.empty()) table.decoy_key = command.decoy_key;
  table.users.Set(command.name, std::move(user));
  return absl::OkStatus();
}

absl::Status Change(security::UserTable& table, const DeleteUser& command) {
  const auto old = table.users.find(command.name);
  if (old == table.users.end()) return UnknownUser(command.name);

  security::User user = old->second;
  if (command.only) {
    if (!user.passwords.contains(*command.only)) return UnknownUser(command.name);
    user.passwords.erase(*command.only);
  }

  ++table.changes;
  user.changed = table.changes;
  if (command.only && !user.passwords.empty()) {
    table.users.Set(command.name, std::move(user));
  } else {
    table.users.erase(command.name);
  }
  return absl::OkStatus();
}

}  // namespace cairn::cluster
