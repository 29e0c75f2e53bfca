#include "operations/tenant_changes.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "operations/catalog.h"

namespace cairn::operations {
namespace {

absl::Status AuthorizeItem(const Context& context, const Operation& operation,
                           std::string_view item) {
  return context.guard.Check(operation, {.item = item, .dry_run = context.commit.dry_run});
}

void CommitPlanned(const Context& context, absl::StatusOr<cluster::Command> command,
                   ChangeDone done) {
  if (!command.ok()) return done(command.status());
  context.node.commands().Run(
      *std::move(command), context.commit,
      [then = std::move(done)](const absl::StatusOr<cluster::CommandResult>& result) mutable {
        then(result.status());
      });
}

absl::StatusOr<cluster::Command> PlanQuota(const Context& context,
                                           absl::StatusOr<cluster::SetQuota> quota) {
  CAIRN_RETURN_IF_ERROR(
      AuthorizeItem(context, kSetQuota, quota.ok() ? Describe(quota->entity) : ""));
  CAIRN_RETURN_IF_ERROR(quota.status());
  CAIRN_RETURN_IF_ERROR(Validate(*quota));
  // A stored quota that matches nobody can still be removed.
  if (std::ranges::any_of(quota->limits, [](const auto& one) { return one.second.has_value(); })) {
    CAIRN_RETURN_IF_ERROR(CheckNewQuota(quota->entity, context.node.metadata()->metadata.users));
  }
  return cluster::Command(*std::move(quota));
}

absl::Status CheckHasPasswords(const cluster::Node& node, const std::string& name,
                               const std::set<security::ScramHash>& hashes) {
  const auto view = node.metadata();
  const auto& users = view->metadata.users.users;
  const auto user = users.find(name);
  for (const security::ScramHash hash : hashes) {
    if (user != users.end() && user->second.passwords.contains(hash)) continue;
    return base::MakeError(
        absl::StatusCode::kNotFound,
        base::StrCat("user \"", name, "\" has no password for ", security::MechanismOf(hash)),
        base::reason::kUnknownUser);
  }
  return absl::OkStatus();
}

// `cairn user set` stores one password for all mechanisms, with the same salt.
bool HasOnePassword(const cluster::Node& node, const std::string& name) {
  const auto view = node.metadata();
  const auto& users = view->metadata.users.users;
  const auto user = users.find(name);
  if (user == users.end()) return false;
  const auto& passwords = user->second.passwords;
  return passwords.size() > 1 && passwords.begin()->second.salt == passwords.rbegin()->second.salt;
}

absl::StatusOr<cluster::Command> PlanPasswords(const Context& context, std::string name,
                                               absl::StatusOr<PasswordChange> change) {
  const bool only_deletes = change.ok() && change->passwords.empty() && !change->deleted.empty();
  CAIRN_RETURN_IF_ERROR(AuthorizeItem(context, only_deletes ? kDeleteUser : kSetUser, name));
  CAIRN_RETURN_IF_ERROR(change.status());
  if (only_deletes && change->deleted.size() == 1) {
    return cluster::Command(
        cluster::DeleteUser{.name = std::move(name), .only = *change->deleted.begin()});
  }
  // Any other change with a deletion names all mechanisms, so one command can state the result.
  static_assert(std::size(security::kScramHashes) == 2);
  CAIRN_RETURN_IF_ERROR(CheckHasPasswords(context.node, name, change->deleted));
  if (only_deletes) return cluster::Command(cluster::DeleteUser{.name = std::move(name)});
  // A replaced password must not live on with the other mechanism.
  const bool keeps_others =
      change->keeps_others && change->deleted.empty() && !HasOnePassword(context.node, name);
  return cluster::Command(cluster::SetUser{.name = std::move(name),
                                           .passwords = std::move(change->passwords),
                                           .keeps_others = keeps_others});
}

// The change is stored all the same, so that copies of a cluster's state converge, and an operator
// can prepare the removal of the file.
ChangeDone FailingIfOverridden(const security::CurrentUsers* logins, std::string_view user,
                               ChangeDone done) {
  if (logins == nullptr || !logins->HasLocalPassword(user)) return done;
  return [then = std::move(done)](absl::Status status) mutable {
    if (!status.ok() && !base::HasReason(status, base::reason::kUnknownUser)) {
      return then(std::move(status));
    }
    then(absl::FailedPreconditionError(
        "the old password of admin still works, because the nodes' admin_password_file overrides "
        "the stored one; change that file on every node, or run `cairn cluster update DIR "
        "--rotate-admin-password`"));
  };
}

}  // namespace

absl::Status AclChange::Admit(std::string_view verb,
                              const absl::StatusOr<security::AclRule>& rule) {
  audited_ = true;
  CAIRN_RETURN_IF_ERROR(
      AuthorizeItem(context_, kChangeAcls, rule.ok() ? base::StrCat(verb, Describe(*rule)) : ""));
  return rule.status();
}

absl::Status AclChange::Add(const absl::StatusOr<security::AclRule>& rule) {
  CAIRN_RETURN_IF_ERROR(Admit("", rule));
  CAIRN_RETURN_IF_ERROR(CheckNewRule(*rule, context_.node.metadata()->metadata.users));
  change_.add.push_back(*rule);
  return absl::OkStatus();
}

absl::Status AclChange::Remove(const absl::StatusOr<security::AclRule>& rule) {
  CAIRN_RETURN_IF_ERROR(Admit("remove: ", rule));
  change_.remove.push_back(*rule);
  return absl::OkStatus();
}

void AclChange::Commit(ChangeDone done) && {
  if (change_.add.empty() && change_.remove.empty()) {
    return done(audited_ ? absl::OkStatus() : AuthorizeItem(context_, kChangeAcls, ""));
  }
  context_.node.tenants().ChangeAcls(std::move(change_), context_.commit, std::move(done));
}

void SetQuota(const Context& context, absl::StatusOr<cluster::SetQuota> quota, ChangeDone done) {
  CommitPlanned(context, PlanQuota(context, std::move(quota)), std::move(done));
}

void ChangePasswords(const Context& context, const security::CurrentUsers* logins,
                     std::string_view user, absl::StatusOr<PasswordChange> change,
                     ChangeDone done) {
  CommitPlanned(context, PlanPasswords(context, std::string(user), std::move(change)),
                FailingIfOverridden(logins, user, std::move(done)));
}

void DeleteUser(const Context& context, const security::CurrentUsers* logins, std::string_view user,
                ChangeDone done) {
  if (absl::Status permitted = AuthorizeItem(context, kDeleteUser, user); !permitted.ok()) {
    return done(std::move(permitted));
  }
  CommitPlanned(context, cluster::Command(cluster::DeleteUser{.name = std::string(user)}),
                FailingIfOverridden(logins, user, std::move(done)));
}

}  // namespace cairn::operations
