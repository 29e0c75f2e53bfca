# What the alert rules say about some histories: `promtool test rules alerts_test.yml`.
rule_files: [../../docs/ops/alerts.yml]
evaluation_interval: 1m

tests:
  # Targets of Kubernetes have more labels than their address. One node of three is cut off.
  - interval: 1m
    input_series:
      - series: 'cairn_controller_has_leader{job="cairn", instance="10.0.0.1:8400", pod="cairn-0", node="a"}'
        values: '1+0x10'
      - series: 'cairn_controller_has_leader{job="cairn", instance="10.0.0.2:8400", pod="cairn-1", node="b"}'
        values: '1+0x10'
      - series: 'cairn_controller_has_leader{job="cairn", instance="10.0.0.3:8400", pod="cairn-2", node="c"}'
        values: '0+0x10'
    alert_rule_test:
      - { eval_time: 10m, alertname: CairnNoController, exp_alerts: [] }

  # All of one cluster, beside another one that is well.
  - interval: 1m
    input_series:
      - series: 'cairn_controller_has_leader{job="cairn", namespace="sick", instance="10.0.0.1:8400", pod="cairn-0"}'
        values: '0+0x10'
      - series: 'cairn_controller_has_leader{job="cairn", namespace="sick", instance="10.0.0.2:8400", pod="cairn-1"}'
        values: '0+0x10'
      - series: 'cairn_controller_has_leader{job="cairn", namespace="well", instance="10.0.0.3:8400", pod="cairn-0"}'
        values: '1+0x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: CairnNoController
        exp_alerts:
          - exp_labels: { severity: critical, job: cairn, namespace: sick }
            exp_annotations:
              summary: the cluster has no controller
              runbook: docs/ops/runbook.md#cairnnocontroller

  # No replica of 50 partitions is running. The controller changes in the 5th minute.
  - interval: 1m
    input_series:
      - series: 'cairn_cluster_partitions_offline{job="cairn", instance="a"}'
        values: '50+0x4 0+0x20'
      - series: 'cairn_cluster_partitions_offline{job="cairn", instance="b"}'
        values: '0+0x4 50+0x20'
      - series: 'cairn_cluster_partitions_under_replicated{job="cairn", instance="a"}'
        values: '70+0x4 0+0x20'
      - series: 'cairn_cluster_partitions_under_replicated{job="cairn", instance="b"}'
        values: '0+0x4 70+0x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: CairnPartitionsWithoutLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: cairn }
            exp_annotations:
              summary: 50 partitions have no leader
              runbook: docs/ops/runbook.md#cairnpartitionswithoutleader
      - { eval_time: 14m, alertname: CairnPartitionsUnderReplicated, exp_alerts: [] }
      - eval_time: 16m
        alertname: CairnPartitionsUnderReplicated
        exp_alerts:
          - exp_labels: { severity: warning, job: cairn }
            exp_annotations:
              summary: 70 partitions have fewer in-sync replicas than their replication factor
              runbook: docs/ops/runbook.md#cairnpartitionsunderreplicated

  # Records come to all partitions of "orders". Of partition 0 and 1 "stuck" reads nothing, "slow" reads too little, and "idle"
  # reads a topic to which nothing comes. The node that coordinates the groups has no replica.
  - interval: 1m
    input_series:
      - series: 'cairn_partition_high_watermark{job="cairn", instance="b", topic="orders", partition="0"}'
        values: '100+10x60'
      - series: 'cairn_partition_high_watermark{job="cairn", instance="b", topic="orders", partition="1"}'
        values: '100+10x60'
      - series: 'cairn_partition_high_watermark{job="cairn", instance="b", topic="orders", partition="2"}'
        values: '100+10x60'
      - series: 'cairn_partition_high_watermark{job="cairn", instance="c", topic="orders", partition="0"}'
        values: '90+10x60'
      - series: 'cairn_partition_high_watermark{job="cairn", instance="b", topic="old", partition="0"}'
        values: '100+0x60'
      - series: 'cairn_group_committed_offset{job="cairn", instance="a", group="stuck", topic="orders", partition="0"}'
        values: '100+0x60'
      - series: 'cairn_group_committed_offset{job="cairn", instance="a", group="stuck", topic="orders", partition="1"}'
        values: '50+0x60'
      - series: 'cairn_group_committed_offset{job="cairn", instance="a", group="stuck", topic="orders", partition="2"}'
        values: '100+10x60'
      - series: 'cairn_group_committed_offset{job="cairn", instance="a", group="slow", topic="orders", partition="0"}'
        values: '100+1x60'
      - series: 'cairn_group_committed_offset{job="cairn", instance="a", group="idle", topic="old", partition="0"}'
        values: '1+0x60'
    alert_rule_test:
      - { eval_time: 9m, alertname: CairnGroupFallsBehind, exp_alerts: [] }
      - eval_time: 30m
        alertname: CairnGroupFallsBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: cairn, group: stuck, topic: orders }
            exp_annotations:
              summary: "the consumer group stuck has stopped reading orders: 650 records are unread, and its lag is growing"
              runbook: docs/ops/runbook.md#cairngroupfallsbehind

  # A group that reads is coordinated by another node from the 20th minute on.
  - interval: 1m
    input_series:
      - series: 'cairn_partition_high_watermark{job="cairn", instance="a", topic="orders", partition="0"}'
        values: '100+10x60'
      - series: 'cairn_group_committed_offset{job="cairn", instance="a", group="well", topic="orders", partition="0"}'
        values: '95+10x19 stale'
      - series: 'cairn_group_committed_offset{job="cairn", instance="b", group="well", topic="orders", partition="0"}'
        values: '_x20 295+10x40'
    alert_rule_test:
      - { eval_time: 21m, alertname: CairnGroupFallsBehind, exp_alerts: [] }
      - { eval_time: 32m, alertname: CairnGroupFallsBehind, exp_alerts: [] }
      - { eval_time: 55m, alertname: CairnGroupFallsBehind, exp_alerts: [] }

  # A follower is out of sync for a moment, and another one permanently.
  - interval: 1m
    input_series:
      - series: 'cairn_raft_follower_lag_bytes{instance="a", topic="orders", partition="0"}'
        values: '0 0 4096 0+0x7'
      - series: 'cairn_raft_follower_lag_bytes{instance="a", topic="orders", partition="1"}'
        values: '2097152+0x10'
    alert_rule_test:
      - eval_time: 7m
        alertname: CairnFollowerLags
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, topic: orders, partition: "1" }
            exp_annotations:
              summary: a replica of orders/1 is out of sync, and 2MiB behind
              runbook: docs/ops/runbook.md#cairnfollowerlags

  # The value is 0 while no certificate of the chain is due for renewal.
  - interval: 1m
    input_series:
      - series: 'cairn_tls_expiry_warning_timestamp_seconds{instance="a", certificate="peer", subject="root"}'
        values: '87000+0x10'
      - series: 'cairn_tls_expiry_warning_timestamp_seconds{instance="b", certificate="peer"}'
        values: '0+0x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: CairnCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, certificate: peer, subject: root }
            exp_annotations:
              summary: the certificate root of a expires in 1d 0h 0m 0s
              runbook: docs/ops/runbook.md#cairncertificateexpires

  # Two weeks are 1,209,600 s. Without a list of an authority the value is 0.
  - interval: 1m
    input_series:
      - series: 'cairn_tls_revocation_list_expiry_timestamp_seconds{instance="a", certificate="server", authority="new"}'
        values: '1300000+0x10'
      - series: 'cairn_tls_revocation_list_expiry_timestamp_seconds{instance="a", certificate="server", authority="old"}'
        values: '1209600+0x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: CairnRevocationListExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, certificate: server, authority: old }
            exp_annotations:
              summary: a needs a new revocation list of old (for the server side)
              runbook: docs/ops/runbook.md#cairnrevocationlistexpires

  - interval: 1m
    input_series:
      - series: 'cairn_partition_oldest_transaction_seconds{instance="a", topic="orders", partition="1"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 19m
        alertname: CairnTransactionOpenLong
      - eval_time: 25m
        alertname: CairnTransactionOpenLong
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, topic: orders, partition: "1" }
            exp_annotations:
              summary: a transaction in orders/1 has been open for 25m 0s
              runbook: docs/ops/runbook.md#cairntransactionopenlong

  - interval: 1m
    input_series:
      - series: 'cairn_duty_age_seconds{instance="a", duty="retention", of="problem"}'
        values: '0x4 10+60x10'
      - series: 'cairn_duty_age_seconds{instance="a", duty="repair", of="last_success"}'
        values: '0+60x15'
    alert_rule_test:
      - eval_time: 8m
        alertname: CairnDutyNotDone
      - eval_time: 11m
        alertname: CairnDutyNotDone
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, duty: retention, of: problem }
            exp_annotations:
              summary: the background duty retention of a keeps failing or is overdue
              runbook: docs/ops/runbook.md#cairndutynotdone

  # Every node reports the same usage, and there is one alert.
  - interval: 1m
    input_series:
      - series: 'cairn_quota_used_ratio{instance="a", quota="stored_bytes", prefix="bulk-*"}'
        values: '0.7x10 0.9x10'
      - series: 'cairn_quota_used_ratio{instance="b", quota="stored_bytes", prefix="bulk-*"}'
        values: '0.7x10 0.9x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: CairnQuotaAlmostReached
      - eval_time: 20m
        alertname: CairnQuotaAlmostReached
        exp_alerts:
          - exp_labels: { severity: warning, quota: stored_bytes, prefix: bulk-* }
            exp_annotations:
              summary: bulk-* uses 90% of its stored_bytes quota
              runbook: docs/ops/runbook.md#cairnquotaalmostreached

  # A user nears its share while the pool has room.
  - interval: 1m
    input_series:
      - series: 'cairn_pool_share_used_ratio{instance="a", pool="transactional_ids"}'
        values: '0.6x15 0.75x15'
      - series: 'cairn_pool_used_ratio{instance="a", pool="transactional_ids"}'
        values: '0.42x15 0.53x15'
    alert_rule_test:
      - eval_time: 15m
        alertname: CairnPoolAlmostFull
      - eval_time: 30m
        alertname: CairnPoolAlmostFull
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, pool: transactional_ids }
            exp_annotations:
              summary: The pool transactional_ids of a, or a user's share of it, is 75% full
              runbook: docs/ops/runbook.md#cairnpoolalmostfull

  # The jobs of a new queue fail before its first scrape.
  - interval: 1m
    input_series:
      - { series: 'up{job="cairn"}', values: '1x200' }
      - { series: 'cairn_queue_outcomes_total{job="cairn", group="old", outcome="discarded"}', values: '7x200' }
      - { series: 'cairn_queue_outcomes_total{job="cairn", group="new", outcome="discarded"}', values: '_x70 5x130' }
    promql_expr_test:
      - { expr: 'ALERTS{alertname="CairnQueueJobsFail"}', eval_time: 65m, exp_samples: [] }
      - expr: count by (group) (ALERTS{alertname="CairnQueueJobsFail", alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{group="new"}', value: 1 }]
      - { expr: 'ALERTS{alertname="CairnQueueJobsFail"}', eval_time: 140m, exp_samples: [] }

  # Of three queues with a backlog, one works, one is stuck, and one has no workers.
  - interval: 1m
    input_series:
      - { series: 'cairn_queue_records{group="works", state="available"}', values: '50x30' }
      - { series: 'cairn_group_state{group="works"}', values: '3x30' }
      - { series: 'cairn_queue_outcomes_total{group="works", outcome="accepted"}', values: '0+5x30' }
      - { series: 'cairn_queue_outcomes_total{group="works", outcome="lost"}', values: '7x30' }
      - { series: 'cairn_queue_dead_letters_blocked{group="works"}', values: '0x30' }
      - { series: 'cairn_queue_records{group="stuck", state="available"}', values: '50x30' }
      - { series: 'cairn_group_state{group="stuck"}', values: '3x30' }
      - { series: 'cairn_queue_outcomes_total{group="stuck", outcome="accepted"}', values: '9x30' }
      - { series: 'cairn_queue_outcomes_total{group="stuck", outcome="lost"}', values: '0x30' }
      - { series: 'cairn_queue_dead_letters_blocked{group="stuck"}', values: '1x30' }
      - { series: 'cairn_queue_records{group="idle", state="available"}', values: '50x30' }
      - { series: 'cairn_group_state{group="idle"}', values: '0x30' }
      - { series: 'cairn_queue_outcomes_total{group="idle", outcome="accepted"}', values: '9x30' }
      - { series: 'cairn_queue_outcomes_total{group="idle", outcome="lost"}', values: '0x9 4x20' }
      - { series: 'cairn_queue_dead_letters_blocked{group="idle"}', values: '0x30' }
      - { series: 'cairn_queue_outcomes_total{group="works", outcome="dead_lettered"}', values: '7x30' }
      - { series: 'cairn_queue_outcomes_total{group="paused", outcome="discarded"}', values: '0x9 100x20' }
      - { series: 'cairn_queue_records{group="paused", state="available"}', values: '50x30' }
      - { series: 'cairn_group_state{group="paused"}', values: '3x30' }
      - { series: 'cairn_queue_paused{group="paused"}', values: '1x30' }
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing", group!=""})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="CairnQueueStalled", group="stuck"}', value: 1 }
          - { labels: '{alertname="CairnDeadLettersBlocked", group="stuck"}', value: 1 }
          - { labels: '{alertname="CairnQueueLosesRecords", group="idle"}', value: 1 }
          - { labels: '{alertname="CairnQueueJobsFail", group="paused"}', value: 1 }
