// KafkaClient: connections to the brokers of the source cluster, opened when they are needed.
//
// Owned by one thread, which its calls block. It never retries a request that may have had an
// effect. All errors have the reason MIRROR_SOURCE and name the broker.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "env/event_loop.h"
#include "mirror/source/kafka_connection.h"

namespace cairn::mirror {

class KafkaClient {
 public:
  // `access` outlives the client.
  explicit KafkaClient(const SourceAccess& access) : access_(access) {}

  const SourceAccess& access() const { return access_; }

  template <typename Response, typename Request>
  absl::StatusOr<Reply<Response>> Call(const std::string& address, const Request& request) {
    CAIRN_ASSIGN_OR_RETURN(KafkaConnection* const connection, ConnectionTo(address));
    auto reply = connection->Call<Response>(request);
    if (!reply.ok()) return Drop(address, reply.status());
    links_[address].last_used_ms = access_.NowMs();
    return reply;
  }

  // Asks one broker after another until one responds.
  template <typename Response, typename Request>
  absl::StatusOr<Reply<Response>> CallAny(const Request& request) {
    absl::Status error;
    for (const std::string& address : Candidates()) {
      auto reply = Call<Response>(address, request);
      if (reply.ok()) {
        preferred_ = address;
        return reply;
      }
      // A rejected login says more than a broker that is down.
      if (error.ok() || absl::IsUnavailable(error)) error = reply.status();
    }
    return error;
  }

  // Adds to the bootstrap addresses that CallAny tries.
  void SetBrokers(std::vector<std::string> addresses) { brokers_ = std::move(addresses); }

 private:
  struct Link {
    std::unique_ptr<KafkaConnection> connection;
    int64_t last_used_ms = 0;  // 0: no request has succeeded yet
  };

  absl::StatusOr<KafkaConnection*> ConnectionTo(const std::string& address);
  // Closes the connection, and returns `error` for the operator.
  absl::Status Drop(const std::string& address, const absl::Status& error);
  std::vector<std::string> Candidates() const;

  const SourceAccess& access_;
  env::EventLoop loop_{"mirror-source"};
  std::map<std::string, Link> links_;  // by address; destroyed before the loop
  std::string preferred_;
  std::vector<std::string> brokers_;
};

}  // namespace cairn::mirror
