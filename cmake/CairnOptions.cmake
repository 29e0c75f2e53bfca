# Compiler settings that hold for every target.

# A project that fetches this one (FetchContent) wants the library, and its compiler may know newer warnings.
if(PROJECT_IS_TOP_LEVEL)
  set(as_a_part OFF)
else()
  set(as_a_part ON)
endif()
option(CAIRN_CLIENT_ONLY "Build the client library alone, without what the server needs" ${as_a_part})
option(CAIRN_WITH_GRPC "Build the layers that need gRPC (otel, client, server, apps)" ON)
option(CAIRN_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(CAIRN_FUZZ_COVERAGE "Instrument all layers for libFuzzer; replaying a corpus does not need it" OFF)
option(CAIRN_UBSAN_IGNORELIST "Omit UndefinedBehaviorSanitizer's pointer checks in system headers (needs clang and Ninja)" OFF)
option(CAIRN_WERROR "Treat warnings as errors" OFF)
option(CAIRN_UNITY "Compile the files of a target in batches: a build of everything takes a third of the time" OFF)
option(CAIRN_PCH "Use precompiled headers (needs clang, and a build without optimization)" OFF)
set(CAIRN_SANITIZE "" CACHE STRING "Sanitizers to build with, as in -fsanitize= (address,undefined | thread)")

include(${CMAKE_CURRENT_LIST_DIR}/CairnCompiler.cmake)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# Compiles in less time than -O3. src/log, which encodes and decodes every record, has that one.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")

# Line tables give stack traces; all of -g takes as long as compiling does, and twice that with sanitizers. Who wants to
# see variables in a debugger builds with CMAKE_BUILD_TYPE=Debug.
if(CAIRN_SANITIZE)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1 -DNDEBUG")
else()
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -DNDEBUG")
endif()

# For builds that nobody edits in. What differs from file to file in a nameless namespace has to have different names.
set(CMAKE_UNITY_BUILD ${CAIRN_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 20)
if(CAIRN_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC collects no garbage below 1.4 GB, which saves time, and collects often above it, which bounds the memory.
  add_compile_options(--param=ggc-min-heapsize=1400000 --param=ggc-min-expand=20)
endif()

find_program(CAIRN_CCACHE ccache)
if(CAIRN_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CAIRN_CCACHE})
endif()

if(CAIRN_PCH)
  # The targets that share a precompiled header must agree in these options.
  set(CMAKE_CXX_COMPILE_OPTIONS_PIE -fPIC)
  add_compile_options(-pthread)
  # CMake also names the header's source, by an absolute path that ccache would hash.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
  if(CAIRN_CCACHE)
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1)
  endif()
endif()

find_program(CAIRN_MOLD mold)
if(CAIRN_MOLD AND NOT CMAKE_CROSSCOMPILING) # packaging/portable/arm64.cmake chooses its own linker
  add_link_options(-fuse-ld=mold)
  # Debian 13's mold cannot read the linker script by which GCC adds libatomic, and cairn does not use that library.
  add_link_options($<$<CXX_COMPILER_ID:GNU>:-fno-link-libatomic>)
endif()

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Wcast-align -Wunused
                    -Woverloaded-virtual -Wimplicit-fallthrough -fno-omit-frame-pointer)
# __FILE__ and debug information name files as the project does, wherever it lies: so ccache serves every checkout.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
# Designated initialisers that leave members to their defaults are the way options are written here.
add_compile_options(-Wno-missing-field-initializers)
# Debian's Abseil includes <ciso646>, which has a #warning.
add_compile_options(-Wno-cpp)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # False alarms at -O3, on the members of a std::variant that it does not hold, and within <charconv>.
  add_compile_options(-Wno-error=maybe-uninitialized -Wno-error=array-bounds)
endif()
if(CAIRN_WERROR OR PROJECT_IS_TOP_LEVEL)
  add_compile_options(-Werror)
endif()
if(PROJECT_IS_TOP_LEVEL AND NOT CAIRN_WERROR)
  # A user's build keeps the flag, so that it shares its objects with CI. The launcher lets it continue.
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/tolerate-warnings)
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  add_compile_options(-Wthread-safety)
  # RapidCheck's templates use std::aligned_storage. GCC keeps this warning for our own code.
  add_compile_options(-Wno-deprecated-declarations)
endif()
if(CAIRN_SANITIZE)
  add_compile_options(-fsanitize=${CAIRN_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${CAIRN_SANITIZE})
  # An index beyond size() but within capacity(), or an empty optional, is invisible to the sanitizers.
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # The sanitizers' code gives false alarms, here on moved variants (see -fsanitize in GCC's manual).
    add_compile_options(-Wno-maybe-uninitialized)
  endif()
else()
  add_compile_options(-fstack-protector-strong)
  add_compile_options($<$<CONFIG:Release,RelWithDebInfo>:-D_FORTIFY_SOURCE=2>)
  add_link_options(-Wl,-z,relro,-z,now)
endif()
if(CAIRN_UBSAN_IGNORELIST)
  # A relative path lets ccache serve every checkout. ccache 4.7 knows the option only by this older name.
  file(RELATIVE_PATH ignorelist ${CMAKE_BINARY_DIR} ${CMAKE_CURRENT_LIST_DIR}/ubsan-ignorelist)
  add_compile_options(-fsanitize-blacklist=${ignorelist})
endif()
if(CAIRN_FUZZ_COVERAGE)
  # In the layers too: without it the fuzzer sees nothing of what it drives.
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
