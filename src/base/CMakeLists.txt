cairn_layer(base EXCEPTIONS
  SOURCES check.cc crc32c.cc crc32c_combine.cc debug_check.cc error_info.cc escaped_name.cc json_bytes.cc malloc_tuning.cc nearest_name.cc offset_spans.cc outcome.cc printable.cc memory_pool.cc pool_shares.cc quantity.cc response_room.cc shared_pool.cc shown_url.cc text_encoding.cc trace_context.cc uninitialized.cc uuid.cc
  DEPENDS absl::status absl::statusor absl::strings absl::cord absl::symbolize PkgConfig::isal)
# A library of its own, because a build of the client alone has no nlohmann/json.
if(NOT CAIRN_CLIENT_ONLY)
  cairn_layer(json EXCEPTIONS SOURCES json.cc DEPENDS nlohmann_json::nlohmann_json)
endif()
if(BUILD_TESTING)
  add_library(cairn_debug_check_testing OBJECT debug_check_testing.cc)
  target_sources(cairn_test_options INTERFACE $<TARGET_OBJECTS:cairn_debug_check_testing>)
endif()
cairn_test(base SOURCES backoff_test.cc bytes_test.cc check_test.cc crc32c_combine_test.cc crc32c_test.cc error_info_test.cc escaped_name_test.cc gather_test.cc hex_test.cc json_bytes_test.cc last_records_test.cc malloc_tuning_test.cc nearest_name_test.cc offset_spans_test.cc printable_test.cc memory_pool_test.cc quantity_test.cc response_room_test.cc shared_map_test.cc shown_url_test.cc shared_pool_test.cc text_encoding_test.cc trace_context_test.cc
  json_test.cc uuid_test.cc debug_check_test.cc status_testing_test.cc DEPENDS cairn::json)
