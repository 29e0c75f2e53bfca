// The part of AdminService for ACL rules and quotas.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/tenant_codec.h"
#include "base/status_macros.h"
#include "rpc/admin_service.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

absl::StatusOr<security::AclRule> ReadAcl(const v1::Acl& acl) {
  return security::ReadAclRule({.resource = acl.resource(),
                                .name = acl.name(),
                                .prefixed = acl.prefixed(),
                                .principal = acl.principal(),
                                .host = acl.host(),
                                .operation = acl.operation(),
                                .deny = acl.deny()});
}

void WriteAcl(const security::AclRule& rule, v1::Acl& acl) {
  acl.set_resource(std::string(ToString(rule.resource)));
  acl.set_name(rule.name);
  acl.set_prefixed(rule.prefixed);
  acl.set_principal(rule.principal);
  acl.set_host(rule.host);
  acl.set_operation(std::string(ToString(rule.operation)));
  acl.set_deny(rule.deny);
}

absl::StatusOr<cluster::ChangeAcls> ReadAclChange(const v1::ChangeAclsRequest& request) {
  cluster::ChangeAcls change;
  for (const v1::Acl& acl : request.add()) {
    CAIRN_ASSIGN_OR_RETURN(change.add.emplace_back(), ReadAcl(acl));
  }
  const std::set<security::AclRule> added(change.add.begin(), change.add.end());
  for (const v1::Acl& acl : request.remove()) {
    CAIRN_ASSIGN_OR_RETURN(security::AclRule rule, ReadAcl(acl));
    if (!added.contains(rule)) change.remove.push_back(std::move(rule));
  }
  return change;
}

absl::StatusOr<cluster::SetQuota> ReadQuotaChange(const v1::SetQuotaRequest& request,
                                                  const security::UserTable& users) {
  cluster::SetQuota command{.entity = api::ReadQuotaEntity<cluster::QuotaEntity>(request.entity())};
  for (const std::string& name : request.remove()) {
    CAIRN_ASSIGN_OR_RETURN(const cluster::QuotaKey key, cluster::ParseQuotaKey(name));
    command.limits[key] = std::nullopt;
  }
  for (const auto& limit : request.limits()) {
    CAIRN_ASSIGN_OR_RETURN(const cluster::QuotaKey key, cluster::ParseQuotaKey(limit.first));
    command.limits[key] = limit.second;
  }
  CAIRN_RETURN_IF_ERROR(Validate(command));
  if (!request.limits().empty()) CAIRN_RETURN_IF_ERROR(CheckNewQuota(command.entity, users));
  return command;
}

// A node that has just started would list what its last snapshot has.
bool KnowsMetadata(const ServiceContext& context, UnaryCall& call) {
  if (context.node.informed()) return true;
  call.End(absl::UnavailableError("the node has not loaded the cluster's metadata yet"));
  return false;
}

}  // namespace

void AdminService::ListAcls(UnaryCall* call, const v1::ListAclsRequest* /*request*/,
                            v1::ListAclsResponse* response) {
  if (!call->May(security::Action::kCluster) || !KnowsMetadata(context_, *call)) return;
  const auto view = context_.node.metadata();
  for (const auto& [principal, rules] : view->metadata.acls.by_principal) {
    for (const security::AclRule& rule : rules) WriteAcl(rule, *response->add_acls());
  }
  response->set_in_use(context_.security.uses_acls());
  if (response->in_use()) {
    for (const std::string& user :
         context_.security.access->acl_options()->super_users.principals()) {
      response->add_super_users(user);
    }
  }
  call->End(absl::OkStatus());
}

void AdminService::ChangeAcls(UnaryCall* call, const v1::ChangeAclsRequest* request,
                              v1::ChangeAclsResponse* response) {
  auto change = ReadAclChange(*request);
  const bool empty = !change.ok() || (change->add.empty() && change->remove.empty());
  if (empty && !call->May(security::Action::kCluster)) return;
  if (!change.ok()) return call->End(change.status());
  // Each rule gets a line in the audit log.
  for (const security::AclRule& rule : change->add) {
    if (!call->May(security::Action::kCluster, Describe(rule))) return;
  }
  for (const security::AclRule& rule : change->remove) {
    if (!call->May(security::Action::kCluster, "remove: " + Describe(rule))) return;
  }
  response->set_in_use(context_.security.uses_acls());
  if (empty) return call->End(absl::OkStatus());
  context_.node.tenants().ChangeAcls(*std::move(change),
                                     [call](absl::Status status) { call->End(std::move(status)); });
}

void AdminService::ListQuotas(UnaryCall* call, const v1::ListQuotasRequest* /*request*/,
                              v1::ListQuotasResponse* response) {
  if (!call->May(security::Action::kDescribe) || !KnowsMetadata(context_, *call)) return;
  cluster::Tenants& tenants = context_.node.tenants();
  std::map<std::pair<cluster::QuotaEntity, cluster::QuotaKey>, uint64_t> used;
  for (const auto& usage : tenants.Usage()) used[{usage.entity, usage.key}] = usage.used;
  const auto view = context_.node.metadata();
  for (const auto& [entity, limits] : view->metadata.quotas) {
    for (const auto& [key, limit] : limits) {
      v1::ListQuotasResponse::Quota& row = *response->add_quotas();
      api::WriteQuotaEntity(entity, *row.mutable_entity());
      row.set_key(std::string(ToString(key)));
      row.set_limit(limit);
      if (const auto known = used.find({entity, key}); known != used.end()) {
        row.set_used(known->second);
      } else if (key == cluster::QuotaKey::kConnections && !row.entity().user().empty()) {
        row.set_used(tenants.client_quotas().ConnectionsOf(row.entity().user()));
      }
    }
  }
  call->End(absl::OkStatus());
}

void AdminService::SetQuota(UnaryCall* call, const v1::SetQuotaRequest* request,
                            v1::SetQuotaResponse* /*response*/) {
  auto command = ReadQuotaChange(*request, context_.node.metadata()->metadata.users);
  if (!call->May(security::Action::kCluster, command.ok() ? Describe(command->entity) : "")) return;
  if (!command.ok()) return call->End(command.status());
  context_.node.commands().Run(
      *std::move(command),
      [call](const absl::StatusOr<cluster::CommandResult>& done) { call->End(done.status()); });
}

}  // namespace cairn::rpc
