// DescribeAcls, CreateAcls and DeleteAcls (KIP-140, KIP-290).
//
// A node without --acl-rules rejects all three: a Casbin policy can say more than a list of rules,
// and a list that shows a part of it would mislead.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using kafka::Refusal;
using security::AclRule;

// Kafka's codes of pattern types and permissions. kAclAny is the same in all enumerations.
constexpr int8_t kAclAny = 1;
constexpr int8_t kAclMatch = 2;
constexpr int8_t kAclLiteral = 3;
constexpr int8_t kAclPrefixed = 4;
constexpr int8_t kAclDeny = 2;
constexpr int8_t kAclAllow = 3;
// Filters times the rules that each must look at. More would stall the connection's loop.
constexpr size_t kMaxAclComparisons = 20'000'000;

// Borrows from `rule`.
kafka::AclRule ToWire(const AclRule& rule) {
  return {.kind = static_cast<int8_t>(rule.resource),
          .resource = rule.name,
          .pattern = rule.prefixed ? kAclPrefixed : kAclLiteral,
          .principal = rule.principal,
          .host = rule.host,
          .operation = static_cast<int8_t>(rule.operation),
          .permission = rule.deny ? kAclDeny : kAclAllow};
}

absl::StatusOr<AclRule> FromWire(const kafka::AclRule& wire, const security::UserTable& users) {
  if ((wire.pattern != kAclLiteral && wire.pattern != kAclPrefixed) ||
      (wire.permission != kAclDeny && wire.permission != kAclAllow)) {
    return absl::InvalidArgumentError("an ACL is LITERAL or PREFIXED, and ALLOW or DENY");
  }
  AclRule rule{.resource = security::AclResource{wire.kind},
               .name = std::string(wire.resource),
               .prefixed = wire.pattern == kAclPrefixed,
               .principal = std::string(wire.principal),
               .host = std::string(wire.host),
               .operation = security::AclOperation{wire.operation},
               .deny = wire.permission == kAclDeny};
  CAIRN_RETURN_IF_ERROR(CheckNewRule(rule, users));
  return rule;
}

bool MatchesAclFilter(const kafka::AclFilter& filter, const AclRule& rule) {
  const kafka::AclRule wire = ToWire(rule);
  const auto fits = [](int8_t wanted, int8_t value) {
    return wanted == kAclAny || wanted == value;
  };
  const bool by_name = filter.pattern == kAclMatch
                           ? !filter.resource || rule.Covers(*filter.resource)
                           : fits(filter.pattern, wire.pattern) &&
                                 filter.resource.value_or(wire.resource) == wire.resource;
  return by_name && fits(filter.kind, wire.kind) && fits(filter.operation, wire.operation) &&
         fits(filter.permission, wire.permission) && filter.host.value_or(wire.host) == wire.host;
}

// The rules stay in `table`. Adds the number of rules that were compared to `comparisons`.
absl::StatusOr<std::vector<const AclRule*>> FindAcls(const security::AclTable& table,
                                                     const kafka::AclFilter& filter,
                                                     size_t& comparisons) {
  if (std::min({filter.kind, filter.pattern, filter.operation, filter.permission}) < kAclAny) {
    return absl::InvalidArgumentError("the filter has an UNKNOWN value");
  }
  if (comparisons > kMaxAclComparisons) {
    return absl::InvalidArgumentError("too many filters in one request");
  }
  std::vector<const AclRule*> found;
  const auto search = [&](const std::set<AclRule>& rules) {
    comparisons += rules.size();
    for (const AclRule& rule : rules) {
      if (MatchesAclFilter(filter, rule)) found.push_back(&rule);
    }
  };
  if (!filter.principal) {
    for (const auto& [principal, rules] : table.by_principal) search(rules);
  } else if (table.by_principal.contains(*filter.principal)) {
    search(table.by_principal.at(*filter.principal));
  }
  return found;
}

// `user`: the principal whose rules change, for the audit log.
std::optional<Refusal> RefuseAclCall(const Services& services, const Call& call,
                                     std::string_view operation, std::string_view user = {}) {
  const security::Access* const access = services.guards.access;
  if (access == nullptr || access->acl_options() == nullptr) {
    return Refusal{ErrorCode::kSecurityDisabled,
                   "this node does not use Kafka ACLs: start it with --acl-rules, or see `cairn "
                   "acl --help` for Casbin policies"};
  }
  if (call.client().CheckCluster(operation, user)) return std::nullopt;
  return Refusal{ErrorCode::kClusterNotPermitted, "not permitted to manage ACLs"};
}

// Runs the change, and gives its error to the rows that have none.
template <typename Response>
void RunAclChange(const Services& services, const Reply<Response>& reply,
                  cluster::ChangeAcls change) {
  if (change.add.empty() && change.remove.empty()) return;
  services.node.tenants().ChangeAcls(std::move(change),
                                     reply.Part([](auto& draft, const absl::Status& changed) {
                                       if (changed.ok()) return;
                                       for (auto& row : draft.response.results) {
                                         if (row.error == 0)
                                           draft.Refuse(row, "an ACL", RefusalOfChange(changed));
                                       }
                                     }));
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeAclsRequest& request) {
  const Reply<kafka::DescribeAclsResponse> reply(call);
  kafka::DescribeAclsResponse& response = reply->response;
  if (auto refusal = RefuseAclCall(services, *call, "ListAcls")) {
    return reply->Refuse(response, "*", *std::move(refusal));
  }
  const auto& view = reply->Keep(services.node.metadata());
  size_t comparisons = 0;
  const auto rules = FindAcls(view->metadata.acls, request.filter, comparisons);
  if (!rules.ok()) return reply->Refuse(response, "*", RefusalOfChange(rules.status()));
  std::map<std::tuple<int8_t, std::string_view, int8_t>, size_t> places;
  for (const AclRule* rule : *rules) {
    const kafka::AclRule wire = ToWire(*rule);
    const auto [place, is_new] =
        places.try_emplace({wire.kind, wire.resource, wire.pattern}, response.resources.size());
    if (is_new) response.resources.push_back({wire.kind, wire.resource, wire.pattern, {}});
    response.resources[place->second].acls.push_back(
        {wire.principal, wire.host, wire.operation, wire.permission});
  }
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::CreateAclsRequest& request) {
  const Reply<kafka::CreateAclsResponse> reply(call);
  reply->response.results.resize(request.creations.size());
  cluster::ChangeAcls change;
  for (size_t i = 0; i < request.creations.size(); ++i) {
    auto rule = FromWire(request.creations[i], services.node.metadata()->metadata.users);
    auto refusal = RefuseAclCall(services, *call, "CreateAcls", rule.ok() ? Describe(*rule) : "");
    if (!refusal && !rule.ok()) refusal = RefusalOfChange(rule.status());
    if (refusal) {
      reply->Refuse(reply->response.results[i], "*", *std::move(refusal));
    } else {
      change.add.push_back(*std::move(rule));
    }
  }
  RunAclChange(services, reply, std::move(change));
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteAclsRequest& request) {
  const Reply<kafka::DeleteAclsResponse> reply(call);
  reply->response.results.resize(request.filters.size());
  const auto& view = reply->Keep(services.node.metadata());
  std::set<const AclRule*> removed;
  cluster::ChangeAcls change;
  size_t comparisons = 0;
  for (size_t i = 0; i < request.filters.size(); ++i) {
    const kafka::AclFilter& filter = request.filters[i];
    kafka::DeleteAclsResponse::Result& row = reply->response.results[i];
    if (auto refusal =
            RefuseAclCall(services, *call, "DeleteAcls", filter.principal.value_or(""))) {
      reply->Refuse(row, "*", *std::move(refusal));
      continue;
    }
    const auto rules = FindAcls(view->metadata.acls, filter, comparisons);
    if (!rules.ok()) {
      reply->Refuse(row, "*", RefusalOfChange(rules.status()));
      continue;
    }
    for (const AclRule* rule : *rules) {
      if (!removed.insert(rule).second) continue;  // an earlier filter has it
      row.matches.push_back({.error = 0, .error_text = std::nullopt, .rule = ToWire(*rule)});
      change.remove.push_back(*rule);
    }
  }
  RunAclChange(services, reply, std::move(change));
}

}  // namespace cairn::kafka_rpc
