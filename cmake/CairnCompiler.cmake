# Checks the compiler, and sets CAIRN_LIBSTDCXX to the C++ runtime of GCC 16 (docs/adr/0104).

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(gcc ${CMAKE_CXX_COMPILER})
else()
  set(gcc g++)
endif()
execute_process(COMMAND ${gcc} -dumpversion OUTPUT_VARIABLE gcc_version OUTPUT_STRIP_TRAILING_WHITESPACE)
if(NOT gcc_version VERSION_GREATER_EQUAL 16)
  message(FATAL_ERROR "cairn requires GCC 16 or later, but ${gcc} has the version '${gcc_version}'. "
                      "scripts/install-toolchain installs it.")
endif()

execute_process(COMMAND ${gcc} -print-file-name=libstdc++.so.6
  OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${runtime} CAIRN_LIBSTDCXX)

if(PROJECT_IS_TOP_LEVEL)
  # The system's runtime may be older. Programs find this one beside bin/, as they do when installed.
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lib/cairn)
  file(CREATE_LINK ${CAIRN_LIBSTDCXX} ${CMAKE_BINARY_DIR}/lib/cairn/libstdc++.so.6 SYMBOLIC)
  set(CMAKE_BUILD_RPATH $ORIGIN/../lib/cairn)
  if(CAIRN_SANITIZE) # GCC's sanitizers have shared libraries, too
    cmake_path(GET CAIRN_LIBSTDCXX PARENT_PATH runtime_directory)
    list(APPEND CMAKE_BUILD_RPATH ${runtime_directory})
  endif()
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # clang would take the standard library of the distribution's own GCC.
  execute_process(COMMAND g++ -print-libgcc-file-name
    OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${libgcc} libgcc)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  add_compile_options(--gcc-install-dir=${gcc_directory})
  add_link_options(--gcc-install-dir=${gcc_directory})
endif()
