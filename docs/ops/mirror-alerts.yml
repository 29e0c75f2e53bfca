# Prometheus alert rules for `cairn mirror run` and `cairn mirror back`, which are scraped by the job "cairn-mirror".
groups:
  - name: cairn-mirror
    rules:
      - alert: CairnMirrorDown
        expr: up{job="cairn-mirror"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The mirror {{ $labels.instance }} cannot be scraped"
          runbook: docs/ops/mirror.md#monitoring

      - alert: CairnMirrorLag
        expr: cairn_mirror_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The mirror of {{ $labels.topic }} is more than a minute behind its source"
          runbook: docs/ops/mirror.md#monitoring

      - alert: CairnMirrorGroupsLag
        expr: cairn_mirror_groups_lag_seconds > 300
        labels: { severity: warning }
        annotations:
          summary: "The mirror {{ $labels.instance }} has not copied all group offsets for five minutes"
          runbook: docs/ops/mirror.md#monitoring

      - alert: CairnMirrorAccessLag
        expr: cairn_mirror_access_lag_seconds > 300
        labels: { severity: warning }
        annotations:
          summary: "The mirror {{ $labels.instance }} has not copied users, ACLs and quotas for five minutes"
          runbook: docs/ops/mirror.md#monitoring

      - alert: CairnMirrorStopped
        expr: cairn_mirror_stopped == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The mirror of {{ $labels.topic }} has stopped"
          runbook: docs/ops/mirror.md#monitoring

      - alert: CairnMirrorLostRecords
        # A loss is often found right after a start, before the first scrape, so a new series counts, too.
        expr: >-
          increase(cairn_mirror_lost_offsets_total[1h]) > 0
          or (cairn_mirror_lost_offsets_total > 0 unless cairn_mirror_lost_offsets_total offset 1h)
        labels: { severity: critical }
        annotations:
          summary: "The source deleted records of {{ $labels.topic }} before they were mirrored"
          runbook: docs/ops/mirror.md#monitoring
