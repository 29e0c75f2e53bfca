// The part of Admin for access control: policies, users, ACL rules and quotas.
#include <grpcpp/channel.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/tenant_codec.h"
#include "base/status_macros.h"
#include "cairn/admin.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn {

using client::AskAnyNode;
using AdminStub = v1::Admin::Stub;

absl::StatusOr<AccessPolicyInfo> Admin::GetAccessPolicy() {
  const v1::GetAccessPolicyRequest request;
  CAIRN_ASSIGN_OR_RETURN(auto response,
                         AskAnyNode(client_->impl(), &AdminStub::GetAccessPolicy, request));
  return AccessPolicyInfo{.version = response.version(),
                          .model = std::move(*response.mutable_model()),
                          .policy = std::move(*response.mutable_policy()),
                          .set_ms = response.set_ms(),
                          .in_use = response.in_use()};
}

absl::StatusOr<AccessPolicyInfo> Admin::SetAccessPolicy(const std::string& model,
                                                        const std::string& policy,
                                                        std::optional<uint64_t> expected_version,
                                                        Unenforced unenforced) {
  v1::SetAccessPolicyRequest request;
  request.set_stage(unenforced == Unenforced::kStage);
  request.set_model(model);
  request.set_policy(policy);
  if (expected_version) request.set_expected_version(*expected_version);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::SetAccessPolicy, request));
  return AccessPolicyInfo{.version = response.version(), .in_use = response.in_use()};
}

absl::Status Admin::SetUser(const std::string& name, const std::vector<PasswordRecord>& passwords) {
  return SetUser(name, passwords, {});
}

absl::Status Admin::SetUser(const std::string& name, const std::vector<PasswordRecord>& passwords,
                            const std::vector<PasswordRecord>& with_current_salts) {
  const auto write = [](const PasswordRecord& password, v1::PasswordRecord& record) {
    record.set_mechanism(password.mechanism);
    record.set_iterations(password.iterations);
    record.set_salt(password.salt);
    record.set_stored_key(password.stored_key);
    record.set_server_key(password.server_key);
  };
  v1::SetUserRequest request;
  request.set_name(name);
  for (const PasswordRecord& one : passwords) write(one, *request.add_passwords());
  for (const PasswordRecord& one : with_current_salts)
    write(one, *request.add_with_current_salts());
  return AskAnyNode(client_->impl(), &AdminStub::SetUser, request).status();
}

absl::StatusOr<UsersInfo> Admin::ListUsers() {
  CAIRN_ASSIGN_OR_RETURN(const auto response, AskAnyNode(client_->impl(), &AdminStub::ListUsers,
                                                         v1::ListUsersRequest()));
  UsersInfo info{.in_use = response.in_use()};
  for (const auto& user : response.users()) {
    info.users.push_back({.name = user.name(),
                          .mechanisms = {user.mechanisms().begin(), user.mechanisms().end()},
                          .set_ms = user.set_ms()});
    for (const v1::PasswordRecord& one : user.salts()) {
      info.users.back().salts.push_back(
          {.mechanism = one.mechanism(), .iterations = one.iterations(), .salt = one.salt()});
    }
  }
  return info;
}

absl::Status Admin::DeleteUser(const std::string& name) {
  v1::DeleteUserRequest request;
  request.set_name(name);
  return AskAnyNode(client_->impl(), &AdminStub::DeleteUser, request).status();
}

absl::StatusOr<AclsInfo> Admin::ListAcls() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::ListAcls, v1::ListAclsRequest()));
  AclsInfo info{.in_use = response.in_use(),
                .super_users = {response.super_users().begin(), response.super_users().end()}};
  for (const v1::Acl& acl : response.acls()) {
    info.acls.push_back({.resource = acl.resource(),
                         .name = acl.name(),
                         .prefixed = acl.prefixed(),
                         .principal = acl.principal(),
                         .host = acl.host(),
                         .operation = acl.operation(),
                         .deny = acl.deny()});
  }
  return info;
}

absl::StatusOr<bool> Admin::ChangeAcls(const std::vector<Acl>& add, const std::vector<Acl>& remove,
                                       Unenforced unenforced) {
  const auto write = [](const Acl& from, v1::Acl& to) {
    to.set_resource(from.resource);
    to.set_name(from.name);
    to.set_prefixed(from.prefixed);
    to.set_principal(from.principal);
    to.set_host(from.host);
    to.set_operation(from.operation);
    to.set_deny(from.deny);
  };
  v1::ChangeAclsRequest request;
  request.set_stage(unenforced == Unenforced::kStage);
  for (const Acl& acl : add) write(acl, *request.add_add());
  for (const Acl& acl : remove) write(acl, *request.add_remove());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::ChangeAcls, request));
  return response.in_use();
}

absl::StatusOr<std::vector<QuotaInfo>> Admin::ListQuotas() {
  CAIRN_ASSIGN_OR_RETURN(const auto response, AskAnyNode(client_->impl(), &AdminStub::ListQuotas,
                                                         v1::ListQuotasRequest()));
  std::vector<QuotaInfo> quotas;
  for (const auto& quota : response.quotas()) {
    quotas.push_back({.entity = api::ReadQuotaEntity<QuotaEntity>(quota.entity()),
                      .key = quota.key(),
                      .limit = quota.limit(),
                      .used = quota.has_used() ? std::optional(quota.used()) : std::nullopt});
  }
  return quotas;
}

absl::Status Admin::SetQuota(const QuotaEntity& entity,
                             const std::map<std::string, std::optional<double>>& limits) {
  v1::SetQuotaRequest request;
  api::WriteQuotaEntity(entity, *request.mutable_entity());
  for (const auto& [key, limit] : limits) {
    if (limit) {
      (*request.mutable_limits())[key] = *limit;
    } else {
      request.add_remove(key);
    }
  }
  return AskAnyNode(client_->impl(), &AdminStub::SetQuota, request).status();
}

}  // namespace cairn
