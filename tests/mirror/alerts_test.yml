# For `promtool test rules`.
rule_files: [../../docs/ops/mirror-alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'cairn_mirror_lag_seconds{topic="stuck"}', values: "0+60x10" }
      - { series: 'cairn_mirror_lag_seconds{topic="recovers"}', values: "0 60 120 180 0x6" }
      - { series: 'cairn_mirror_stopped{topic="stuck"}', values: "0 0 1x8" }
      - { series: 'cairn_mirror_stopped{topic="recovers"}', values: "0x10" }
      - { series: 'cairn_mirror_lost_offsets_total{topic="stuck"}', values: "15x130" }
      - { series: 'cairn_mirror_lost_offsets_total{topic="recovers"}', values: "0x130" }
      - { series: 'cairn_mirror_groups_lag_seconds{instance="a"}', values: "0+60x10" }
      - { series: 'cairn_mirror_access_lag_seconds{instance="a"}', values: "0+60x10" }
      - { series: 'up{job="cairn-mirror", instance="a"}', values: "1 1 0x8" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, topic)
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="CairnMirrorLostRecords", topic="stuck"}', value: 1 }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, topic)
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="CairnMirrorAccessLag"}', value: 1 }
          - { labels: '{alertname="CairnMirrorDown"}', value: 1 }
          - { labels: '{alertname="CairnMirrorGroupsLag"}', value: 1 }
          - { labels: '{alertname="CairnMirrorLag", topic="stuck"}', value: 1 }
          - { labels: '{alertname="CairnMirrorLostRecords", topic="stuck"}', value: 1 }
          - { labels: '{alertname="CairnMirrorStopped", topic="stuck"}', value: 1 }
    alert_rule_test:
      - { eval_time: 2h, alertname: CairnMirrorLostRecords, exp_alerts: [] }
