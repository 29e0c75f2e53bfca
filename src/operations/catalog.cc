#include "operations/catalog.h"

#include <array>

#include "absl/strings/match.h"
#include "base/strings.h"

namespace cairn::operations {
namespace {

// clang-format off
constexpr std::array kAllOperations = {
    &kCheckHealth, &kLogIn, &kDiscover, &kReflect, &kProduce, &kProduceAsMirror,
    &kAllocateProducerId, &kInitProducerId, &kConsume, &kListOffsets, &kFindEpochEnd,
    &kDescribeProducers, &kDeleteRecords, &kListTopics, &kDescribeTopic, &kDescribeConfigs,
    &kCreateTopic, &kRestoreFromArchive, &kAlterTopic, &kAlterConfigs, &kDeleteTopic, &kSeeTopic,
    &kSeeTopicToDelete, &kSeeNewConfigs, &kSeeSettings, &kListGroups, &kDescribeGroup, &kFindGroup,
    &kDescribeGroupConfigs, &kAlterGroupConfigs, &kUseGroup, &kUseTopicInGroup, &kSubscribe,
    &kResetOffsets, &kResetOffsetsOfTopic, &kPurgeQueue, &kRedriveQueue, &kDeleteOffsets,
    &kDeleteGroup, &kTransact, &kProduceInTransaction,
    &kListTransactions, &kDescribeTransaction, &kFindTransaction, &kWriteTxnMarkers,
    &kListSchemas, &kReadSchemas, &kRegisterSchema, &kDeleteSchemas, &kConfigureSubject,
    &kAdministerSchemas, &kReplaceSchemas,
    &kDescribeCluster, &kListClients, &kDescribeNodeConfigs, &kValidateNodeConfigs, &kAlterNodeConfigs,
    &kGetDiagnostics, &kDescribeArchive, &kRepairArchive, &kTransferLeadership, &kMoveReplica,
    &kCancelMove, &kDrainNode, &kResumeNode, &kRemoveNode, &kDemoteNode, &kLeaseStop,
    &kUnpinPartitions, &kConfirmClock, &kAcceptLoss, &kVerifyReplica,
    &kAlterCluster, &kChangeKeys, &kSendEvent, &kGetAccessPolicy, &kSetAccessPolicy,
    &kListUsers, &kExportVerifiers, &kSetUser, &kDeleteUser, &kListAcls, &kChangeAcls, &kDescribeClientQuotas,
    &kListQuotas, &kSetQuota,
};
// clang-format on

// The operations for which people use the action's name, where those have further conditions.
constexpr std::array kMainOperations = {&kCreateTopic, &kDeleteTopic};

}  // namespace

std::span<const Operation* const> AllOperations() { return kAllOperations; }

std::optional<Operation> FindOperation(std::string_view word, security::AclResource kind) {
  if (const auto action = security::ParseAction(word)) {
    for (const Operation* operation : kMainOperations) {
      if (operation->permission.action == *action && operation->permission.resource == kind) {
        return *operation;
      }
    }
    return Use(ToString(*action), security::PermissionFor(*action, kind));
  }
  for (const Operation* operation : kAllOperations) {
    const bool has_permission = operation->admission == Admission::kOnce ||
                                operation->admission == Admission::kEachItem ||
                                operation->permission.resource != security::AclResource::kCluster;
    if (has_permission && operation->permission.resource == kind &&
        absl::EqualsIgnoreCase(base::AbslView(operation->name), base::AbslView(word))) {
      return *operation;
    }
  }
  return std::nullopt;
}

}  // namespace cairn::operations
