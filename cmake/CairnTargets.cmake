# The three shapes of target in this project: a layer, its tests, its benchmarks.
include(GoogleTest)

# Every batch pays for its headers and templates again, so a layer is one batch where memory allows (docs/adr/0015).
set(CAIRN_LAYER_BATCH_SIZE 64)

# Cold code seldom runs, or only passes records and requests on to other code. It is compiled with -O1.
set(CAIRN_COLD_OPTIONS $<$<NOT:$<CONFIG:Debug>>:-O1>)

# No exception crosses a function of ours, so a layer has no code to unwind one. nlohmann/json still throws on misuse,
# because its abort() would end the process without a message.
set(CAIRN_WITHOUT_EXCEPTIONS -fno-exceptions "-DJSON_THROW_USER(e)=std::rethrow_exception(std::make_exception_ptr(e))")

# cairn_layer(NAME [EXCEPTIONS] [JOINS LAYER] SOURCES... [COLD...] DEPENDS...) — a static library of a folder of src/.
#   COLD        lists the cold files.
#   EXCEPTIONS  marks a layer that calls a library or a callback that throws, or that is part of the client library.
#   JOINS       names an earlier layer with the same headers and options. With CAIRN_UNITY, both layers are one batch.
function(cairn_layer name)
  cmake_parse_arguments(A "EXCEPTIONS" "JOINS" "SOURCES;COLD;DEPENDS" ${ARGN})
  set(options "")
  if(NOT A_EXCEPTIONS)
    list(APPEND options ${CAIRN_WITHOUT_EXCEPTIONS})
  endif()
  if(NOT A_SOURCES)
    list(APPEND options ${CAIRN_COLD_OPTIONS})
    set(A_SOURCES ${A_COLD})
    unset(A_COLD)
  endif()
  if(A_JOINS AND CAIRN_UNITY)
    get_target_property(options_of_host cairn_${A_JOINS} CAIRN_OPTIONS)
    if(A_COLD OR NOT "${options}" STREQUAL "${options_of_host}")
      message(FATAL_ERROR "${name} cannot join ${A_JOINS}: the layers differ in COLD or EXCEPTIONS")
    endif()
    cairn_join_layer(${name} ${A_JOINS} "${A_SOURCES}" "${A_DEPENDS}")
    return()
  endif()
  add_library(cairn_${name} STATIC ${A_SOURCES})
  # Where the client is all there is, its name is that of the shared library, as in the installed package.
  if(NOT CAIRN_CLIENT_ONLY OR NOT name STREQUAL "client")
    add_library(cairn::${name} ALIAS cairn_${name})
  endif()
  target_include_directories(cairn_${name} PUBLIC ${PROJECT_SOURCE_DIR}/src)
  target_compile_options(cairn_${name} PRIVATE ${options})
  target_link_libraries(cairn_${name} PUBLIC ${A_DEPENDS})
  set_target_properties(cairn_${name} PROPERTIES UNITY_BUILD_BATCH_SIZE ${CAIRN_LAYER_BATCH_SIZE} CAIRN_OPTIONS "${options}")
  if(A_COLD)
    # A target of its own, because a batch of files has one set of options.
    add_library(cairn_${name}_cold OBJECT ${A_COLD})
    # Batches of equal size leave no small remainder, and finish together.
    list(LENGTH A_COLD files)
    math(EXPR batches "(${files} - 1) / ${CAIRN_LAYER_BATCH_SIZE} + 1")
    math(EXPR batch_size "(${files} - 1) / ${batches} + 1")
    set_target_properties(cairn_${name}_cold PROPERTIES UNITY_BUILD_BATCH_SIZE ${batch_size})
    target_include_directories(cairn_${name}_cold PRIVATE $<TARGET_PROPERTY:cairn_${name},INCLUDE_DIRECTORIES>)
    target_compile_definitions(cairn_${name}_cold PRIVATE $<TARGET_PROPERTY:cairn_${name},COMPILE_DEFINITIONS>)
    target_compile_options(cairn_${name}_cold PRIVATE ${options} ${CAIRN_COLD_OPTIONS})
    target_link_libraries(cairn_${name}_cold PRIVATE ${A_DEPENDS})
    target_sources(cairn_${name} PRIVATE $<TARGET_OBJECTS:cairn_${name}_cold>)
  endif()
endfunction()

# Adds the files and dependencies of the layer `name` to the library of `host`, and makes cairn::NAME stand for it.
function(cairn_join_layer name host files depends)
  add_library(cairn::${name} ALIAS cairn_${host})
  target_sources(cairn_${host} PRIVATE ${files})
  foreach(dependency IN LISTS depends)
    get_target_property(library ${dependency} ALIASED_TARGET)
    if(NOT library STREQUAL cairn_${host})
      target_link_libraries(cairn_${host} PUBLIC ${dependency})
    endif()
  endforeach()
endfunction()

# Stops the configuration if one of the given targets, or a layer below it, is compiled without exceptions.
function(cairn_require_exceptions)
  set(layers ${ARGN})
  list(FILTER layers INCLUDE REGEX "^cairn::")
  foreach(layer IN LISTS layers)
    get_target_property(options ${layer} CAIRN_OPTIONS)
    if("-fno-exceptions" IN_LIST options)
      message(FATAL_ERROR "${layer} is part of the client library, so it must be marked EXCEPTIONS")
    endif()
    get_target_property(below ${layer} LINK_LIBRARIES)
    cairn_require_exceptions(${below})
  endforeach()
endfunction()

# What a test takes of the slots that ctest --parallel gives out, of which a core has five: one that computes a core, one
# that mostly waits for other processes less.
set(CAIRN_SLOTS_COMPUTING 5)
set(CAIRN_SLOTS_WAITING 2)

# Most tests take longer to compile than to run, so only targets with the property CAIRN_OPTIMIZED are optimised.
add_library(cairn_test_options INTERFACE)
target_compile_options(cairn_test_options INTERFACE $<$<NOT:$<CONFIG:Debug>>:-O$<BOOL:$<TARGET_PROPERTY:CAIRN_OPTIMIZED>>>)
if(CAIRN_SANITIZE)
  # They run 5 to 20 times slower, and have another malloc.
  target_compile_definitions(cairn_test_options INTERFACE CAIRN_SANITIZED)
endif()

# cairn_test(LAYER [WAITING] [OPTIMIZED] SOURCES... DEPENDS...) — one gtest program per folder; its cases are ctest tests
# named LAYER/Suite.Case and labelled with the layer.
#   WAITING    marks tests that mostly wait.
#   OPTIMIZED  marks simulations and exhaustive tests, which are compiled with -O1.
function(cairn_test layer)
  if(NOT BUILD_TESTING)
    return()
  endif()
  cmake_parse_arguments(A "WAITING;OPTIMIZED" "" "SOURCES;DEPENDS" ${ARGN})
  set(slots ${CAIRN_SLOTS_COMPUTING})
  if(A_WAITING)
    set(slots ${CAIRN_SLOTS_WAITING})
  endif()
  add_executable(${layer}_test ${A_SOURCES})
  set_target_properties(${layer}_test PROPERTIES CAIRN_OPTIMIZED ${A_OPTIMIZED})
  target_link_libraries(${layer}_test PRIVATE cairn::${layer} ${A_DEPENDS} GTest::gmock GTest::gtest_main cairn_test_options)
  gtest_discover_tests(${layer}_test TEST_PREFIX ${layer}/ DISCOVERY_TIMEOUT 60
                       PROPERTIES LABELS ${layer} TIMEOUT 900 PROCESSORS ${slots})
endfunction()

# cairn_test_with_server(SOURCES...) — tests of this folder that start a whole server. They are part of the program
# server_test, so that the folder's own program stays quick to build.
function(cairn_test_with_server)
  list(TRANSFORM ARGN PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set_property(GLOBAL APPEND PROPERTY CAIRN_TESTS_WITH_SERVER ${ARGN})
endfunction()

# cairn_benchmark(NAME SOURCE DEPENDS...) — a benchmark or load generator. It is built only on request, alone or with the
# target `benchmarks`, and not with sanitizers, where it would measure them.
function(cairn_benchmark name source)
  if(NOT BUILD_TESTING OR CAIRN_SANITIZE)
    return()
  endif()
  if(NOT TARGET benchmarks)
    add_custom_target(benchmarks)
  endif()
  add_executable(${name} EXCLUDE_FROM_ALL ${source})
  add_dependencies(benchmarks ${name})
  target_link_libraries(${name} PRIVATE ${ARGN} benchmark::benchmark)
endfunction()
