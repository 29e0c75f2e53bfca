// ListConfigResources: the topics, the brokers, and the groups that have settings.
#include <deque>
#include <set>
#include <string>

#include "base/escaped_name.h"
#include "base/strings.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/cluster_view.h"

namespace cairn::kafka_rpc {

void Handle(const Services& services, const CallPtr& call,
            const kafka::ListConfigResourcesRequest& request) {
  using kafka::ResourceKind;
  kafka::ListConfigResourcesResponse response;
  if (!call->Permits()) {
    response.error = Code(kafka::ErrorCode::kClusterNotPermitted);
    return call->Answer(response);
  }
  // Version 0 lists the subscriptions to client metrics, of which cairn has none.
  if (call->header().version == 0) return call->Answer(response);
  const std::set known = {ResourceKind::kTopic, ResourceKind::kNode, ResourceKind::kNodeLogger,
                          ResourceKind::kClientMetrics, ResourceKind::kGroup};
  std::set<ResourceKind> kinds;
  for (const int8_t kind : request.kinds) {
    if (!known.contains(ResourceKind{kind})) {
      response.error = Code(kafka::ErrorCode::kUnsupportedVersion);
      return call->Answer(response);
    }
    kinds.insert(ResourceKind{kind});
  }
  if (kinds.empty()) kinds = known;

  const ClusterView view(services, *call);
  std::deque<std::string> names;  // what the response borrows
  const auto add = [&](ResourceKind kind, std::string name) {
    response.resources.push_back({names.emplace_back(std::move(name)), static_cast<int8_t>(kind)});
  };
  if (kinds.contains(ResourceKind::kTopic)) {
    for (const auto& [name, number] : view.metadata().topic_names) {
      if (call->client().May(operations::kListTopics, name)) add(ResourceKind::kTopic, name);
    }
  }
  if (kinds.contains(ResourceKind::kNode)) {
    for (const auto& broker : view.brokers()) add(ResourceKind::kNode, base::StrCat(broker.id));
  }
  if (kinds.contains(ResourceKind::kGroup)) {
    for (const auto& [escaped, settings] : view.metadata().group_settings) {
      const std::string group = base::UnescapeName(escaped);
      if (call->client().May(operations::kListGroups, group)) add(ResourceKind::kGroup, group);
    }
  }
  call->Answer(response);
}

}  // namespace cairn::kafka_rpc
