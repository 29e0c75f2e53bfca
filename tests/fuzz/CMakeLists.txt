# libFuzzer targets, built by the presets "asan" and "fuzz" (clang): one for each parser of bytes that a peer, a disk or an
# operator controls. tests/fuzz/run runs each from its corpus in corpus/NAME.
add_compile_options(-fsanitize=fuzzer)
add_link_options(-fsanitize=fuzzer)
link_libraries(cairn::env_sim)

foreach(target records store index snapshot log_start peer)
  add_executable(fuzz_${target} fuzz_${target}.cc)
  target_link_libraries(fuzz_${target} PRIVATE cairn::broker)
endforeach()
add_executable(fuzz_metadata fuzz_metadata.cc)
target_link_libraries(fuzz_metadata PRIVATE cairn::cluster)
add_executable(fuzz_kafka_request fuzz_kafka_request.cc)
target_link_libraries(fuzz_kafka_request PRIVATE cairn::kafka)
add_executable(fuzz_group_record fuzz_group_record.cc)
target_link_libraries(fuzz_group_record PRIVATE cairn::groups)
add_executable(fuzz_s3_answer fuzz_s3_answer.cc)
target_link_libraries(fuzz_s3_answer PRIVATE cairn::cloud)
add_executable(fuzz_archive_object fuzz_archive_object.cc)
target_link_libraries(fuzz_archive_object PRIVATE cairn::archive)
foreach(target packet stream lzw serf)
  add_executable(fuzz_gossip_${target} fuzz_gossip_${target}.cc)
  target_link_libraries(fuzz_gossip_${target} PRIVATE cairn::gossip)
endforeach()
foreach(target model policy matcher)
  add_executable(fuzz_casbin_${target} fuzz_casbin_${target}.cc)
  target_link_libraries(fuzz_casbin_${target} PRIVATE cairn::security)
endforeach()
add_executable(fuzz_scram fuzz_scram.cc)
target_link_libraries(fuzz_scram PRIVATE cairn::security)

# The parser alone: the rest of its layer needs prometheus-cpp.
add_executable(fuzz_prometheus fuzz_prometheus.cc ${PROJECT_SOURCE_DIR}/src/telemetry/prometheus_parser.cc)
target_link_libraries(fuzz_prometheus PRIVATE cairn::base absl::strings)

# The configuration's sources by themselves: the rest of their layer needs gRPC, which is not instrumented.
find_package(yaml-cpp REQUIRED CONFIG)
set(server ${PROJECT_SOURCE_DIR}/src/server)
set(monitoring ${PROJECT_SOURCE_DIR}/src/monitoring)
set(otel ${PROJECT_SOURCE_DIR}/src/otel)
set(decoding ${PROJECT_SOURCE_DIR}/src/decoding)
add_executable(fuzz_config fuzz_config.cc ${server}/config_file.cc ${server}/config_keys.cc ${server}/super_user_list.cc
               ${monitoring}/log_levels.cc ${monitoring}/log_line.cc ${monitoring}/logger.cc ${server}/server_config.cc
               ${otel}/headers.cc ${otel}/options.cc ${decoding}/registry_http.cc)
target_link_libraries(fuzz_config PRIVATE cairn::broker cairn::security cairn::gossip yaml-cpp cairn::json absl::str_format absl::strings cairn::env_http)

# Without Protobuf's part, which is not instrumented either.
add_executable(fuzz_decoding fuzz_decoding.cc ${decoding}/avro_schema.cc ${decoding}/cbor.cc
               ${decoding}/json_text.cc ${decoding}/message_pack.cc ${decoding}/schema_json.cc ${decoding}/value_text.cc)
target_link_libraries(fuzz_decoding PRIVATE cairn::base cairn::json absl::str_format absl::strings absl::time)

add_executable(fuzz_schema fuzz_schema.cc)
target_link_libraries(fuzz_schema PRIVATE cairn::schema_formats)
add_executable(fuzz_schema_records fuzz_schema_records.cc)
target_link_libraries(fuzz_schema_records PRIVATE cairn::schemas)

add_executable(fuzz_client_hello fuzz_client_hello.cc)
target_link_libraries(fuzz_client_hello PRIVATE cairn::port)
add_executable(fuzz_http fuzz_http.cc)
target_link_libraries(fuzz_http PRIVATE cairn::http)
add_executable(fuzz_http2 fuzz_http2.cc ${PROJECT_SOURCE_DIR}/src/http2/client_testing.cc)
target_link_libraries(fuzz_http2 PRIVATE cairn::http2)

get_directory_property(fuzzers BUILDSYSTEM_TARGETS)
add_custom_target(fuzzers DEPENDS ${fuzzers})
