// A store of objects as commands use it: named by flags, and asked by a thread that waits.
#pragma once

#include <CLI/CLI.hpp>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "archive/store_url.h"
#include "env/event_loop.h"
#include "env/object_store.h"
#include "env/posix.h"

namespace cairn::apps {

// Adds --archive-url, which is required, and those of AddStoreFlags.
void AddStoreUrlFlags(CLI::App& command, archive::StoreSettings& store);

// Adds what a bucket needs beside its name: --archive-endpoint and its like.
void AddStoreFlags(CLI::App& command, archive::StoreSettings& store);

// The URL of a place that is given as s3://BUCKET/PREFIX, file:///DIR or a path with a slash in it.
// Errors: INVALID_ARGUMENT for other words: they may be a topic's name in the wrong place.
absl::StatusOr<std::string> StoreUrlOf(const std::string& place);

// Thread-safe once it is open.
class OpenedStore {
 public:
  // Takes the keys from the environment, unless `settings` names a file. Errors: as
  // archive::OpenStore.
  absl::Status Open(const archive::StoreSettings& settings);
  env::ObjectStore& store() const { return *store_; }

 private:
  const std::unique_ptr<env::FileSystem> fs_ = env::NewPosixFileSystem();
  env::EventLoop loop_{"cairn-archive"};
  std::unique_ptr<env::ObjectStore> store_;
};

}  // namespace cairn::apps
