# With CAIRN_PCH, gives each target a precompiled header: that of the libraries, or above src/cluster that of the
# node, for each set of options (docs/adr/0015). Include it after all targets are defined.

set(pch_libraries <algorithm> <atomic> <chrono> <deque> <functional> <map> <memory> <mutex> <optional> <ranges> <set> <span> <string>
                  <thread> <variant> <vector> <absl/container/flat_hash_map.h> <absl/functional/any_invocable.h>
                  <absl/status/statusor.h> <absl/strings/str_format.h> <absl/strings/str_split.h> <nlohmann/json.hpp>)
set(pch_node ${pch_libraries} <cluster/node/node.h>)
set(users_of_node "/src/(groups|transactions|operations|kafka_rpc|rpc|schemas|sim|monitoring|console|server)$")

function(cairn_add_pch name headers options)
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/${name}.cc)
  target_precompile_headers(${name} PRIVATE ${headers})
  target_compile_options(${name} PRIVATE ${options})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/src)
  # A precompiled header contains the absolute paths of its checkout, so ccache neither stores nor hashes it. ccache hashes
  # this constant file in its place, and the text of the headers as usual.
  set_target_properties(${name} PROPERTIES CXX_COMPILER_LAUNCHER "" UNITY_BUILD OFF)
  file(CONFIGURE OUTPUT CMakeFiles/${name}.dir/cmake_pch.hxx.pch.sum CONTENT ${name})
endfunction()

function(cairn_use_pch_below directory)
  set(kind libraries)
  if(directory MATCHES "${users_of_node}")
    set(kind node)
  endif()
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(options ${target} COMPILE_OPTIONS)
    get_target_property(visibility ${target} CXX_VISIBILITY_PRESET)
    if(visibility OR target MATCHES "^cairn_pch_" OR NOT type MATCHES "STATIC_LIBRARY|OBJECT_LIBRARY|EXECUTABLE")
      continue()
    elseif("-fsanitize=fuzzer" IN_LIST options)
      target_precompile_headers(${target} REUSE_FROM cairn_pch_fuzzers)
    elseif("-fno-exceptions" IN_LIST options)
      target_precompile_headers(${target} REUSE_FROM cairn_pch_${kind})
    else()
      target_precompile_headers(${target} REUSE_FROM cairn_pch_${kind}_exceptions)
    endif()
  endforeach()
  get_directory_property(children DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(child IN LISTS children)
    cairn_use_pch_below(${child})
  endforeach()
endfunction()

foreach(kind libraries node)
  cairn_add_pch(cairn_pch_${kind} "${pch_${kind}}" "${CAIRN_WITHOUT_EXCEPTIONS}")
  cairn_add_pch(cairn_pch_${kind}_exceptions "${pch_${kind}}" "")
endforeach()
cairn_add_pch(cairn_pch_fuzzers "${pch_libraries}" -fsanitize=fuzzer)
cairn_use_pch_below(${PROJECT_SOURCE_DIR})
