# Generated C++ of the API, and the translation of absl::Status to gRPC's with details. Without CAIRN_WITH_GRPC the
# messages only.
#
# Includes are "log/v1/log.pb.h" (namespace cairn::logapi::v1, see docs/adr/0002), "cairn/v1/admin.pb.h",
# "cairn/v1/groups.pb.h", "api/status_codec.h".

set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})

# cairn_generate(OUT PROTO [GRPC] [RENAME]) — appends the generated sources of PROTO to the variable OUT.
function(cairn_generate out proto)
  cmake_parse_arguments(A "GRPC;RENAME" "" "" ${ARGN})
  string(REGEX REPLACE "\\.proto$" "" stem ${proto})
  set(source ${CMAKE_CURRENT_SOURCE_DIR}/${proto})
  if(NOT EXISTS ${source})
    set(source ${generated}/${proto})
  endif()
  set(files ${generated}/${stem}.pb.cc ${generated}/${stem}.pb.h)
  set(arguments --cpp_out=${generated})
  if(A_GRPC AND CAIRN_WITH_GRPC)
    list(APPEND files ${generated}/${stem}.grpc.pb.cc ${generated}/${stem}.grpc.pb.h)
    list(APPEND arguments --grpc_out=${generated}
                --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
  endif()
  set(rename)
  if(A_RENAME)
    set(rename COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/rename_namespace.sh ${files})
  endif()
  add_custom_command(
    OUTPUT ${files}
    COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} -I ${generated} ${arguments}
            ${source}
    ${rename}
    DEPENDS ${source} ${CMAKE_CURRENT_SOURCE_DIR}/rename_namespace.sh
    VERBATIM)
  set(${out} ${${out}} ${files} PARENT_SCOPE)
endfunction()

cairn_generate(sources log/v1/log.proto GRPC RENAME)
cairn_generate(sources cairn/v1/admin.proto GRPC)
cairn_generate(sources cairn/v1/groups.proto GRPC)
cairn_generate(sources cairn/status/details.proto)
# What every gRPC server answers.
if(NOT CAIRN_CLIENT_ONLY)
  cairn_generate(sources grpc/health/v1/health.proto)
  foreach(VERSION v1 v1alpha)
    configure_file(grpc/reflection/reflection.proto.in ${generated}/grpc/reflection/${VERSION}/reflection.proto @ONLY)
    cairn_generate(sources grpc/reflection/${VERSION}/reflection.proto)
  endforeach()
endif()

add_library(cairn_api STATIC ${sources} status_codec.cc)
if(CAIRN_WITH_GRPC)
  target_sources(cairn_api PRIVATE grpc_status.cc)
  target_link_libraries(cairn_api PUBLIC gRPC::grpc++)
endif()
add_library(cairn::api ALIAS cairn_api)
target_include_directories(cairn_api SYSTEM PUBLIC ${generated})
target_include_directories(cairn_api PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(cairn_api PUBLIC cairn::base protobuf::libprotobuf)
# Generated code is not ours to make warning-free. Only the messages of log.proto carry records; the rest is cold.
# Files of messages cannot share a batch: their private tables have the same names.
foreach(source ${sources})
  if(source MATCHES "log\\.pb\\.cc$")
    set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS -w)
  elseif(NOT source MATCHES "grpc\\.pb\\.cc$")
    set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS "-w;${CAIRN_COLD_OPTIONS}")
  endif()
endforeach()

if(CAIRN_WITH_GRPC)
  cairn_test(api SOURCES status_codec_test.cc)
endif()
