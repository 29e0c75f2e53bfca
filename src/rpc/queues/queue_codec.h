// Between the messages of cairn.v1.Queues and the requests of groups::ShareAgents. Any thread.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cairn/v1/queues.pb.h"
#include "cluster/plan/settings/group_settings.h"
#include "groups/share/share_agents.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

struct QueueRequest {
  groups::ShareRequest asked;
  // The indexes of the acknowledgements for deleted topics, which `asked` omits.
  std::vector<int32_t> stale_acks;
};

// These authorize and validate a request. Errors: as in queues.proto; those of CallReport::Check.
absl::StatusOr<QueueRequest> ReadQueueRequest(const ServiceContext& context,
                                              const CallReport& report,
                                              const v1::ReceiveRequest& request);
absl::StatusOr<QueueRequest> ReadQueueRequest(const ServiceContext& context,
                                              const CallReport& report,
                                              const v1::AcknowledgeRequest& request);

// What a response needs of its request.
struct QueueNames {
  std::string group;
  std::vector<groups::SharePartition> partitions;
  cluster::GroupSettings settings;
  std::vector<int32_t> stale_acks;  // ascending
};
// Errors: as in queues.proto; without any job, that of a partition which could not be read.
absl::Status WriteQueueResponse(const QueueNames& names, const groups::ShareResult& result,
                                v1::ReceiveResponse& response);
absl::Status WriteQueueResponse(const QueueNames& names, const groups::ShareResult& result,
                                v1::AcknowledgeResponse& response);

}  // namespace cairn::rpc
