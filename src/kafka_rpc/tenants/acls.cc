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
#include <type_traits>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "operations/tenant_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;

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

absl::StatusOr<AclRule> FromWire(const kafka::AclRule& wire) {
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
  CAIRN_RETURN_IF_ERROR(Validate(rule));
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

absl::Status CheckUsesAcls(const Call& call) {
  if (call.client().uses_acls()) return absl::OkStatus();
  return StatusOf({ErrorCode::kSecurityDisabled,
                   "this node does not use Kafka ACLs: start it with --acl-rules, or see `cairn "
                   "acl --help` for Casbin policies"});
}

// Commits the change, and gives its error to the rows that have none.
template <typename Response>
void CommitAclChange(const Reply<Response>& reply, operations::AclChange change) {
  if (!reply->call->client().uses_acls()) return;
  std::move(change).Commit(reply.Part([](auto& draft, const absl::Status& changed) {
    if (changed.ok()) return;
    for (auto& row : draft.response.results) {
      if (row.error != 0) continue;
      draft.Refuse(row, "an ACL", RefusalOfChange(changed));
      if constexpr (std::is_same_v<Response, kafka::DeleteAclsResponse>) row.matches.clear();
    }
  }));
}

// The rules that DeleteAcls removes, filter by filter.
class AclRemoval {
 public:
  AclRemoval(const Call& call, const security::AclTable& table, operations::AclChange& change)
      : call_(call), table_(table), change_(change) {}

  absl::Status Add(const kafka::AclFilter& filter, kafka::DeleteAclsResponse::Result& row) {
    CAIRN_RETURN_IF_ERROR(CheckUsesAcls(call_));
    CAIRN_RETURN_IF_ERROR(
        call_.client().Require(call_.operation(), {.item = filter.principal.value_or("")}));
    CAIRN_ASSIGN_OR_RETURN(const auto rules, FindAcls(table_, filter, comparisons_));
    for (const AclRule* rule : rules) {
      if (!removed_.insert(rule).second) continue;  // an earlier filter has it
      CAIRN_RETURN_IF_ERROR(change_.Remove(*rule));
      row.matches.push_back({.error = 0, .error_text = std::nullopt, .rule = ToWire(*rule)});
    }
    return absl::OkStatus();
  }

 private:
  const Call& call_;
  const security::AclTable& table_;
  operations::AclChange& change_;
  std::set<const AclRule*> removed_;
  size_t comparisons_ = 0;
};

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeAclsRequest& request) {
  const Reply<kafka::DescribeAclsResponse> reply(call);
  kafka::DescribeAclsResponse& response = reply->response;
  absl::Status permitted = CheckUsesAcls(*call);
  if (permitted.ok()) permitted = call->client().Check(call->operation(), {});
  if (!permitted.ok()) return reply->Refuse(response, "*", RefusalOfChange(permitted));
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
  const operations::Context context = ContextOf(services, *call, {});
  operations::AclChange change(context);
  for (size_t i = 0; i < request.creations.size(); ++i) {
    absl::Status added = CheckUsesAcls(*call);
    if (added.ok()) added = change.Add(FromWire(request.creations[i]));
    if (!added.ok()) reply->Refuse(reply->response.results[i], "*", RefusalOfChange(added));
  }
  CommitAclChange(reply, std::move(change));
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteAclsRequest& request) {
  const Reply<kafka::DeleteAclsResponse> reply(call);
  reply->response.results.resize(request.filters.size());
  const auto& view = reply->Keep(services.node.metadata());
  const operations::Context context = ContextOf(services, *call, {});
  operations::AclChange change(context);
  AclRemoval removal(*call, view->metadata.acls, change);
  bool has_filter = false;
  for (size_t i = 0; i < request.filters.size(); ++i) {
    kafka::DeleteAclsResponse::Result& row = reply->response.results[i];
    const absl::Status found = removal.Add(request.filters[i], row);
    has_filter = has_filter || found.ok();
    if (!found.ok()) reply->Refuse(row, "*", RefusalOfChange(found));
  }
  if (has_filter) CommitAclChange(reply, std::move(change));
}

}  // namespace cairn::kafka_rpc
