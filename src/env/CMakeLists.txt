cairn_layer(env EXCEPTIONS
  SOURCES asio_datagram.cc asio_network.cc descriptor_sink.cc directory_store.cc event_loop.cc file_reaper.cc file_sink.cc files.cc
          host_port.cc limited_file_system.cc line_log.cc list_all.cc lmdb_pages.cc lmdb_store.cc missing_mount.cc new_name.cc object_store.cc
          overlay_file_system.cc ownership.cc posix_error.cc posix_file.cc posix_file_system.cc posix_lock.cc posix_owner.cc resolve.cc resolver.cc sync_pool.cc system_clock.cc
          system_random.cc task_thread.cc text_file.cc timer_queue.cc url.cc waiting.cc worker_pool.cc blocking_connection.cc
  DEPENDS cairn::base absl::flat_hash_map absl::status absl::statusor absl::strings absl::inlined_vector
          absl::any_invocable absl::function_ref Boost::headers PkgConfig::lmdb Threads::Threads)
# Asio's fences are beyond ThreadSanitizer (gcc refuses them); its mutexes order the same memory.
if(CAIRN_SANITIZE MATCHES thread)
  target_compile_definitions(cairn_env PUBLIC BOOST_ASIO_DISABLE_FENCED_BLOCK)
endif()

# libcurl stops here (scripts/check-layers).
find_package(CURL 7.88 REQUIRED)
cairn_layer(env_http COLD http_client.cc DEPENDS cairn::env CURL::libcurl)

# The simulated machine, for tests and `cairn sim`.
cairn_layer(env_sim
  SOURCES sim/sim_core.cc sim/sim_crash.cc sim/sim_datagram.cc sim/sim_executor.cc sim/sim_file.cc sim/sim_file_data.cc
          sim/sim_file_system.cc sim/sim_network.cc sim/sim_object_store.cc sim/sim_tree.cc
  DEPENDS cairn::env)

# What tests of any layer may use; no part of the program.
if(BUILD_TESTING)
  cairn_layer(env_testing SOURCES raw_client_testing.cc sim/sim_thread_testing.cc temporary_directory_testing.cc DEPENDS cairn::env_sim)
endif()

cairn_test(env
  SOURCES datagram_test.cc event_loop_test.cc file_system_test.cc file_reaper_test.cc files_test.cc host_port_test.cc http_client_test.cc
          key_value_store_test.cc limited_file_system_test.cc missing_mount_test.cc network_test.cc new_name_test.cc
          list_all_test.cc object_store_test.cc overlay_file_system_test.cc resolver_test.cc scope_test.cc user_workers_test.cc
          posix_file_system_test.cc posix_file_test.cc sync_pool_test.cc system_test.cc task_thread_test.cc
          sim/sim_crash_test.cc sim/sim_executor_test.cc sim/sim_fault_test.cc sim/sim_network_test.cc ownership_test.cc blocking_connection_test.cc
  DEPENDS cairn::env_http cairn::env_testing)
cairn_benchmark(event_loop_bench event_loop_bench.cc cairn::env)
cairn_benchmark(sim_file_system_bench sim/sim_file_system_bench.cc cairn::env_sim)
cairn_benchmark(send_bench send_bench.cc cairn::env_testing)
cairn_benchmark(sync_bench sync_bench.cc cairn::env_testing)
