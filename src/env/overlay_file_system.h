// OverlayFileSystem: a copy-on-write view of one directory. Changes stay in memory, and never reach
// the files below. Recovery runs on it for a dry run, and on a disk without space.
//
// Memory grows with the pages that are written. Calls about paths outside the directory only read.
// The overlay belongs to one thread at a time. Its files follow the contract of File, and may
// outlive it.
#pragma once

#include <memory>
#include <string>

#include "env/file_system.h"

namespace cairn::env {

// `base` outlives the overlay. Paths in `directory` must begin with it literally. Lock only checks
// that the lock is free, and Map is UNIMPLEMENTED.
std::unique_ptr<FileSystem> NewOverlayFileSystem(FileSystem& base, std::string directory);

}  // namespace cairn::env
