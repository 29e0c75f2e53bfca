// TopicIds: the names of topics by their ids, by which newer clients call them.
#pragma once

#include <map>
#include <memory>
#include <string_view>

#include "base/mutex.h"
#include "base/uuid.h"
#include "cluster/node/node.h"

namespace cairn::kafka_rpc {

// Those of one state of the metadata.
class TopicNames {
 public:
  explicit TopicNames(std::shared_ptr<const cluster::MetadataView> view);

  // "": there is no such topic. Lives as long as this.
  std::string_view Find(const base::Uuid& id) const;
  const cluster::MetadataView* view() const { return view_.get(); }

 private:
  const std::shared_ptr<const cluster::MetadataView> view_;  // shared with all who read it
  std::map<base::Uuid, std::string_view> names_;
};

// Thread-safe. What was found out is kept until the metadata change.
class TopicIds {
 public:
  // `node` outlives it.
  explicit TopicIds(const cluster::Node& node) : node_(node) {}

  // Shared with all who asked for the same state.
  std::shared_ptr<const TopicNames> Names();

 private:
  const cluster::Node& node_;
  base::Mutex mutex_;
  std::shared_ptr<const TopicNames> names_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::kafka_rpc
