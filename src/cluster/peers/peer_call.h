// PeerCall: the declaration of a call between nodes, and the encodings of its payloads.
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/peers/peers.h"
#include "kafka/field_codec.h"

namespace cairn::cluster {

struct NoPayload {};

// A payload is a struct that lists its fields (kafka/fields.h) and owns its data. Later versions
// add fields as tags, which older nodes skip.
template <typename Payload>
struct PayloadCodec {
  using Type = Payload;
  static std::string Write(const Payload& payload) { return kafka::EncodeFields(payload); }
  static absl::StatusOr<Payload> Read(const std::string& bytes) {
    return kafka::DecodeFields<Payload>(bytes);
  }
};
template <>
struct PayloadCodec<NoPayload> {
  using Type = NoPayload;
  static std::string Write(NoPayload /*payload*/) { return ""; }
  static absl::StatusOr<NoPayload> Read(const std::string& /*bytes*/) { return NoPayload(); }
};
// Text, or bytes that a higher layer encodes.
template <>
struct PayloadCodec<std::string> {
  using Type = std::string;
  static std::string Write(std::string payload) { return payload; }
  static absl::StatusOr<std::string> Read(std::string bytes) { return bytes; }
};
// A payload in an encoding of its own, which released nodes require.
template <typename Payload, std::string (*kEncode)(const Payload&), auto kDecode>
struct Legacy;
template <typename Payload, std::string (*kEncode)(const Payload&), auto kDecode>
struct PayloadCodec<Legacy<Payload, kEncode, kDecode>> {
  using Type = Payload;
  static std::string Write(const Payload& payload) { return kEncode(payload); }
  static absl::StatusOr<Payload> Read(std::string&& bytes) { return kDecode(std::move(bytes)); }
};

template <uint16_t kNumber, typename RequestPayload, typename AnswerPayload, int64_t kTimeoutMs,
          PeerCallers kAllowed = PeerCallers::kMembers>
struct PeerCall {
  static constexpr uint16_t kMethod = kNumber;
  static constexpr uint8_t kKind = 0;  // the method has no kinds
  static constexpr int64_t kTimeoutNs = kTimeoutMs * 1'000'000;
  static constexpr PeerCallers kCallers = kAllowed;
  static constexpr bool kHasAnswer = !std::is_same_v<AnswerPayload, NoPayload>;
  using Request = typename PayloadCodec<RequestPayload>::Type;
  using Answer = typename PayloadCodec<AnswerPayload>::Type;
  using Result = std::conditional_t<kHasAnswer, absl::StatusOr<Answer>, absl::Status>;

  static std::string EncodeRequest(Request&& request) {
    return PayloadCodec<RequestPayload>::Write(std::move(request));
  }
  static absl::StatusOr<Request> DecodeRequest(std::string&& bytes) {
    return PayloadCodec<RequestPayload>::Read(std::move(bytes));
  }
  static absl::StatusOr<std::string> EncodeResult(Result&& result) {
    if (!result.ok()) return Peers::StatusOf(result);
    if constexpr (kHasAnswer) return PayloadCodec<AnswerPayload>::Write(*std::move(result));
    return std::string();
  }
  static Result DecodeResult(absl::StatusOr<std::string>&& bytes) {
    if constexpr (kHasAnswer) {
      if (bytes.ok()) return PayloadCodec<AnswerPayload>::Read(*std::move(bytes));
    }
    return bytes.status();
  }
};

// One of several calls that share a method number. The request's first byte is its kind, from 1.
template <typename Shared, uint8_t kItsKind>
struct PeerCallOfKind : Shared {
  static constexpr uint8_t kKind = kItsKind;

  static std::string EncodeRequest(typename Shared::Request&& request) {
    return static_cast<char>(kKind) + Shared::EncodeRequest(std::move(request));
  }
  static absl::StatusOr<typename Shared::Request> DecodeRequest(std::string&& bytes) {
    return Shared::DecodeRequest(std::move(bytes.erase(0, 1)));
  }
};

}  // namespace cairn::cluster
