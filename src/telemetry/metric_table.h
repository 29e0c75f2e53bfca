// Every metric of cairn, in one table: what a scrape shows, what docs/ops/metrics.md says, what
// dashboards and alerts may name.
//
// Whoever has a value to show names the metric by its enumerator; name, labels and buckets stand
// here alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace cairn::telemetry {

enum class Metric : uint8_t {
  kRpcRequests,
  kRpcDuration,
  kRpcStreams,
  kKafkaRequests,
  kKafkaDuration,
  kKafkaUnsupported,
  kKafkaRefused,
  kProduceDuration,
  kProduceInflight,
  kAppendedRecords,
  kAppendedBytes,
  kFsyncDuration,
  kCommitGroup,
  kJournaledWrites,
  kDirectWrites,
  kBulkBudget,
  kBulkBytes,
  kBulkWait,
  kSlowDiskHandovers,
  kDiskFull,
  kDiskFree,
  kDiskWritable,
  kClockRight,
  kMetadataCaughtUp,
  kRetentionWaiting,
  kDutyAge,
  kTailCache,
  kMemoryLimit,
  kMemoryPoolUsed,
  kMemoryPoolLimit,
  kMemoryPoolWaiting,
  kReplicas,
  kReplicasWithoutLeader,
  kReplicasDamaged,
  kElections,
  kLeaderChanges,
  kSnapshotsSent,
  kSnapshotsReceived,
  kSentEntryBytes,
  kLoadedEntryBytes,
  kControllerLeads,
  kControllerHasLeader,
  kControllerTerm,
  kControllerCommitLag,
  kClusterPartitions,
  kClusterOffline,
  kClusterUnderReplicated,
  kClusterMoving,
  kClusterPinned,
  kClusterBalancePaused,
  kProducedRecords,
  kProducedBytes,
  kConsumedRecords,
  kConsumedBytes,
  kConsumers,
  kConsumerLag,
  kHighWatermark,
  kLastStableOffset,
  kOldestTransaction,
  kLogStart,
  kLogEnd,
  kLogSize,
  kLogSegments,
  kRaftTerm,
  kRaftRole,
  kRaftHasLeader,
  kRaftCommitLag,
  kRaftFollowerLag,
  kRaftFollowerLagBytes,
  kGroups,
  kGroupState,
  kGroupMembers,
  kGroupCommitted,
  kGroupLag,
  kQueueRecords,
  kQueueOldest,
  kQueueOutcomes,
  kQueueDeadLettersBlocked,
  kQueuePaused,
  kTransactionsOpen,
  kTransactionsEnded,
  kTransactionRequestsLate,
  kSchemaSubjects,
  kSchemaVersions,
  kSchemaBytes,
  kSchemaRejectedBatches,
  kPeerMessagesSent,
  kPeerMessagesReceived,
  kPeerMessagesRefused,
  kPeerBytesSent,
  kPeerBytesReceived,
  kZoneBytes,
  kPeerConnects,
  kPeerDisconnects,
  kPeerRejections,
  kGossipMembers,
  kGossipRefused,
  kGossipProbes,
  kGossipProbesFailed,
  kConnections,
  kConnectionsAccepted,
  kConnectionsRefused,
  kHttp2ConnectionsClosed,
  kCertificateExpiry,
  kExpiryWarning,
  kRevocationExpiry,
  kRestartBlocked,
  kPolicyVersion,
  kAuthorization,
  kLogins,
  kQuotaThrottled,
  kQuotaRejections,
  kQuotaUsed,
  kPoolUsed,
  kPoolShareUsed,
  kSecurityReloads,
  kSecurityReloadFailures,
  kAuditWritten,
  kAuditDropped,
  kAuditFailures,
  kLogLinesWritten,
  kLogLinesDropped,
  kLogLineFailures,
  kTraceSpans,
  kMetricPushes,
  kReady,
  kBuildInfo,
  kProcessCpu,
  kProcessMemory,
  kProcessDescriptors,
  kProcessMaxDescriptors,
  kProcessThreads,
  kProcessStart,
  kCompactionPasses,
  kCompactionBytes,
  kCompactionRemoved,
  kCompactionWaiting,
  kGroupsDropped,
  kSeriesDropped,
  kArchiveUsable,
  kArchiveLag,
  kArchivePending,
  kArchiveConflicts,
  kArchiveWritten,
  kArchiveRead,
  kArchiveRequests,
  kArchiveDuration,
  kArchiveCacheHits,
  kArchiveCacheMisses,
  kArchiveStart,
  kArchiveEnd,
  kArchiveBytes,
  kArchiveIncomplete,
  kArchiveRemovalFails,
};
inline constexpr size_t kMetricCount = static_cast<size_t>(Metric::kArchiveRemovalFails) + 1;

enum class MetricKind : uint8_t { kCounter, kGauge, kHistogram };
std::string_view ToString(MetricKind kind);

// More would make an Observe slow and a histogram many series.
inline constexpr size_t kMaxBuckets = 24;

struct MetricSpec {
  Metric id;
  std::string_view name;  // "cairn_..."
  MetricKind kind;
  // Of the value as it is shown: "bytes", "seconds", or one of what is counted ("record"); "" for a
  // state, which is 0 or 1 or some such number.
  std::string_view unit;
  std::string_view help;  // a sentence without its period
  std::span<const std::string_view> labels = {};
  bool per_partition = false;  // labels are topic and partition: bounded by configuration
  // Of a histogram: what an observation is counted under, up to and including, ascending, in the
  // unit of Observe; times `scale` it is in `unit`.
  std::span<const int64_t> buckets = {};
  double scale = 1;
};

// In the order of Metric.
std::span<const MetricSpec> MetricTable();
const MetricSpec& SpecOf(Metric metric);

// docs/ops/metrics.md: the table for people.
std::string MetricsPage();

}  // namespace cairn::telemetry
