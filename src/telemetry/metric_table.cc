#include "telemetry/metric_table.h"

#include <array>

#include "absl/strings/ascii.h"
#include "base/strings.h"

namespace cairn::telemetry {
namespace {

constexpr auto kCounter = MetricKind::kCounter;
constexpr auto kGauge = MetricKind::kGauge;
constexpr auto kHistogram = MetricKind::kHistogram;

template <size_t kCount>
using Names = std::array<std::string_view, kCount>;

constexpr Names<2> kMethodAndCode = {"method", "code"};
constexpr Names<1> kMethod = {"method"};
constexpr Names<1> kApi = {"api"};
constexpr Names<2> kApiAndCode = {"api", "code"};
constexpr Names<1> kRole = {"role"};
constexpr Names<1> kReason = {"reason"};
constexpr Names<4> kZoneLabels = {"kind", "from_zone", "to_zone", "path"};
constexpr Names<1> kTransactionOutcome = {"outcome"};
constexpr Names<1> kProtocol = {"protocol"};
constexpr Names<2> kProtocolAndResult = {"protocol", "result"};
constexpr Names<1> kOutcome = {"outcome"};
constexpr Names<1> kPool = {"pool"};
constexpr Names<1> kQuota = {"quota"};
constexpr Names<2> kQuotaAndPrefix = {"quota", "prefix"};
constexpr Names<1> kDirection = {"direction"};
constexpr Names<1> kOperation = {"operation"};
constexpr Names<2> kOperationAndOutcome = {"operation", "outcome"};
constexpr Names<1> kCertificate = {"certificate"};
constexpr Names<2> kCertificateAndAuthority = {"certificate", "authority"};
constexpr Names<2> kCertificateAndSubject = {"certificate", "subject"};
constexpr Names<1> kCause = {"cause"};
constexpr Names<1> kSource = {"source"};
constexpr Names<2> kStatusAndKind = {"status", "kind"};
constexpr Names<2> kVersionAndCompiler = {"version", "compiler"};
constexpr Names<2> kPartition = {"topic", "partition"};
constexpr Names<2> kDutyAndEvent = {"duty", "of"};
constexpr Names<1> kState = {"state"};
constexpr Names<1> kGroup = {"group"};
constexpr Names<2> kGroupAndState = {"group", "state"};
constexpr Names<2> kGroupAndOutcome = {"group", "outcome"};
constexpr Names<3> kGroupAndPartition = {"group", "topic", "partition"};

// 1, 2, 5 in each decade: from what a call costs at least to where a client has given up. In ns.
constexpr std::array<int64_t, 17> kDurations = {
    50'000,      100'000,       200'000,       500'000,       1'000'000,     2'000'000,
    5'000'000,   10'000'000,    20'000'000,    50'000'000,    100'000'000,   200'000'000,
    500'000'000, 1'000'000'000, 2'000'000'000, 5'000'000'000, 10'000'000'000};
constexpr double kNanoseconds = 1e-9;
constexpr std::array<int64_t, 13> kPowersOfTwo = {1,   2,   4,   8,    16,   32,  64,
                                                  128, 256, 512, 1024, 2048, 4096};

constexpr std::array<MetricSpec, kMetricCount> kTable = {{
    {Metric::kRpcRequests, "cairn_rpc_requests_total", kCounter, "request",
     "Completed RPCs, by method and status code", kMethodAndCode},
    {Metric::kRpcDuration, "cairn_rpc_duration_seconds", kHistogram, "seconds",
     "RPC duration; a stream lasts until its client closes it", kMethod, false, kDurations,
     kNanoseconds},
    {Metric::kRpcStreams, "cairn_rpc_streams", kGauge, "stream", "Open streams"},
    {Metric::kKafkaRequests, "cairn_kafka_requests_total", kCounter, "request",
     "Completed Kafka requests, by API", kApi},
    {Metric::kKafkaDuration, "cairn_kafka_request_seconds", kHistogram, "seconds",
     "Kafka request latency, including the time a fetch waits for records", kApi, false, kDurations,
     kNanoseconds},
    {Metric::kKafkaUnsupported, "cairn_kafka_unsupported_total", kCounter, "request",
     "Unsupported Kafka requests, by API key. Each one closes its connection", kApi},
    {Metric::kKafkaRefused, "cairn_kafka_refused_total", kCounter, "refusal",
     "Topics and partitions rejected with a non-retriable error in Kafka requests, by API and "
     "Kafka error code",
     kApiAndCode},
    {Metric::kProduceDuration,
     "cairn_produce_duration_seconds",
     kHistogram,
     "seconds",
     "Time from the arrival of a batch at the partition leader to its acknowledgement, for unary "
     "calls and streams",
     {},
     false,
     kDurations,
     kNanoseconds},
    {Metric::kProduceInflight, "cairn_produce_inflight_bytes", kGauge, "bytes",
     "Size of the batches accepted but not yet acknowledged"},
    {Metric::kAppendedRecords, "cairn_appended_records_total", kCounter, "record",
     "Records committed on this node's replicas, as leader or follower"},
    {Metric::kAppendedBytes, "cairn_appended_bytes_total", kCounter, "bytes",
     "Stored size of the records committed on this node's replicas"},
    {Metric::kFsyncDuration,
     "cairn_fsync_duration_seconds",
     kHistogram,
     "seconds",
     "Duration of the fdatasync for one group commit, which syncs all its files concurrently",
     {},
     false,
     kDurations,
     kNanoseconds},
    {Metric::kCommitGroup,
     "cairn_commit_group_entries",
     kHistogram,
     "entry",
     "Entries per group commit",
     {},
     false,
     kPowersOfTwo},
    {Metric::kJournaledWrites, "cairn_journaled_writes_total", kCounter, "write",
     "Writes to a log that shared a sync of the journal"},
    {Metric::kDirectWrites, "cairn_direct_writes_total", kCounter, "write",
     "Writes to a log that needed a sync of their own"},
    {Metric::kBulkBudget, "cairn_bulk_budget_bytes_per_second", kGauge, "bytes",
     "Disk bandwidth that producers leave for bulk work; 0: no limit"},
    {Metric::kBulkBytes, "cairn_bulk_bytes_total", kCounter, "bytes",
     "Bytes charged to the bulk budget"},
    {Metric::kBulkWait, "cairn_bulk_wait_seconds_total", kCounter, "seconds",
     "Time that bulk work has waited for its budget"},
    {Metric::kSlowDiskHandovers, "cairn_slow_disk_handovers_total", kCounter, "handover",
     "Handovers of leadership because this disk was slow"},
    {Metric::kDiskFull, "cairn_disk_full", kGauge, "",
     "1 after a write fails for lack of disk space, until space is available again"},
    {Metric::kDiskFree, "cairn_disk_free_bytes", kGauge, "bytes",
     "Free space on the file system of the data directory"},
    {Metric::kDiskWritable, "cairn_disk_writable", kGauge, "",
     "1 if the disk accepts writes; 0 if it is read-only, failing or unresponsive"},
    {Metric::kClockRight, "cairn_clock_right", kGauge, "",
     "1 if the wall clock is trusted; 0 if time-based retention is suspended"},
    {Metric::kMetadataCaughtUp, "cairn_metadata_caught_up", kGauge, "",
     "1 once the node has caught up with the metadata since it started"},
    {Metric::kRetentionWaiting, "cairn_retention_waiting_seconds", kGauge, "seconds",
     "How long retention and other deletions have waited for a controller"},
    {Metric::kDutyAge, "cairn_duty_age_seconds", kGauge, "seconds",
     "Age of a background duty's last_success, last_error, oldest pending_work and problem; the "
     "last two are 0 if there is none",
     kDutyAndEvent},
    {Metric::kTailCache, "cairn_tail_cache_bytes", kGauge, "bytes",
     "Size of the in-memory cache of recent batches"},
    {Metric::kMemoryLimit, "cairn_memory_limit_bytes", kGauge, "bytes",
     "Memory that the node divides among its pools"},
    {Metric::kMemoryPoolUsed, "cairn_memory_pool_used_bytes", kGauge, "bytes",
     "Memory that a pool has in use", kPool},
    {Metric::kMemoryPoolLimit, "cairn_memory_pool_limit_bytes", kGauge, "bytes",
     "A pool's share of the node's memory", kPool},
    {Metric::kMemoryPoolWaiting, "cairn_memory_pool_waiting", kGauge, "request",
     "Requests and downloads that wait for memory of a pool", kPool},
    {Metric::kReplicas, "cairn_replicas", kGauge, "replica",
     "Partition replicas on this node, by role: leader, candidate, follower, or closed after a "
     "fault",
     kRole},
    {Metric::kReplicasWithoutLeader, "cairn_replicas_without_leader", kGauge, "replica",
     "Partition replicas on this node with no known leader; producers to these partitions are "
     "blocked"},
    {Metric::kReplicasDamaged, "cairn_replicas_damaged", kGauge, "replica",
     "Partition replicas on this node with a corrupt log that has not been repaired yet"},
    {Metric::kElections, "cairn_raft_elections_total", kCounter, "election",
     "Elections started by this node's replicas"},
    {Metric::kLeaderChanges, "cairn_raft_leader_changes_total", kCounter, "change",
     "Leader changes observed by this node's replicas"},
    {Metric::kSnapshotsSent, "cairn_raft_snapshots_sent_total", kCounter, "snapshot",
     "Snapshots sent to followers that need entries no longer in the log"},
    {Metric::kSnapshotsReceived, "cairn_raft_snapshots_received_total", kCounter, "snapshot",
     "Snapshots installed on this node"},
    {Metric::kSentEntryBytes, "cairn_raft_sent_bytes_total", kCounter, "bytes",
     "Log entries that this node's leaders sent to followers"},
    {Metric::kLoadedEntryBytes, "cairn_raft_archive_loaded_bytes_total", kCounter, "bytes",
     "Log entries that this node's replicas loaded from the archive to catch up"},
    {Metric::kControllerLeads, "cairn_controller_leads", kGauge, "",
     "1 if this node is the cluster controller"},
    {Metric::kControllerHasLeader, "cairn_controller_has_leader", kGauge, "",
     "1 if this node knows the current controller. Topic and membership changes require a "
     "controller"},
    {Metric::kControllerTerm, "cairn_controller_term", kGauge, "term",
     "Raft term of the controller group"},
    {Metric::kControllerCommitLag, "cairn_controller_commit_lag_entries", kGauge, "entry",
     "Uncommitted entries in this node's controller log"},
    {Metric::kClusterPartitions, "cairn_cluster_partitions", kGauge, "partition",
     "Partitions in the cluster. Only the controller reports the cairn_cluster metrics; other "
     "nodes report 0"},
    {Metric::kClusterOffline, "cairn_cluster_partitions_offline", kGauge, "partition",
     "Partitions without a leader, which accept no writes"},
    {Metric::kClusterUnderReplicated, "cairn_cluster_partitions_under_replicated", kGauge,
     "partition",
     "Partitions with fewer in-sync replicas than their replication factor, including offline "
     "ones"},
    {Metric::kClusterMoving, "cairn_cluster_partitions_moving", kGauge, "partition",
     "Partitions whose replicas are being moved or rebuilt"},
    {Metric::kClusterPinned, "cairn_cluster_partitions_pinned", kGauge, "partition",
     "Partitions that balancing does not even out, after an operator's move or transfer"},
    {Metric::kClusterBalancePaused, "cairn_cluster_balance_paused", kGauge, "",
     "1 if balancing is paused"},
    {Metric::kProducedRecords, "cairn_partition_produced_records_total", kCounter, "record",
     "Records acknowledged to producers; reported by the partition leader", kPartition, true},
    {Metric::kProducedBytes, "cairn_partition_produced_bytes_total", kCounter, "bytes",
     "Size of the acknowledged records, as sent by producers", kPartition, true},
    {Metric::kConsumedRecords, "cairn_partition_consumed_records_total", kCounter, "record",
     "Records that this node served to consumers", kPartition, true},
    {Metric::kConsumedBytes, "cairn_partition_consumed_bytes_total", kCounter, "bytes",
     "Size of the records served to consumers", kPartition, true},
    {Metric::kConsumers, "cairn_partition_consumers", kGauge, "stream",
     "Streams tailing the partition on this node", kPartition, true},
    {Metric::kConsumerLag, "cairn_consumer_lag_records", kGauge, "record",
     "Committed records not yet sent to the slowest tailing stream; absent if there are no such "
     "streams",
     kPartition, true},
    {Metric::kHighWatermark, "cairn_partition_high_watermark", kGauge, "offset",
     "First uncommitted offset", kPartition, true},
    {Metric::kLastStableOffset, "cairn_partition_last_stable_offset", kGauge, "offset",
     "Offset at which committed reads stop. Only for partitions with transactions", kPartition,
     true},
    {Metric::kOldestTransaction, "cairn_partition_oldest_transaction_seconds", kGauge, "seconds",
     "Age of the oldest open transaction, or 0. Only for partitions with transactions", kPartition,
     true},
    {Metric::kLogStart, "cairn_partition_log_start", kGauge, "offset",
     "Earliest available offset; advanced by retention", kPartition, true},
    {Metric::kLogEnd, "cairn_partition_log_end", kGauge, "offset",
     "Offset after the last record written to this replica, committed or not", kPartition, true},
    {Metric::kLogSize, "cairn_partition_size_bytes", kGauge, "bytes",
     "Size of the replica's store files", kPartition, true},
    {Metric::kLogSegments, "cairn_partition_segments", kGauge, "segment",
     "Number of segments in the replica", kPartition, true},
    {Metric::kRaftTerm, "cairn_raft_term", kGauge, "term", "Raft term of the replica", kPartition,
     true},
    {Metric::kRaftRole, "cairn_raft_role", kGauge, "",
     "Role of the replica: 0 follower, 1 candidate, 2 leader, -1 closed after a fault", kPartition,
     true},
    {Metric::kRaftHasLeader, "cairn_raft_has_leader", kGauge, "",
     "1 if the replica has a known leader", kPartition, true},
    {Metric::kRaftCommitLag, "cairn_raft_commit_lag_entries", kGauge, "entry",
     "Entries in the replica that are not yet known to be committed", kPartition, true},
    {Metric::kRaftFollowerLag, "cairn_raft_follower_lag_entries", kGauge, "entry",
     "Replication lag of the slowest follower; reported by the leader, and 0 on other replicas",
     kPartition, true},
    {Metric::kRaftFollowerLagBytes, "cairn_raft_follower_lag_bytes", kGauge, "bytes",
     "Estimated lag of the slowest follower that is out of sync; reported by the leader, and 0 on "
     "other replicas",
     kPartition, true},
    {Metric::kGroups, "cairn_groups", kGauge, "group",
     "Consumer groups coordinated by this node, by state; absent until all groups are loaded",
     kState},
    {Metric::kGroupState, "cairn_group_state", kGauge, "",
     "Group state: 0 empty, 1 preparing a rebalance, 2 completing a rebalance, 3 stable", kGroup},
    {Metric::kGroupMembers, "cairn_group_members", kGauge, "member", "Number of group members",
     kGroup},
    {Metric::kGroupCommitted, "cairn_group_committed_offset", kGauge, "offset",
     "Last committed offset of the group", kGroupAndPartition},
    {Metric::kGroupLag, "cairn_group_lag_records", kGauge, "record",
     "Consumer lag: readable offsets from the committed offset to the leader's high watermark, for "
     "each committed or assigned partition, and all partitions of a stopped group's topics. Absent "
     "while the partition has no reachable leader",
     kGroupAndPartition},
    {Metric::kQueueRecords, "cairn_queue_records", kGauge, "record",
     "Unfinished records of a queue: available, acquired, delayed or failed. They add up to its "
     "lag",
     kGroupAndState},
    {Metric::kQueueOldest, "cairn_queue_oldest_seconds", kGauge, "seconds",
     "Age of the oldest unfinished record of a queue; 0 without one. Absent while it cannot be "
     "read",
     kGroup},
    {Metric::kQueueOutcomes, "cairn_queue_outcomes_total", kCounter, "record",
     "Records of a queue that were accepted, released, rejected, expired, exhausted (the delivery "
     "limit) or lost (removed from the log while unfinished). Failed ones are then dead_lettered "
     "or discarded",
     kGroupAndOutcome},
    {Metric::kQueueDeadLettersBlocked, "cairn_queue_dead_letters_blocked", kGauge, "",
     "1 while the dead letters of a queue cannot be written", kGroup},
    {Metric::kQueuePaused, "cairn_queue_paused", kGauge, "", "1 while a queue is paused", kGroup},
    {Metric::kTransactionsOpen, "cairn_transactions_open", kGauge, "transaction",
     "Open or ending transactions that this node coordinates"},
    {Metric::kTransactionsEnded, "cairn_transactions_ended_total", kCounter, "transaction",
     "Transactions that this node has ended: committed, aborted or timed out", kTransactionOutcome},
    {Metric::kTransactionRequestsLate, "cairn_transaction_requests_late_total", kCounter, "request",
     "Transactional requests that were rejected because they came on a stale connection"},
    {Metric::kSchemaSubjects, "cairn_schema_subjects", kGauge, "subject",
     "Subjects in the schema registry, including soft-deleted ones"},
    {Metric::kSchemaVersions, "cairn_schema_versions", kGauge, "version",
     "Versions in the schema registry, including soft-deleted ones"},
    {Metric::kSchemaBytes, "cairn_schema_bytes", kGauge, "bytes",
     "Size of the schemas in the registry"},
    {Metric::kSchemaRejectedBatches, "cairn_schema_rejected_batches_total", kCounter, "batch",
     "Batches that this node has rejected for their schema IDs"},
    {Metric::kPeerMessagesSent, "cairn_peer_messages_sent_total", kCounter, "message",
     "Raft messages queued for sending to other nodes"},
    {Metric::kPeerMessagesReceived, "cairn_peer_messages_received_total", kCounter, "message",
     "Raft messages received from other nodes"},
    {Metric::kPeerMessagesRefused, "cairn_peer_messages_refused_total", kCounter, "message",
     "Raft messages dropped because there was no connection or its queue was full; Raft retries "
     "them"},
    {Metric::kPeerBytesSent, "cairn_peer_sent_bytes_total", kCounter, "bytes",
     "Bytes sent to other nodes"},
    {Metric::kPeerBytesReceived, "cairn_peer_received_bytes_total", kCounter, "bytes",
     "Bytes received from other nodes"},
    {Metric::kZoneBytes, "cairn_zone_bytes_total", kCounter, "bytes",
     "Bytes received from other nodes and exchanged with clients. The kind is replication, copy, "
     "forwarding, producer, consumer or control. The path is cross, local, or unknown if a zone is "
     "other",
     kZoneLabels},
    {Metric::kPeerConnects, "cairn_peer_connects_total", kCounter, "connection",
     "Connections opened to other nodes"},
    {Metric::kPeerDisconnects, "cairn_peer_disconnects_total", kCounter, "connection",
     "Connections to other nodes that were lost or closed"},
    {Metric::kPeerRejections, "cairn_peer_rejections_total", kCounter, "connection",
     "Peer connections that were rejected or closed, by reason", kReason},
    {Metric::kGossipMembers, "cairn_gossip_members", kGauge, "member",
     "Known gossip members, by status and kind: broker, joining, other cluster, or foreign",
     kStatusAndKind},
    {Metric::kGossipRefused, "cairn_gossip_refused_total", kCounter, "message",
     "Rejected gossip messages, by reason", kReason},
    {Metric::kGossipProbes, "cairn_gossip_probes_total", kCounter, "probe",
     "Gossip probes sent to other members"},
    {Metric::kGossipProbesFailed, "cairn_gossip_probes_failed_total", kCounter, "probe",
     "Gossip probes that received no response"},
    {Metric::kConnections, "cairn_connections", kGauge, "connection",
     "Open connections to the RPC port; may include recently closed connections"},
    {Metric::kConnectionsAccepted, "cairn_connections_accepted_total", kCounter, "connection",
     "Connections accepted on the RPC port, by detected protocol", kProtocol},
    {Metric::kConnectionsRefused, "cairn_connections_refused_total", kCounter, "connection",
     "Connections to the RPC port that were closed before a protocol was established, by reason",
     kReason},
    {Metric::kHttp2ConnectionsClosed, "cairn_grpc_connections_closed_total", kCounter, "connection",
     "gRPC and HTTP/2 connections that this node has closed, by reason", kReason},
    {Metric::kCertificateExpiry, "cairn_tls_certificate_expiry_timestamp_seconds", kGauge,
     "seconds since 1970", "Earliest expiry in the chain of the certificate in use", kCertificate},
    {Metric::kExpiryWarning, "cairn_tls_expiry_warning_timestamp_seconds", kGauge,
     "seconds since 1970",
     "Earliest expiry in that chain that is due for renewal; 0 if there is none",
     kCertificateAndSubject},
    {Metric::kRevocationExpiry, "cairn_tls_revocation_list_expiry_timestamp_seconds", kGauge,
     "seconds since 1970",
     "Expiry time of a CA's revocation list; 0 if the CA has no list, in which case its "
     "certificates are rejected",
     kCertificateAndAuthority},
    {Metric::kRestartBlocked, "cairn_restart_blocked", kGauge, "",
     "1 if the node's next start would fail with its current files", kCause},
    {Metric::kPolicyVersion, "cairn_policy_version", kGauge, "policy",
     "Number of policies loaded since startup; 0 if there is no policy"},
    {Metric::kAuthorization, "cairn_authorization_info", kGauge, "",
     "1, with what decides about access at this node: rules, cluster_policy, policy_file or none",
     kSource},
    {Metric::kLogins, "cairn_logins_total", kCounter, "login",
     "Password and token logins, by protocol and result: ok, wrong, or refused (rate-limited). "
     "Logins with "
     "cached credentials are not counted",
     kProtocolAndResult},
    {Metric::kQuotaThrottled, "cairn_quota_throttled_seconds_total", kCounter, "second",
     "Time for which rate quotas have paused clients", kQuota},
    {Metric::kQuotaRejections, "cairn_quota_rejections_total", kCounter, "rejection",
     "Batches, topics, groups and connections that a quota has rejected", kQuota},
    {Metric::kQuotaUsed, "cairn_quota_used_ratio", kGauge, "ratio",
     "Used part of a quota on a prefix of topics or groups, in the whole cluster; 1 is the limit",
     kQuotaAndPrefix},
    {Metric::kPoolUsed, "cairn_pool_used_ratio", kGauge, "ratio",
     "Used part of a pool that clients share; for coordinators, of the fullest one on the node",
     kPool},
    {Metric::kPoolShareUsed, "cairn_pool_share_used_ratio", kGauge, "ratio",
     "Used part of the share of the user that holds most of a pool; 1 is the limit", kPool},
    {Metric::kSecurityReloads, "cairn_security_reloads_total", kCounter, "reload",
     "Successful reloads of certificates and policies"},
    {Metric::kSecurityReloadFailures, "cairn_security_reload_failures_total", kCounter, "failure",
     "Failed reloads of certificates and policies; the last valid version remains in use"},
    {Metric::kAuditWritten, "cairn_audit_records_written_total", kCounter, "record",
     "Decisions written to the audit log"},
    {Metric::kAuditDropped, "cairn_audit_records_dropped_total", kCounter, "record",
     "Decisions dropped from the audit log"},
    {Metric::kAuditFailures, "cairn_audit_failures_total", kCounter, "failure",
     "Failures to open, write or sync the audit log"},
    {Metric::kLogLinesWritten, "cairn_log_lines_written_total", kCounter, "line",
     "Lines written to the server log"},
    {Metric::kLogLinesDropped, "cairn_log_lines_dropped_total", kCounter, "line",
     "Server log lines dropped because the disk was full or the reader was too slow"},
    {Metric::kLogLineFailures, "cairn_log_failures_total", kCounter, "failure",
     "Failures to open or write the server log"},
    {Metric::kTraceSpans, "cairn_trace_spans_total", kCounter, "span",
     "Trace spans, by outcome: exported, failed, or dropped because the queue was full", kOutcome},
    {Metric::kMetricPushes, "cairn_metric_pushes_total", kCounter, "push",
     "OTLP metric exports, by outcome: exported or failed", kOutcome},
    {Metric::kReady, "cairn_ready", kGauge, "", "1 if /readyz returns 200"},
    {Metric::kBuildInfo, "cairn_build_info", kGauge, "",
     "Always 1; the labels give the version and compiler", kVersionAndCompiler},
    {Metric::kProcessCpu, "cairn_process_cpu_seconds_total", kCounter, "seconds",
     "Total user and system CPU time of the process"},
    {Metric::kProcessMemory, "cairn_process_resident_memory_bytes", kGauge, "bytes",
     "Resident memory of the process"},
    {Metric::kProcessDescriptors, "cairn_process_open_fds", kGauge, "descriptor",
     "Open file descriptors of the process"},
    {Metric::kProcessMaxDescriptors, "cairn_process_max_fds", kGauge, "descriptor",
     "File descriptor limit of the process"},
    {Metric::kProcessThreads, "cairn_process_threads", kGauge, "thread",
     "Number of threads in the process"},
    {Metric::kProcessStart, "cairn_process_start_time_seconds", kGauge, "seconds since 1970",
     "Start time of the process"},
    {Metric::kCompactionPasses, "cairn_compaction_passes_total", kCounter, "pass",
     "Log compaction passes"},
    {Metric::kCompactionBytes, "cairn_compaction_bytes_total", kCounter, "bytes",
     "Bytes read and written by compaction", kDirection},
    {Metric::kCompactionRemoved, "cairn_compaction_removed_records_total", kCounter, "record",
     "Records removed by compaction on this node"},
    {Metric::kCompactionWaiting, "cairn_compaction_waiting_seconds", kGauge, "seconds",
     "Longest time that any log on this node has been waiting for compaction"},
    {Metric::kGroupsDropped, "cairn_metrics_groups_left_out_total", kCounter, "group",
     "Consumer groups omitted from scrapes because of --metrics-max-partitions, summed over all "
     "scrapes"},
    {Metric::kSeriesDropped, "cairn_metrics_partitions_left_out_total", kCounter, "partition",
     "Partitions omitted from scrapes because of --metrics-max-partitions, summed over all "
     "scrapes"},
    {Metric::kArchiveUsable, "cairn_archive_usable", kGauge, "",
     "1 if records can be archived; 0 if the object store rejects requests. Absent without "
     "--archive-url"},
    {Metric::kArchiveLag, "cairn_archive_lag_seconds", kGauge, "seconds",
     "Longest time that a record has been waiting to be archived, across the partitions this node "
     "leads"},
    {Metric::kArchivePending, "cairn_archive_pending_bytes", kGauge, "bytes",
     "Approximate size of the records waiting to be archived"},
    {Metric::kArchiveConflicts, "cairn_archive_conflicts", kGauge, "partition",
     "Partitions whose archive conflicts with their log. Archiving is suspended for these "
     "partitions"},
    {Metric::kArchiveWritten, "cairn_archive_written_bytes_total", kCounter, "bytes",
     "Bytes uploaded to the archive by this node"},
    {Metric::kArchiveRead, "cairn_archive_read_bytes_total", kCounter, "bytes",
     "Bytes read from the archive by this node to serve consumers"},
    {Metric::kArchiveRequests, "cairn_archive_requests_total", kCounter, "request",
     "Completed object store requests, by status code. A retried request counts once",
     kOperationAndOutcome},
    {Metric::kArchiveDuration, "cairn_archive_request_duration_seconds", kHistogram, "seconds",
     "Object store request latency", kOperation, false, kDurations, kNanoseconds},
    {Metric::kArchiveCacheHits, "cairn_archive_cache_hits_total", kCounter, "read",
     "Reads of archived records served from the cache"},
    {Metric::kArchiveCacheMisses, "cairn_archive_cache_misses_total", kCounter, "block",
     "Blocks of archived records fetched from the object store"},
    {Metric::kArchiveStart, "cairn_partition_archive_start", kGauge, "offset",
     "First archived offset; reported by the partition leader", kPartition, true},
    {Metric::kArchiveEnd, "cairn_partition_archive_end", kGauge, "offset",
     "Offset after the last archived record; reported by the partition leader", kPartition, true},
    {Metric::kArchiveBytes, "cairn_partition_archive_bytes", kGauge, "bytes",
     "Approximate size of the partition's archive; reported by the partition leader", kPartition,
     true},
    {Metric::kArchiveIncomplete, "cairn_archive_incomplete", kGauge, "partition",
     "Partitions whose oldest records are missing from the archive for a reason other than "
     "retention"},
    {Metric::kArchiveRemovalFails, "cairn_archive_removal_fails", kGauge, "",
     "1 if expired objects cannot be deleted from the object store"},
}};

constexpr bool IsConsistent() {
  for (size_t i = 0; i < kTable.size(); ++i) {
    const MetricSpec& spec = kTable[i];
    if (static_cast<size_t>(spec.id) != i) return false;
    if ((spec.kind == kHistogram) != !spec.buckets.empty()) return false;
    if (spec.buckets.size() > kMaxBuckets) return false;
    if (spec.per_partition != (spec.labels.data() == kPartition.data())) return false;
  }
  return true;
}
static_assert(IsConsistent());

// "{method,code}". The section of the partition metrics names their labels.
std::string LabelNames(const MetricSpec& spec) {
  if (spec.labels.empty() || spec.per_partition) return "";
  std::string names;
  for (const std::string_view label : spec.labels) {
    names = base::StrCat(names, names.empty() ? "{" : ",", label);
  }
  return names + "}";
}

// The type and the unit, unless they follow from the name or the description.
std::string TypeAndUnit(const MetricSpec& spec) {
  const MetricKind implied =
      spec.name.ends_with("_total") ? MetricKind::kCounter : MetricKind::kGauge;
  std::string text = spec.kind == implied ? "" : base::StrCat(" (", ToString(spec.kind), ")");
  // Without its last letter, "entry" also matches "entries".
  const std::string_view stem = spec.unit.substr(0, spec.unit.size() - 1);
  if (absl::AsciiStrToLower(base::StrCat(spec.name, " ", spec.help)).find(stem) ==
      std::string::npos) {
    text += base::StrCat(" (unit: ", spec.unit, ")");
  }
  return text;
}

// What a metric is told of, as the sections of the page.
enum class Scope { kOfNode, kOfPartition, kOfGroup };

Scope ScopeOf(const MetricSpec& spec) {
  if (spec.per_partition) return Scope::kOfPartition;
  const bool of_group = !spec.labels.empty() && spec.labels.front() == kGroup.front();
  return of_group ? Scope::kOfGroup : Scope::kOfNode;
}

std::string Rows(Scope scope) {
  std::string rows = "| Metric | Description |\n|---|---|\n";
  for (const MetricSpec& spec : kTable) {
    if (ScopeOf(spec) != scope) continue;
    rows = base::StrCat(rows, "| `", spec.name, LabelNames(spec), "`", TypeAndUnit(spec), " | ",
                        spec.help, " |\n");
  }
  return rows;
}

}  // namespace

std::string_view ToString(MetricKind kind) {
  constexpr std::array<std::string_view, 3> kNames = {"counter", "gauge", "histogram"};
  return kNames[static_cast<size_t>(kind)];
}

std::span<const MetricSpec> MetricTable() { return kTable; }
const MetricSpec& SpecOf(Metric metric) { return kTable[static_cast<size_t>(metric)]; }

std::string MetricsPage() {
  return base::StrCat(
      "# Metrics\n\n"
      "`GET /metrics` on the RPC port returns metrics in the Prometheus text format (version "
      "0.0.4). See [Monitoring](monitoring.md#prometheus) for a scrape configuration.\n\n"
      "This page is generated by `cairn docs metrics`. Labels follow the name in braces. "
      "Names that end in `_total` are counters, histograms are marked, and all other metrics are "
      "gauges. "
      "Counters reset to 0 when the process "
      "starts; partition counters reset when the replica is opened.\n\n"
      "## Node metrics\n\n",
      Rows(Scope::kOfNode),
      "\n"
      "## Partition metrics\n\n"
      "Every node exports these metrics for the replicas it holds, up to the limit set by "
      "`--metrics-max-partitions`. A limit of 0 disables them. They have the labels `topic` and "
      "`partition`.\n\n",
      Rows(Scope::kOfPartition),
      "\n"
      "## Consumer group metrics\n\n"
      "The group coordinator exports these metrics for up to `--metrics-max-partitions` partitions "
      "across all groups. A group is either reported with all its partitions or omitted. A group "
      "name that is not valid UTF-8 or is longer than 255 bytes is truncated and given a checksum "
      "suffix.\n\n",
      Rows(Scope::kOfGroup));
}

}  // namespace cairn::telemetry
