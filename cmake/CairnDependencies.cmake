# Everything here is a package of Debian 12 and 13; scripts/install-dependencies names them.

# CMake also searches its own installation. The one from conda-forge has other builds of c-ares, curl and OpenSSL.
cmake_path(GET CMAKE_ROOT PARENT_PATH cmake_data_directory)
cmake_path(GET cmake_data_directory PARENT_PATH cmake_prefix)
if(NOT cmake_prefix MATCHES "^(/|/usr|/usr/local)$")
  list(REMOVE_ITEM CMAKE_SYSTEM_PREFIX_PATH "${cmake_prefix}")
endif()

# What the client library needs. Its targets are for whoever links it, too.
if(CAIRN_CLIENT_ONLY)
  set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)
endif()
find_package(Threads REQUIRED)
find_package(absl REQUIRED CONFIG)
find_package(PkgConfig REQUIRED)
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(lz4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(zlib REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(snappy REQUIRED IMPORTED_TARGET snappy)
find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto SSL)
find_package(Protobuf REQUIRED)  # before gRPC: its package configuration expects it
if(CAIRN_WITH_GRPC)
  find_package(gRPC REQUIRED CONFIG)
endif()
if(CAIRN_CLIENT_ONLY)
  return()
endif()

find_package(Boost 1.81 REQUIRED)
find_package(nlohmann_json REQUIRED CONFIG)
pkg_check_modules(lmdb REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(nghttp2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(cairn_re2 REQUIRED IMPORTED_TARGET re2)  # not "re2": gRPC looks for it by that name
find_package(prometheus-cpp REQUIRED CONFIG COMPONENTS core)
include(CairnLibraft)

if(CAIRN_WITH_GRPC)
  find_package(opentelemetry-cpp 1.19.0 REQUIRED CONFIG)
  find_package(yaml-cpp REQUIRED CONFIG)
  if(NOT TARGET yaml-cpp) # since 0.8, as in Debian 13
    add_library(yaml-cpp ALIAS yaml-cpp::yaml-cpp)
  endif()
  find_package(CLI11 REQUIRED CONFIG)
  pkg_check_modules(rdkafka REQUIRED IMPORTED_TARGET rdkafka)
endif()

if(BUILD_TESTING OR NOT DEFINED BUILD_TESTING)
  find_package(GTest REQUIRED)
  find_package(benchmark REQUIRED CONFIG)
  find_library(CAIRN_RAPIDCHECK rapidcheck REQUIRED)
endif()
