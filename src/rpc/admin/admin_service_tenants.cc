// The part of AdminService for ACL rules and quotas.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/tenant_codec.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "operations/tenant_changes.h"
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

// A rule that the request adds and removes is added.
absl::Status CollectAcls(const v1::ChangeAclsRequest& request, operations::AclChange& change) {
  std::set<security::AclRule> added;
  for (const v1::Acl& acl : request.add()) {
    const auto rule = ReadAcl(acl);
    CAIRN_RETURN_IF_ERROR(change.Add(rule));
    added.insert(*rule);
  }
  for (const v1::Acl& acl : request.remove()) {
    const auto rule = ReadAcl(acl);
    if (!rule.ok() || !added.contains(*rule)) CAIRN_RETURN_IF_ERROR(change.Remove(rule));
  }
  return absl::OkStatus();
}

// An operator who adds a rule that denies relies on its effect.
absl::Status CheckDenialsAreEnforced(const ServiceContext& context,
                                     const v1::ChangeAclsRequest& request) {
  if (request.stage() || std::ranges::none_of(request.add(), &v1::Acl::deny)) {
    return absl::OkStatus();
  }

  const auto view = context.node.metadata();
  const NodeId self = context.node.id();
  const NodeId open = context.security.uses_acls()
                          ? FindNodeLacking(view->metadata, cluster::protection::kAclRules, self)
                          : self;
  if (open == NodeId()) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      view->metadata.NodeText(open),
      " does not use ACL rules, so a rule that denies would have no effect there; start all nodes "
      "with acl_rules, or store the rules in advance with --stage of `cairn acl` or `cairn "
      "apply`"));
}

absl::StatusOr<cluster::SetQuota> ReadQuotaChange(const v1::SetQuotaRequest& request) {
  cluster::SetQuota command{.entity = api::ReadQuotaEntity<cluster::QuotaEntity>(request.entity())};
  for (const std::string& name : request.remove()) {
    CAIRN_ASSIGN_OR_RETURN(const cluster::QuotaKey key, cluster::ParseQuotaKey(name));
    command.limits[key] = std::nullopt;
  }
  for (const auto& limit : request.limits()) {
    CAIRN_ASSIGN_OR_RETURN(const cluster::QuotaKey key, cluster::ParseQuotaKey(limit.first));
    command.limits[key] = limit.second;
  }
  return command;
}

}  // namespace

void AdminService::ListAcls(UnaryCall* call, const v1::ListAclsRequest* /*request*/,
                            v1::ListAclsResponse* response) {
  if (!call->HasCaughtUp(context_.node)) return;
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
  const operations::Context context = call->report().ForChange();
  operations::AclChange change(context);
  if (absl::Status collected = CollectAcls(*request, change); !collected.ok()) {
    return call->End(std::move(collected));
  }
  if (absl::Status enforced = CheckDenialsAreEnforced(context_, *request); !enforced.ok()) {
    return call->End(std::move(enforced));
  }
  response->set_in_use(context_.security.uses_acls());
  std::move(change).Commit(EndWithStatus(call));
}

void AdminService::ListQuotas(UnaryCall* call, const v1::ListQuotasRequest* /*request*/,
                              v1::ListQuotasResponse* response) {
  if (!call->HasCaughtUp(context_.node)) return;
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
  operations::SetQuota(call->report().ForChange(), ReadQuotaChange(*request), EndWithStatus(call));
}

}  // namespace cairn::rpc
