cairn_script_test(kafka/queues-retry-delay-and-keep-failed-jobs
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients jobs LABELS kafka interop TIMEOUT 600)
cairn_script_test(kafka/share-consumers-survive-a-lost-coordinator
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients clients LABELS kafka cluster interop TIMEOUT 900)
cairn_script_test(kafka/queues-are-declared-paused-and-redriven
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients operations LABELS kafka interop TIMEOUT 600)
cairn_script_test(kafka/queues-return-failed-jobs-once-and-unchanged
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients letters LABELS kafka interop TIMEOUT 600)
cairn_script_test(kafka/queues-lose-no-job-and-run-none-early
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients keeping LABELS kafka interop TIMEOUT 600)
cairn_script_test(docs/queues COMMAND tests/docs/run docs/queues.md $<TARGET_FILE_DIR:cairn> LABELS docs interop TIMEOUT 300)
cairn_script_test(kafka/share-groups-hold-a-million-delayed-jobs
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients delays LABELS kafka interop TIMEOUT 900)
