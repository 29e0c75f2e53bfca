cairn_script_test(kafka/queues-retry-delay-and-keep-failed-jobs
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients jobs LABELS kafka interop TIMEOUT 600)
cairn_script_test(kafka/share-consumers-survive-a-lost-coordinator
  COMMAND tests/queues/run $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/kafka-clients clients LABELS kafka cluster interop TIMEOUT 900)
cairn_script_test(docs/queues COMMAND tests/docs/run docs/queues.md $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
