// Stream: one request on a connection, and the body of its answer.
//
// Belongs to the connection's loop. Lives on its own, so that what carries out the request may
// outlive the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "http2/output_queue.h"
#include "http2/request_buffer.h"

namespace cairn::http2 {

class Caller;
class Connection;

// Names in lower case.
using Headers = std::vector<std::pair<std::string_view, std::string>>;

class Stream {
 public:
  Stream(Connection& connection, int32_t id);
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  virtual ~Stream() = default;

  // ---- What the connection tells ----
  virtual void OnData(std::string_view bytes) = 0;
  virtual void OnDataEnd() = 0;
  // Fewer than kStreamOutputBytes are unsent again.
  virtual void OnRoom() {}
  virtual void OnDeadline() {}
  // The client is believed no more: to be told so at once.
  virtual void OnDismissed(const absl::Status& why) = 0;
  // The memory that input() has waited for is there.
  virtual void OnMemory() {}
  // The user who opened the stream; null if the stream does not know.
  virtual std::shared_ptr<const Caller> opener() const { return nullptr; }
  // Whether its unsent output may hold memory that other readers wait for.
  virtual bool holds_response_memory() const { return true; }
  virtual bool needs_live_client() const { return false; }
  // Every kLookNs, with the time for which the client has not answered a ping.
  virtual void Poll(int64_t /*unanswered_ns*/) {}
  // The stream is over, answered or not. The connection does not know it any more; it deletes
  // itself, now or later.
  virtual void OnClosed() = 0;

 protected:
  // Null when the stream is over.
  Connection* connection() const { return connection_; }

  // Sends what was appended to output(), when the client has room.
  void Send();
  // Ends the body behind what is in output().
  void EndOutput(Headers trailers);

  RequestBuffer& input() { return input_; }
  OutputQueue& output() { return output_; }
  bool input_ended() const { return input_ended_; }
  int64_t opened_ns() const { return opened_ns_; }

 private:
  friend class Connection;
  friend class RequestBuffer;

  Connection* connection_;
  const int32_t id_;
  const int64_t opened_ns_;
  size_t place_ = 0;  // among the connection's streams
  int64_t deadline_ns_ = std::numeric_limits<int64_t>::max();
  RequestBuffer input_;
  OutputQueue output_;
  std::optional<Headers> trailers_;  // set: the output ends
  int stalled_looks_ = 0;            // with unsent output, since some was sent
  uint64_t last_write_ = 0;          // the connection's write that has its last bytes
  bool input_ended_ = false;
  bool has_response_ = false;  // its headers were submitted
  bool deferred_ = false;      // nghttp2 waits until there is more output
  bool full_ = false;          // OnRoom is owed
};

}  // namespace cairn::http2
