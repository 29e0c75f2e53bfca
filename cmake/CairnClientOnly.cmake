# The client library alone: target cairn::client, the shared library that `cmake --install` installs. Of the layers
# below it only the files that it needs are compiled.

set(BUILD_TESTING OFF)  # the tests need the whole tree

add_subdirectory(src/base)
cairn_layer(env EXCEPTIONS
  SOURCES src/env/blocking_connection.cc src/env/file_reaper.cc src/env/files.cc src/env/host_port.cc src/env/ownership.cc
          src/env/posix_error.cc src/env/posix_file.cc src/env/posix_file_system.cc src/env/posix_lock.cc src/env/posix_owner.cc
          src/env/resolve.cc src/env/resolver.cc src/env/sync_pool.cc src/env/system_clock.cc src/env/task_thread.cc
          src/env/text_file.cc src/env/timer_queue.cc
  DEPENDS cairn::base absl::flat_hash_map absl::inlined_vector Threads::Threads)
cairn_layer(log EXCEPTIONS
  SOURCES src/log/compression.cc src/log/entry.cc src/log/gzip.cc src/log/portable_frames.cc src/log/records.cc src/log/snappy_codec.cc
  DEPENDS cairn::base absl::str_format PkgConfig::zstd PkgConfig::lz4 PkgConfig::zlib PkgConfig::snappy)
cairn_layer(security EXCEPTIONS
  SOURCES src/security/identity_error.cc src/security/tls/distinguished_name.cc src/security/tls/openssl.cc
          src/security/tls/certificate_chain.cc src/security/tls/peer_certificate.cc src/security/tls/refusal.cc
          src/security/open_connections.cc src/security/tls/tls_connection.cc
          src/security/tls/revocation_lists.cc src/security/tls/tls_context.cc src/security/tls/trust_anchors.cc
  DEPENDS cairn::env OpenSSL::SSL OpenSSL::Crypto)
add_subdirectory(api)
add_subdirectory(src/client)

# Most of the compile time goes into the headers of gRPC, so the files share them in batches.
set_target_properties(cairn_client PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 5)
target_compile_features(cairn_client_shared INTERFACE cxx_std_20)
add_library(cairn::client ALIAS cairn_client_shared)
