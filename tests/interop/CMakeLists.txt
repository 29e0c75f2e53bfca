cairn_script_test(interop/grpc-js-with-the-proto-of-the-ancestor
  COMMAND tests/interop/run ancestor_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop LABELS interop TIMEOUT 300)
cairn_script_test(interop/what-the-console-computes
  COMMAND tests/interop/run console_page_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop LABELS interop TIMEOUT 300)
cairn_script_test(interop/the-console-in-a-browser
  COMMAND tests/interop/run console_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/jobs-in-the-console-with-a-thousand-topics
  COMMAND tests/interop/run console_jobs_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/binary-records-in-the-console
  COMMAND tests/interop/run console_binary_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium protoc LABELS interop TIMEOUT 300)
cairn_script_test(interop/daily-jobs-and-permissions-in-the-console
  COMMAND tests/interop/run console_daily_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
# A browser that has to share the machine takes minutes for a page.
set_tests_properties(interop/the-console-in-a-browser interop/jobs-in-the-console-with-a-thousand-topics interop/binary-records-in-the-console
  interop/daily-jobs-and-permissions-in-the-console PROPERTIES PROCESSORS ${all_slots})
cairn_script_test(interop/a-browser-and-grpc-js-log-in-with-a-password
  COMMAND tests/interop/run passwords_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/traces-and-metrics-arrive-by-otlp
  COMMAND tests/interop/run otlp_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop
          /usr/include/opentelemetry/proto/collector/trace/v1/trace_service.proto LABELS interop TIMEOUT 300)

add_executable(gossip_agent EXCLUDE_FROM_ALL gossip_agent.cc)
target_link_libraries(gossip_agent PRIVATE cairn::gossip)
cairn_script_test(interop/serf-agents-gossip-with-us
  COMMAND tests/interop/run-serf serf_test.js $<TARGET_FILE:gossip_agent> LABELS interop TIMEOUT 300)
cairn_script_test(interop/serf-agents-are-members-of-a-cluster-of-nodes
  COMMAND tests/interop/run-serf serf_node_test.js $<TARGET_FILE:cairn> LABELS interop TIMEOUT 300)
# The longest of all begin first.
set_tests_properties(interop/serf-agents-gossip-with-us PROPERTIES COST 100)
set_tests_properties(interop/serf-agents-are-members-of-a-cluster-of-nodes PROPERTIES COST 70)

add_executable(casbin_agent EXCLUDE_FROM_ALL casbin_agent.cc)
target_link_libraries(casbin_agent PRIVATE cairn::security)
cairn_script_test(interop/casbin-decides-as-we-do
  COMMAND tests/interop/run-casbin $<TARGET_FILE:casbin_agent> ${CMAKE_BINARY_DIR}/interop-casbin LABELS interop TIMEOUT 300)
cairn_script_test(interop/administration-in-the-console
  COMMAND tests/interop/run console_admin_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium kcat LABELS interop TIMEOUT 600)
cairn_script_test(interop/a-standby-in-the-console
  COMMAND tests/interop/run console_standby_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/schemas-in-the-console
  COMMAND tests/interop/run console_schemas_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/queues-in-the-console
  COMMAND tests/interop/run console_queue_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/clients-in-the-console
  COMMAND tests/interop/run console_clients_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium kcat LABELS interop TIMEOUT 300)
cairn_script_test(interop/balancing-in-the-console
  COMMAND tests/interop/run console_balance_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/tokens-of-an-oidc-provider
  COMMAND tests/interop/run oidc_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 600)
set_tests_properties(interop/tokens-of-an-oidc-provider PROPERTIES PROCESSORS ${all_slots})
cairn_script_test(interop/pages-and-tabs-in-the-console
  COMMAND tests/interop/run console_tabs_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
cairn_script_test(interop/records-are-the-same-in-the-console-and-on-every-path
  COMMAND tests/interop/run records_test.js $<TARGET_FILE:cairn> ${CMAKE_BINARY_DIR}/interop chromium LABELS interop TIMEOUT 300)
