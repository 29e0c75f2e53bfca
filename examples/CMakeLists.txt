# How a program uses the client library. Either it is installed, as by the package libcairn-dev:
#
#   cmake -S examples -B build/examples
#
# or CMake fetches cairn's repository and builds the library as a part of this project:
#
#   cmake -S examples -B build/examples -DCAIRN_REPOSITORY=URL
cmake_minimum_required(VERSION 4.4)
project(cairn_examples LANGUAGES CXX)

set(CAIRN_REPOSITORY "" CACHE STRING "Git URL of cairn; empty: use the installed library")
set(CAIRN_REVISION "main" CACHE STRING "Branch, tag or commit to take from there")

if(CAIRN_REPOSITORY)
  include(FetchContent)
  FetchContent_Declare(cairn GIT_REPOSITORY ${CAIRN_REPOSITORY} GIT_TAG ${CAIRN_REVISION})
  FetchContent_MakeAvailable(cairn)
else()
  find_package(cairn REQUIRED)
endif()

find_package(SQLite3)

foreach(program greetings orders_service importer time_range errors sqlite_sink)
  if(program STREQUAL "sqlite_sink" AND NOT SQLite3_FOUND)
    message(STATUS "sqlite_sink is left out: it needs libsqlite3-dev")
    continue()
  endif()
  add_executable(${program} ${program}.cc)
  target_compile_features(${program} PRIVATE cxx_std_20)
  target_link_libraries(${program} PRIVATE cairn::client)
endforeach()
if(TARGET sqlite_sink)
  target_link_libraries(sqlite_sink PRIVATE SQLite3::SQLite3)
endif()
