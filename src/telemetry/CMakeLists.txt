cairn_layer(telemetry JOINS port
  SOURCES duties.cc instruments.cc metric_table.cc prometheus_parser.cc prometheus_text.cc registry.cc samples.cc
  DEPENDS cairn::base cairn::env absl::strings prometheus-cpp::core)
cairn_test(telemetry
  SOURCES duties_test.cc instruments_test.cc metric_table_test.cc prometheus_parser_test.cc prometheus_text_test.cc registry_test.cc
  DEPENDS cairn::env_sim)
if(TARGET telemetry_test) # not in a build without tests
  target_compile_definitions(telemetry_test PRIVATE METRICS_PAGE="${PROJECT_SOURCE_DIR}/docs/ops/metrics.md")
endif()
