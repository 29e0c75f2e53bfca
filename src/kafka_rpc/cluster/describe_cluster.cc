// DescribeCluster: the brokers without the topics, and the client's permissions on the cluster.
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/cluster_view.h"
#include "operations/authorized_operations.h"

namespace cairn::kafka_rpc {

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeClusterRequest& request) {
  kafka::DescribeClusterResponse response;
  if (request.endpoint_type != kafka::kBrokerEndpoint) {
    response.error = Code(request.endpoint_type == kafka::kControllerEndpoint
                              ? kafka::ErrorCode::kMismatchedEndpointType
                              : kafka::ErrorCode::kUnsupportedEndpointType);
    response.error_text = "every node is a broker; use bootstrap.servers";
    return call->Answer(response);
  }
  ClusterView view(services, *call);
  if (view.brokers().empty()) {
    return call->Refuse("DescribeCluster was requested before this node joined its cluster");
  }
  response.cluster_id = view.cluster_id();
  response.controller_id = view.controller_id();
  for (const ClusterView::Broker& one : view.brokers()) {
    response.nodes.push_back({one.id, one.host, one.port, one.rack});
  }
  if (request.with_fenced) {
    for (const ClusterView::Broker& one : view.UnavailableBrokers()) {
      response.nodes.push_back({one.id, one.host, one.port, one.rack, /*is_fenced=*/true});
    }
  }
  if (request.with_cluster_operations) {
    response.operations = AuthorizedOperations(call->client(), security::AclResource::kCluster, {});
  }
  call->Answer(response);
}

}  // namespace cairn::kafka_rpc
