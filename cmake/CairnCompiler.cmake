# Checks the compiler, and provides the C++ runtime of GCC 16 (docs/adr/0104).

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(gcc ${CMAKE_CXX_COMPILER})
else()
  set(gcc g++)
endif()
execute_process(COMMAND ${gcc} -dumpversion OUTPUT_VARIABLE gcc_version OUTPUT_STRIP_TRAILING_WHITESPACE)
if(NOT gcc_version VERSION_GREATER_EQUAL 16)
  message(FATAL_ERROR "cairn requires GCC 16 or later, but ${gcc} has the version '${gcc_version}'. "
                      "Run scripts/install-toolchain, and delete ${CMAKE_BINARY_DIR}, which remembers the compiler.")
endif()

# Sets `result` to the real path of a file of that compiler.
function(cairn_find_gcc_file result name)
  execute_process(COMMAND ${gcc} -print-file-name=${name}
    OUTPUT_VARIABLE found OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${found} found)
  set(${result} ${found} PARENT_SCOPE)
endfunction()

set(CAIRN_RUNTIME_LIBRARIES libstdc++.so.6 libgcc_s.so.1)
if(PROJECT_IS_TOP_LEVEL)
  # The system's runtime may be older. Programs find this one beside bin/, as they do when installed.
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lib/cairn)
  foreach(name IN LISTS CAIRN_RUNTIME_LIBRARIES)
    cairn_find_gcc_file(library ${name})
    # The original's search path is relative to the compiler's directory.
    set(copy ${CMAKE_BINARY_DIR}/lib/cairn/${name})
    file(COPY_FILE ${library} ${copy}.new)
    file(RPATH_REMOVE FILE ${copy}.new)
    file(RENAME ${copy}.new ${copy})
  endforeach()
  set(CMAKE_BUILD_RPATH $ORIGIN/../lib/cairn)
  if(CAIRN_SANITIZE) # GCC's sanitizers have shared libraries, too
    cairn_find_gcc_file(library libstdc++.so.6)
    cmake_path(GET library PARENT_PATH runtime_directory)
    list(APPEND CMAKE_BUILD_RPATH ${runtime_directory})
  endif()
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # clang would take the standard library of the distribution's own GCC.
  cairn_find_gcc_file(libgcc libgcc.a)
  cmake_path(GET libgcc PARENT_PATH gcc_directory)
  add_compile_options(--gcc-install-dir=${gcc_directory})
  add_link_options(--gcc-install-dir=${gcc_directory})
endif()
