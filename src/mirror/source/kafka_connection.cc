#include "mirror/source/kafka_connection.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "base/items.h"
#include "base/strings.h"
#include "broker/topic_mirror.h"
#include "env/host_port.h"
#include "kafka/big_endian.h"
#include "security/users/scram_client.h"

namespace cairn::mirror {
namespace {

using kafka::ApiKey;

constexpr std::string_view kClientId = broker::kMirrorClientId;
constexpr size_t kNonceBytes = 24;
// Longer SASL sessions are treated as this long, so that the clock arithmetic cannot overflow.
constexpr int64_t kMaxSessionMs = int64_t{365} * 24 * 3600 * 1000;

// The versions in which the mirror's requests have the meaning that it needs.
std::pair<int16_t, int16_t> UsableVersions(const kafka::Api& api) {
  switch (api.key) {
    case ApiKey::kMetadata:
      return {4, 12};  // earlier versions create topics, and later ones can fail as a whole
    case ApiKey::kListOffsets:
      return {2, 8};  // with the isolation level, and without a timeout
    case ApiKey::kProduce:
      return {api.min_version, 12};  // with topic names
    case ApiKey::kOffsetCommit:
      return {api.min_version, 9};  // with topic names
    case ApiKey::kSaslHandshake:
      return {1, api.max_version};  // followed by SaslAuthenticate
    case ApiKey::kFindCoordinator:
      return {0, 3};  // one group per request
    case ApiKey::kOffsetFetch:
      return {2, 9};  // all topics of a group, by name
    case ApiKey::kEndTxn:
      return {0, 3};  // the client adds the partitions, and keeps its epoch
    default:
      return {api.min_version, api.max_version};
  }
}

// SCRAM proves the password without sending it.
absl::Status CheckLoginIsProtected(const SourceAccess& access, const std::string& address) {
  const bool sends_secret =
      access.mechanism == kPlainMechanism || access.mechanism == kOauthMechanism;
  if (!sends_secret || access.tls || access.allow_plaintext_credentials) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const env::HostPort place, env::ParseHostPort(address));
  if (env::IsLoopback(place.host)) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      "refusing to send a ", access.mechanism == kPlainMechanism ? "password" : "token",
      " without TLS; use --from-tls or --from-tls-ca-file, or --from-allow-plaintext-credentials "
      "if the source has no TLS"));
}

}  // namespace

absl::StatusOr<int16_t> KafkaConnection::VersionOf(ApiKey key) const {
  if (key == ApiKey::kApiVersions) return int16_t{0};  // every broker answers it
  const kafka::Api& api = *kafka::FindApi(static_cast<int16_t>(key));
  const auto [lowest, highest] = UsableVersions(api);
  const auto theirs = versions_.find(static_cast<int16_t>(key));
  if (theirs == versions_.end() || theirs->second.second < lowest ||
      theirs->second.first > highest) {
    return absl::UnimplementedError(base::StrCat("the broker does not support ", api.name,
                                                 " in versions ", lowest, " to ", highest));
  }
  return std::min(highest, theirs->second.second);
}

absl::StatusOr<std::string_view> KafkaConnection::Exchange(
    ApiKey key, int16_t version, env::SliceBuffer body, std::unique_ptr<const std::string>& frame) {
  while (access_.NowMs() < resume_at_ms_) {
    if (!access_.stop.Pause(resume_at_ms_ - access_.NowMs())) {
      return absl::CancelledError("interrupted");
    }
  }
  correlation_ = correlation_ == INT32_MAX ? 0 : correlation_ + 1;
  const kafka::RequestHeader header{.key = static_cast<int16_t>(key),
                                    .version = version,
                                    .correlation = correlation_,
                                    .client_id = kClientId};
  CAIRN_ASSIGN_OR_RETURN(std::string bytes,
                         stream_.Exchange(kafka::FrameRequest(header, std::move(body))));
  frame = std::make_unique<const std::string>(std::move(bytes));
  if (frame->size() < sizeof(int32_t) ||
      kafka::LoadBigEndian<int32_t>(frame->data()) != correlation_) {
    return absl::DataLossError("the response does not match the request");
  }
  kafka::Reader reader(std::string_view(*frame).substr(sizeof(int32_t)), version, true);
  if (kafka::IsFlexible(key, version)) reader.SkipTags();
  if (!reader.status().ok()) return absl::DataLossError(reader.status().message());
  return reader.rest();
}

absl::Status KafkaConnection::Open(const std::string& address) {
  CAIRN_RETURN_IF_ERROR(CheckLoginIsProtected(access_, address));
  CAIRN_RETURN_IF_ERROR(stream_.Connect(address));
  const auto reply = Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest());
  if (absl::IsUnavailable(reply.status()) && !access_.tls) {
    return absl::UnavailableError(
        base::StrCat(reply.status().message(),
                     "; if it requires TLS, use --from-profile or --from-tls-ca-file"));
  }
  CAIRN_RETURN_IF_ERROR(reply.status());
  for (const auto& api : reply->body.apis) versions_[api.key] = {api.min, api.max};
  return access_.mechanism.empty() ? absl::OkStatus() : LogIn();
}

absl::StatusOr<std::string> KafkaConnection::Authenticate(std::string_view message) {
  const int64_t began_ms = access_.NowMs();
  CAIRN_ASSIGN_OR_RETURN(const auto reply, Call<kafka::SaslAuthenticateResponse>(
                                               kafka::SaslAuthenticateRequest{.token = {message}}));
  if (reply.body.error != 0) {
    return absl::UnauthenticatedError(base::StrCat(
        access_.mechanism, " login", access_.user.empty() ? "" : " of user ", access_.user,
        " was rejected: ", reply.body.error_text.value_or("wrong credentials")));
  }
  if (reply.body.lifetime_ms > 0) {
    renew_at_ms_ = began_ms + std::min(reply.body.lifetime_ms, kMaxSessionMs) * 3 / 4;
  }
  return std::string(reply.body.token.view);
}

absl::Status KafkaConnection::LogIn() {
  CAIRN_ASSIGN_OR_RETURN(std::string secret, access_.secret());
  CAIRN_ASSIGN_OR_RETURN(const auto handshake,
                         Call<kafka::SaslHandshakeResponse>(
                             kafka::SaslHandshakeRequest{.mechanism = access_.mechanism}));
  if (handshake.body.error != 0) {
    const std::string offered = base::JoinItems(handshake.body.mechanisms, ", ");
    return absl::UnauthenticatedError(base::StrCat("the broker does not accept the SASL mechanism ",
                                                   access_.mechanism, "; it offers ",
                                                   offered.empty() ? "none" : offered));
  }
  if (const auto hash = security::ParseScramHash(access_.mechanism)) {
    security::ScramClient scram(
        *hash, access_.user, std::move(secret),
        absl::Base64Escape(security::RandomBytes(access_.random, kNonceBytes)));
    CAIRN_ASSIGN_OR_RETURN(const std::string challenge, Authenticate(scram.FirstMessage()));
    CAIRN_ASSIGN_OR_RETURN(const std::string proof, scram.FinalMessage(challenge));
    CAIRN_ASSIGN_OR_RETURN(const std::string signature, Authenticate(proof));
    return scram.CheckServer(signature);
  }
  if (access_.mechanism == kPlainMechanism) {  // RFC 4616
    constexpr std::string_view kNul("\0", 1);
    return Authenticate(base::StrCat(kNul, access_.user, kNul, secret)).status();
  }
  // RFC 7628: the broker answers a valid token with an empty message.
  CAIRN_ASSIGN_OR_RETURN(const std::string objection,
                         Authenticate(base::StrCat("n,,\1auth=Bearer ", secret, "\1\1")));
  if (objection.empty()) return absl::OkStatus();
  return absl::UnauthenticatedError(base::StrCat("the token was rejected: ", objection));
}

}  // namespace cairn::mirror
