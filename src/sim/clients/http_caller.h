// HttpCaller: a client's calls to nodes over HTTP/2, as gRPC makes them.
//
// Has a host of its own on the simulated network, and one connection, which may break in the middle
// of a call. Belongs to the simulation's thread; its callbacks run in the fabric's tasks.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "http2/client_testing.h"
#include "sim/world.h"

namespace cairn::sim {

class HttpCaller {
 public:
  struct Call {
    std::string_view path;  // "/log.v1.Log/Produce", a literal
    std::string request;
    int64_t timeout_ms;  // for the server
    absl::AnyInvocable<void(std::string_view message)> on_message;
    // Once, unless the call is given up. UNAVAILABLE when the connection broke.
    absl::AnyInvocable<void(absl::Status)> on_end;
    // For a stream of requests: those after the first. The call then stays open until HalfClose.
    std::optional<std::vector<std::string>> further_requests = std::nullopt;
    bool is_paused = false;  // it takes no responses beyond its window until Resume
  };

  // `host` is its name on the network of `world`, which outlives it. `window_bytes` is that of
  // each stream of responses.
  HttpCaller(World& world, const std::string& host, int32_t window_bytes = 1 << 20);

  // Calls the node at `address`. One call at a time: the one before is given up.
  void Start(const std::string& address, Call call);
  // Nobody waits for the call any more. Its callbacks may do this, too.
  void GiveUp();
  // These do nothing unless the call was sent, and has not ended.
  void HalfClose();
  void Resume();

 private:
  void Send();
  void Poll();
  // Hands over the next whole message. False when there is none.
  bool TakeMessage(std::string& body);
  void End(absl::Status status);

  World& world_;
  const std::string host_;
  const int32_t window_bytes_;
  const std::unique_ptr<env::Network> network_;
  std::string address_;  // whom the connection is with
  std::unique_ptr<http2::TestClient> client_;
  std::shared_ptr<Call> call_;  // shared with its callbacks while they run
  uint64_t number_ = 0;         // of the call
  int32_t stream_ = 0;          // 0: it was not sent yet
  // Dies with the caller: connections that come later look first.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::sim
