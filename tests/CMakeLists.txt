# Tests of the whole: of the tree's rules, of real processes, of what is installed.

# cairn_script_test(NAME COMMAND... [LABELS...] [TIMEOUT seconds]) — passes when the command exits with 0;
# 77 means skipped.
function(cairn_script_test name)
  cmake_parse_arguments(A "" "TIMEOUT" "COMMAND;LABELS" ${ARGN})
  add_test(NAME ${name} COMMAND ${A_COMMAND} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT ${A_TIMEOUT} LABELS "${A_LABELS}"
                       PROCESSORS ${CAIRN_SLOTS_WAITING}
                       ENVIRONMENT_MODIFICATION "CAIRN_DEBUG_CHECKS=set:1;TEST_TIMEOUT_SECONDS=set:${A_TIMEOUT}")
endfunction()

# Of a test that has the machine for itself.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR all_slots "${cores} * ${CAIRN_SLOTS_COMPUTING}")

# The tree's own rules; once, not in every sanitizer's build.
if(NOT CAIRN_SANITIZE)
  cairn_script_test(repository/layers COMMAND scripts/check-layers LABELS repository TIMEOUT 60)
  cairn_script_test(repository/layers-self-test COMMAND scripts/check-layers --self-test LABELS repository TIMEOUT 60)
  cairn_script_test(repository/irreversible-actions-pass-the-gate COMMAND tests/repository/irreversible_actions_test LABELS repository TIMEOUT 60)
  cairn_script_test(repository/each-warning-is-declared COMMAND tests/repository/declared_warnings_test LABELS repository TIMEOUT 60)
  cairn_script_test(repository/dropped-errors-have-a-reason COMMAND tests/repository/dropped_errors_test LABELS repository TIMEOUT 60)
  cairn_script_test(repository/format COMMAND scripts/format --check LABELS repository TIMEOUT 120)
  cairn_script_test(repository/comments COMMAND scripts/linters/check-comments LABELS repository TIMEOUT 60)
  cairn_script_test(repository/lint COMMAND scripts/lint LABELS repository slow TIMEOUT 600)
  cairn_script_test(repository/snapshots COMMAND scripts/linters/check-snapshots LABELS repository TIMEOUT 60)
  cairn_script_test(repository/snapshots-self-test COMMAND scripts/linters/check-snapshots --self-test LABELS repository TIMEOUT 60)
  cairn_script_test(repository/planted-faults-fit COMMAND tests/repository/planted_faults_test LABELS repository TIMEOUT 120)
  cairn_script_test(repository/warnings-stop-only-developers-and-ci COMMAND tests/repository/warnings_test LABELS repository TIMEOUT 300)
  cairn_script_test(repository/coverage-gate COMMAND tests/repository/coverage_gate_test LABELS repository TIMEOUT 120)
  if(CAIRN_WITH_GRPC)
    cairn_script_test(repository/lint-clients COMMAND tests/repository/lint_clients ${PROJECT_BINARY_DIR} LABELS repository slow TIMEOUT 1800)
    cairn_script_test(repository/every-check-belongs-to-a-suite
      COMMAND tests/repository/suites_test ${PROJECT_BINARY_DIR} LABELS repository TIMEOUT 120)
    cairn_script_test(repository/suite-runner COMMAND tests/repository/runner_test LABELS repository TIMEOUT 300)
    cairn_script_test(repository/concurrent-tests-share-clients COMMAND tests/repository/shared_clients_test LABELS repository TIMEOUT 300)
    cairn_script_test(repository/tidy-joins-batches COMMAND tests/repository/tidy_test LABELS repository TIMEOUT 120)
  endif()
endif()

if(CAIRN_WITH_GRPC)
  add_subdirectory(interop)
  add_subdirectory(process)
  add_subdirectory(archive)
  add_subdirectory(kafka)
  add_subdirectory(grpc)
  add_subdirectory(mirror)
  add_subdirectory(queues)
  add_subdirectory(schemas)
  add_subdirectory(state)
  add_subdirectory(tenants)
  add_subdirectory(install)
  add_subdirectory(helm)
  add_subdirectory(docs)
  cairn_script_test(demo/runs COMMAND scripts/demo LABELS demo slow TIMEOUT 1800)
  # One of those that start and stop release builds: not at the same time.
  set_tests_properties(demo/runs PROPERTIES RESOURCE_LOCK release-build)
endif()
