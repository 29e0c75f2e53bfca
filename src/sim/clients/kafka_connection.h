// KafkaConnection: a simulated client's connection to a node, with any number of requests in
// flight.
//
// Belongs to the simulation's thread. Callbacks run in the fabric's tasks, in the order of their
// requests; none runs after the connection is destroyed.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "env/network.h"
#include "env/slice.h"
#include "kafka/message_codec.h"
#include "sim/world.h"

namespace cairn::sim {

class KafkaConnection : public std::enable_shared_from_this<KafkaConnection> {
 public:
  // A request without a response for this long breaks the connection.
  static constexpr int64_t kRequestTimeoutMs = 6'500;

  KafkaConnection(World& world, std::string client_id)
      : world_(world), client_id_(std::move(client_id)) {}

  // Requests may be sent at once; they wait until the connection is established.
  void Open(env::Network& network, const std::string& address);
  bool broken() const { return broken_; }

  // `done` gets the response, which is valid during the call, or null if the connection broke.
  // The connection must not be broken yet.
  template <typename Response, typename Request, typename Done>
  void Send(const Request& request, int16_t version, Done done) {
    env::SliceBuffer body;
    kafka::Encode(request, version, body);
    SendFrame(
        Request::kApi, version, std::move(body),
        [this, version, then = std::move(done)](std::optional<std::string_view> bytes) {
          if (!bytes) return then(nullptr);
          Response response;
          const absl::Status decoded = kafka::Decode(*bytes, version, response);
          if (decoded.ok()) return then(&response);
          world_.Find(base::StrCat(client_id_, ": a malformed response: ", decoded.ToString()));
        });
  }

  // Sends the request after `delay_ms`, as a slow network or proxy would. Nobody reads the
  // response.
  template <typename Request>
  void SendLate(const Request& request, int16_t version, int64_t delay_ms) {
    env::SliceBuffer body;
    kafka::Encode(request, version, body);
    world_.After(delay_ms, [weak = weak_from_this(), version, bytes = std::move(body)]() mutable {
      const auto self = weak.lock();
      if (self != nullptr && !self->broken_)
        self->SendFrame(Request::kApi, version, std::move(bytes), [](auto /*body*/) {});
    });
  }

 private:
  using OnResponse = absl::AnyInvocable<void(std::optional<std::string_view> body)>;
  struct Pending {
    int32_t correlation;
    size_t header_bytes;  // of the response
    OnResponse done;
  };

  void SendFrame(kafka::ApiKey api, int16_t version, env::SliceBuffer body, OnResponse done);
  void Write();
  void Read();
  void TakeResponses();
  void Break();

  World& world_;
  const std::string client_id_;
  std::unique_ptr<env::Connection> socket_;  // null until connected
  std::deque<Pending> pending_;
  int32_t last_correlation_ = 0;
  std::string unsent_;
  std::string received_;
  bool writing_ = false;
  bool broken_ = false;
};

}  // namespace cairn::sim
