// KeyValueStore on LMDB (package liblmdb-dev), a B+tree with copy-on-write pages: the design that
// Bolt, Proglog's stable store, was modelled on.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "env/key_value_store.h"

namespace cairn::env {

// The map never grows beyond this; address space, not disk. A Raft group takes about 200 bytes.
inline constexpr uint64_t kLmdbMapBytes = uint64_t{1} << 30;

// Opens or creates the store in `directory`, which exists. The caller keeps other processes out.
// Errors: DATA_LOSS for a file that is no LMDB store, or lacks a page; those of the file system.
absl::StatusOr<std::unique_ptr<KeyValueStore>> OpenLmdbStore(const std::string& directory);

// Copies the store into memory, where later changes stay. Writes no file. Errors: as above, and
// DATA_LOSS when there is no store.
absl::StatusOr<std::unique_ptr<KeyValueStore>> CopyLmdbStore(const std::string& directory);

}  // namespace cairn::env
