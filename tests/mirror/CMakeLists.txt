# tests/mirror/run has the tests with Apache Kafka and with many kills.
cairn_script_test(mirror/copies-between-cairn-clusters
  COMMAND tests/lib/own_network python3 -B tests/mirror/cairn_test.py $<TARGET_FILE:cairn> LABELS mirror cluster TIMEOUT 900)
cairn_script_test(mirror/applications-continue-after-a-switch
  COMMAND tests/lib/own_network python3 -B tests/mirror/switch_test.py $<TARGET_FILE:cairn> LABELS mirror cluster TIMEOUT 600)
cairn_script_test(mirror/alerts-fire-when-they-should
  COMMAND promtool test rules tests/mirror/alerts_test.yml LABELS mirror TIMEOUT 60)
cairn_script_test(docs/ops/standby
  COMMAND tests/docs/run docs/ops/standby.md $<TARGET_FILE_DIR:cairn> LABELS mirror docs TIMEOUT 300)
