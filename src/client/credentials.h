// Credentials: the TLS settings for a client's new connections, which follow its files.
//
// Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cairn/client.h"

namespace grpc {
class ChannelCredentials;
}

namespace cairn::client {

class Credentials {
 public:
  using Clock = std::chrono::steady_clock;

  // Reads the files. Without any, connections use no TLS. Errors: as Client::Create.
  static absl::StatusOr<std::shared_ptr<Credentials>> Load(const TlsFiles& files);

  std::shared_ptr<grpc::ChannelCredentials> Get() const;
  // Reads the files again, unless the last reading is younger than `age`. Returns how often their
  // content has changed so far. Files that are missing or do not match each other change nothing,
  // because a renewal may be half done.
  uint64_t Refresh(Clock::duration age);

 private:
  struct Texts {
    std::string authorities;
    std::string certificate;
    std::string key;

    bool operator==(const Texts&) const = default;
  };

  explicit Credentials(TlsFiles files) : files_(std::move(files)) {}
  absl::Status Read() CAIRN_REQUIRES(mutex_);

  const TlsFiles files_;
  mutable base::Mutex mutex_;
  Texts texts_ CAIRN_GUARDED_BY(mutex_);
  std::shared_ptr<grpc::ChannelCredentials> current_ CAIRN_GUARDED_BY(mutex_);
  Clock::time_point read_at_ CAIRN_GUARDED_BY(mutex_) = Clock::now();
  uint64_t changes_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::client
