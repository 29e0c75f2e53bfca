# The commands of README.md and of the manual, run as a reader would.
cairn_script_test(readme/commands-do-what-it-says
  COMMAND sh -c "scripts/build release cairn && tests/docs/run README.md build/release/bin" LABELS readme slow TIMEOUT 1800)
set_tests_properties(readme/commands-do-what-it-says PROPERTIES RESOURCE_LOCK release-build)
foreach(page first-steps topics records schemas api clients command-line ops/archive ops/backup ops/balancing ops/casbin
    ops/clients ops/cluster ops/install ops/mirror ops/security ops/sizing ops/state ops/teams ops/zones)
  cairn_script_test(docs/${page}
    COMMAND tests/docs/run docs/${page}.md $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
endforeach()
foreach(page ops/sso ops/tracing)
  cairn_script_test(docs/${page}
    COMMAND tests/docs/run --mocks docs/${page}.md $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
endforeach()
foreach(page schemas queues ops/backup)
  cairn_script_test(docs/${page}-on-a-secured-node
    COMMAND tests/docs/run --secured docs/${page}.md $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
endforeach()
cairn_script_test(docs/ops/three-machines-and-their-monitoring
  COMMAND tests/docs/machines_test docs/ops/three-machines.md docs/ops/monitoring.md $<TARGET_FILE_DIR:cairn>
  LABELS docs TIMEOUT 300)
cairn_script_test(docs/ops/maintenance-loses-no-record
  COMMAND tests/docs/machines_test --producer docs/ops/three-machines.md docs/ops/maintenance.md $<TARGET_FILE_DIR:cairn>
  LABELS docs TIMEOUT 900)
# scripts/test guides runs the commands of Kafka, too.
cairn_script_test(docs/from-kafka
  COMMAND tests/docs/from_kafka_test $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
# It compiles the client library, as a project with FetchContent does. scripts/test guides has the other languages, which need
# packages from elsewhere. The page on transactions continues the same project, and also needs Maven.
cairn_script_test(docs/clients-cpp
  COMMAND tests/docs/run docs/clients.md docs/clients/cpp.md docs/transactions.md $<TARGET_FILE_DIR:cairn> LABELS docs slow TIMEOUT 1800)
set_tests_properties(docs/clients-cpp PROPERTIES PROCESSORS ${CAIRN_SLOTS_COMPUTING})
cairn_script_test(docs/kafka
  COMMAND tests/docs/run docs/clients.md docs/kafka.md $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
cairn_script_test(docs/api-is-complete COMMAND tests/docs/api_test $<TARGET_FILE:cairn> LABELS docs TIMEOUT 60)
cairn_script_test(docs/generated-pages-are-those-of-the-program
  COMMAND tests/docs/generated_test $<TARGET_FILE:cairn> LABELS docs TIMEOUT 60)
cairn_script_test(docs/commands-that-pages-name-exist
  COMMAND tests/docs/commands_test $<TARGET_FILE:cairn> LABELS docs TIMEOUT 60)
cairn_script_test(docs/links-lead-somewhere COMMAND tests/docs/links_test LABELS docs TIMEOUT 60)
cairn_script_test(docs/ops/networks
  COMMAND tests/docs/run docs/ops/networks.md $<TARGET_FILE_DIR:cairn> LABELS docs TIMEOUT 300)
cairn_script_test(docs/testing COMMAND tests/docs/testing_test $<TARGET_FILE:cairn> LABELS docs slow TIMEOUT 900)
