#include "kafka_rpc/topics/topic_ids.h"

#include <utility>

namespace cairn::kafka_rpc {

TopicNames::TopicNames(std::shared_ptr<const cluster::MetadataView> view) : view_(std::move(view)) {
  for (const auto& [number, topic] : view_->metadata.topics) names_.emplace(topic.id, topic.name);
}

std::string_view TopicNames::Find(const base::Uuid& id) const {
  const auto name = names_.find(id);
  return name == names_.end() ? std::string_view() : name->second;
}

std::shared_ptr<const TopicNames> TopicIds::Names() {
  auto view = node_.metadata();
  const base::MutexLock lock(mutex_);
  if (names_ == nullptr || names_->view() != view.get())
    names_ = std::make_shared<TopicNames>(std::move(view));
  return names_;
}

}  // namespace cairn::kafka_rpc
