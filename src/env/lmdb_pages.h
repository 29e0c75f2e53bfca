// Checks the pages of an LMDB file before LMDB maps it. LMDB trusts its file: a missing page ends
// the process with SIGBUS, and a zeroed one fails an assertion or hides keys.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "env/file_system.h"

namespace cairn::env {

// Reads every page that the newest commit uses. A file that is absent or has no valid meta pages is
// left to LMDB. Blocking. Errors: DATA_LOSS, naming the page; those of the file system.
absl::Status CheckLmdbPages(FileSystem& fs, const std::string& path);

}  // namespace cairn::env
