// Connection: HTTP/2 with one client: frames in and out, by libnghttp2.
//
// Belongs to its loop. Streams are answered in any order; what is ready leaves in one write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/client_speed.h"
#include "base/memory_pool.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/network.h"
#include "http2/mailbox.h"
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
};

// What a request says before its body.
struct RequestHead {
  std::string method;
  std::string path;  // with the query
  std::string authority;
  std::string content_type;
  std::string timeout;   // grpc-timeout
  std::string encoding;  // grpc-encoding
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
    const std::shared_ptr<base::MemoryPool>& budget;
    const base::MemoryPool* responses;  // may be null
    const PoolUserOf& pool_user;
    // Makes the stream for a request, which deletes itself.
    std::function<Stream*(Connection&, int32_t id, const RequestHead&)> begin;
    // Hears why a client was cut off.
    std::function<void(std::string_view peer, std::string_view why)> on_refused;
    // Hears which limit a request was over.
    std::function<void(std::string_view peer, std::string_view why)> on_request_refused;
    // Hears of requests of a client whose certificate counts no more.
    std::function<void(const std::string& peer, const absl::Status& why)> on_unbelieved;
    // Told once, when the connection has closed.
    std::function<void(const Connection&)> on_closed;
  };

  // `context` outlives it. `place` is kept until the connection is closed.
  Connection(const Context& context, std::unique_ptr<env::Connection> socket,
             std::shared_ptr<const Client> client, std::shared_ptr<void> place);
  ~Connection();

  // `received` was read of the socket already.
  void Start(std::string_view received);
  // Sends what there is to send.
  void Flush();
  // Looks whether the client is alive and does its part.
  void Poll(int64_t now_ns);
  // Tells the client to begin no more; closes when the streams are over.
  void Drain();
  void Close();

  size_t index = 0;  // among the connections of its loop, which keep it

  // ---- For its streams ----
  const std::shared_ptr<const Client>& client() const { return client_; }
  int64_t now_ns() const { return context_.clock.MonotonicNs(); }
  port::UserPlaces& users() { return users_; }
  // The answer's headers; with `body`, what stands in the stream's output follows.
  void Respond(Stream& stream, const Headers& headers, bool body);
  // The client may send so much more on the stream.
  void Consume(const Stream& stream, size_t size_bytes);
  void Reset(const Stream& stream);
  // One of its streams was refused at a limit.
  void TellRefused(std::string_view why) { context_.on_request_refused(client_->address, why); }
  // One of its streams was refused because of the client's certificate.
  void TellUnbelieved(const absl::Status& why) { context_.on_unbelieved(client_->address, why); }
  void SetDeadline(Stream& stream, int64_t at_ns);
  // From the memory that all connections share: the share, or an empty one, and OnMemory later.
  base::MemoryPool::Share TakeMemory(Stream& stream, size_t size_bytes,
                                     base::ClientSpeed speed = base::ClientSpeed::kFast);
  // Call it at each look while a request that has memory is incomplete.
  bool HasStalledUpload(Stream& stream);
  void Send(Stream& stream);

 private:
  struct Callbacks;

  void Take(std::string_view bytes);
  void Read();
  void FitBuffer(size_t read_bytes);
  void OnRead(const absl::StatusOr<size_t>& read);
  void Refuse(std::string_view why);
  void CloseWhenDone();
  void Dismiss(const absl::Status& why);
  void Begin(int32_t id, bool ends);
  void ForgetStream(Stream& stream);
  void LookAtDeadlines();
  // Counts the looks at which streams were stalled. True if one keeps others from their memory.
  bool HoldsUpOthers(int idle_checks);
  base::PoolUser UserOf(const Stream& stream) const;

  const Context& context_;
  std::unique_ptr<env::Connection> socket_;  // null once closed
  const std::shared_ptr<const Client> client_;
  std::shared_ptr<void> place_;
  port::UserPlaces users_;
  nghttp2_session* session_ = nullptr;
  std::vector<Stream*> streams_;  // that are open
  RequestHead head_;              // of the request that is being read

  std::string buffer_;
  env::SliceBuffer output_;
  bool writing_ = false;
  bool draining_ = false;
  bool ending_ = false;  // closes when everything is written

  env::Executor::TimerId deadline_timer_ = 0;
  int64_t next_deadline_ns_ = INT64_MAX;
  int64_t started_ns_ = 0;
  int64_t read_ns_ = 0;  // when something was read last
  int64_t busy_ns_ = 0;  // when there was a stream last
  uint64_t writes_ = 0;
  base::TransferProgress download_;
  bool pinged_ = false;   // and nothing read since
  bool greeted_ = false;  // the client has sent a frame: its settings
  int pings_ = 0;         // of the client, since the last look
};

}  // namespace cairn::http2
