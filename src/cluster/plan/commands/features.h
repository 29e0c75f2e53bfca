// The table of features that need a minimum version on every node. See docs/adr/0035.
//
// A node stops at a command or a metadata field that it does not know, because it would diverge.
// So a feature is available only when every node that may return supports it. Once every member
// does, the controller commits the feature level, and the feature stays available permanently.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"

namespace cairn::cluster {

struct Metadata;
struct NodeDescription;

// A level is a release's version as major * 100 + minor. A release that adds a feature raises its
// minor version.
struct Feature {
  // There is no default, so that a table cannot leave a feature out.
  constexpr Feature(int32_t since, std::string_view words) : level(since), name(words) {}

  int32_t level;
  std::string_view name;  // completes "which does not support ..."
};
inline constexpr int32_t kNewestFeatureLevel = 9;
// The controller waits this long before it commits a level: nodes may still be joining.
inline constexpr int64_t kFeatureLevelDelayMs = 60'000;

namespace feature {
inline constexpr Feature kEveryRelease{0, ""};
inline constexpr Feature kKafkaConfigs{2, "Kafka topic configs"};
inline constexpr Feature kAddPartitions{2, "adding partitions to a topic"};
inline constexpr Feature kDeleteRecords{2, "deleting records before an offset"};
inline constexpr Feature kUsers{2, "users with passwords"};
inline constexpr Feature kCompaction{3, "compacted logs"};
inline constexpr Feature kForwardedReads{3, "forwarded reads"};
inline constexpr Feature kClockReadings{3, "comparing clocks"};
inline constexpr Feature kBatchRules{
    4, "LogAppendTime, max.decompressed.message.bytes or an empty cleanup policy"};
inline constexpr Feature kMixedGroups{4, "consumer groups with members of both protocols"};
inline constexpr Feature kMirror{4, "mirror topics"};
inline constexpr Feature kLagReports{4, "reports of lagging replicas"};
inline constexpr Feature kCopyRate{4, "copy_rate_mib"};
inline constexpr Feature kArchiveReferences{4, "loading replicas from the archive"};
inline constexpr Feature kBalancing{4, "balancing and reassignments"};
inline constexpr Feature kFollowerFetch{4, "fetching from followers"};
inline constexpr Feature kTransactions{4, "transactions"};
inline constexpr Feature kTenants{4, "ACL rules and quotas"};
inline constexpr Feature kFeatureLevels{4, "feature levels"};
inline constexpr Feature kShortWindows{5, "short producer windows"};
inline constexpr Feature kAcceptLoss{5, "accepting a loss"};
inline constexpr Feature kAtomicChanges{5, "this change as a single command"};
inline constexpr Feature kRequestIds{5, "request ids"};
inline constexpr Feature kGroupSettings{5, "settings of consumer groups"};
inline constexpr Feature kGroupRecordTags{5, "assignment epochs and racks of group members"};
inline constexpr Feature kNewerKafkaVersions{5, "the request versions of Kafka 4"};
inline constexpr Feature kMirrorEpochs{5, "epochs of mirror topics"};
inline constexpr Feature kPins{5, "pinned partitions"};
inline constexpr Feature kFiveVoters{5, "five voters for the controller and the internal topics"};
inline constexpr Feature kOnlineRecovery{5, "recovering partitions in a running cluster"};
inline constexpr Feature kPartitionTotals{5, "totals in the cluster report"};
inline constexpr Feature kReportChanges{5, "reports of changed groups"};
inline constexpr Feature kStopLeases{5, "stop leases"};
inline constexpr Feature kNodeMarks{5, "nodes that stay after a drain"};
inline constexpr Feature kForwardedSenders{5, "the users of forwarded writes"};
inline constexpr Feature kSchemaRegistry{5, "the schema registry"};
inline constexpr Feature kShareGroups{5, "share groups"};
inline constexpr Feature kManagedQueues{6, "declaring, pausing, purging or redriving queues"};
inline constexpr Feature kConcurrentArchiveDeletion{6, "deleting archived objects concurrently"};
inline constexpr Feature kRetiredRecoveries{6, "retiring completed recoveries"};
inline constexpr Feature kLossGaps{6, "a gap after an accepted loss"};
inline constexpr Feature kMirrorScopes{6, "stored scopes of mirrors"};
inline constexpr Feature kContacts{7, "contact reports and relayed calls"};
inline constexpr Feature kDutyReports{7, "reports of background duties"};
inline constexpr Feature kDeletedTopicObjects{7, "deleted topics outside the archive's topic list"};
inline constexpr Feature kRecordedGaps{7, "recording the gaps of accepted losses"};
inline constexpr Feature kRestoreHolds{7, "holding a topic during its restore"};
inline constexpr Feature kRestoredPositions{7, "the gaps and ends of restored records"};
inline constexpr Feature kAppendChains{8, "the order of forwarded writes of a stream"};
inline constexpr Feature kVerification{8, "scrubbing and verifying replicas"};
inline constexpr Feature kRollbacks{8, "disks that went back in time"};
inline constexpr Feature kTopicExpiry{8, "expiring the offsets of single topics"};
inline constexpr Feature kSharedTopicLists{8, "storing equal subscriptions once"};
inline constexpr Feature kClusterIdentity{8, "cluster identities"};
inline constexpr Feature kProducerBase{8, "producer IDs that differ between clusters"};
inline constexpr Feature kWithheldTopics{8, "assignments without the topics of a restore"};
inline constexpr Feature kOffsetsArrival{8, "asking whether a transaction's offsets have arrived"};
inline constexpr Feature kClientLists{8, "listing clients"};
inline constexpr Feature kLeaderRacks{8, "preferred racks for leaders"};
inline constexpr Feature kArchivedEnds{8, "recording how far the archive reaches"};
inline constexpr Feature kTimeFailures{9, "jobs that fail by their delivery time"};
inline constexpr Feature kSecurityMode{9, "a stored security mode"};
inline constexpr Feature kStoredRebalances{9, "storing a group during its rebalance"};
inline constexpr Feature kWithdrawals{9, "confirming withdrawals of access"};
inline constexpr Feature kSeveralAuthors{9, "dead letters with several authors"};
}  // namespace feature

// The feature with the higher level; `a` if the levels are equal.
constexpr Feature Newer(const Feature& a, const Feature& b) { return b.level > a.level ? b : a; }

// Whether the cluster may use the feature. A node that is down counts, unless it is replaced or
// permanently fenced, or the cluster already uses features that it lacks.
bool Has(const Metadata& metadata, const Feature& feature);
// As Has, but the nodes in `without` do not count. Errors: FAILED_PRECONDITION with reason
// MIXED_VERSIONS, naming a node that lacks it.
absl::Status Require(const Metadata& metadata, const Feature& feature,
                     std::span<const NodeId> without = {});
// As Has, but exactly the active and draining nodes count. Apply depends on it, so this rule is the
// same in every release.
bool LiveNodesHave(const Metadata& metadata, const Feature& feature);
// For calls to a single node. False for an unknown node before the level is committed.
bool Supports(const Metadata& metadata, NodeId node, const Feature& feature);

// True once a client has used transactions. Earlier releases cannot open the cluster's data then.
bool UsesTransactions(const Metadata& metadata);

// The highest level of the features whose state is in the metadata. Visits every partition.
int32_t StoredFeatureLevel(const Metadata& metadata);
// For `cairn cluster why`: "" unless the node's version lacks features that the cluster uses.
std::string VersionTrouble(const Metadata& metadata, const NodeDescription& node);

// The highest level that all members support.
int32_t CommonFeatureLevel(const Metadata& metadata);
// Errors: FAILED_PRECONDITION with reason MIXED_VERSIONS when the node's version is below `level`.
absl::Status CheckFeatureLevel(const NodeDescription& node, int32_t level);

}  // namespace cairn::cluster
