cairn_layer(kafka
  SOURCES assignor.cc error_code.cc messages.cc reader.cc record_batch.cc subscription.cc
  DEPENDS cairn::base cairn::env cairn::log absl::inlined_vector absl::strings)
if(BUILD_TESTING)
  # Outside the layer's batch, so that the program neither compiles nor links it.
  target_sources(cairn_kafka PRIVATE messages_testing.cc)
  set_source_files_properties(messages_testing.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS "${CAIRN_COLD_OPTIONS}")
endif()
cairn_test(kafka
  SOURCES assignor_test.cc error_code_test.cc golden_test.cc subscription_test.cc messages_test.cc record_batch_test.cc
  DEPENDS cairn::env_testing)
if(TARGET kafka_test) # not in a build without tests
  target_compile_definitions(kafka_test PRIVATE KAFKA_SOURCE_DIRECTORY="${CMAKE_CURRENT_SOURCE_DIR}")
endif()
