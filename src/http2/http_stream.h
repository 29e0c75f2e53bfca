// HttpStream: a request that is no call of gRPC, for the routes that HTTP/1.1 has, too.
//
// Belongs to its connection's loop. Deletes itself when the stream is over.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "env/executor.h"
#include "http/http_message.h"
#include "http2/connection.h"
#include "http2/stream.h"

namespace cairn::http2 {

// Carries out a request and calls `respond` once, on any thread; what it returns is called when
// nobody waits any more.
using HttpHandler = std::function<std::function<void()>(
    http::Request request, std::function<void(http::Response)> respond)>;

class HttpStream final : public Stream {
 public:
  // Both outlive it.
  HttpStream(env::Executor& loop, const HttpHandler& handler, Connection& connection, int32_t id,
             const RequestHead& head);

  void OnData(std::string_view bytes) override;
  void OnDataEnd() override;
  void OnDismissed(const absl::Status& why) override;
  void Poll(int64_t unanswered_ns) override;
  void OnClosed() override;

 private:
  // What a late answer finds: the stream, or null.
  struct Link {
    HttpStream* stream;
  };

  ~HttpStream() override;
  void Answer(http::Response response);
  // At one of our limits. Answers when the client has sent its request: some, such as curl 7, take
  // an answer that cuts them off for a broken stream.
  void Refuse(int status, const std::string& why);

  env::Executor& loop_;
  const HttpHandler& handler_;
  http::Request request_;
  const std::shared_ptr<Link> link_;
  size_t expected_bytes_ = 0;      // of the body, if the request has said it
  std::function<void()> abandon_;  // while an answer is awaited
  bool answered_ = false;
  std::optional<http::Response> refusal_;  // waits for the end of the request
  size_t dropped_bytes_ = 0;
};

}  // namespace cairn::http2
