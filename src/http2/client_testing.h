// For tests and the simulator: a client of HTTP/2 on any env::Connection, and a few services for it
// to call.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory_pool.h"
#include "env/network.h"
#include "http2/method_table.h"

struct nghttp2_session;

namespace cairn::http2 {

// Belongs to the connection's executor.
class TestClient {
 public:
  struct Answer {
    std::map<std::string, std::string> headers;  // with the trailers
    std::string body;
    std::optional<uint32_t> closed;  // the error of the stream's end, once it is over

    std::string status() const {
      const auto found = headers.find("grpc-status");
      return found == headers.end() ? "" : found->second;
    }
    // The messages of the body, without their prefixes.
    std::vector<std::string> messages() const;
  };
  using Headers = std::vector<std::pair<std::string, std::string>>;

  // The server may send so many bytes on a stream, and on all of them, before the client takes
  // them. What it takes is everything, at once, unless it is `lazy`. `on_change` is called when
  // something has come, and when the server has closed the connection; it may end the client.
  struct Options {
    int32_t window_bytes = 1 << 20;
    bool lazy = false;
    std::function<void()> on_change = [] {};
  };
  explicit TestClient(std::unique_ptr<env::Connection> connection)
      : TestClient(std::move(connection), Options()) {}
  TestClient(std::unique_ptr<env::Connection> connection, Options options);
  ~TestClient();

  // Begins a request and returns its stream.
  int32_t Request(const Headers& headers, std::string_view body, bool ends = true);
  // A call of gRPC with one message; with more, `ends` is false and SendMore follows.
  int32_t Call(std::string_view path, std::string_view message, bool ends = true,
               const Headers& more = {});
  void SendMore(int32_t stream, std::string_view body, bool ends);
  void Reset(int32_t stream);
  void Ping();
  // The client takes no more of this stream's responses, until Resume. Other streams continue.
  void Pause(int32_t stream);
  void Resume(int32_t stream);
  // The client neither reads its socket nor answers pings, like a busy process, until Thaw.
  void Freeze();
  void Thaw();
  // Bytes that are no frames of ours.
  void SendRaw(std::string_view bytes);

  Answer& answer(int32_t stream);
  // Drops what is kept of a stream that is over.
  void Forget(int32_t stream);
  bool is_open() const;  // the connection
  bool received_goaway() const;
  const std::string& goaway_reason() const;  // the debug data of the last one
  // Of the stream's requests, which flow control holds back.
  size_t unsent_bytes(int32_t stream) const;

 private:
  struct State;
  const std::shared_ptr<State> state_;  // shared with callbacks on their way
};

// "/test/Echo": answers with its message; "/test/Chat": with each of many; "/test/Silence": never,
// until it is cancelled; "/test/Source": with "N BYTES", N messages of so many bytes, which hold
// memory of `responses`; "/test/Keep": like a producer's stream, keeps each of many requests until
// AnswerKept; "/test/Quit": finishes after a long answer, with a read pending; "/test/Busy": ends
// only by FinishBusy; "/test/Member": as Silence, and needs a live client.
class TestServices {
 public:
  MethodTable methods;
  int cancelled = 0;
  int done = 0;
  size_t written = 0;  // messages of Source that had room

  size_t kept_bytes = 0;  // of all requests that Keep has read
  const std::shared_ptr<base::MemoryPool> responses = base::MemoryPool::New(4 << 20);
  std::vector<std::shared_ptr<void>> kept;
  std::vector<ServerCall*> busy;

  TestServices();
  void AnswerKept() { kept.clear(); }
  void FinishBusy();
};

}  // namespace cairn::http2
