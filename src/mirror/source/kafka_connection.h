// KafkaConnection: blocking Kafka requests to one broker, one at a time, in the highest version
// that both sides know.
//
// Owned by one thread. After an error the connection is unusable.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "kafka/message_codec.h"
#include "mirror/source/frame_stream.h"

namespace cairn::mirror {

// A response, and the frame from which it borrows.
template <typename Response>
struct Reply {
  std::unique_ptr<const std::string> frame;
  int16_t version = 0;
  Response body = {};
};

class KafkaConnection {
 public:
  KafkaConnection(const SourceAccess& access, env::EventLoop& loop)
      : access_(access), stream_(access, loop) {}

  // Connects, agrees on versions and logs in. Errors: as FrameStream; UNAUTHENTICATED;
  // FAILED_PRECONDITION, before it connects, if the secret would cross the network in plaintext.
  absl::Status Open(const std::string& address);
  // Whether the SASL session ends so soon that the connection should be replaced (KIP-368).
  bool is_expiring() const { return access_.NowMs() >= renew_at_ms_; }

  // Errors: as FrameStream; UNIMPLEMENTED without a common version; DATA_LOSS for a bad response.
  template <typename Response, typename Request>
  absl::StatusOr<Reply<Response>> Call(const Request& request) {
    static_assert(Request::kApi == Response::kApi);
    Reply<Response> reply;
    CAIRN_ASSIGN_OR_RETURN(reply.version, VersionOf(Request::kApi));
    env::SliceBuffer body;
    kafka::Encode(request, reply.version, body);
    CAIRN_ASSIGN_OR_RETURN(const std::string_view message,
                           Exchange(Request::kApi, reply.version, std::move(body), reply.frame));
    kafka::Reader reader(message, reply.version, kafka::IsFlexible(Response::kApi, reply.version),
                         kMaxResponseElements);
    reader.ReadStruct(reply.body);
    if (!reader.status().ok()) return absl::DataLossError(reader.status().message());
    if constexpr (requires { reply.body.throttle_ms; }) {
      resume_at_ms_ = access_.NowMs() + reply.body.throttle_ms;
    }
    return reply;
  }

 private:
  // The metadata of a partition with three replicas has seven, so this allows a million partitions.
  static constexpr size_t kMaxResponseElements = 8'000'000;

  absl::StatusOr<int16_t> VersionOf(kafka::ApiKey key) const;
  // Returns the response's message, which borrows from `frame`.
  absl::StatusOr<std::string_view> Exchange(kafka::ApiKey key, int16_t version,
                                            env::SliceBuffer body,
                                            std::unique_ptr<const std::string>& frame);
  absl::Status LogIn();
  // Sends one SASL message, and returns the broker's.
  absl::StatusOr<std::string> Authenticate(std::string_view message);

  const SourceAccess& access_;
  FrameStream stream_;
  // The broker's lowest and highest version of each API.
  std::map<int16_t, std::pair<int16_t, int16_t>> versions_;
  int32_t correlation_ = 0;
  int64_t resume_at_ms_ = 0;  // the broker throttles this client until then
  int64_t renew_at_ms_ = INT64_MAX;
};

}  // namespace cairn::mirror
