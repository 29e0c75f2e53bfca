#include "apps/state/kafka_state.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "cluster/plan/commands/tenant_commands.h"
#include "cluster/plan/settings/cluster_settings.h"
#include "kafka/error_code.h"
#include "mirror/errors.h"
#include "mirror/group_store.h"
#include "mirror/mirrored_configs.h"
#include "mirror/topic_selection.h"
#include "security/users/user.h"

namespace cairn::apps {
namespace {

// A cairn node has its own defaults for these, so a topic's values are always exported.
constexpr std::array<std::string_view, 2> kRetentionLimits = {"retention.ms", "retention.bytes"};
// These also decide which records are deleted. A broker's value is exported if cairn's differs.
constexpr std::array<std::string_view, 7> kCleanupConfigs = {
    "cleanup.policy",        "delete.retention.ms",       "min.compaction.lag.ms", "segment.ms",
    "max.compaction.lag.ms", "min.cleanable.dirty.ratio", "message.timestamp.type"};

// Whether a topic would keep other records in cairn without this default of its brokers.
bool DecidesAboutDeletion(std::string_view name, std::string_view value) {
  if (std::ranges::contains(kRetentionLimits, name)) return true;
  return std::ranges::contains(kCleanupConfigs, name) &&
         !mirror::MissingConfigs({{std::string(name), std::string(value)}}, {}).empty();
}

class KafkaStateReader {
 public:
  explicit KafkaStateReader(mirror::KafkaClient& kafka) : kafka_(kafka) {}

  absl::StatusOr<state::StateReading> Read(const state::StateRequest& request) && {
    using state::Section;
    const auto wants = [&](Section section) { return request.sections.contains(section); };
    const auto fill = [&](Section section, std::string_view what, auto read) {
      if (!wants(section)) return absl::OkStatus();
      return read_.Fill(section, what, [&] { return (this->*read)(); });
    };
    const bool needs_topics = wants(Section::kTopics) || wants(Section::kOffsets);
    if (needs_topics) {
      CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.CallAny<kafka::MetadataResponse>(
                                                   kafka::MetadataRequest{.auto_create = false}));
      for (const auto& topic : reply.body.topics) {
        if (!topic.name || topic.topic_id.is_nil()) continue;
        read_.topic_ids[std::string(*topic.name)] = topic.topic_id.ToString();
      }
      if (wants(Section::kTopics)) CAIRN_RETURN_IF_ERROR(Topics(reply.body));
      if (!read_.warnings.empty()) read_.MarkPartial({Section::kTopics});
    }

    CAIRN_RETURN_IF_ERROR(fill(Section::kUsers, "the users", &KafkaStateReader::Users));
    CAIRN_RETURN_IF_ERROR(fill(Section::kAcls, "the ACLs", &KafkaStateReader::Acls));
    CAIRN_RETURN_IF_ERROR(fill(Section::kQuotas, "the quotas", &KafkaStateReader::Quotas));
    CAIRN_RETURN_IF_ERROR(fill(Section::kGroups, "the group settings", &KafkaStateReader::Groups));
    CAIRN_RETURN_IF_ERROR(fill(Section::kOffsets, "the group offsets", &KafkaStateReader::Offsets));
    if (needs_topics && request.detects_hidden_topics) CAIRN_RETURN_IF_ERROR(DetectHiddenTopics());
    return std::move(read_);
  }

 private:
  // The protocol's codes in ACLs.
  static constexpr int8_t kAny = 1;
  static constexpr int8_t kPrefixed = 4;
  static constexpr int8_t kAllow = 3;
  static constexpr int16_t kSecurityDisabled = 54;
  // Keeps a response well below kafka::kMaxElements.
  static constexpr size_t kResourcesPerRequest = 500;

  static absl::Status Result(int16_t error, std::string_view action) {
    return error == 0 ? absl::OkStatus() : mirror::KafkaError(error, action);
  }

  bool Keeps(std::string_view what, const absl::Status& valid) {
    if (!valid.ok()) read_.LeaveOut(what, base::StdView(valid.message()));
    return valid.ok();
  }

  // The configs that were set for each resource itself, and the defaults that decide about
  // deletion.
  absl::StatusOr<std::map<std::string, state::Configs>> ReadConfigs(
      kafka::ResourceKind kind, kafka::ConfigSource own,
      const std::vector<std::string_view>& names) {
    std::map<std::string, state::Configs> configs;
    for (size_t first = 0; first < names.size(); first += kResourcesPerRequest) {
      kafka::DescribeConfigsRequest request;
      for (size_t i = first; i < std::min(names.size(), first + kResourcesPerRequest); ++i) {
        request.resources.push_back({.kind = static_cast<int8_t>(kind), .name = names[i]});
      }
      CAIRN_ASSIGN_OR_RETURN(const auto reply,
                             kafka_.CallAny<kafka::DescribeConfigsResponse>(request));
      for (const auto& result : reply.body.results) {
        CAIRN_RETURN_IF_ERROR(read_.Tolerate(base::StrCat("the configs of ", result.name),
                                             Result(result.error, "describe configs")));
        for (const auto& config : result.configs) {
          if (!config.value) continue;
          const bool is_own = config.source == static_cast<int8_t>(own);
          if (!is_own && !DecidesAboutDeletion(config.name, *config.value)) continue;
          configs[std::string(result.name)][std::string(config.name)] = *config.value;
        }
      }
    }
    return configs;
  }

  // Kafka does not say what its authorizer hides.
  absl::Status DetectHiddenTopics() {
    const kafka::DescribeAclsRequest all{
        .filter = {.kind = kAny, .pattern = kAny, .operation = kAny, .permission = kAny}};
    CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.CallAny<kafka::DescribeAclsResponse>(all));
    if (reply.body.error == kSecurityDisabled) return absl::OkStatus();

    read_.doubt = "the source has an authorizer, and does not say what it hides";
    read_.MarkPartial({state::Section::kTopics, state::Section::kOffsets});
    return absl::OkStatus();
  }

  absl::Status Topics(const kafka::MetadataResponse& metadata) {
    auto& topics = read_.state.topics.emplace();
    std::vector<std::string_view> names;
    for (const auto& topic : metadata.topics) {
      if (!topic.name || !mirror::TopicSelection({}).Matches(*topic.name)) continue;
      CAIRN_RETURN_IF_ERROR(Result(topic.error, base::StrCat("describe topic ", *topic.name)));
      // A partition has more replicas while it is reassigned.
      size_t replicas = SIZE_MAX;
      for (const auto& one : topic.partitions) replicas = std::min(replicas, one.replicas.size());
      if (replicas > cluster::kMaxReplicationFactor) {
        read_.LeaveOut(base::StrCat("the replication factor of topic ", *topic.name),
                       base::StrCat("the maximum is ", cluster::kMaxReplicationFactor));
        replicas = 0;
      }
      topics[std::string(*topic.name)] = {static_cast<int32_t>(topic.partitions.size()),
                                          static_cast<int32_t>(replicas)};
      names.push_back(*topic.name);
    }
    CAIRN_ASSIGN_OR_RETURN(const auto configs, ReadConfigs(kafka::ResourceKind::kTopic,
                                                           kafka::ConfigSource::kTopic, names));
    for (const auto& [name, of_topic] : configs) {
      for (const auto& config : of_topic) {
        state::TopicState with_it = topics[name];
        with_it.configs.insert(config);
        if (Keeps(base::StrCat(config.first, " of topic ", name), state::CheckTopic(with_it))) {
          topics[name] = std::move(with_it);
        }
      }
    }
    return absl::OkStatus();
  }

  absl::Status Users() {
    // Null also means all users, but Kafka never answers it if the caller lacks the permission.
    kafka::DescribeUserScramCredentialsRequest all;
    all.users.emplace();
    CAIRN_ASSIGN_OR_RETURN(const auto reply,
                           kafka_.CallAny<kafka::DescribeUserScramCredentialsResponse>(all));
    CAIRN_RETURN_IF_ERROR(Result(reply.body.error, "describe users"));
    auto& users = read_.state.users.emplace();
    for (const auto& row : reply.body.results) {
      if (Keeps(base::StrCat("user ", row.user), security::ValidateUserName(row.user))) {
        users.try_emplace(std::string(row.user));
      }
    }
    return absl::OkStatus();
  }

  absl::Status Acls() {
    const kafka::DescribeAclsRequest all{
        .filter = {.kind = kAny, .pattern = kAny, .operation = kAny, .permission = kAny}};
    CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.CallAny<kafka::DescribeAclsResponse>(all));
    // Without an authorizer everything is allowed, which an empty list would not express.
    if (reply.body.error == kSecurityDisabled) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(Result(reply.body.error, "describe ACLs"));
    auto& rules = read_.state.acls.emplace();
    for (const auto& resource : reply.body.resources) {
      for (const auto& acl : resource.acls) {
        const security::AclRule rule{
            .resource = static_cast<security::AclResource>(resource.kind),
            .name = std::string(resource.resource),
            .prefixed = resource.pattern == kPrefixed,
            .principal = std::string(acl.principal),
            .host = std::string(acl.host),
            .operation = static_cast<security::AclOperation>(acl.operation),
            .deny = acl.permission != kAllow};
        if (Keeps(state::AclSubject(rule), Validate(rule))) rules.insert(rule);
      }
    }
    return absl::OkStatus();
  }

  void AddQuota(const kafka::DescribeClientQuotasResponse::Entry& entry) {
    cluster::QuotaEntity entity;
    for (const auto& part : entry.entity) {
      if (part.type != "user" && part.type != "client-id") {
        return read_.LeaveOut(
            base::StrCat("the quota of ", part.type, " ", part.name.value_or("*")),
            "cairn has no such quotas");
      }
      (part.type == "user" ? entity.user : entity.client_id) = part.name.value_or("");
    }
    const std::string what = "a " + state::QuotaSubject(entity);
    for (const auto& value : entry.values) {
      const auto key = cluster::ParseQuotaKey(value.key);
      const auto limit = std::bit_cast<double>(value.value);
      if (Keeps(what, key.status()) &&
          Keeps(what, Validate(cluster::SetQuota{.entity = entity, .limits = {{*key, limit}}}))) {
        (*read_.state.quotas)[entity][*key] = limit;
      }
    }
  }

  absl::Status Quotas() {
    CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.CallAny<kafka::DescribeClientQuotasResponse>(
                                                 kafka::DescribeClientQuotasRequest()));
    CAIRN_RETURN_IF_ERROR(Result(reply.body.error, "describe quotas"));
    read_.state.quotas.emplace();
    if (!reply.body.entries) return absl::OkStatus();
    for (const auto& entry : *reply.body.entries) AddQuota(entry);
    return absl::OkStatus();
  }

  absl::Status Groups() {
    constexpr auto kGroup = kafka::ResourceKind::kGroup;
    const kafka::ListConfigResourcesRequest request{.kinds = {static_cast<int8_t>(kGroup)}};
    CAIRN_ASSIGN_OR_RETURN(const auto reply,
                           kafka_.CallAny<kafka::ListConfigResourcesResponse>(request));
    if (reply.version == 0) return absl::UnimplementedError("listing them requires Kafka 4.1");
    CAIRN_RETURN_IF_ERROR(Result(reply.body.error, "list group configs"));
    std::vector<std::string_view> names;
    names.reserve(reply.body.resources.size());
    for (const auto& resource : reply.body.resources) names.push_back(resource.name);
    CAIRN_ASSIGN_OR_RETURN(const auto configs,
                           ReadConfigs(kGroup, kafka::ConfigSource::kGroup, names));
    auto& groups = read_.state.groups.emplace();
    for (const auto& [name, settings] : configs) {
      const std::string id = base::EscapeName(name);
      state::Configs kept;
      // Backwards, so that a heartbeat interval is checked against the group's own session timeout.
      std::for_each(settings.rbegin(), settings.rend(), [&](const auto& setting) {
        kept.insert(setting);
        if (!Keeps("a setting of " + state::GroupSubject(id),
                   state::CheckGroupSettings(id, kept))) {
          kept.erase(setting.first);
        }
      });
      if (!kept.empty()) groups[id] = std::move(kept);
    }
    return absl::OkStatus();
  }

  absl::Status Offsets() {
    const auto store = mirror::SourceGroups(kafka_, mirror::PendingCommits::kIgnore);
    std::set<std::string> names;
    CAIRN_RETURN_IF_ERROR(store->List(names));
    auto& groups = read_.state.offsets.emplace();
    const auto all = [](const std::string& /*topic*/, int32_t /*partition*/) { return true; };
    for (const auto& [name, offsets] : store->ReadAll(names, all)) {
      const std::string id = base::EscapeName(name);
      CAIRN_RETURN_IF_ERROR(
          read_.Tolerate("the offsets of " + state::GroupSubject(id), offsets.status()));
      if (!offsets.ok()) continue;
      for (const auto& [place, one] : *offsets) {
        groups[id][place] = {one.offset, base::IsUtf8(one.metadata) ? one.metadata : "",
                             one.of_queue, one.finished.value_or("")};
      }
    }
    return absl::OkStatus();
  }

  mirror::KafkaClient& kafka_;
  state::StateReading read_;
};

}  // namespace

absl::StatusOr<state::StateReading> ReadKafkaState(mirror::KafkaClient& kafka,
                                                   const state::StateRequest& request) {
  return KafkaStateReader(kafka).Read(request);
}

}  // namespace cairn::apps
