// DescribeConfigs, AlterConfigs and IncrementalAlterConfigs: the settings of topics and groups,
// and what a node was started with.
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/internal_topic.h"
#include "broker/record_limit.h"
#include "broker/topic_configs.h"
#include "cluster/plan/identity/node_argument.h"
#include "cluster/plan/settings/share_settings.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/cluster/node_throttles.h"
#include "kafka_rpc/groups/group_configs.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/config_documentation.h"
#include "kafka_rpc/topics/config_edits.h"
#include "operations/group_changes.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ConfigOperation;
using kafka::ConfigSource;
using kafka::ConfigType;
using kafka::DescribeConfigsRequest;
using kafka::DescribeConfigsResponse;
using kafka::ErrorCode;
using kafka::Refusal;
using kafka::ResourceKind;

// Resources that one request changes, as with topics that one request makes.
constexpr size_t kMaxAltered = 1000;

// Loggers and client metrics need the permission of node configs, although cairn has neither.
Refusal UnknownKind(const Call& call, const operations::Operation& of_nodes, int8_t kind) {
  const bool of_cluster = kind == static_cast<int8_t>(ResourceKind::kNodeLogger) ||
                          kind == static_cast<int8_t>(ResourceKind::kClientMetrics);
  if (of_cluster && !call.Permits(of_nodes, {})) {
    return {ErrorCode::kClusterNotPermitted, "not permitted for the settings of the cluster"};
  }
  return {ErrorCode::kInvalidRequest,
          base::StrCat("resources of type ", int{kind}, " have no settings in cairn")};
}

// ---- describe ----

// One answer. What the response borrows lives in it.
class ConfigsAnswer {
 public:
  ConfigsAnswer(const Services& services, const Call& call, const DescribeConfigsRequest& request)
      : services_(services), call_(call), request_(request) {
    for (const DescribeConfigsRequest::Resource& resource : request.resources) {
      response_.results.push_back({.kind = resource.kind, .name = resource.name});
      if (auto refusal = Describe(resource, response_.results.back())) {
        call.NoteRefused(resource.name, *refusal);
        response_.results.back().error = Code(refusal->code);
        response_.results.back().error_text = Keep(std::move(refusal->why));
      }
    }
  }

  const DescribeConfigsResponse& response() const { return response_; }

 private:
  // Most topics have the same names and values, which are stored once.
  std::string_view Keep(std::string text) { return *texts_.insert(std::move(text)).first; }

  std::optional<Refusal> Describe(const DescribeConfigsRequest::Resource& resource,
                                  DescribeConfigsResponse::Result& entry) {
    switch (static_cast<ResourceKind>(resource.kind)) {
      case ResourceKind::kTopic:
        return DescribeTopic(resource, entry);
      case ResourceKind::kNode:
        return DescribeNode(resource, entry);
      case ResourceKind::kGroup:
        return DescribeGroup(resource, entry);
      case ResourceKind::kNodeLogger:
      case ResourceKind::kClientMetrics:
        break;
    }
    return UnknownKind(call_, operations::kDescribeNodeConfigs, resource.kind);
  }

  // Adds the row with its documentation and synonyms, if the request wants them. `usual` is the
  // default that its value replaces.
  void Add(DescribeConfigsResponse::Config row, std::string_view documentation,
           std::optional<std::string> usual, DescribeConfigsResponse::Result& entry) {
    constexpr auto kDefault = static_cast<int8_t>(ConfigSource::kDefault);
    if (request_.with_documentation) row.documentation = documentation;
    if (request_.with_synonyms) {
      if (row.source != kDefault) row.synonyms.push_back({row.name, row.value, row.source});
      if (usual) row.synonyms.push_back({row.name, Keep(*std::move(usual)), kDefault});
    }
    entry.configs.push_back(std::move(row));
  }

  std::optional<Refusal> DescribeGroup(const DescribeConfigsRequest::Resource& resource,
                                       DescribeConfigsResponse::Result& entry) {
    if (!call_.Permits(operations::kDescribeGroupConfigs, resource.name)) {
      return Refusal{ErrorCode::kGroupNotPermitted, "not permitted to describe this group"};
    }
    if (resource.name.empty()) return Refusal{ErrorCode::kInvalidRequest, "a group ID is required"};
    const cluster::GroupSettings settings =
        cluster::SettingsOfGroup(services_.node.metadata()->metadata.group_settings, resource.name);
    const cluster::GroupSettings effective = cluster::WithQueueDefaults(settings);
    for (const cluster::GroupSetting& setting : cluster::kGroupSettings) {
      if (!IsWanted(resource, setting.name)) continue;
      const bool own = IsSet(settings, setting);
      ConfigType type = ConfigType::kText;
      if (setting.type == cluster::GroupSetting::Type::kNumber) type = ConfigType::kInt32;
      if (setting.type == cluster::GroupSetting::Type::kBool) type = ConfigType::kBool;
      Add({.name = setting.name,
           .value = Keep(cluster::TextOf(effective, setting)),
           .source = static_cast<int8_t>(own ? ConfigSource::kGroup : ConfigSource::kDefault),
           .type = static_cast<int8_t>(type)},
          setting.documentation, cluster::TextOf({}, setting), entry);
    }

    // Only the mirror asks for it. Kafka tools would show it, and write it back.
    const cluster::GroupSetting& author = cluster::kDeadLetterAuthor;
    const bool is_named = resource.names && std::ranges::contains(*resource.names, author.name);
    if (is_named && IsSet(settings, author)) {
      Add({.name = author.name,
           .value = Keep(cluster::TextOf(settings, author)),
           .source = static_cast<int8_t>(ConfigSource::kGroup),
           .type = static_cast<int8_t>(ConfigType::kText)},
          author.documentation, std::nullopt, entry);
    }
    return std::nullopt;
  }

  std::optional<Refusal> DescribeTopic(const DescribeConfigsRequest::Resource& resource,
                                       DescribeConfigsResponse::Result& entry) {
    if (!call_.Permits(resource.name)) {
      return Refusal{ErrorCode::kTopicNotPermitted, "not permitted to describe this topic"};
    }
    if (const absl::Status valid = broker::ValidateTopicName(resource.name); !valid.ok()) {
      return Refusal{ErrorCode::kInvalidTopic, std::string(valid.message())};
    }
    const auto topic = services_.node.DescribeTopic(resource.name);
    if (!topic.ok()) {
      return Refusal{CodeOf(topic.status()), std::string(base::StdView(topic.status().message()))};
    }
    for (broker::TopicConfig& config :
         broker::ConfigsOf(*topic, services_.node.broker_options().default_settings)) {
      if (!IsWanted(resource, config.name)) continue;
      const std::string_view name = Keep(std::move(config.name));
      Add({.name = name,
           .value = Keep(std::move(config.value)),
           .source =
               static_cast<int8_t>(config.own ? ConfigSource::kTopic : ConfigSource::kDefault),
           .type = static_cast<int8_t>(config.type)},
          ConfigDocumentation(name), std::move(config.default_value), entry);
    }
    // Only by name, for `cairn mirror`: tools that copy all configs would offer them to Kafka.
    const auto add_limit = [&](std::string_view name, int64_t bytes, std::string_view meaning) {
      if (!resource.names || !std::ranges::contains(*resource.names, name)) return;
      Add({.name = name,
           .value = Keep(base::StrCat(bytes)),
           .read_only = true,
           .source = static_cast<int8_t>(ConfigSource::kTopic),
           .type = static_cast<int8_t>(ConfigType::kInt32)},
          meaning, std::nullopt, entry);
    };
    add_limit(broker::kRecordLimit, topic->settings.max_record_bytes,
              "The largest record that the topic accepts.");
    if (!broker::HasKafkaLimit(topic->settings)) {
      add_limit(broker::kNativeBatchLimit, topic->settings.max_batch_bytes,
                "The largest batch of several records that the topic accepts.");
    }
    return std::nullopt;
  }

  std::optional<Refusal> DescribeNode(const DescribeConfigsRequest::Resource& resource,
                                      DescribeConfigsResponse::Result& entry) {
    if (!call_.Permits(operations::kDescribeNodeConfigs, {})) {
      return Refusal{ErrorCode::kClusterNotPermitted, "not permitted to describe the cluster"};
    }
    if (resource.name.empty()) return std::nullopt;  // what is set for all nodes: nothing
    // Every broker that a client of a gateway knows is at the address of this node.
    const std::string self = services_.gateway != nullptr && IsBrokerId(resource.name)
                                 ? std::string(resource.name)
                                 : base::StrCat(services_.node.id().value());
    if (resource.name != self) {
      const auto view = services_.node.metadata();
      const std::optional<int32_t> asked = cluster::ParseNodeId(resource.name);
      const std::string target =
          asked ? view->metadata.NodeText(NodeId(*asked)) : base::StrCat("node ", resource.name);
      return Refusal{ErrorCode::kInvalidRequest,
                     base::StrCat("this is ", view->metadata.NodeText(services_.node.id()),
                                  "; send the request to ", target)};
    }
    const broker::BrokerOptions& options = services_.node.broker_options();
    const auto view = services_.node.metadata();
    const cluster::ClusterSettings& cluster = view->metadata.settings;
    const auto add = [&](std::string_view name, std::string value, ConfigType type) {
      if (!IsWanted(resource, name)) return;
      Add({.name = name,
           .value = Keep(std::move(value)),
           .read_only = true,
           .source = static_cast<int8_t>(ConfigSource::kNode),
           .type = static_cast<int8_t>(type)},
          ConfigDocumentation(name), std::nullopt, entry);
    };
    add("broker.id", self, ConfigType::kInt32);
    add("node.id", self, ConfigType::kInt32);
    const cluster::NodeInfo* const own = view->metadata.FindNode(services_.node.id());
    if (own != nullptr && !own->description.rack.empty())
      add("broker.rack", own->description.rack, ConfigType::kText);
    add("log.dirs", options.data_dir, ConfigType::kText);
    add("num.partitions", base::StrCat(options.default_partitions), ConfigType::kInt32);
    add("default.replication.factor", base::StrCat(cluster.default_replication_factor),
        ConfigType::kInt32);
    add("auto.create.topics.enable", services_.auto_create ? "true" : "false", ConfigType::kBool);
    add("offsets.retention.minutes",
        base::StrCat(services_.groups.options().offsets_retention_ms / 60'000), ConfigType::kInt32);
    const groups::CoordinatorOptions& of_groups = services_.groups.options();
    add("group.min.session.timeout.ms", base::StrCat(of_groups.min_session_ms), ConfigType::kInt32);
    add("group.max.session.timeout.ms", base::StrCat(of_groups.max_session_ms), ConfigType::kInt32);
    add("advertised.listeners", AdvertisedListener(), ConfigType::kList);
    DescribeThrottles(view->metadata, resource, entry);
    // Kafka has other names for what a node gives its topics.
    constexpr std::pair<std::string_view, std::string_view> kOfTopics[] = {
        {"log.cleanup.policy", "cleanup.policy"},
        {"log.retention.bytes", "retention.bytes"},
        {"log.retention.ms", "retention.ms"},
        {"log.segment.bytes", "segment.bytes"},
        {"message.max.bytes", "max.message.bytes"},
        {"min.insync.replicas", "min.insync.replicas"},
        {"compression.type", "compression.type"},
        {"log.message.timestamp.type", "message.timestamp.type"},
    };
    const broker::TopicInfo usual{.replication_factor = cluster.default_replication_factor,
                                  .settings = options.default_settings};
    for (broker::TopicConfig& config : broker::ConfigsOf(usual, options.default_settings)) {
      for (const auto& [name, of_topic] : kOfTopics) {
        if (of_topic == config.name) add(name, std::move(config.value), config.type);
      }
    }
    return std::nullopt;
  }

  // The listener that this client uses, named after its security protocol.
  std::string AdvertisedListener() const {
    const Gateway* const gateway = services_.gateway;
    return base::StrCat(
        services_.guards.logins != nullptr ? "SASL_" : "",
        services_.guards.tls != nullptr ? "SSL://" : "PLAINTEXT://",
        gateway != nullptr ? env::FormatHostPort(gateway->advertised.host, gateway->advertised.port)
                           : services_.node.AddressOf(services_.node.id()));
  }

  void DescribeThrottles(const cluster::Metadata& metadata,
                         const DescribeConfigsRequest::Resource& resource,
                         DescribeConfigsResponse::Result& entry) {
    int32_t id = 0;
    if (!absl::SimpleAtoi(base::AbslView(resource.name), &id)) return;
    const cluster::NodeInfo* const node = metadata.FindNode(NodeId(id));
    for (const NodeThrottle& throttle : kNodeThrottles) {
      if (node == nullptr || node->*throttle.value == 0 || !IsWanted(resource, throttle.name))
        continue;
      Add({.name = throttle.name,
           .value = Keep(base::StrCat(node->*throttle.value)),
           .source = static_cast<int8_t>(ConfigSource::kDynamicNode),
           .type = static_cast<int8_t>(ConfigType::kInt64)},
          ConfigDocumentation(throttle.name), std::nullopt, entry);
    }
  }

  bool IsBrokerId(std::string_view name) const {
    int32_t id = 0;
    if (!absl::SimpleAtoi(base::AbslView(name), &id) || name != base::StrCat(id)) return false;
    return id == Gateway::kNodeId ||
           services_.node.metadata()->metadata.FindNode(NodeId(id)) != nullptr;
  }

  // Of no names all: so do the clients that cannot say null.
  static bool IsWanted(const DescribeConfigsRequest::Resource& resource, std::string_view name) {
    return !resource.names || resource.names->empty() ||
           std::ranges::find(*resource.names, name) != resource.names->end();
  }

  const Services& services_;
  const Call& call_;
  const DescribeConfigsRequest& request_;
  DescribeConfigsResponse response_;
  std::set<std::string> texts_;
};

// ---- alter ----

std::optional<Refusal> Take(const ConfigEdit& edit, broker::TopicConfigChange& change) {
  if (edit.operation == ConfigOperation::kDelete) {
    change.Reset(edit.name);
    return std::nullopt;
  }
  if (!edit.value) {
    return Refusal{ErrorCode::kInvalidRequest, base::StrCat(edit.name, " has no value")};
  }
  switch (edit.operation) {
    case ConfigOperation::kAppend:
      return change.Append(edit.name, *edit.value);
    case ConfigOperation::kSubtract:
      return change.Subtract(edit.name, *edit.value);
    case ConfigOperation::kSet:
      return change.Set(edit.name, *edit.value);
    case ConfigOperation::kDelete:
      break;
  }
  return Refusal{ErrorCode::kInvalidRequest,
                 base::StrCat("unknown operation ", static_cast<int>(edit.operation))};
}

// Nullopt when nothing changes.
absl::StatusOr<std::optional<cluster::ConfigureNode>> PlanNodeEdits(
    const operations::Context& context, const ConfigEdits& one) {
  CAIRN_RETURN_IF_ERROR(context.guard.Require(operations::kValidateNodeConfigs, {}));
  CAIRN_RETURN_IF_ERROR(CheckNamedOnce(one));
  const auto view = context.node.metadata();
  ThrottleChange change(view->metadata, one.name, one.resets_others);
  for (const ConfigEdit& edit : one.edits) {
    if (edit.operation == ConfigOperation::kDelete) {
      change.Delete(edit.name);
      continue;
    }
    const bool sets = edit.operation == ConfigOperation::kSet && edit.value;
    if (auto refusal = change.Set(edit.name, sets ? *edit.value : "")) return StatusOf(*refusal);
  }
  if (change.command()) {
    CAIRN_RETURN_IF_ERROR(
        context.guard.Check(operations::kAlterNodeConfigs, {.dry_run = context.commit.dry_run}));
  }
  return change.command();
}

absl::StatusOr<operations::Alteration> ReadTopicEdits(const cluster::Node& node,
                                                      const ConfigEdits& one) {
  CAIRN_RETURN_IF_ERROR(CheckNamedOnce(one));
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, node.DescribeTopic(one.name));
  broker::TopicConfigChange change(
      {.replicas = topic.replication_factor, .has_archive = node.archive_reads() != nullptr},
      topic.settings);
  for (const ConfigEdit& edit : one.edits) {
    if (auto refusal = Take(edit, change)) return StatusOf(*refusal);
  }
  if (one.resets_others) change.ResetOthers();
  const broker::TopicSettingsChange filled =
      FillResets(change.change(), node.broker_options().default_settings);
  if (auto refusal = broker::CheckConfigs(broker::Apply(topic.settings, filled)))
    return StatusOf(*refusal);
  operations::Alteration alteration;
  alteration.change.settings = change.change();
  return alteration;
}

template <typename Response>
void AlterNode(const operations::Context& context, const Reply<Response>& reply,
               const ConfigEdits& one, kafka::AlteredResource& row) {
  const auto planned = PlanNodeEdits(context, one);
  if (!planned.ok()) return reply->Refuse(row, RefusalOfChange(planned.status()));
  const std::optional<cluster::ConfigureNode>& command = *planned;
  if (!command) return;
  context.node.commands().Run(*command, context.commit,
                              reply.Part([&row](auto& draft, const auto& result) {
                                if (!result.ok())
                                  draft.Refuse(row, RefusalOfChange(result.status()));
                              }));
}

template <typename Response>
void AlterGroup(const Services& services, const operations::Context& context,
                const Reply<Response>& reply, const ConfigEdits& one, kafka::AlteredResource& row) {
  const auto command = PlanGroupEdits(context, one);
  if (!command.ok()) {
    return reply->Refuse(row, RefusalOfChange(command.status(), ErrorCode::kGroupNotPermitted));
  }
  operations::ConfigureGroup(context, services.groups, *command,
                             reply.Part([&row](auto& draft, const absl::Status& status) {
                               if (!status.ok())
                                 draft.Refuse(
                                     row, RefusalOfChange(status, ErrorCode::kTopicNotPermitted));
                             }));
}

template <typename Response>
void AlterResources(const Services& services, const CallPtr& call,
                    const std::vector<ConfigEdits>& wanted, bool validate_only) {
  const Reply<Response> reply(call);
  auto& rows = reply->response.results;
  for (const ConfigEdits& one : wanted) rows.push_back({.kind = one.kind, .name = one.name});
  const operations::Context context = ContextOf(services, *call, {.validate_only = validate_only});
  std::set<std::pair<int8_t, std::string_view>> seen;
  for (size_t i = 0; i < wanted.size(); ++i) {
    kafka::AlteredResource& row = rows[i];
    const ConfigEdits& one = wanted[i];
    const auto kind = static_cast<ResourceKind>(one.kind);
    if (i >= kMaxAltered) {
      reply->Refuse(row, {ErrorCode::kRequestTimedOut, "too many resources in one request"});
    } else if (!seen.insert({row.kind, row.name}).second) {
      reply->Refuse(row, {ErrorCode::kInvalidRequest, "the resource is named twice"});
    } else if (kind == ResourceKind::kNode) {
      AlterNode(context, reply, one, row);
    } else if (kind == ResourceKind::kGroup) {
      AlterGroup(services, context, reply, one, row);
    } else if (kind != ResourceKind::kTopic) {
      reply->Refuse(row, UnknownKind(*call, operations::kValidateNodeConfigs, one.kind));
    } else {
      operations::AlterTopic(
          context, one.name, operations::Alters::kSettings,
          [&] { return ReadTopicEdits(services.node, one); },
          reply.Part([&row](auto& draft, const absl::StatusOr<broker::TopicInfo>& altered) {
            if (!altered.ok()) draft.Refuse(row, altered.status());
          }));
    }
  }
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeConfigsRequest& request) {
  call->Answer(ConfigsAnswer(services, *call, request).response());
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterConfigsRequest& request) {
  std::vector<ConfigEdits> wanted;
  for (const auto& resource : request.resources) {
    ConfigEdits& one = wanted.emplace_back();
    one.kind = resource.kind;
    one.name = resource.name;
    one.resets_others = true;
    for (const auto& config : resource.configs) {
      one.edits.push_back({config.name, ConfigOperation::kSet, config.value});
    }
  }
  AlterResources<kafka::AlterConfigsResponse>(services, call, wanted, request.validate_only);
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::IncrementalAlterConfigsRequest& request) {
  std::vector<ConfigEdits> wanted;
  for (const auto& resource : request.resources) {
    ConfigEdits& one = wanted.emplace_back();
    one.kind = resource.kind;
    one.name = resource.name;
    for (const auto& config : resource.configs) {
      one.edits.push_back(
          {config.name, static_cast<ConfigOperation>(config.operation), config.value});
    }
  }
  AlterResources<kafka::IncrementalAlterConfigsResponse>(services, call, wanted,
                                                         request.validate_only);
}

}  // namespace cairn::kafka_rpc
