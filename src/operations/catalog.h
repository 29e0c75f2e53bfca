// The declarations of all operations: permission, audit class and rate quota.
//
// The ACL operations are those of Apache Kafka. docs/ops/permissions.md shows this catalog, and
// lists the differences from Kafka.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "operations/operation.h"

namespace cairn::operations {

namespace needs {

using Acl = security::AclOperation;
using security::Action;
using security::Permission;

constexpr Permission Topic(Action action, Acl acl) {
  return {.resource = security::AclResource::kTopic, .action = action, .acl = acl};
}
constexpr Permission Group(Action action, Acl acl) {
  return {.resource = security::AclResource::kGroup, .action = action, .acl = acl};
}
constexpr Permission Transaction(Action action, Acl acl) {
  return {.resource = security::AclResource::kTransactionalId, .action = action, .acl = acl};
}
constexpr Permission Cluster(Action action, Acl acl) { return {.action = action, .acl = acl}; }

// These set the members of Permission with the same names.
constexpr Permission OrAction(Action action, Permission permission) {
  permission.or_action = action;
  return permission;
}
constexpr Permission OrAcl(Acl acl, Permission permission) {
  permission.or_acl = acl;
  return permission;
}
constexpr Permission OrOnCluster(Acl acl, Permission permission) {
  permission.or_on_cluster = acl;
  return permission;
}
constexpr Permission DenialIsFinal(Permission permission) {
  permission.denial_is_final = true;
  return permission;
}
constexpr Permission AclsOnly(Permission permission) {
  permission.acls_only = true;
  return permission;
}

inline constexpr Permission kWriteTopic = Topic(Action::kProduce, Acl::kWrite);
inline constexpr Permission kReadTopic = Topic(Action::kConsume, Acl::kRead);
inline constexpr Permission kSeeTopic = Topic(Action::kDescribe, Acl::kDescribe);
inline constexpr Permission kSeeTopicConfigs = Topic(Action::kDescribe, Acl::kDescribeConfigs);
inline constexpr Permission kSeeOffsets = Topic(Action::kConsume, Acl::kDescribe);
inline constexpr Permission kReadGroup = Group(Action::kConsume, Acl::kRead);
inline constexpr Permission kSeeGroup = Group(Action::kDescribe, Acl::kDescribe);
inline constexpr Permission kRemoveGroup = Group(Action::kDelete, Acl::kDelete);
inline constexpr Permission kSeeTransaction = Transaction(Action::kDescribe, Acl::kDescribe);
inline constexpr Permission kSeeCluster = Cluster(Action::kDescribe, Acl::kDescribe);
inline constexpr Permission kSeeClusterConfigs = Cluster(Action::kDescribe, Acl::kDescribeConfigs);
inline constexpr Permission kSeeSecurity = Cluster(Action::kCluster, Acl::kDescribe);
inline constexpr Permission kAdminister = Cluster(Action::kCluster, Acl::kAlter);
inline constexpr Permission kConfigureCluster = Cluster(Action::kCluster, Acl::kAlterConfigs);

}  // namespace needs

// The usual shapes of a declaration.
constexpr Admission AdmissionFor(const security::Permission& permission) {
  return permission.resource == security::AclResource::kCluster ? Admission::kOnce
                                                                : Admission::kEachItem;
}
constexpr Operation Use(std::string_view name, security::Permission permission,
                        Rate rate = Rate::kRequests) {
  return {name, AdmissionFor(permission), permission, Audit::kDecision, rate};
}
constexpr Operation Change(std::string_view name, security::Permission permission,
                           Rate rate = Rate::kRequests) {
  return {name, AdmissionFor(permission), permission, Audit::kChange, rate};
}
constexpr Operation NamedChange(std::string_view name, security::Permission permission) {
  return {name, AdmissionFor(permission), permission, Audit::kNamedChange, Rate::kRequests};
}
// A change of the cluster with an audit line for each user, rule or quota.
constexpr Operation ChangeOfItems(std::string_view name, security::Permission permission) {
  return {name, Admission::kEachItem, permission, Audit::kChange, Rate::kRequests};
}
constexpr Operation List(std::string_view name, security::Permission for_each_item) {
  return {name, Admission::kAuthenticated, for_each_item, Audit::kDecision, Rate::kRequests};
}
constexpr Operation Open(std::string_view name, Admission admission, Rate rate) {
  return {name, admission, needs::kSeeCluster, Audit::kDecision, rate};
}

// ---- connections ----

inline constexpr Operation kCheckHealth = Open("CheckHealth", Admission::kAnyone, Rate::kExempt);
inline constexpr Operation kLogIn = Open("LogIn", Admission::kAnyone, Rate::kExempt);
inline constexpr Operation kDiscover = Open("Discover", Admission::kAuthenticated, Rate::kRequests);
inline constexpr Operation kReflect = Open("Reflect", Admission::kAnyPermission, Rate::kRequests);

// ---- records ----

inline constexpr Operation kProduce = Use("Produce", needs::kWriteTopic, Rate::kProducedBytes);
inline constexpr Operation kProduceAsMirror =
    Use("ProduceAsMirror", needs::Topic(needs::Action::kAlter, needs::Acl::kAlter));
inline constexpr Operation kAllocateProducerId = Use("AllocateProducerId", needs::kWriteTopic);
// Kafka's request names no topic, so the permission on any topic is enough.
inline constexpr Operation kInitProducerId =
    Use("InitProducerId", needs::OrOnCluster(needs::Acl::kIdempotentWrite, needs::kWriteTopic));
inline constexpr Operation kConsume = Use("Consume", needs::kReadTopic, Rate::kConsumedBytes);
inline constexpr Operation kListOffsets = Use("ListOffsets", needs::kSeeOffsets);
inline constexpr Operation kFindEpochEnd =
    Use("OffsetForLeaderEpoch", needs::OrOnCluster(needs::Acl::kClusterAction, needs::kSeeOffsets));
inline constexpr Operation kDescribeProducers = Use("DescribeProducers", needs::kReadTopic);
inline constexpr Operation kDeleteRecords =
    NamedChange("DeleteRecords", needs::Topic(needs::Action::kDelete, needs::Acl::kDelete));

// ---- topics ----

inline constexpr Operation kListTopics = List("ListTopics", needs::kSeeTopic);
inline constexpr Operation kDescribeTopic = Use("DescribeTopic", needs::kSeeTopic);
inline constexpr Operation kDescribeConfigs = Use("DescribeConfigs", needs::kSeeTopicConfigs);
inline constexpr Operation kCreateTopic =
    Change("CreateTopic",
           needs::OrOnCluster(needs::Acl::kCreate,
                              needs::Topic(needs::Action::kCreate, needs::Acl::kCreate)),
           Rate::kMutations);
// The archived records may belong to a topic that the caller may not read.
inline constexpr Operation kRestoreFromArchive = Change("RestoreFromArchive", needs::kAdminister);
// Its partition count and replication factor.
inline constexpr Operation kAlterTopic =
    Change("AlterTopic", needs::Topic(needs::Action::kAlter, needs::Acl::kAlter), Rate::kMutations);
inline constexpr Operation kAlterConfigs =
    Change("AlterConfigs", needs::Topic(needs::Action::kAlter, needs::Acl::kAlterConfigs));
inline constexpr Operation kDeleteTopic =
    Change("DeleteTopic",
           needs::DenialIsFinal(needs::OrOnCluster(
               needs::Acl::kDelete, needs::Topic(needs::Action::kDelete, needs::Acl::kDelete))),
           Rate::kMutations);

// Conditions of other operations, which only ACL rules have.
//
// Being told of a topic as a side effect: by its automatic creation, or in a described group.
inline constexpr Operation kSeeTopic = Use("SeeTopic", needs::AclsOnly(needs::kSeeTopic));
// Being told whether a topic to delete exists.
inline constexpr Operation kSeeTopicToDelete = Use(
    "SeeTopicToDelete", needs::AclsOnly(needs::OrOnCluster(needs::Acl::kDelete, needs::kSeeTopic)));
// The configs in the response to Kafka's CreateTopics.
inline constexpr Operation kSeeNewConfigs =
    Use("SeeNewConfigs", needs::AclsOnly(needs::kSeeTopicConfigs));
// The settings in a topic of the gRPC API. Producers and backups of earlier releases depend on them
// with `describe` alone, and would not notice their absence.
inline constexpr Operation kSeeSettings =
    Use("SeeSettings", needs::AclsOnly(needs::DenialIsFinal(
                           needs::OrAcl(needs::Acl::kDescribe, needs::kSeeTopicConfigs))));

// ---- consumer groups ----

inline constexpr Operation kListGroups =
    List("ListGroups", needs::OrOnCluster(needs::Acl::kDescribe, needs::kSeeGroup));
inline constexpr Operation kDescribeGroup = Use("DescribeGroup", needs::kSeeGroup);
// Kafka consumers find their coordinator and offsets with requests that also describe the group.
inline constexpr Operation kFindGroup =
    Use("FindGroup", needs::OrAction(needs::Action::kConsume, needs::kSeeGroup));
inline constexpr Operation kDescribeGroupConfigs = Use(
    "DescribeGroupConfigs", needs::Group(needs::Action::kDescribe, needs::Acl::kDescribeConfigs));
inline constexpr Operation kAlterGroupConfigs =
    Change("AlterGroupConfigs", needs::Group(needs::Action::kAlter, needs::Acl::kAlterConfigs));
// Membership and offset commits.
inline constexpr Operation kUseGroup = Use("UseGroup", needs::kReadGroup);
// The topics of committed or deleted offsets, and those of a gRPC member.
inline constexpr Operation kUseTopicInGroup = Use("UseTopicInGroup", needs::kReadTopic);
// The topics of a member with group.protocol=consumer.
inline constexpr Operation kSubscribe = Use("Subscribe", needs::kSeeOffsets);
inline constexpr Operation kResetOffsets = NamedChange("ResetOffsets", needs::kReadGroup);
inline constexpr Operation kResetOffsetsOfTopic = NamedChange("ResetOffsets", needs::kReadTopic);
inline constexpr Operation kPurgeQueue = NamedChange("PurgeQueue", needs::kReadGroup);
inline constexpr Operation kRedriveQueue = NamedChange("RedriveQueue", needs::kReadGroup);
inline constexpr Operation kDeleteOffsets = Change("DeleteOffsets", needs::kRemoveGroup);
inline constexpr Operation kDeleteGroup = Change("DeleteGroup", needs::kRemoveGroup);

// ---- transactions ----

inline constexpr Operation kTransact =
    Use("Transact", needs::Transaction(needs::Action::kProduce, needs::Acl::kWrite));
inline constexpr Operation kProduceInTransaction =
    Use("ProduceInTransaction", kTransact.permission, Rate::kProducedBytes);
inline constexpr Operation kListTransactions = List("ListTransactions", needs::kSeeTransaction);
inline constexpr Operation kDescribeTransaction =
    Use("DescribeTransaction", needs::kSeeTransaction);
// As kFindGroup, for Kafka producers.
inline constexpr Operation kFindTransaction =
    Use("FindTransaction", needs::OrAction(needs::Action::kProduce, needs::kSeeTransaction));
inline constexpr Operation kWriteTxnMarkers =
    Change("WriteTxnMarkers", needs::OrAcl(needs::Acl::kClusterAction, needs::kAdminister));

// ---- schemas ----
//
// The subjects T-key and T-value have the permissions of the topic T, and any other subject those
// of a topic with its name.

inline constexpr Operation kListSchemas = List("ListSchemas", needs::kSeeTopic);
inline constexpr Operation kReadSchemas = Use("ReadSchemas", needs::kSeeTopic);
inline constexpr Operation kRegisterSchema = NamedChange("RegisterSchema", needs::kWriteTopic);
inline constexpr Operation kDeleteSchemas = NamedChange("DeleteSchemas", kDeleteRecords.permission);
inline constexpr Operation kConfigureSubject =
    NamedChange("ConfigureSubject", kAlterConfigs.permission);
// Global settings, imports, permanent deletions, and changes of the topic _schemas.
inline constexpr Operation kAdministerSchemas = Change("AdministerSchemas", needs::kAdminister);
// Taking _schemas from the registry, and deleting it.
inline constexpr Operation kReplaceSchemas =
    Change("ReplaceSchemas", needs::Cluster(needs::Action::kCluster, needs::Acl::kUnspecified));

// ---- the cluster ----

inline constexpr Operation kDescribeCluster = Use("DescribeCluster", needs::kSeeCluster);
// Without the permission, the list has only the caller's own connections.
inline constexpr Operation kListClients = List("ListClients", needs::kSeeCluster);
inline constexpr Operation kDescribeNodeConfigs =
    Use("DescribeNodeConfigs", needs::kSeeClusterConfigs);
// A request for node configs that changes nothing.
inline constexpr Operation kValidateNodeConfigs =
    Use("ValidateNodeConfigs",
        needs::OrAction(needs::Action::kCluster,
                        needs::Cluster(needs::Action::kAlter, needs::Acl::kAlterConfigs)));
inline constexpr Operation kAlterNodeConfigs = Change("AlterNodeConfigs", needs::kConfigureCluster);
// A log may name anything, and a configuration shows how a node is guarded.
inline constexpr Operation kGetDiagnostics = Use("GetDiagnostics", needs::kAdminister);
inline constexpr Operation kDescribeArchive = Use("DescribeArchive", needs::kAdminister);
inline constexpr Operation kRepairArchive = Change("RepairArchive", needs::kAdminister);
inline constexpr Operation kVerifyReplica = Use("VerifyReplica", needs::kAdminister);
inline constexpr Operation kTransferLeadership = Change("TransferLeadership", needs::kAdminister);
inline constexpr Operation kMoveReplica = Change("MoveReplica", needs::kAdminister);
inline constexpr Operation kCancelMove = Change("CancelMove", needs::kAdminister);
inline constexpr Operation kDrainNode = Change("DrainNode", needs::kAdminister);
inline constexpr Operation kResumeNode = Change("ResumeNode", needs::kAdminister);
inline constexpr Operation kRemoveNode = Change("RemoveNode", needs::kAdminister);
inline constexpr Operation kDemoteNode = Change("DemoteNode", needs::kAdminister);
inline constexpr Operation kLeaseStop = Change("LeaseStop", needs::kAdminister);
inline constexpr Operation kUnpinPartitions = Change("UnpinPartitions", needs::kAdminister);
inline constexpr Operation kConfirmClock = Change("ConfirmClock", needs::kAdminister);
inline constexpr Operation kAcceptLoss = Change("AcceptLoss", needs::kAdminister);
inline constexpr Operation kAlterCluster = Change("AlterCluster", needs::kAdminister);
inline constexpr Operation kChangeKeys = Change("ChangeKeys", needs::kAdminister);
inline constexpr Operation kSendEvent = Change("SendEvent", needs::kAdminister);

// ---- users, rules and quotas ----

inline constexpr Operation kGetAccessPolicy = Use("GetAccessPolicy", needs::kSeeSecurity);
inline constexpr Operation kSetAccessPolicy = Change("SetAccessPolicy", needs::kAdminister);
inline constexpr Operation kListUsers = Use("ListUsers", needs::kSeeSecurity);
// A verifier allows guessing its password offline. No ACL rule grants this, only being a super
// user.
inline constexpr Operation kExportVerifiers =
    Change("ExportVerifiers", needs::Cluster(needs::Action::kCluster, needs::Acl::kUnspecified));
inline constexpr Operation kSetUser = ChangeOfItems("SetUser", needs::kAdminister);
inline constexpr Operation kDeleteUser = ChangeOfItems("DeleteUser", needs::kAdminister);
inline constexpr Operation kListAcls = Use("ListAcls", needs::kSeeSecurity);
inline constexpr Operation kChangeAcls = ChangeOfItems("ChangeAcls", needs::kAdminister);
inline constexpr Operation kDescribeClientQuotas =
    Use("DescribeClientQuotas", needs::kSeeClusterConfigs);
// As with kSeeSettings, `describe` stays enough for the gRPC API.
inline constexpr Operation kListQuotas =
    Use("ListQuotas",
        needs::DenialIsFinal(needs::OrAcl(needs::Acl::kDescribe, needs::kSeeClusterConfigs)));
inline constexpr Operation kSetQuota = ChangeOfItems("SetQuota", needs::kConfigureCluster);

// All of the above, in this order.
std::span<const Operation* const> AllOperations();

// The operation that `word` means on a resource of this kind: an action of a policy ("consume"),
// or the name of an operation in any letter case. Nullopt if there is none for the kind.
std::optional<Operation> FindOperation(std::string_view word, security::AclResource kind);

}  // namespace cairn::operations
