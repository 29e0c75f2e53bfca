# Alert rules for Prometheus 2. Load with rule_files; docs/ops/runbook.md says what to do for each.
#
# The job that scrapes cairn is called "cairn" here, as in the Helm chart. The labels namespace, service and cluster tell
# clusters apart. `promtool check rules alerts.yml` checks the file.
groups:
  - name: cairn
    rules:
      - alert: CairnNodeDown
        expr: up{job="cairn"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          runbook: docs/ops/runbook.md#cairnnodedown

      - alert: CairnNoTargets
        # A pod that is pending or deleted is no target, so it has no `up`. The second part finds one cluster among several.
        expr: >-
          absent_over_time(up{job="cairn"}[6h])
          or (
            group by (job, namespace, service, cluster) (max_over_time(up{job="cairn"}[6h]))
            unless group by (job, namespace, service, cluster) (up{job="cairn"})
          )
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus finds no node of the cluster"
          runbook: docs/ops/runbook.md#cairnnotargets

      - alert: CairnNotReady
        expr: cairn_ready == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          runbook: docs/ops/runbook.md#cairnnotready

      - alert: CairnNoController
        # By what tells clusters apart, not by what tells nodes apart: targets have an instance, and often a pod, too.
        expr: max by (job, namespace, service, cluster) (cairn_controller_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "the cluster has no controller"
          runbook: docs/ops/runbook.md#cairnnocontroller

      - alert: CairnPartitionsWithoutLeader
        # Only the controller reports it, which also counts the partitions that have no running replica.
        expr: max by (job, namespace, service, cluster) (cairn_cluster_partitions_offline) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no leader"
          runbook: docs/ops/runbook.md#cairnpartitionswithoutleader

      - alert: CairnPartitionsUnderReplicated
        expr: max by (job, namespace, service, cluster) (cairn_cluster_partitions_under_replicated) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have fewer in-sync replicas than their replication factor"
          runbook: docs/ops/runbook.md#cairnpartitionsunderreplicated

      - alert: CairnReplicasClosed
        expr: cairn_replicas{role="closed"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are closed after a fault"
          runbook: docs/ops/runbook.md#cairnreplicasclosed

      - alert: CairnLogDamaged
        expr: cairn_replicas_damaged > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} damaged logs on {{ $labels.instance }} are not repaired"
          runbook: docs/ops/runbook.md#cairnlogdamaged

      - alert: CairnDiskFull
        expr: cairn_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: "the disk of {{ $labels.instance }} is full"
          runbook: docs/ops/runbook.md#cairndiskfull

      - alert: CairnDiskFillsUp
        expr: predict_linear(cairn_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day"
          runbook: docs/ops/runbook.md#cairndiskfillsup

      - alert: CairnDiskFails
        expr: cairn_disk_writable == 0
        labels: { severity: critical }
        annotations:
          summary: "the disk of {{ $labels.instance }} rejects writes"
          runbook: docs/ops/runbook.md#cairndiskfails

      - alert: CairnClockWrong
        expr: cairn_clock_right == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the clock of {{ $labels.instance }} may be wrong; time-based retention is suspended"
          runbook: docs/ops/runbook.md#cairnclockwrong

      - alert: CairnFollowerLags
        expr: cairn_raft_follower_lag_bytes > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a replica of {{ $labels.topic }}/{{ $labels.partition }} is out of sync, and {{ $value | humanize1024 }}B behind"
          runbook: docs/ops/runbook.md#cairnfollowerlags

      - alert: CairnConsumerLags
        expr: cairn_consumer_lag_records > 100000 and deriv(cairn_consumer_lag_records[10m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "a consumer of {{ $labels.topic }}/{{ $labels.partition }} is {{ $value }} records behind, and its lag is growing"
          runbook: docs/ops/runbook.md#cairnconsumerlags

      - alert: CairnQueueStalled
        # State 3 means that it has workers. The counters begin again on another coordinator, so the sum is over all nodes.
        expr: >-
          sum by (job, namespace, service, cluster, group) (cairn_queue_records{state=~"available|acquired"}) > 0
          and max by (job, namespace, service, cluster, group) (cairn_group_state) == 3
          unless sum by (job, namespace, service, cluster, group) (increase(cairn_queue_outcomes_total{outcome=~"accepted|rejected|exhausted"}[5m])) > 0
          unless max by (job, namespace, service, cluster, group) (cairn_queue_paused) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.group }} has workers and {{ $value }} jobs to do, but finishes none"
          runbook: docs/ops/runbook.md#cairnqueuestalled

      - alert: CairnQueueLosesRecords
        # The count is stored, so it continues on another coordinator.
        expr: >-
          max by (job, namespace, service, cluster, group) (cairn_queue_outcomes_total{outcome="lost"})
          - min by (job, namespace, service, cluster, group) (min_over_time(cairn_queue_outcomes_total{outcome="lost"}[1h])) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} jobs of the queue {{ $labels.group }} were deleted before they were finished"
          runbook: docs/ops/runbook.md#cairnqueuelosesrecords

      - alert: CairnQueueJobsFail
        # A new queue's jobs may fail before its first scrape, so a series counts from 0 unless the cluster is new to Prometheus.
        expr: >-
          max by (job, namespace, service, cluster, group, outcome) (cairn_queue_outcomes_total{outcome=~"discarded|dead_lettered"})
          - min by (job, namespace, service, cluster, group, outcome) (min_over_time(cairn_queue_outcomes_total{outcome=~"discarded|dead_lettered"}[1h])) > 0
          or (max by (job, namespace, service, cluster, group, outcome) (cairn_queue_outcomes_total{outcome=~"discarded|dead_lettered"}) > 0
          unless max by (job, namespace, service, cluster, group, outcome) (last_over_time(cairn_queue_outcomes_total{outcome=~"discarded|dead_lettered"}[1h] offset 1h))
          and on (job, namespace, service, cluster) up offset 1h)
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} jobs of the queue {{ $labels.group }} have failed within an hour: {{ $labels.outcome }}"
          runbook: docs/ops/runbook.md#cairnqueuejobsfail

      - alert: CairnDeadLettersBlocked
        expr: max by (job, namespace, service, cluster, group) (cairn_queue_dead_letters_blocked) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.group }} cannot write its dead letters"
          runbook: docs/ops/runbook.md#cairndeadlettersblocked

      - alert: CairnGroupFallsBehind
        # Records come and nothing is committed. The end of a partition is asked of all nodes: who coordinates a group may
        # have no replica. So is what was committed: another node may have begun to coordinate the group.
        # A queue may finish jobs while a delayed one holds its start offset.
        expr: >-
          sum by (job, namespace, service, cluster, group, topic) (
            (
              max by (job, namespace, service, cluster, topic, partition) (cairn_partition_high_watermark)
              - on (job, namespace, service, cluster, topic, partition) group_right ()
              max by (job, namespace, service, cluster, group, topic, partition) (cairn_group_committed_offset)
            ) > 0
            and on (job, namespace, service, cluster, topic, partition)
              max by (job, namespace, service, cluster, topic, partition) (delta(cairn_partition_high_watermark[10m])) > 0
            unless on (job, namespace, service, cluster, group, topic, partition)
              max by (job, namespace, service, cluster, group, topic, partition) (changes(cairn_group_committed_offset[10m])) > 0
          )
          unless on (job, namespace, service, cluster, group) increase(cairn_queue_outcomes_total{outcome="accepted"}[10m]) > 0
          unless on (job, namespace, service, cluster, group) cairn_queue_paused == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the consumer group {{ $labels.group }} has stopped reading {{ $labels.topic }}: {{ $value }} records are unread, and its lag is growing"
          runbook: docs/ops/runbook.md#cairngroupfallsbehind

      - alert: CairnElectionsRepeat
        expr: increase(cairn_raft_elections_total[10m]) > 3 * (1 + sum without (role) (cairn_replicas))
        labels: { severity: warning }
        annotations:
          summary: "replicas on {{ $labels.instance }} start elections repeatedly"
          runbook: docs/ops/runbook.md#cairnelectionsrepeat

      - alert: CairnFsyncSlow
        expr: histogram_quantile(0.99, rate(cairn_fsync_duration_seconds_bucket[5m])) > 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "p99 fdatasync latency is {{ $value }} s on {{ $labels.instance }}"
          runbook: docs/ops/runbook.md#cairnfsyncslow

      - alert: CairnRpcErrors
        expr: >-
          sum without (method, code)
            (rate(cairn_rpc_requests_total{code=~"INTERNAL|UNKNOWN|DATA_LOSS|UNAVAILABLE|RESOURCE_EXHAUSTED"}[5m]))
          > 0.05 * sum without (method, code) (rate(cairn_rpc_requests_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "more than 5% of RPCs fail on {{ $labels.instance }}"
          runbook: docs/ops/runbook.md#cairnrpcerrors

      - alert: CairnMembersFailed
        expr: sum without (status, kind) (cairn_gossip_members{status="failed", kind="broker"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "gossip on {{ $labels.instance }} reports {{ $value }} failed nodes"
          runbook: docs/ops/runbook.md#cairnmembersfailed

      - alert: CairnConnectionsRefused
        expr: increase(cairn_connections_refused_total{reason=~"limit|accept failed"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects new connections ({{ $labels.reason }})"
          runbook: docs/ops/runbook.md#cairnconnectionsrefused

      - alert: CairnCertificateExpires
        expr: (cairn_tls_expiry_warning_timestamp_seconds > 0) - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "the certificate {{ $labels.subject }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/ops/runbook.md#cairncertificateexpires

      - alert: CairnRevocationListExpires
        expr: cairn_tls_revocation_list_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs a new revocation list of {{ $labels.authority }} (for the {{ $labels.certificate }} side)"
          runbook: docs/ops/runbook.md#cairnrevocationlistexpires

      - alert: CairnSecurityReloadFailed
        expr: increase(cairn_security_reload_failures_total[15m]) > 0 or min_over_time(max without (cause) (cairn_restart_blocked)[5m:]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejected a changed certificate, policy or configuration file"
          runbook: docs/ops/runbook.md#cairnsecurityreloadfailed

      - alert: CairnAuditLost
        expr: increase(cairn_audit_records_dropped_total[15m]) > 0 or increase(cairn_audit_failures_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "the audit log of {{ $labels.instance }} cannot be written or loses decisions"
          runbook: docs/ops/runbook.md#cairnauditlost

      - alert: CairnLogLinesLost
        expr: increase(cairn_log_lines_dropped_total[15m]) > 0 or increase(cairn_log_failures_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops log lines"
          runbook: docs/ops/runbook.md#cairnloglineslost

      - alert: CairnTelemetryLost
        expr: >-
          sum without (outcome) (increase(cairn_trace_spans_total{outcome=~"failed|dropped"}[15m])) > 0
          or sum without (outcome) (increase(cairn_metric_pushes_total{outcome="failed"}[15m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops traces or pushed metrics"
          runbook: docs/ops/runbook.md#cairntelemetrylost

      - alert: CairnDescriptorsShort
        expr: cairn_process_open_fds > 0.7 * cairn_process_max_fds
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 70% of its file descriptors"
          runbook: docs/ops/runbook.md#cairndescriptorsshort

      - alert: CairnArchiveStopped
        expr: cairn_archive_usable == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot use its object storage, so archiving has stopped"
          runbook: docs/ops/runbook.md#cairnarchivestopped

      - alert: CairnArchiveLate
        # Three times the default of --archive-delay-ms, and a while for others that are written first.
        expr: cairn_archive_lag_seconds > 3600
        labels: { severity: warning }
        annotations:
          summary: "records on {{ $labels.instance }} have waited {{ $value | humanizeDuration }} to be archived"
          runbook: docs/ops/runbook.md#cairnarchivelate

      - alert: CairnArchiveConflict
        expr: cairn_archive_conflicts > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "the archive differs from the log for {{ $value }} partitions on {{ $labels.instance }}"
          runbook: docs/ops/runbook.md#cairnarchiveconflict

      - alert: CairnArchiveIncomplete
        expr: cairn_archive_incomplete > 0
        for: 1h
        labels: { severity: critical }
        annotations:
          summary: "the archive has lost the oldest records of {{ $value }} partitions on {{ $labels.instance }}"
          runbook: docs/ops/runbook.md#cairnarchiveincomplete

      - alert: CairnArchiveNotCleaned
        expr: cairn_archive_removal_fails == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "the archive of {{ $labels.instance }} cannot delete expired objects"
          runbook: docs/ops/runbook.md#cairnarchivenotcleaned

      - alert: CairnCompactionBehind
        expr: cairn_compaction_waiting_seconds > 3600
        labels: { severity: warning }
        annotations:
          summary: "a compacted topic on {{ $labels.instance }} has waited for {{ $value | humanizeDuration }} to be compacted"
          runbook: docs/ops/runbook.md#cairncompactionbehind
      - alert: CairnDutyNotDone
        expr: cairn_duty_age_seconds{of="problem"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the background duty {{ $labels.duty }} of {{ $labels.instance }} keeps failing or is overdue"
          runbook: docs/ops/runbook.md#cairndutynotdone
      - alert: CairnRetentionWaits
        expr: cairn_retention_waiting_seconds > 300
        labels: { severity: warning }
        annotations:
          summary: "retention on {{ $labels.instance }} has waited for {{ $value | humanizeDuration }} for a controller"
          runbook: docs/ops/runbook.md#cairnretentionwaits
      - alert: CairnTransactionOpenLong
        expr: cairn_partition_oldest_transaction_seconds > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a transaction in {{ $labels.topic }}/{{ $labels.partition }} has been open for {{ $value | humanizeDuration }}"
          runbook: docs/ops/runbook.md#cairntransactionopenlong

      - alert: CairnQuotaAlmostReached
        expr: max without (instance, pod) (cairn_quota_used_ratio) >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.prefix }} uses {{ $value | humanizePercentage }} of its {{ $labels.quota }} quota"
          runbook: docs/ops/runbook.md#cairnquotaalmostreached

      - alert: CairnPoolAlmostFull
        expr: cairn_pool_share_used_ratio >= 0.7 or cairn_pool_used_ratio >= 0.7
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The pool {{ $labels.pool }} of {{ $labels.instance }}, or a user's share of it, is {{ $value | humanizePercentage }} full"
          runbook: docs/ops/runbook.md#cairnpoolalmostfull
