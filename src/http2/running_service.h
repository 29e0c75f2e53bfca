// RunningService: a call's only reference to its service, with the events that the service awaits.
//
// Its destruction is the service's OnDone, so no event can follow that one, whatever was pending.
// Belongs to the call's loop.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "http2/server_call.h"

namespace cairn::http2 {

class RunningService {
 public:
  enum class Read : uint8_t {
    kNone,
    kPaused,  // the service awaits a message, but a quota holds it back
    kWanted,
  };

  explicit RunningService(CallEvents& events) : events_(events) {}
  RunningService(const RunningService&) = delete;
  RunningService& operator=(const RunningService&) = delete;
  ~RunningService() { events_.OnDone(); }

  Read read() const { return read_; }
  void set_read(Read read) { read_ = read; }
  void GiveMessage(std::string_view message) {
    read_ = Read::kNone;
    events_.OnMessage(message);
  }
  // Each of these two does nothing unless its event is awaited.
  void EndMessages(const absl::Status& why) {
    const Read read = std::exchange(read_, Read::kNone);
    if (read != Read::kNone) events_.OnNoMessage(why);
  }
  void CompleteWrite(bool ok) {
    const bool was_writing = std::exchange(is_writing_, false);
    if (was_writing) events_.OnWritten(ok);
  }
  void BeginWrite() { is_writing_ = true; }

  // Tells the service that its client is gone, and fails what it awaits. Idempotent.
  void Cancel() {
    if (is_cancelled_) return;
    is_cancelled_ = true;
    events_.OnCancel();
    EndMessages(absl::OkStatus());
    CompleteWrite(false);
  }

 private:
  CallEvents& events_;
  Read read_ = Read::kNone;
  bool is_writing_ = false;
  bool is_cancelled_ = false;
};

}  // namespace cairn::http2
