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
  // Bytes that are no frames of ours.
  void SendRaw(std::string_view bytes);

  Answer& answer(int32_t stream);
  // Drops what is kept of a stream that is over.
  void Forget(int32_t stream);
  bool is_open() const;  // the connection
  bool received_goaway() const;

 private:
  struct State;
  const std::shared_ptr<State> state_;  // shared with callbacks on their way
};

// "/test/Echo": answers with its message; "/test/Chat": with each of many; "/test/Silence": never,
// until it is cancelled; "/test/Source": with "N BYTES", N messages of so many bytes.
class TestServices {
 public:
  MethodTable methods;
  int cancelled = 0;
  int done = 0;
  size_t written = 0;  // messages of Source that had room

  TestServices();
};

}  // namespace cairn::http2
