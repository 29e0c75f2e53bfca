// Reads the durable mark of an index file without opening the index, which may write to it. For
// tools that inspect a log.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "env/file_system.h"
#include "log/store_header.h"

namespace cairn::log {

// How many bytes of the store file were synced. Returns 0 if the index is missing, damaged or
// another file's, because recovery rebuilds such an index. Errors: those of the file system.
absl::StatusOr<uint64_t> ReadSyncedBytes(env::FileSystem& fs, const std::string& index_path,
                                         const StoreHeader& store);

}  // namespace cairn::log
