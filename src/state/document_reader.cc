#include <algorithm>
#include <span>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "base/escaped_name.h"
#include "base/items.h"
#include "base/offset_spans.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/plan/commands/tenant_commands.h"
#include "cluster/plan/settings/cluster_settings.h"
#include "groups/limits.h"
#include "security/users/user.h"
#include "state/document.h"
#include "state/yaml_tree.h"

namespace cairn::state {
namespace {

base::QuantityUnit UnitOfQuota(cluster::QuotaKey key) {
  if (ToString(key).ends_with("_byte_rate")) return base::unit::kBytesPerSecond;
  return base::UnitOfSetting(ToString(key)).value_or(base::unit::kNumber);
}

// Keeps the first error, and continues with empty values.
class DocumentReader {
 public:
  explicit DocumentReader(ConfigCheck check) : validates_(check == ConfigCheck::kValidate) {}

  absl::StatusOr<Document> Read(const YamlNode& root) && {
    if (root.kind == Kind::kNull) return ErrorAtLine(1, "the document is empty");
    std::vector<std::string_view> names = {"format", "partial", "topic_ids", "log_ends"};
    names.insert(names.begin(), kSectionNames.begin(), kSectionNames.end());
    // The format comes first, because a newer one may have other keys.
    document_.format = kExportFormat;
    for (const YamlNode& item : root.items) {
      if (FieldName(item) != "format") continue;
      document_.format = Number(item, 1, INT32_MAX);
      if (document_.format > kExportFormat) {
        Reject(item, "this format requires a newer release of cairn");
      }
    }
    Fields fields = FieldsOf(root, names);
    ClusterState& state = document_.state;
    ReadSection(fields["topics"], Kind::kMap, state.topics, &DocumentReader::Topic);
    ReadSection(fields["users"], Kind::kMap, state.users, &DocumentReader::User);
    ReadSection(fields["acls"], Kind::kList, state.acls, &DocumentReader::Acl);
    ReadSection(fields["quotas"], Kind::kList, state.quotas, &DocumentReader::Quota);
    ReadSection(fields["groups"], Kind::kMap, state.groups, &DocumentReader::Group);
    ReadSection(fields["offsets"], Kind::kMap, state.offsets, &DocumentReader::Offsets);
    for (const YamlNode& item : Items(fields["partial"], Kind::kList)) Partial(item);
    for (const YamlNode& id : Items(fields["topic_ids"])) document_.topic_ids[id.key] = Text(id);
    for (const YamlNode& topic : Items(fields["log_ends"])) {
      for (const YamlNode& end : Items(&topic, Kind::kList)) {
        document_.log_ends[topic.key].push_back(OffsetOf(end));
      }
    }
    CAIRN_RETURN_IF_ERROR(error_);
    return std::move(document_);
  }

 private:
  using Kind = YamlNode::Kind;
  using Fields = std::map<std::string_view, const YamlNode*>;

  void Reject(const YamlNode& node, std::string_view why) {
    if (error_.ok()) error_ = ErrorAtLine(node.line, why);
  }
  void Check(const YamlNode& node, const absl::Status& status) {
    if (!status.ok()) Reject(node, base::StdView(status.message()));
  }
  void Expected(const YamlNode& node, std::string_view what) {
    Reject(node, base::StrCat(node.key.empty() ? "this" : node.key, " must be ", what));
  }

  std::span<const YamlNode> Items(const YamlNode* node, Kind kind = Kind::kMap) {
    if (node == nullptr || !error_.ok()) return {};
    if (node->kind == kind || (node->kind != Kind::kText && node->items.empty()))
      return node->items;
    Expected(*node, kind == Kind::kMap ? "a mapping (`name: value`)" : "a list (`- item`)");
    return {};
  }

  static std::string FieldName(const YamlNode& node) {
    std::string name = absl::AsciiStrToLower(node.key);
    std::ranges::replace(name, '-', '_');
    return name;
  }

  Fields FieldsOf(const YamlNode& node, const std::vector<std::string_view>& names) {
    Fields fields;
    for (const YamlNode& item : Items(&node)) {
      const auto name = std::ranges::find(names, FieldName(item));
      if (name == names.end()) {
        Reject(item, base::StrCat("unknown key ", item.key, "; expected one of ",
                                  base::JoinItems(names, ", ")));
      } else if (!fields.emplace(*name, &item).second) {
        Reject(item, item.key + " appears twice");
      }
    }
    return fields;
  }

  // Returns the one field that has `name` or `other`; an empty node after an error.
  const YamlNode& Required(const YamlNode& parent, Fields& fields, std::string_view name,
                           std::string_view other = "") {
    const YamlNode* const first = fields[name];
    const YamlNode* const second = fields[other];
    if (first != nullptr && second == nullptr) return *first;
    if (first == nullptr && second != nullptr) return *second;
    Reject(parent, other.empty() ? base::StrCat(name, " is missing")
                                 : base::StrCat("specify either ", name, " or ", other));
    return absent_;
  }

  std::string Text(const YamlNode& node) {
    if (node.kind != Kind::kText) Expected(node, "a single value; an empty one is \"\"");
    return node.text;
  }

  template <typename Whole>
  Whole Number(const YamlNode& node, Whole low, Whole high) {
    Whole number = 0;
    if (absl::SimpleAtoi(node.text, &number) && number >= low && number <= high) return number;
    Expected(node, base::StrCat("a whole number from ", low, " to ", high));
    return low;
  }
  uint64_t OffsetOf(const YamlNode& node) { return Number<uint64_t>(node, 0, INT64_MAX); }

  std::string Bytes(const YamlNode& node) {
    std::string bytes;
    if (!absl::Base64Unescape(Text(node), &bytes)) Expected(node, "base64");
    return bytes;
  }

  template <typename Entries>
  void ReadSection(const YamlNode* node, Kind kind, std::optional<Entries>& entries,
                   void (DocumentReader::*read)(const YamlNode&)) {
    if (node == nullptr) return;
    // An empty section can delete everything, so a truncated file must not look like one.
    if (node->kind == Kind::kNull) {
      Reject(*node, base::StrCat(node->key, " has no value; remove it, or write ",
                                 kind == Kind::kMap ? "{}" : "[]", " for none"));
    }
    entries.emplace();
    for (const YamlNode& item : Items(node, kind)) {
      if (error_.ok()) (this->*read)(item);
    }
  }

  void Partial(const YamlNode& node) {
    const auto* const name = std::ranges::find(kSectionNames, Text(node));
    if (name == kSectionNames.end()) return Expected(node, "the name of a section");
    document_.partial.insert(static_cast<Section>(name - kSectionNames.begin()));
  }

  void CheckUnit(const std::string& topic, const std::string& config, const YamlNode& node) {
    // A list of one value counts as that value.
    const std::string& text = node.items.size() == 1 ? node.items.front().text : node.text;
    const absl::Status clear = base::CheckUnitIsGiven(config, text);
    if (clear.ok()) return;

    const std::string why = base::StrCat(config, ": ", clear.message());
    if (document_.format != kSnapshotFormat) return Reject(node, why);
    document_.bare_numbers.push_back({topic, config, ErrorAtLine(node.line, why)});
  }

  const Configs::value_type& AddConfig(const YamlNode& node, Configs& configs) {
    std::vector<std::string> values;
    if (node.kind != Kind::kList) values.push_back(Text(node));
    for (const YamlNode& item : node.items) values.push_back(Text(item));
    const auto [config, is_new] =
        configs.emplace(absl::AsciiStrToLower(node.key), base::Trim(base::JoinItems(values, ",")));
    if (!is_new) Reject(node, node.key + " appears twice");
    if (const auto unit = base::UnitOfSetting(config->first)) {
      const auto number = base::ParseWholeQuantity(config->second, *unit);
      if (number.ok()) config->second = base::StrCat(*number);
      if (validates_) Check(node, number.status());
    }
    return *config;
  }

  void Topic(const YamlNode& node) {
    Check(node, broker::ValidateTopicName(node.key));
    if (broker::IsInternalName(node.key)) Reject(node, node.key + " is an internal topic");
    Fields fields = FieldsOf(node, {"partitions", "replication_factor", "configs"});
    TopicState& topic = (*document_.state.topics)[node.key];
    if (const YamlNode* const count = fields["partitions"]) {
      topic.partitions = Number(*count, 1, broker::kMaxPartitionsPerTopic);
    }
    if (const YamlNode* const count = fields["replication_factor"]) {
      topic.replication_factor = Number(*count, 1, cluster::kMaxReplicationFactor);
    }
    for (const YamlNode& item : Items(fields["configs"])) {
      const auto& config = AddConfig(item, topic.configs);
      if (!validates_) continue;
      Check(item, CheckTopic({.configs = {config}}));
      CheckUnit(node.key, config.first, item);
    }
    document_.lines[TopicSubject(node.key)] = node.line;
  }

  void User(const YamlNode& node) {
    Check(node, security::ValidateUserName(node.key));
    Verifiers& verifiers = (*document_.state.users)[node.key];
    for (const YamlNode& item : Items(&node)) {
      const auto hash = security::ParseScramHash(absl::AsciiStrToUpper(item.key));
      if (!hash) return Reject(item, "expected SCRAM-SHA-256 or SCRAM-SHA-512");
      Fields fields = FieldsOf(item, {"iterations", "salt", "stored_key", "server_key"});
      verifiers[*hash] = {.iterations = Number(Required(item, fields, "iterations"), 1, INT32_MAX),
                          .salt = Bytes(Required(item, fields, "salt")),
                          .stored_key = Bytes(Required(item, fields, "stored_key")),
                          .server_key = Bytes(Required(item, fields, "server_key"))};
      Check(item, security::ValidateRecord(*hash, verifiers[*hash]));
    }
  }

  void Acl(const YamlNode& node) {
    Fields fields =
        FieldsOf(node, {"principal", "allow", "deny", "resource", "name", "prefix", "host"});
    const std::string principal = Text(Required(node, fields, "principal"));
    const std::string resource = Text(Required(node, fields, "resource"));
    const bool needs_no_name =
        fields["name"] == nullptr && fields["prefix"] == nullptr &&
        security::ParseAclResource(resource) == security::AclResource::kCluster;
    const std::string name = needs_no_name ? std::string(security::kClusterResourceName)
                                           : Text(Required(node, fields, "name", "prefix"));
    const std::string host = fields["host"] != nullptr ? Text(*fields["host"]) : "*";
    const YamlNode& given = Required(node, fields, "allow", "deny");
    for (const YamlNode& operation :
         given.items.empty() ? std::span(&given, 1) : Items(&given, Kind::kList)) {
      const auto rule = security::ReadAclRule({.resource = resource,
                                               .name = name,
                                               .prefixed = fields["prefix"] != nullptr,
                                               .principal = principal,
                                               .host = host,
                                               .operation = Text(operation),
                                               .deny = fields["deny"] != nullptr});
      if (!rule.ok()) return Check(node, rule.status());
      document_.state.acls->insert(*rule);
      document_.lines[AclSubject(*rule)] = node.line;
    }
  }

  void Quota(const YamlNode& node) {
    std::vector<std::string_view> names = {"user", "client_id", "topic_prefix", "group_prefix"};
    names.insert(names.end(), cluster::kQuotaKeyNames.begin(), cluster::kQuotaKeyNames.end());
    Fields fields = FieldsOf(node, names);
    const auto text = [&](std::string_view name) {
      return fields[name] != nullptr ? std::optional(Text(*fields[name])) : std::nullopt;
    };
    const cluster::QuotaEntity entity{.user = text("user"),
                                      .client_id = text("client_id"),
                                      .topics = text("topic_prefix"),
                                      .groups = text("group_prefix")};
    cluster::QuotaLimits limits;
    for (size_t i = 0; i < cluster::kQuotaKeyNames.size(); ++i) {
      const YamlNode* const limit = fields[cluster::kQuotaKeyNames[i]];
      if (limit == nullptr) continue;
      const auto key = static_cast<cluster::QuotaKey>(i);
      const auto quantity = base::ParseQuantity(Text(*limit), UnitOfQuota(key));
      if (!quantity.ok()) return Check(*limit, quantity.status());
      limits[key] = static_cast<double>(*quantity);
      Check(*limit, Validate(cluster::SetQuota{.entity = entity, .limits = {{key, limits[key]}}}));
    }
    if (limits.empty()) Reject(node, "the quota has no limit");
    if (!document_.state.quotas->emplace(entity, limits).second) {
      Reject(node, base::StrCat("the ", QuotaSubject(entity), " appears twice"));
    }
    document_.lines[QuotaSubject(entity)] = node.line;
  }

  void Group(const YamlNode& node) {
    Configs& settings = (*document_.state.groups)[node.key];
    for (const YamlNode& item : Items(&node)) AddConfig(item, settings);
    if (validates_) Check(node, CheckGroupSettings(node.key, settings));
    document_.lines[GroupSubject(node.key)] = node.line;
  }

  std::string Finished(const YamlNode* node) {
    if (node == nullptr) return "";
    std::string text;
    for (const YamlNode& line : Items(node, Kind::kList)) text += Text(line) + " ";
    const auto spans = base::ParseSpans(text);
    if (!spans) Reject(*node, "finished must have ranges such as 5+3 1+2");
    return spans ? SpansText(*spans) : "";
  }

  GroupOffset Committed(const YamlNode& node) {
    if (node.kind != Kind::kMap) return {.offset = OffsetOf(node)};
    Fields fields = FieldsOf(node, {"offset", "metadata", "start", "finished"});
    if (const YamlNode* const start = fields["start"]) {
      if (fields["offset"] != nullptr || fields["metadata"] != nullptr)
        Reject(node, "start cannot be combined with offset or metadata");
      return {
          .offset = OffsetOf(*start), .of_queue = true, .finished = Finished(fields["finished"])};
    }
    if (fields["finished"] != nullptr) Reject(node, "finished requires start");
    GroupOffset committed{.offset = OffsetOf(Required(node, fields, "offset"))};
    if (const YamlNode* const metadata = fields["metadata"]) {
      committed.metadata = Text(*metadata);
      if (committed.metadata.size() > groups::kMaxOffsetMetadataBytes) {
        Expected(*metadata, base::StrCat("at most ", groups::kMaxOffsetMetadataBytes, " bytes"));
      }
    }
    return committed;
  }

  void Offsets(const YamlNode& node) {
    if (node.key.empty() || base::UnescapeName(node.key).size() > groups::kMaxNameBytes) {
      Reject(node, base::StrCat("a group id must have 1 to ", groups::kMaxNameBytes, " bytes"));
    }
    GroupOffsets& offsets = (*document_.state.offsets)[node.key];
    for (const YamlNode& topic : Items(&node)) {
      Check(topic, broker::ValidateTopicName(topic.key));
      for (const YamlNode& item : Items(&topic)) {
        const int32_t partition =
            Number({.line = item.line, .key = "a partition", .text = item.key}, 0, INT32_MAX);
        const GroupOffset committed = Committed(item);
        if (!offsets.empty() && offsets.begin()->second.of_queue != committed.of_queue) {
          Reject(item, "a group has either start offsets or committed offsets");
        }
        if (!offsets.emplace(std::pair(topic.key, partition), committed).second) {
          Reject(item, base::StrCat("partition ", partition, " appears twice"));
        }
      }
    }
  }

  const bool validates_;
  const YamlNode absent_ = {};
  Document document_;
  absl::Status error_;
};

}  // namespace

absl::StatusOr<Document> ReadDocument(std::string_view text, ConfigCheck check) {
  CAIRN_ASSIGN_OR_RETURN(const YamlNode root, ParseYaml(text));
  return DocumentReader(check).Read(root);
}

}  // namespace cairn::state
