// cairn quota: sets, removes and lists quotas.

#include "cluster/plan/settings/quota.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdint>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/strings/str_format.h"
#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/principal.h"

namespace cairn::apps {
namespace {

struct QuotaOption {
  const char* flag;
  const char* help;
};
// By cluster::QuotaKey.
constexpr std::array<QuotaOption, cluster::kQuotaKeyNames.size()> kQuotaOptions = {
    {{"--produce-rate", "Bytes per second that a client may write to one node"},
     {"--consume-rate", "Bytes per second that a client may read from one node"},
     {"--request-percentage", "Requests of a client to one node; 1 is 100 requests per second"},
     {"--mutation-rate", "Partitions that a client may create or delete per second"},
     {"--connections", "Connections of a user to one node"},
     {"--stored-bytes", "Bytes of the topics on disk, counting one replica"},
     {"--partitions", "Partitions of the topics"},
     {"--group-bytes", "Bytes of the groups' offsets and members"},
     {"--schema-bytes", "Bytes of the schemas whose subjects have the prefix of the topics"}}};

struct QuotaFlags {
  QuotaEntity entity;  // as typed, with *
  std::array<std::optional<double>, kQuotaOptions.size()> limits;
  std::array<bool, kQuotaOptions.size()> removed{};
  bool literal = false;
  ClientFlags client;
};

enum class UserName : uint8_t { kParsed, kLiteral };

bool CountsBytes(std::string_view key) { return key.contains("byte"); }

absl::StatusOr<QuotaEntity> EntityOf(QuotaEntity typed, UserName user = UserName::kParsed) {
  if (!typed.user && !typed.client_id && !typed.topics && !typed.groups) {
    return absl::InvalidArgumentError("specify --user, --client-id, --topics or --groups");
  }
  if (typed.user && user == UserName::kParsed) {
    const auto principal = security::Principal::Parse(*typed.user);
    if (principal.type() != security::Principal::Type::kUser) {
      return absl::InvalidArgumentError("quotas apply to users, not to the groups of tokens");
    }
    typed.user = principal.name();
  }
  for (std::optional<std::string>* const name : {&typed.user, &typed.client_id}) {
    if (*name == "") return absl::InvalidArgumentError("the name is empty; '*' sets the default");
    if (*name == "*") (*name)->clear();
  }
  for (std::optional<std::string>* const prefix : {&typed.topics, &typed.groups}) {
    if (!*prefix) continue;
    if ((*prefix)->empty() || (*prefix)->find('*') != (*prefix)->size() - 1) {
      return absl::InvalidArgumentError(
          "a quota applies to a prefix with one * at its end, such as 'orders*'");
    }
    (*prefix)->pop_back();
  }
  return typed;
}

absl::Status SetQuotas(Admin& admin, const QuotaFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const QuotaEntity entity, EntityOf(flags.entity));
  std::map<std::string, std::optional<double>> limits;
  for (size_t i = 0; i < kQuotaOptions.size(); ++i) {
    if (flags.limits[i]) limits.emplace(cluster::kQuotaKeyNames[i], flags.limits[i]);
  }
  if (limits.empty()) return absl::InvalidArgumentError("specify a limit, such as --produce-rate");
  return admin.SetQuota(entity, limits);
}

std::string TextOf(const QuotaEntity& entity) {
  return cluster::Describe({entity.user, entity.client_id, entity.topics, entity.groups});
}

absl::Status RemoveQuotas(Admin& admin, const QuotaFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<QuotaInfo> quotas, admin.ListQuotas());
  // Earlier releases stored the user as it was typed.
  const bool literal =
      flags.entity.user && std::ranges::any_of(quotas, [&](const QuotaInfo& quota) {
        return quota.entity.user == flags.entity.user;
      });
  QuotaEntity entity = flags.entity;
  if (!flags.literal) {
    CAIRN_ASSIGN_OR_RETURN(entity,
                           EntityOf(entity, literal ? UserName::kLiteral : UserName::kParsed));
  }
  const bool all = flags.removed == decltype(flags.removed){};
  std::map<std::string, std::optional<double>> limits;
  for (const QuotaInfo& quota : quotas) {
    const auto key = cluster::ParseQuotaKey(quota.key);
    if (TextOf(quota.entity) == TextOf(entity) &&
        (all || (key.ok() && flags.removed[static_cast<size_t>(*key)]))) {
      limits[quota.key] = std::nullopt;
    }
  }
  if (!limits.empty()) return admin.SetQuota(entity, limits);
  return absl::NotFoundError(
      base::StrCat("there is no such quota for ", TextOf(entity), "; see `cairn quota list`"));
}

std::string AmountOf(const std::string& key, double amount) {
  if (!CountsBytes(key)) return absl::StrFormat("%.15g", amount);
  return HumanBytes(amount) + (key.ends_with("_rate") ? "/s" : "");
}

nlohmann::ordered_json JsonOf(const QuotaInfo& quota) {
  nlohmann::ordered_json json;
  if (quota.entity.user) json["user"] = *quota.entity.user;
  if (quota.entity.client_id) json["client_id"] = *quota.entity.client_id;
  if (quota.entity.topics) json["topics"] = *quota.entity.topics;
  if (quota.entity.groups) json["groups"] = *quota.entity.groups;
  json["quota"] = quota.key;
  json["limit"] = quota.limit;
  if (quota.used) json["used"] = *quota.used;
  return json;
}

absl::Status ListQuotas(Admin& admin, const QuotaFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<QuotaInfo> quotas, admin.ListQuotas());
  auto list = nlohmann::ordered_json::array();
  TextRows rows = {{"APPLIES TO", "QUOTA", "LIMIT", "USED"}};
  for (const QuotaInfo& quota : quotas) {
    list.push_back(JsonOf(quota));
    rows.push_back({OneLine(TextOf(quota.entity)), quota.key, AmountOf(quota.key, quota.limit),
                    quota.used ? AmountOf(quota.key, static_cast<double>(*quota.used)) : "-"});
  }
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(nlohmann::ordered_json{{"quotas", list}}) << '\n';
  } else if (quotas.empty()) {
    std::cerr << "the cluster has no quotas\n";
  } else {
    std::cout << AlignedTable(rows);
  }
  return absl::OkStatus();
}

void AddEntityFlags(CLI::App& command, QuotaEntity& entity) {
  command
      .add_option("--user", entity.user,
                  "The user, or a certificate's full name; * sets the default for each user")
      ->type_name("NAME");
  command
      .add_option("--client-id", entity.client_id,
                  "The Kafka client id; * sets the default for each")
      ->type_name("NAME");
  command.add_option("--topics", entity.topics, "All topics with this prefix together")
      ->type_name("PREFIX*");
  command.add_option("--groups", entity.groups, "All consumer groups with this prefix together")
      ->type_name("PREFIX*");
}

}  // namespace

void AddQuotaCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* quota = app.add_subcommand("quota", "Limit the rates and the storage of clients");
  quota->require_subcommand(1);
  const auto set = AddAdminSubcommand<QuotaFlags>(
      *quota, chosen, "set", "Set quotas for a user, a client id, topics or groups", SetQuotas,
      "--login-user");
  const auto remove = AddAdminSubcommand<QuotaFlags>(
      *quota, chosen, "remove",
      "Remove the named quotas, or all, of a user, a client id, topics or groups", RemoveQuotas,
      "--login-user");
  AddEntityFlags(*set.first, set.second->entity);
  AddEntityFlags(*remove.first, remove.second->entity);
  remove.first->add_flag("--literal", remove.second->literal,
                         "Every * is part of the stored name or prefix");
  for (size_t i = 0; i < kQuotaOptions.size(); ++i) {
    const QuotaOption& option = kQuotaOptions[i];
    const std::string_view key = cluster::kQuotaKeyNames[i];
    CLI::Option* const limit =
        set.first->add_option(option.flag, set.second->limits[i], option.help)->type_name("N");
    base::QuantityUnit unit = base::unit::kNumber;
    if (CountsBytes(key)) {
      limit->type_name("BYTES");
      unit = key.ends_with("_rate") ? base::unit::kBytesPerSecond : base::unit::kBytes;
    }
    AcceptUnits(limit, unit);
    remove.first->add_flag(option.flag, remove.second->removed[i], base::StrCat("Remove ", key));
  }
  AddAdminSubcommand<QuotaFlags>(*quota, chosen, "list", "List the quotas and their usage",
                                 ListQuotas);
}

}  // namespace cairn::apps
