// DescribeClientQuotas and AlterClientQuotas (KIP-546). They know only Kafka's four quotas.
#include <algorithm>
#include <bit>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/strings.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "operations/tenant_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::AlterClientQuotasRequest;
using kafka::AlterClientQuotasResponse;
using kafka::DescribeClientQuotasRequest;
using kafka::DescribeClientQuotasResponse;
using kafka::ErrorCode;

constexpr std::string_view kUserEntity = "user";
constexpr std::string_view kClientEntity = "client-id";
constexpr std::string_view kIpEntity = "ip";
enum class QuotaMatch : int8_t { kName, kDefault, kAny };

absl::Status ValidateQuotaFilter(const DescribeClientQuotasRequest& filter) {
  std::set<std::string_view> types;
  for (const auto& [type, match_type, match] : filter.components) {
    if (type != kUserEntity && type != kClientEntity && type != kIpEntity) {
      return StatusOf({type.empty() ? ErrorCode::kInvalidRequest : ErrorCode::kUnsupportedVersion,
                       "the entity types are user, client-id and ip"});
    }
    if (!types.insert(type).second || (types.size() > 1 && types.contains(kIpEntity))) {
      return absl::InvalidArgumentError("a filter names each type at most once, and ip alone");
    }
    if (match_type < 0 || QuotaMatch{match_type} > QuotaMatch::kAny ||
        (QuotaMatch{match_type} == QuotaMatch::kName && !match)) {
      return absl::InvalidArgumentError("the filter has an invalid match type");
    }
  }
  return absl::OkStatus();
}

bool MatchesQuotaFilter(const DescribeClientQuotasRequest& filter,
                        const cluster::QuotaEntity& entity) {
  for (const auto& [type, match_type, match] : filter.components) {
    const std::optional<std::string>& name = type == kUserEntity ? entity.user : entity.client_id;
    if (type == kIpEntity || !name) return false;
    if (QuotaMatch{match_type} == QuotaMatch::kName && (name->empty() || *name != match))
      return false;
    if (QuotaMatch{match_type} == QuotaMatch::kDefault && !name->empty()) return false;
  }
  const size_t parts = entity.user && entity.client_id ? 2 : 1;
  return !filter.strict || filter.components.size() == parts;
}

// Borrows from `entity`.
DescribeClientQuotasResponse::Entry QuotaEntryOf(const cluster::QuotaEntity& entity,
                                                 const cluster::QuotaLimits& limits) {
  DescribeClientQuotasResponse::Entry entry;
  const auto add = [&entry](std::string_view type, const std::optional<std::string>& name) {
    if (!name) return;
    entry.entity.push_back({.type = type, .name = std::nullopt});
    if (!name->empty()) entry.entity.back().name = *name;
  };
  add(kUserEntity, entity.user);
  add(kClientEntity, entity.client_id);
  for (const auto& [key, limit] : limits) {
    if (IsRate(key)) entry.values.push_back({ToString(key), std::bit_cast<int64_t>(limit)});
  }
  return entry;
}

absl::StatusOr<cluster::SetQuota> ReadQuotaChange(const AlterClientQuotasRequest::Entry& entry) {
  cluster::SetQuota command;
  for (const auto& [type, name] : entry.entity) {
    auto& part = type == kUserEntity ? command.entity.user : command.entity.client_id;
    if ((type != kUserEntity && type != kClientEntity) || part) {
      return absl::InvalidArgumentError("a quota applies to a user, a client-id, or one of each");
    }
    if (name && name->empty()) return absl::InvalidArgumentError("the entity's name is empty");
    part = name.value_or("");
  }
  for (const AlterClientQuotasRequest::Operation& operation : entry.ops) {
    const auto key = cluster::ParseQuotaKey(operation.key);
    if (!key.ok() || !IsRate(*key) || command.limits.contains(*key)) {
      return absl::InvalidArgumentError(
          "expected producer_byte_rate, consumer_byte_rate, request_percentage or "
          "controller_mutation_rate, each at most once; `cairn quota set` has further quotas");
    }
    std::optional<double>& limit = command.limits[*key];
    if (!operation.remove) limit = std::bit_cast<double>(operation.value);
  }

  return command;
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const DescribeClientQuotasRequest& request) {
  DescribeClientQuotasResponse response;
  if (!call->Permits()) {
    response.error = Code(ErrorCode::kClusterNotPermitted);
    return call->Answer(response);
  }
  if (const absl::Status valid = ValidateQuotaFilter(request); !valid.ok()) {
    response.error = Code(RefusalOfChange(valid).code);
    response.error_text = base::StdView(valid.message());
    return call->Answer(response);
  }
  const auto view = services.node.metadata();
  auto& entries = response.entries.emplace();
  for (const auto& [entity, limits] : view->metadata.quotas) {
    if (IsRate(limits.begin()->first) && MatchesQuotaFilter(request, entity)) {
      entries.push_back(QuotaEntryOf(entity, limits));
    }
  }
  call->Answer(response);
}

void Handle(const Services& services, const CallPtr& call,
            const AlterClientQuotasRequest& request) {
  const Reply<AlterClientQuotasResponse> reply(call);
  reply->response.entries.resize(request.entries.size());
  const operations::Context context =
      ContextOf(services, *call, {.validate_only = request.validate_only});
  for (size_t i = 0; i < request.entries.size(); ++i) {
    AlterClientQuotasResponse::Entry& row = reply->response.entries[i];
    row.entity = request.entries[i].entity;
    operations::SetQuota(context,
                         i < cluster::kMaxQuotas
                             ? ReadQuotaChange(request.entries[i])
                             : absl::InvalidArgumentError("too many quotas in one request"),
                         reply.Part([&row](auto& draft, const absl::Status& set) {
                           if (!set.ok()) draft.Refuse(row, "a quota", RefusalOfChange(set));
                         }));
  }
}

}  // namespace cairn::kafka_rpc
