// Connection: HTTP/2 with one client: frames in and out, by libnghttp2.
//
// Belongs to its loop. Streams are answered in any order; what is ready leaves in one write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/client_speed.h"
#include "base/memory_pool.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/network.h"
#include "http2/close_reason.h"
#include "http2/flood_guard.h"
#include "http2/mailbox.h"
#include "http2/request_memory.h"
#include "http2/server_call.h"
#include "http2/stream.h"
#include "port/user_places.h"

struct nghttp2_session;

namespace cairn::http2 {

// Whom a connection is with. Shared with the calls, which may end last.
struct Client {
  std::string address;                   // "127.0.0.1:4711"
  std::string name;                      // "ipv4:127.0.0.1:4711"
  std::shared_ptr<const Caller> caller;  // null without TLS

  port::ClientActivity activity = {};

  // These belong to the connection's loop.
  bool has_sent_request = false;
  FloodGuard floods = {};
  size_t abandoned_calls = 0;  // whose streams are over, and whose services still run
};

// A client that has been silent for `time_ns` is pinged. Its connection is closed if it does not
// answer, or does not read, for `timeout_ns`.
struct Keepalive {
  int64_t time_ns = 30'000'000'000;
  int64_t timeout_ns = 300'000'000'000;
};

// Hears why the server closes a connection, once for each. Not when it stops.
using OnClosing =
    std::function<void(std::string_view peer, CloseReason reason, std::string_view why)>;

// What a request says before its body.
struct RequestHead {
  std::string method;
  std::string path;  // with the query
  std::string authority;
  std::string content_type;
  std::string timeout;   // grpc-timeout
  std::string encoding;  // grpc-encoding
  std::string user_agent;
  std::vector<std::pair<std::string, std::string>> others;
  size_t size_bytes = 0;  // as kMaxHeaderBytes counts

  void Clear();
};

// Whose share of the memory a client uses. `caller` may be null.
using PoolUserOf = std::function<base::PoolUser(const Caller* caller, const std::string& address)>;

class Connection final : public std::enable_shared_from_this<Connection> {
 public:
  struct Context {
    env::Executor& loop;
    const env::Clock& clock;
    Mailbox& mailbox;
    const RequestMemory& memory;
    Keepalive keepalive;
    std::function<bool()> is_isolated;
    const base::MemoryPool* responses;  // may be null
    const PoolUserOf& pool_user;
    // Makes the stream for a request, which deletes itself.
    std::function<Stream*(Connection&, int32_t id, const RequestHead&)> begin;
    OnClosing on_closing;
    // Hears which limit a request was over.
    std::function<void(std::string_view peer, std::string_view why)> on_request_refused;
    // Hears of requests of a client whose certificate counts no more.
    std::function<void(const std::string& peer, const absl::Status& why)> on_unbelieved;
    // Told once, when the connection has closed.
    std::function<void(const Connection&)> on_closed;
  };

  // `context` outlives it. `place` is kept until the connection is closed.
  Connection(const Context& context, std::unique_ptr<env::Connection> socket,
             std::shared_ptr<Client> client, std::shared_ptr<void> place);
  ~Connection();

  // `received` was read of the socket already.
  void Start(std::string_view received);
  // Sends what there is to send.
  void Flush();
  // Looks whether the client is alive and does its part.
  void Poll(int64_t now_ns);
  // Tells the client to begin no more; closes when the streams are over.
  void Drain();
  // The same while the server continues.
  void Retire(CloseReason reason, std::string_view why);
  void Close();

  size_t index = 0;  // among the connections of its loop, which keep it

  // ---- For its streams ----
  const std::shared_ptr<Client>& client() const { return client_; }
  int64_t now_ns() const { return context_.clock.MonotonicNs(); }
  port::UserPlaces& users() { return users_; }
  // The answer's headers; with `body`, what stands in the stream's output follows.
  void Respond(Stream& stream, const Headers& headers, bool body);
  // How much more the client may send on the stream.
  int64_t WindowOf(const Stream& stream) const;
  // How much more the client accepts on the stream, beyond its unsent output.
  size_t SendRoomOf(const Stream& stream) const;
  // Lets it send that much more. Does nothing unless `size_bytes` is positive.
  void OpenWindow(const Stream& stream, int64_t size_bytes);
  // One of its streams was refused at a limit.
  void TellRefused(std::string_view why) { context_.on_request_refused(client_->address, why); }
  // One of its streams was refused because of the client's certificate.
  void TellUnbelieved(const absl::Status& why) { context_.on_unbelieved(client_->address, why); }
  void SetDeadline(Stream& stream, int64_t at_ns);
  const RequestMemory& memory() const { return context_.memory; }
  base::PoolUser UserOf(const Stream& stream) const;
  // For an incomplete message and for a complete one: the share, or an empty one, and
  // RequestBuffer::Grant later.
  base::MemoryPool::Share TakeUploadMemory(const Stream& stream, size_t size_bytes,
                                           base::ClientSpeed speed);
  base::MemoryPool::Share TakeKeptMemory(const Stream& stream, size_t size_bytes);
  // False while the client has left a ping unanswered for kUnresponsiveNs.
  bool is_responsive() const;
  // Bytes have arrived for a message that holds such memory, or will need it.
  void NoteUpload(size_t size_bytes) { uploaded_bytes_ += size_bytes; }
  // Whether such a message must give way, after `idle_checks` looks without progress.
  bool IsUploadOverdue(const Stream& stream, int idle_checks) const;
  void Send(Stream& stream);

 private:
  struct Callbacks;

  void Take(std::string_view bytes);
  void Read();
  void FitBuffer(size_t read_bytes);
  void OnRead(const absl::StatusOr<size_t>& read);
  void Begin(int32_t id, bool ends);
  void ForgetStream(Stream& stream);
  base::MemoryPool::Granted GrantTo(const Stream& stream);
  void CountPing();
  void CountReset(const Stream& stream);
  void LookAtDeadlines();
  // Moves the session's frames to output_.
  void TakeFrames();

  // ---- in connection_end.cc ----
  void NoteSignOfLife(int64_t now_ns);
  void CheckKeepalive(int64_t now_ns);
  // Whether others wait for memory that the responses of this stream, or of any, may hold.
  bool HoldsUpOthers(const Stream& stream) const;
  bool HoldsUpOthers() const;
  void ResetStalledReaders();
  // `reason` is a literal.
  void BeginDrain(std::string_view reason);
  void CloseWhenDone();
  void Dismiss(const absl::Status& why);
  // Sends GOAWAY and closes, without waiting for the streams.
  void CutOff(CloseReason reason, std::string_view why);
  void SendGoaway(uint32_t error, std::string_view reason);
  void Report(CloseReason reason, std::string_view why);
  void CloseSoon();

  const Context& context_;
  std::unique_ptr<env::Connection> socket_;  // null once closed
  const std::shared_ptr<Client> client_;
  std::shared_ptr<void> place_;
  port::UserPlaces users_;
  nghttp2_session* session_ = nullptr;
  std::vector<Stream*> streams_;  // that are open
  RequestHead head_;              // of the request that is being read

  std::string buffer_;
  env::SliceBuffer output_;
  bool writing_ = false;
  std::optional<std::string_view> drain_reason_;  // set: it closes when its streams are over
  bool awaits_late_calls_ = false;  // that the client has sent before it saw the drain
  bool is_cut_off_ = false;         // the last frame is in output_; it closes when that is written
  bool is_reported_ = false;

  env::Executor::TimerId deadline_timer_ = 0;
  int64_t next_deadline_ns_ = INT64_MAX;
  int64_t started_ns_ = 0;
  int64_t read_ns_ = 0;  // when something was read last
  int64_t busy_ns_ = 0;  // when there was a stream last
  uint64_t writes_ = 0;
  base::TransferProgress download_;
  uint64_t uploaded_bytes_ = 0;
  base::TransferProgress upload_;
  int upload_idle_checks_ = 0;
  int isolated_checks_ = 0;               // in a row
  std::optional<int64_t> unanswered_ns_;  // since our ping, if nothing was read after it
  bool greeted_ = false;                  // the client has sent a frame: its settings
};

}  // namespace cairn::http2
