// cairn user: the users of a cluster, who log in with a name and a password.
#include "security/users/user.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "apps/access/new_password.h"
#include "apps/access/remaining_access.h"
#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "env/posix.h"
#include "security/users/password_file.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kPasswordsNotInUse =
    "the node that responded has password authentication disabled; start it with --passwords";

struct UserFlags {
  std::string name;
  std::string new_password_file;
  bool yes = false;
  ClientFlags client;
};

PasswordRecord ToClientRecord(security::ScramHash hash, security::PasswordRecord record) {
  return {.mechanism = std::string(security::MechanismOf(hash)),
          .iterations = record.iterations,
          .salt = std::move(record.salt),
          .stored_key = std::move(record.stored_key),
          .server_key = std::move(record.server_key)};
}

// The password with the user's current salts, by which the server recognizes an unchanged password.
absl::StatusOr<std::vector<PasswordRecord>> WithCurrentSalts(Admin& admin, const std::string& name,
                                                             const std::string& password) {
  CAIRN_ASSIGN_OR_RETURN(const UsersInfo info, admin.ListUsers());
  std::vector<PasswordRecord> records;
  for (const UserInfo& user : info.users) {
    if (user.name != name) continue;
    for (const PasswordRecord& one : user.salts) {
      const auto hash = security::ParseScramHash(one.mechanism);
      if (!hash || one.iterations < security::kMinPasswordIterations ||
          one.iterations > security::kMaxPasswordIterations) {
        continue;
      }
      const std::string salted = security::SaltPassword(*hash, password, one.salt, one.iterations);
      records.push_back(
          ToClientRecord(*hash, security::RecordOf(*hash, salted, one.salt, one.iterations)));
    }
  }
  return records;
}

// Only the password's verifier leaves this machine.
absl::Status SetPassword(Admin& admin, const UserFlags& flags) {
  CAIRN_RETURN_IF_ERROR(security::ValidateUserName(flags.name));
  std::string password;
  if (flags.new_password_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(password, AskNewPassword(flags.name));
  } else {
    CAIRN_ASSIGN_OR_RETURN(
        password, security::ReadPasswordFile(*env::NewPosixFileSystem(), flags.new_password_file));
  }
  if (password.starts_with(' ') || password.ends_with(' ')) {
    std::cerr << "warning: the password begins or ends with a space, which is part of it\n";
  }
  std::vector<PasswordRecord> records;
  for (const auto& [hash, record] : security::NewRecords(password, env::SystemRandom())) {
    records.push_back(ToClientRecord(hash, record));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto current, WithCurrentSalts(admin, flags.name, password));
  CAIRN_RETURN_IF_ERROR(admin.SetUser(flags.name, records, current));
  if (!current.empty()) WarnOfOtherNodes(admin);
  return absl::OkStatus();
}

absl::Status List(Admin& admin, const UserFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const UsersInfo info, admin.ListUsers());
  if (flags.client.output == OutputFormat::kJson) {
    Json users = Json::array();
    for (const UserInfo& user : info.users) {
      users.push_back(
          {{"name", user.name}, {"mechanisms", user.mechanisms}, {"set_ms", user.set_ms}});
    }
    std::cout << base::DumpJson(Json{{"users", std::move(users)}, {"in_use", info.in_use}}) << '\n';
    return absl::OkStatus();
  }
  TextRows rows = {{"USER", "MECHANISMS", "PASSWORD SET"}};
  for (const UserInfo& user : info.users) {
    rows.push_back(
        {base::Printable(user.name), absl::StrJoin(user.mechanisms, ","), Rfc3339(user.set_ms)});
    const auto& row = rows.back();
    if (!PrintsToTerminal()) std::cout << row[0] << "  " << row[1] << "  set " << row[2] << '\n';
  }
  if (PrintsToTerminal()) std::cout << AlignedTable(rows);
  if (info.users.empty()) std::cerr << "the cluster has no users\n";
  if (!info.in_use) std::cerr << kPasswordsNotInUse << '\n';
  return absl::OkStatus();
}

absl::Status Delete(Admin& admin, const UserFlags& flags) {
  CAIRN_RETURN_IF_ERROR(
      Confirm("Delete the user " + Printable(flags.name), flags.client, flags.yes));
  CAIRN_RETURN_IF_ERROR(admin.DeleteUser(flags.name));
  WarnOfRemainingRules(admin, flags.name);
  return absl::OkStatus();
}

}  // namespace

void AddUserCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* user = app.add_subcommand("user", "Manage users and passwords");
  user->require_subcommand(1);
  {
    const auto [command, flags] = AddAdminSubcommand<UserFlags>(
        *user, chosen, "set",
        "Create a user or change its password. Prompts for the password, or reads it from stdin. "
        "Closes connections that used the old password",
        SetPassword);
    command->add_option("NAME", flags->name, "User name, as used in the policy")->required();
    command
        ->add_option("--new-password-file", flags->new_password_file,
                     "Read the new password from this file")
        ->type_name("FILE");
  }
  AddAdminSubcommand<UserFlags>(*user, chosen, "list", "List users", List);
  const auto [command, flags] = AddAdminSubcommand<UserFlags>(
      *user, chosen, "delete", "Delete a user and close its connections", Delete);
  command->add_option("NAME", flags->name, "User name")->required();
  AddYesFlag(*command, flags->yes);
}

}  // namespace cairn::apps
