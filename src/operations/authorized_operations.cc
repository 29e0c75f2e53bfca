#include "operations/authorized_operations.h"

#include <array>

#include "operations/catalog.h"

namespace cairn::operations {
namespace {

using needs::Acl;
using needs::Action;

// The operations that Kafka defines for each kind of resource.
constexpr std::array kReported = {
    needs::kReadTopic,
    needs::kWriteTopic,
    needs::kSeeTopic,
    needs::kSeeTopicConfigs,
    needs::Topic(Action::kCreate, Acl::kCreate),
    needs::Topic(Action::kDelete, Acl::kDelete),
    kAlterTopic.permission,
    kAlterConfigs.permission,
    needs::kReadGroup,
    needs::kSeeGroup,
    needs::kRemoveGroup,
    kDescribeGroupConfigs.permission,
    kAlterGroupConfigs.permission,
    needs::kSeeCluster,
    needs::kSeeClusterConfigs,
    needs::kAdminister,
    needs::kConfigureCluster,
    needs::Cluster(Action::kCreate, Acl::kCreate),
    needs::Cluster(Action::kCluster, Acl::kClusterAction),
    needs::Cluster(Action::kProduce, Acl::kIdempotentWrite),
};

}  // namespace

int32_t AuthorizedOperations(const Guard& guard, security::AclResource resource,
                             std::string_view name) {
  if (resource == security::AclResource::kCluster && !guard.May(kDescribeCluster, {})) return 0;
  uint32_t bits = 0;
  for (const security::Permission& permission : kReported) {
    if (permission.resource == resource && guard.May(Use({}, permission), name)) {
      bits |= 1U << static_cast<unsigned>(permission.acl);
    }
  }
  return static_cast<int32_t>(bits);
}

}  // namespace cairn::operations
