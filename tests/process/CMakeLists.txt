# Real processes: the cairn binary started, killed, starved of disk, and looked at from outside.
#
# Each file is a program of its own, so that the long ones run side by side.

add_library(cairn_process STATIC
  backed_up_table.cc child_process.cc cluster_load.cc cluster_process.cc history.cc kafka_load.cc network_lab.cc node_client.cc
  numbered_records.cc power_disk.cc server_process.cc)
target_include_directories(cairn_process PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(cairn_process PUBLIC cairn::apps cairn::client cairn::security cairn::env_testing GTest::gtest PkgConfig::rdkafka)
target_compile_definitions(cairn_process PRIVATE CAIRN_BINARY="$<TARGET_FILE:cairn>")
add_dependencies(cairn_process cairn)

function(cairn_process_test name labels timeout)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE cairn_process GTest::gtest_main GTest::gmock cairn_test_options)
  gtest_discover_tests(${name} TEST_PREFIX process/ DISCOVERY_TIMEOUT 60
                       PROPERTIES LABELS "${labels}" TIMEOUT ${timeout} PROCESSORS ${CAIRN_SLOTS_WAITING})
endfunction()

cairn_process_test(acl_test "process" 60)
cairn_process_test(backup_command_test "process" 300)
cairn_process_test(certs_test "process" 60)
cairn_process_test(cfssl_test "process" 60)
cairn_process_test(cluster_damage_test "process;cluster" 300)
cairn_process_test(cluster_kill_test "process;cluster" 300)
cairn_process_test(cluster_membership_test "process;cluster" 300)
cairn_process_test(cluster_network_test "process;cluster" 300)
cairn_process_test(cluster_recover_test "process;cluster" 300)
cairn_process_test(cluster_return_test "process;cluster" 300)
cairn_process_test(cluster_soak_test "process;cluster" 300)
cairn_process_test(command_line_test "process" 120)
cairn_process_test(crowd_test "process" 120)
cairn_process_test(descriptors_test "process" 120)
cairn_process_test(disk_full_test "process" 120)
cairn_process_test(gossip_cluster_test "process;cluster" 300)
cairn_process_test(history_test "process;cluster" 120)
cairn_process_test(kafka_group_test "process;cluster;kafka" 300)
cairn_process_test(kafka_kill_test "process;cluster;kafka" 300)
cairn_process_test(kill_test "process;slow" 600)
cairn_process_test(lifecycle_test "process" 120)
cairn_process_test(mutation_test "process" 900)
target_link_libraries(mutation_test PRIVATE OpenSSL::SSL)
cairn_process_test(logging_test "process" 120)
cairn_process_test(operator_test "process;cluster" 120)
cairn_process_test(power_cut_test "process;cluster" 300)
cairn_process_test(prometheus_test "process" 120)
cairn_process_test(recovery_test "process;cluster" 300)
cairn_process_test(restore_test "process;cluster" 300)
target_compile_definitions(prometheus_test PRIVATE OPS_DIRECTORY="${PROJECT_SOURCE_DIR}/docs/ops")
cairn_process_test(secure_cluster_test "process;cluster" 300)
cairn_process_test(stored_formats_test "process;cluster" 300)
target_compile_definitions(stored_formats_test PRIVATE FORMATS_DIRECTORY="${CMAKE_CURRENT_SOURCE_DIR}")
cairn_process_test(strace_kill_test "process;slow" 900)
cairn_process_test(tiers_test "process" 300)

add_executable(cluster_bench cluster_bench.cc)
target_link_libraries(cluster_bench PRIVATE cairn_process)

cairn_script_test(process/daily-commands-in-a-terminal-and-in-scripts
  COMMAND tests/process/daily_commands_test $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 300)
foreach(scenario crashed stopped cluster)
  cairn_script_test(process/lost-files-${scenario}
    COMMAND tests/process/lost_files_test $<TARGET_FILE:cairn> ${scenario} LABELS process cluster slow TIMEOUT 1200)
  set_tests_properties(process/lost-files-${scenario} PROPERTIES PROCESSORS ${all_slots})
endforeach()
cairn_script_test(process/growing-to-six-nodes-and-back-fails-no-record
  COMMAND tests/process/grow_test $<TARGET_FILE:cairn> LABELS process cluster kafka TIMEOUT 600)
