// FrameStream: a connection to a Kafka broker, with or without TLS, for a thread that blocks.
//
// Owned by one thread, which is not the loop's. After an error the stream is unusable.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "env/event_loop.h"
#include "env/slice.h"
#include "mirror/source/source_access.h"

namespace cairn::mirror {

class FrameStream {
 public:
  // `access` and `loop` outlive the stream.
  FrameStream(const SourceAccess& access, env::EventLoop& loop);
  ~FrameStream();

  // Errors, here and in Exchange: UNAVAILABLE, also after access.timeout_ms of silence; CANCELLED
  // when the stop signal is set; as TlsConnection::Connect.
  absl::Status Connect(const std::string& address);
  // Writes a request, and returns the next frame without its length.
  absl::StatusOr<std::string> Exchange(std::vector<env::Slice> request);

 private:
  class Socket;

  const SourceAccess& access_;
  env::EventLoop& loop_;
  const std::shared_ptr<Socket> socket_;  // shared with the loop's callbacks
};

}  // namespace cairn::mirror
