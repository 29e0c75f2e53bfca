// The part of AdminService for users with passwords.
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "rpc/admin_service.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

auto EndCall(UnaryCall* call) {
  return [call](const absl::StatusOr<cluster::CommandResult>& done) { call->End(done.status()); };
}

}  // namespace

void AdminService::SetUser(UnaryCall* call, const v1::SetUserRequest* request,
                           v1::SetUserResponse* /*response*/) {
  if (!call->May(security::Action::kCluster)) return;
  cluster::SetUser command{.name = request->name()};
  for (const v1::PasswordRecord& password : request->passwords()) {
    const auto hash = security::ParseScramHash(password.mechanism());
    if (!hash) {
      call->End(absl::InvalidArgumentError(base::StrCat(
          "\"", password.mechanism(), "\" is none of SCRAM-SHA-256 and SCRAM-SHA-512")));
      return;
    }
    command.passwords[*hash] = {.iterations = password.iterations(),
                                .salt = password.salt(),
                                .stored_key = password.stored_key(),
                                .server_key = password.server_key()};
  }
  context_.node.commands().Run(std::move(command), EndCall(call));
}

void AdminService::ListUsers(UnaryCall* call, const v1::ListUsersRequest* /*request*/,
                             v1::ListUsersResponse* response) {
  if (!call->May(security::Action::kCluster)) return;
  const auto view = context_.node.metadata();
  for (const auto& [name, user] : view->metadata.users.users) {
    v1::ListUsersResponse::User& row = *response->add_users();
    row.set_name(name);
    for (const auto& [hash, record] : user.passwords) {
      row.add_mechanisms(std::string(security::MechanismOf(hash)));
      row.set_set_ms(std::max(row.set_ms(), record.set_ms));
    }
  }
  response->set_in_use(context_.security.users != nullptr);
  call->End(absl::OkStatus());
}

void AdminService::DeleteUser(UnaryCall* call, const v1::DeleteUserRequest* request,
                              v1::DeleteUserResponse* /*response*/) {
  if (!call->May(security::Action::kCluster)) return;
  context_.node.commands().Run(cluster::DeleteUser{request->name()}, EndCall(call));
}

}  // namespace cairn::rpc
