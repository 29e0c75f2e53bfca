# Real processes: the cairn binary started, killed, starved of disk, and looked at from outside.

add_library(cairn_process STATIC
  backed_up_table.cc child_process.cc cluster_load.cc cluster_process.cc conditions.cc history.cc kafka_load.cc network_lab.cc node_client.cc
  numbered_records.cc power_disk.cc server_process.cc)
target_include_directories(cairn_process PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(cairn_process PUBLIC cairn::apps cairn::client cairn::security cairn::env_testing GTest::gtest PkgConfig::rdkafka)
target_compile_definitions(cairn_process PRIVATE CAIRN_BINARY="$<TARGET_FILE:cairn>" APPLY_CONDITIONS="${PROJECT_SOURCE_DIR}/tests/lib/apply_conditions")
target_link_libraries(cairn_process PRIVATE cairn_test_options)
set_target_properties(cairn_process PROPERTIES CAIRN_OPTIMIZED ON) # it generates the load
add_dependencies(cairn_process cairn)

# ctest runs each case in its own process. Only long suites build the second program.
add_executable(process_quick_test kafka_kill_test.cc stored_formats_test.cc)
target_compile_definitions(process_quick_test PRIVATE FORMATS_DIRECTORY="${CMAKE_CURRENT_SOURCE_DIR}")

add_executable(process_test EXCLUDE_FROM_ALL)
target_compile_definitions(process_test PRIVATE OPS_DIRECTORY="${PROJECT_SOURCE_DIR}/docs/ops")
set_target_properties(process_test PROPERTIES UNITY_BUILD_MODE GROUP)

# Files that are compiled together, and so must not define the same name.
function(cairn_process_batch name)
  target_sources(process_test PRIVATE ${ARGN})
  set_source_files_properties(${ARGN} PROPERTIES UNITY_GROUP ${name})
endfunction()
cairn_process_batch(data backup_command_test.cc cluster_damage_test.cc cluster_soak_test.cc recovery_test.cc restore_test.cc tiers_test.cc)
cairn_process_batch(crashes cluster_kill_test.cc descriptors_test.cc disk_full_test.cc history_test.cc kill_test.cc mutation_test.cc
  power_cut_test.cc strace_kill_test.cc)
cairn_process_batch(operations cluster_membership_test.cc cluster_recover_test.cc cluster_return_test.cc command_line_test.cc
  lifecycle_test.cc logging_test.cc operator_test.cc prometheus_test.cc)
cairn_process_batch(network acl_test.cc certs_test.cc cfssl_test.cc cluster_network_test.cc crowd_test.cc gossip_cluster_test.cc
  kafka_group_test.cc secure_cluster_test.cc)

foreach(program process_quick_test process_test)
  target_link_libraries(${program} PRIVATE cairn_process OpenSSL::SSL GTest::gtest_main GTest::gmock cairn_test_options)
  gtest_discover_tests(${program} TEST_PREFIX process/ DISCOVERY_TIMEOUT 60
                       PROPERTIES LABELS process TIMEOUT 600 PROCESSORS ${CAIRN_SLOTS_WAITING})
endforeach()

cairn_benchmark(cluster_bench cluster_bench.cc cairn_process)

cairn_script_test(process/daily-commands-in-a-terminal-and-in-scripts
  COMMAND tests/process/daily_commands_test $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 300)
foreach(scenario crashed stopped cluster)
  cairn_script_test(process/lost-files-${scenario}
    COMMAND tests/process/lost_files_test $<TARGET_FILE:cairn> ${scenario} LABELS process cluster slow TIMEOUT 1200)
  set_tests_properties(process/lost-files-${scenario} PROPERTIES PROCESSORS ${all_slots})
endforeach()
cairn_script_test(process/restarted-nodes-wait-for-current-metadata
  COMMAND tests/lib/own_network python3 -B tests/process/restart_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 600)
cairn_script_test(process/empty-nodes-join-only-their-own-cluster
  COMMAND tests/lib/own_network python3 -B tests/process/identity_test.py $<TARGET_FILE:cairn> IdentityTest LABELS process cluster TIMEOUT 600)
cairn_script_test(process/decisions-are-logged-with-reasons
  COMMAND tests/lib/own_network python3 -B tests/process/decision_log_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 300)
foreach(kind Duties Leftovers)
  string(TOLOWER ${kind} name)
  cairn_script_test(process/${name}-are-reported
    COMMAND tests/lib/own_network python3 -B tests/process/duties_test.py $<TARGET_FILE:cairn> ${kind}Test LABELS process cluster TIMEOUT 600)
endforeach()
cairn_script_test(process/no-node-has-less-security-than-its-cluster
  COMMAND tests/lib/own_network python3 -B tests/process/security_mode_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 900)
foreach(file_system ext4 xfs)
  cairn_script_test(process/full-cluster-${file_system}
    COMMAND unshare --mount tests/lib/own_network python3 -B tests/process/full_cluster_test.py $<TARGET_FILE:cairn> ${file_system}
    LABELS process cluster slow TIMEOUT 1800)
  set_tests_properties(process/full-cluster-${file_system} PROPERTIES PROCESSORS ${all_slots})
endforeach()
foreach(kind Online Offline Crowded)
  string(TOLOWER ${kind} name)
  cairn_script_test(process/partitions-recover-${name}
    COMMAND tests/lib/own_network python3 -B tests/process/accept_loss_test.py $<TARGET_FILE:cairn> ${kind}Test LABELS process cluster TIMEOUT 900)
endforeach()
cairn_script_test(process/restored-snapshots-harm-nobody
  COMMAND tests/lib/own_network python3 -B tests/process/rollback_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 600)
cairn_script_test(process/unread-corruption-is-found
  COMMAND tests/lib/own_network python3 -B tests/process/verify_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 600)
cairn_script_test(process/growing-to-six-nodes-and-back-fails-no-record
  COMMAND tests/process/grow_test $<TARGET_FILE:cairn> LABELS process cluster kafka TIMEOUT 600)
cairn_script_test(process/partitions-recover-when-two-of-five-nodes-are-lost
  COMMAND tests/process/lost_quorum_test $<TARGET_FILE:cairn> LABELS process cluster kafka TIMEOUT 600)
cairn_script_test(harness/conditions-have-their-effects
  COMMAND tests/lib/own_network python3 -B tests/lib/conditions_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 600)
cairn_script_test(process/ordinary-machines-and-node-names
  COMMAND tests/lib/own_network python3 -B tests/process/machines_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 600)
cairn_script_test(process/credentials-need-tls-beyond-loopback
  COMMAND tests/lib/own_network python3 -B tests/process/credentials_test.py $<TARGET_FILE:cairn> LABELS process TIMEOUT 300)
cairn_script_test(process/loads-resume-and-positions-count-records
  COMMAND tests/lib/own_network python3 -B tests/process/records_test.py $<TARGET_FILE:cairn> LABELS process cluster TIMEOUT 600)
