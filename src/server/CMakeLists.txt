cairn_layer(server EXCEPTIONS
  COLD audit.cc config_file.cc config_keys.cc cpu_limit.cc descriptors.cc health.cc kafka_gateway.cc leave_cluster.cc gossip_address.cc membership_options.cc
       local_peers.cc memory_budget.cc memory_limit.cc memory_metrics.cc metric_sources.cc node_options.cc node_security.cc policy_copy.cc port.cc process_events.cc process_tuning.cc
       restart_check.cc revocation_warnings.cc run_server.cc secure_dialer.cc security_files.cc self_report.cc server.cc server_archive.cc
       server_config.cc server_groups.cc server_logins.cc server_node.cc server_schemas.cc server_services.cc server_tokens.cc service_manager.cc stop_endpoint.cc super_user_list.cc
  DEPENDS cairn::console cairn::monitoring cairn::rpc cairn::kafka_rpc cairn::http2 cairn::http cairn::oidc cairn::otel cairn::schemas cairn::state yaml-cpp)
target_compile_definitions(cairn_server PUBLIC CAIRN_VERSION="${PROJECT_VERSION}")
get_property(tests_of_other_folders GLOBAL PROPERTY CAIRN_TESTS_WITH_SERVER)
cairn_test(server WAITING
  SOURCES access_table_test.cc access_test.cc acl_table_test.cc archive_test.cc cluster_test.cc cpu_limit_test.cc ended_rights_test.cc health_test.cc
          memory_budget_test.cc memory_limit_test.cc node_access_test.cc operation_catalog_test.cc self_report_test.cc server_config_test.cc server_test.cc
          stop_endpoint_test.cc tls_test.cc users_test.cc ${tests_of_other_folders}
          ${PROJECT_SOURCE_DIR}/src/apps/backup/snapshot_race_test.cc # its folder is added after this one
  DEPENDS cairn::apps cairn::client cairn::env_testing cairn::otel_testing ${CAIRN_RAPIDCHECK})
if(TARGET server_test) # not in a build without tests
  target_compile_definitions(server_test PRIVATE ACCESS_TABLE="${CMAKE_CURRENT_SOURCE_DIR}/access_table.txt"
                             OPS_DIRECTORY="${PROJECT_SOURCE_DIR}/docs/ops"
                             SOURCE_DIRECTORY="${PROJECT_SOURCE_DIR}")
endif()
cairn_benchmark(rpc_bench rpc_bench.cc cairn::server cairn::env_testing)
cairn_benchmark(handshake_bench handshake_bench.cc cairn::env OpenSSL::SSL)
