// SourceSchemas: the schemas of a mirror's source. It follows the topic _schemas, or asks the REST
// API of a cairn source that denies that topic.
//
// Thread-compatible. Its calls block.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "apps/mirror/source_flags.h"
#include "apps/schema/topic_review.h"

namespace cairn::apps {

class SourceSchemas {
 public:
  // The arguments outlive this object.
  SourceSchemas(const SourceFlags& flags, const mirror::SourceAccess& access)
      : flags_(flags), kafka_(access) {}

  // Brings bundle() up to date, at least for these topics. Errors: those of the source.
  absl::Status Read(const std::vector<std::string>& topics);

  // These describe the last Read.
  const schemas::Bundle& bundle() const { return bundle_; }
  // It grows whenever the bundle changes.
  uint64_t generation() const { return generation_; }
  bool has_topic() const { return table_ != nullptr; }
  bool may_lack_subjects() const { return !denial_.ok(); }  // those that the user may not describe
  const std::string& cluster_id() const { return cluster_id_; }

  // These require has_topic().
  // Whether the topic may have grown since the last Read. It takes one request.
  bool MayHaveChanged();
  std::string Problem() const { return table_->Problem(); }
  schemas::Review Review();

 private:
  absl::Status ReadTopic();

  const SourceFlags& flags_;
  mirror::KafkaClient kafka_;
  std::string cluster_id_;
  absl::Status denial_;  // of the topic; it is not asked for again, because the source audits that
  mirror::SourceTopic topic_;
  std::unique_ptr<schemas::SchemaTable> table_;
  uint64_t position_ = 0;
  schemas::Bundle bundle_;
  uint64_t generation_ = 0;
};

}  // namespace cairn::apps
