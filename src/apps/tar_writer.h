// TarWriter: writes texts from memory into a new .tar.gz file.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::apps {

// Thread-compatible. Blocking.
class TarWriter {
 public:
  enum class Existing { kKeep, kReplace };

  // Creates the file with mode 0600. Errors: ALREADY_EXISTS when the file exists and must be kept;
  // those of the file system.
  static absl::StatusOr<std::unique_ptr<TarWriter>> Create(const std::string& file,
                                                           Existing existing);
  // Removes an unfinished file.
  ~TarWriter();

  // `name` is a relative path in the archive, `time_s` is since the Unix epoch. Errors: those of
  // the file system and of the library.
  absl::Status Add(const std::string& name, std::string_view contents, int64_t time_s);
  // Completes the file.
  absl::Status Finish();

 private:
  class Impl;
  explicit TarWriter(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cairn::apps
