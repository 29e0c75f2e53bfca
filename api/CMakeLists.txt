# Generated C++ of the API, and the translation of absl::Status to gRPC's with details. Without CAIRN_WITH_GRPC the
# messages only.
#
# Includes are "log/v1/log.pb.h" (namespace cairn::logapi::v1, see docs/adr/0002), "cairn/v1/admin.pb.h",
# "cairn/v1/groups.pb.h", "api/status_codec.h".

set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
# Keeps the name of the build directory out of __FILE__, so that the presets share these objects through ccache.
add_compile_options(-ffile-prefix-map=${generated}/=)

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
  string(MAKE_C_IDENTIFIER ${stem} identifier)
  set(rename)
  if(A_RENAME)
    set(rename COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/rename_namespace.sh ${files})
  endif()
  add_custom_command(
    OUTPUT ${files}
    COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} -I ${generated} ${arguments}
            ${source}
    ${rename}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/rename_tables.sh ${generated}/${stem}.pb.cc ${identifier}
    DEPENDS ${source} ${CMAKE_CURRENT_SOURCE_DIR}/rename_namespace.sh ${CMAKE_CURRENT_SOURCE_DIR}/rename_tables.sh
    VERBATIM)
  set(${out} ${${out}} ${files} PARENT_SCOPE)
endfunction()

cairn_generate(cold log/v1/log.proto GRPC RENAME)
cairn_generate(cold cairn/v1/admin.proto GRPC)
cairn_generate(cold cairn/v1/groups.proto GRPC)
cairn_generate(cold cairn/v1/mirrors.proto GRPC)
cairn_generate(cold cairn/v1/queues.proto GRPC)
cairn_generate(cold cairn/v1/transactions.proto GRPC)
cairn_generate(cold cairn/status/details.proto)
add_custom_target(cairn_api_files DEPENDS ${cold})

# Only the messages of log.proto carry records.
set(hot ${generated}/log/v1/log.pb.cc status_codec.cc)
list(REMOVE_ITEM cold ${hot})
set(depends cairn::base protobuf::libprotobuf)
if(CAIRN_WITH_GRPC)
  list(APPEND hot grpc_status.cc)
  list(APPEND depends gRPC::grpc++)
endif()
cairn_layer(api EXCEPTIONS SOURCES ${hot} COLD ${cold} DEPENDS ${depends})
target_include_directories(cairn_api SYSTEM PUBLIC ${generated})
target_include_directories(cairn_api PUBLIC ${PROJECT_SOURCE_DIR})
add_dependencies(cairn_api_cold cairn_api_files)
# Generated code is not ours to make warning-free.
set_source_files_properties(${generated}/log/v1/log.pb.cc PROPERTIES COMPILE_OPTIONS -w)
target_compile_options(cairn_api_cold PRIVATE -w)

# The services that every gRPC server has. A library of its own keeps them out of the client library: protobuf ends a
# process that registers a file twice, and a user's program may have these files, too.
if(NOT CAIRN_CLIENT_ONLY)
  cairn_generate(standard grpc/health/v1/health.proto)
  foreach(VERSION v1 v1alpha)
    configure_file(grpc/reflection/reflection.proto.in ${generated}/grpc/reflection/${VERSION}/reflection.proto @ONLY)
    cairn_generate(standard grpc/reflection/${VERSION}/reflection.proto)
  endforeach()
  cairn_layer(standard_services COLD ${standard} DEPENDS cairn::api)
  target_compile_options(cairn_standard_services PRIVATE -w)
endif()

if(CAIRN_WITH_GRPC)
  cairn_test(api SOURCES status_codec_test.cc)
endif()
