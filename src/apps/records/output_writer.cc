#include "apps/records/output_writer.h"

#include <unistd.h>

#include <cerrno>

#include "apps/interrupt.h"
#include "base/printable.h"

namespace cairn::apps {

SharedOutput::SharedOutput(int fd) : fd_(fd), is_terminal_(isatty(fd) != 0) {}

absl::Status SharedOutput::Write(std::string_view bytes) {
  base::MutexLock lock(mutex_);
  while (!bytes.empty()) {
    const ssize_t wrote = write(fd_, bytes.data(), bytes.size());
    if (wrote >= 0) {
      bytes.remove_prefix(static_cast<size_t>(wrote));
    } else if (errno == EPIPE || (errno == EINTR && Interrupted())) {
      return absl::CancelledError("the output was closed by its reader");
    } else if (errno != EINTR) {
      return absl::ErrnoToStatus(errno, "cannot write the output");
    }
  }
  return absl::OkStatus();
}

absl::Status OutputBuffer::Flush() {
  if (text_.empty()) return absl::OkStatus();
  if (output_.is_terminal()) text_ = base::EscapeControlCharacters(text_);
  const absl::Status status = output_.Write(text_);
  text_.clear();
  return status;
}

}  // namespace cairn::apps
