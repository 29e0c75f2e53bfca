cairn_layer(monitoring
  SOURCES exporter.cc group_metrics.cc group_offsets.cc group_report.cc http_guard.cc http2_closings.cc kafka_log.cc log_gate.cc log_levels.cc
          log_line.cc logger.cc metrics_endpoint.cc metrics_history.cc node_events.cc node_metrics.cc own_hosts.cc
          partition_sums.cc process_metrics.cc refusal_log.cc rpc_log.cc rpc_metrics.cc tls_refusals.cc zone_metrics.cc
  DEPENDS cairn::rpc cairn::kafka_rpc cairn::http cairn::otel cairn::telemetry cairn::json absl::cleanup absl::strings
          absl::synchronization absl::time)
target_compile_definitions(cairn_monitoring PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
cairn_test(monitoring
  SOURCES kafka_log_test.cc logger_test.cc metrics_history_test.cc ops_files_test.cc partition_sums_test.cc refusal_log_test.cc
  DEPENDS cairn::env_testing yaml-cpp ${CAIRN_RAPIDCHECK})
if(TARGET monitoring_test)
  target_compile_definitions(monitoring_test PRIVATE OPS_DIRECTORY="${PROJECT_SOURCE_DIR}/docs/ops" SOURCE_DIRECTORY="${PROJECT_SOURCE_DIR}")
endif()
cairn_test_with_server(cluster_metrics_test.cc group_metrics_test.cc metrics_fault_test.cc metrics_test.cc rpc_log_test.cc tracing_test.cc)
cairn_benchmark(metrics_bench metrics_bench.cc cairn::server cairn::env_testing)
