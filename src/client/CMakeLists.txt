# The client library: a layer for the programs and tests of this tree, and the shared library libcairn_client.so that is
# installed for others. Both have the same objects.
#
# One process must not hold both: protobuf registers the API's messages once.

set(sources admin.cc admin_access.cc admin_archive.cc admin_balance.cc admin_cluster.cc admin_gossip.cc admin_reports.cc
            any_node_call.cc batch_filler.cc brokers.cc channel.cc client.cc consumer.cc credentials.cc delivery_queue.cc
            error.cc fetch_thread.cc group_admin.cc group_consumer.cc log.cc membership.cc partition_reader.cc partition_sender.cc
            pending_batch.cc produce_stream.cc producer.cc queue_consumer.cc queue_worker.cc
            sender_context.cc sender_table.cc slow_names.cc tls_advice.cc tls_probe.cc topic_queries.cc topic_reader.cc topic_scan.cc topic_watcher.cc transactions.cc)

cairn_layer(client EXCEPTIONS
  SOURCES ${sources}
  DEPENDS cairn::log cairn::api cairn::security)
target_compile_definitions(cairn_client PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
target_include_directories(cairn_client PUBLIC ${PROJECT_SOURCE_DIR}/include)
set_target_properties(cairn_client PROPERTIES CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

if(NOT CAIRN_CLIENT_ONLY)
  # The parts that only the tools of the program need.
  cairn_layer(client_tools EXCEPTIONS
    SOURCES batch_reader.cc batch_writer.cc client_list.cc mirror_calls.cc mirror_target.cc mirror_writer.cc rpc_load.cc state_calls.cc
    DEPENDS cairn::client cairn::broker)
endif()

add_library(cairn_client_shared SHARED $<TARGET_OBJECTS:cairn_client>)
add_dependencies(cairn_client_shared cairn_client)
set_target_properties(cairn_client_shared PROPERTIES
  OUTPUT_NAME cairn_client
  LINKER_LANGUAGE CXX
  EXPORT_NAME client
  BUILD_WITH_INSTALL_RPATH ON # as for the binary, in src/apps
  VERSION ${PROJECT_VERSION}
  SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
target_include_directories(cairn_client_shared
  PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(cairn_client_shared
  PUBLIC absl::status absl::statusor
  PRIVATE $<BUILD_INTERFACE:cairn::log> $<BUILD_INTERFACE:cairn::api> $<BUILD_INTERFACE:cairn::security>)
# Applications catch std::bad_alloc and continue, so destructors must run in every frame that it passes.
cairn_require_exceptions(cairn::log cairn::api cairn::security)
# What is linked in statically stays inside, and shared libraries that nothing here needs stay away.
target_link_options(cairn_client_shared PRIVATE -Wl,--exclude-libs,ALL -Wl,--as-needed)

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
install(TARGETS cairn_client_shared EXPORT cairn-targets LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/cairn DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(EXPORT cairn-targets NAMESPACE cairn:: DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cairn)
configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/cairn-config.cmake.in
  ${CMAKE_CURRENT_BINARY_DIR}/cairn-config.cmake
  INSTALL_DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cairn)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/cairn-config-version.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/cairn-config.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/cairn-config-version.cmake
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cairn)

# For builds without CMake. It finds the library from its own place, wherever the package is installed.
file(RELATIVE_PATH up_from_pkgconfig /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
string(REGEX REPLACE "/$" "" up_from_pkgconfig ${up_from_pkgconfig})
configure_file(${PROJECT_SOURCE_DIR}/cmake/cairn.pc.in ${CMAKE_CURRENT_BINARY_DIR}/cairn.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/cairn.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

cairn_test(client SOURCES any_node_call_test.cc batch_reader_test.cc brokers_test.cc channel_test.cc histogram_test.cc partitioner_test.cc producer_test.cc
                          queue_worker_test.cc
  DEPENDS cairn::client_tools)
cairn_test_with_server(group_consumer_test.cc queue_consumer_test.cc readers_test.cc transactions_test.cc)
