#include "server/descriptors.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "base/error_info.h"
#include "base/strings.h"
#include "server/process_tuning.h"

namespace cairn::server {
namespace {

// With fewer open files every read would open one.
constexpr size_t kMinFiles = 8;
constexpr int kMinConnections = 8;
// Of an idle node with two shards: three for each of its loops, and its files.
constexpr int kIdle = 64;

// The lowest free one; `limit` when there is none.
int NextDescriptor(int limit) {
  const int next = ::eventfd(0, EFD_CLOEXEC);
  if (next < 0) return limit;
  ::close(next);
  return next;
}

absl::Status Short(std::string_view what, int limit) {
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat(what, "; raise the limit (ulimit -n, or LimitNOFILE= in systemd)"),
      base::reason::kOutOfDescriptors, {{"limit", base::StrCat(limit)}});
}

}  // namespace

Descriptors::Descriptors() : limit_(RaiseDescriptorLimit()) {}

size_t Descriptors::max_files() const {
  return std::max(kMinFiles, static_cast<size_t>(limit_) / 4);
}

absl::Status Descriptors::Check() const {
  const int next = NextDescriptor(limit_);
  if (next < max_connection()) return absl::OkStatus();
  return Short(
      base::StrCat(next, " of ", limit_, " file descriptors are in use: new clients are refused"),
      limit_);
}

absl::Status Descriptors::CheckLimit() const { return CheckRoom(kIdle); }

absl::Status Descriptors::CheckStart() const { return CheckRoom(NextDescriptor(limit_)); }

absl::Status Descriptors::CheckRoom(int open) const {
  const int needed = open + kMinConnections + static_cast<int>(kMinFiles);
  if (needed <= max_connection()) return absl::OkStatus();
  return Short(base::StrCat("the process is limited to ", limit_,
                            " file descriptors, but the server needs ", needed + needed / 3 + 1),
               limit_);
}

}  // namespace cairn::server
