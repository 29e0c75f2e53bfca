#include "apps/mirror/source_schemas.h"

#include <nlohmann/json.hpp>

#include "apps/schema/registry_client.h"
#include "base/status_macros.h"
#include "broker/schema_topic.h"
#include "mirror/source/source_logs.h"

namespace cairn::apps {

absl::Status SourceSchemas::ReadTopic() {
  const std::string name(broker::kSchemasTopic);
  CAIRN_ASSIGN_OR_RETURN(const mirror::SourceMetadata metadata,
                         mirror::ReadMetadata(kafka_, {name}));
  cluster_id_ = metadata.cluster_id;
  if (!metadata.topics.contains(name)) return absl::OkStatus();
  const mirror::SourceTopic& topic = metadata.topics.at(name);
  CAIRN_RETURN_IF_ERROR(topic.status);
  CAIRN_ASSIGN_OR_RETURN(const mirror::SourceRange range,
                         mirror::ReadSourceRanges(kafka_, topic)[0]);
  if (table_ == nullptr || topic.id != topic_.id || range.stable_end < position_) {
    table_ = std::make_unique<schemas::SchemaTable>();
    position_ = 0;
  }
  topic_ = topic;
  if (position_ == range.stable_end) return absl::OkStatus();
  mirror::RecordCursor cursor(mirror::SourceReader(kafka_, topic_.partitions[0]),
                              {std::max(position_, range.start), range.stable_end});
  if (absl::Status applied = ApplyRecords(cursor, *table_); !applied.ok()) {
    table_ = nullptr;
    return applied;
  }
  position_ = range.stable_end;
  bundle_ = BundleOf(*table_);
  ++generation_;
  return absl::OkStatus();
}

absl::Status SourceSchemas::Read(const std::vector<std::string>& topics) {
  if (denial_.ok()) {
    absl::Status read = mirror::About(broker::kSchemasTopic, ReadTopic());
    if (!absl::IsPermissionDenied(read)) return read;
    denial_ = std::move(read);
    table_ = nullptr;
  }
  // Apache Kafka's cluster ids are base64, so its brokers never get an HTTP request.
  if (!base::Uuid::Parse(cluster_id_).ok()) return denial_;
  CAIRN_ASSIGN_OR_RETURN(ClientOptions options, ClientOptionsOf(flags_, kafka_.access()));
  RegistryClient registry(std::move(options));
  CAIRN_ASSIGN_OR_RETURN(schemas::Bundle bundle,
                         schemas::FetchForTopics(registry.Getter(), topics));
  if (WriteBundle(bundle) != WriteBundle(bundle_)) ++generation_;
  bundle_ = std::move(bundle);
  return absl::OkStatus();
}

bool SourceSchemas::MayHaveChanged() {
  const std::vector<const mirror::Route*> routes = {&topic_.partitions.front()};
  const absl::StatusOr<uint64_t> end = mirror::ReadSourceEnds(kafka_, routes).front();
  return !end.ok() || *end != position_;
}

schemas::Review SourceSchemas::Review() {
  const std::string name(broker::kSchemasTopic);
  // Without its configs, the topic counts as that of another registry, which only adds a warning.
  return ReviewTopic(*table_, topic_.partitions.size(),
                     mirror::ReadConfigs(kafka_, {name}).at(name).value_or(mirror::Configs()));
}

}  // namespace cairn::apps
