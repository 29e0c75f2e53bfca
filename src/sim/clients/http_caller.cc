#include "sim/clients/http_caller.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "api/status_codec.h"
#include "http2/grpc_wire.h"
#include "sim/clients/paced_connection.h"

namespace cairn::sim {

HttpCaller::HttpCaller(World& world, const std::string& host, int32_t window_bytes)
    : world_(world),
      host_(host),
      window_bytes_(window_bytes),
      network_(world.network.AddHost(host, world.fabric)) {}

void HttpCaller::Start(const std::string& address, Call call) {
  GiveUp();
  call_ = std::make_shared<Call>(std::move(call));
  const bool usable = client_ != nullptr && client_->is_open() && !client_->received_goaway();
  if (usable && address_ == address) return Send();
  client_.reset();
  address_ = address;
  network_->Connect(address, [this, alive = std::weak_ptr<bool>(alive_), number = number_](
                                 absl::StatusOr<std::unique_ptr<env::Connection>> connection) {
    if (alive.expired() || number != number_) return;
    if (!connection.ok()) return End(connection.status());
    client_ = std::make_unique<http2::TestClient>(
        WithPace(world_, host_, *std::move(connection)),
        http2::TestClient::Options{.window_bytes = window_bytes_, .on_change = [this] { Poll(); }});
    Send();
  });
}

void HttpCaller::GiveUp() {
  ++number_;
  call_.reset();
  if (const int32_t stream = std::exchange(stream_, 0); stream != 0 && client_->is_open()) {
    client_->Reset(stream);
  }
}

void HttpCaller::Send() {
  stream_ = client_->Call(call_->path, call_->request, !call_->further_requests,
                          {{"grpc-timeout", base::StrCat(call_->timeout_ms, "m")}});
  if (call_->is_paused) client_->Pause(stream_);
  if (!call_->further_requests) return;
  for (const std::string& request : *call_->further_requests) {
    client_->SendMore(stream_, http2::MessagePrefix(request.size()) + request, false);
  }
}

void HttpCaller::HalfClose() {
  if (stream_ != 0 && client_->is_open()) client_->SendMore(stream_, "", true);
}

void HttpCaller::Resume() {
  if (stream_ != 0 && client_->is_open()) client_->Resume(stream_);
}

void HttpCaller::Poll() {
  if (stream_ == 0) return;
  if (!client_->is_open()) return End(absl::UnavailableError("the connection broke"));
  const uint64_t number = number_;
  while (number == number_ && TakeMessage(client_->answer(stream_).body)) {
  }
  if (number != number_) return;
  const http2::TestClient::Answer& answer = client_->answer(stream_);
  if (!answer.closed) return;
  int code = 0;
  if (!absl::SimpleAtoi(answer.status(), &code))
    return End(absl::UnavailableError("the call ended without a status"));
  const auto message = answer.headers.find("grpc-message");
  const auto details = answer.headers.find("grpc-status-details-bin");
  api::EncodedStatus encoded{code, message == answer.headers.end() ? "" : message->second, ""};
  if (details != answer.headers.end() && !absl::Base64Unescape(details->second, &encoded.details)) {
    world_.Find(base::StrCat(host_, " was sent status details that are not base64"));
  }
  End(api::DecodeStatus(encoded));
}

bool HttpCaller::TakeMessage(std::string& body) {
  if (body.size() < http2::kPrefixBytes) return false;
  size_t size = 0;
  for (size_t i = 1; i < http2::kPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(body[i]);
  if (body.size() < http2::kPrefixBytes + size) return false;
  const std::string message = body.substr(http2::kPrefixBytes, size);
  body.erase(0, http2::kPrefixBytes + size);
  const std::shared_ptr<Call> call = call_;
  call->on_message(message);
  return true;
}

void HttpCaller::End(absl::Status status) {
  if (const int32_t stream = std::exchange(stream_, 0); stream != 0) client_->Forget(stream);
  ++number_;
  const std::shared_ptr<Call> call = std::exchange(call_, nullptr);
  call->on_end(std::move(status));
}

}  // namespace cairn::sim
