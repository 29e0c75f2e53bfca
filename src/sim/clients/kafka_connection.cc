#include "sim/clients/kafka_connection.h"

#include "base/check.h"
#include "base/strings.h"
#include "kafka/big_endian.h"
#include "sim/clients/paced_connection.h"

namespace cairn::sim {
namespace {

constexpr size_t kKafkaReadBytes = 16 << 10;
constexpr size_t kCorrelationBytes = 4;

}  // namespace

void KafkaConnection::Open(env::Network& network, const std::string& address) {
  network.Connect(
      address, [weak = weak_from_this()](absl::StatusOr<std::unique_ptr<env::Connection>> socket) {
        const auto self = weak.lock();
        if (self == nullptr || self->broken_) return;
        if (!socket.ok()) return self->Break();
        self->socket_ = WithPace(self->world_, self->client_id_, *std::move(socket));
        self->Write();
        self->Read();
      });
}

void KafkaConnection::SendFrame(kafka::ApiKey api, int16_t version, env::SliceBuffer body,
                                OnResponse done) {
  CAIRN_CHECK(!broken_, "a client connects again before it sends");
  const kafka::RequestHeader header{.key = static_cast<int16_t>(api),
                                    .version = version,
                                    .correlation = ++last_correlation_,
                                    .client_id = client_id_};
  std::string frame;
  for (const env::Slice& slice : kafka::FrameRequest(header, std::move(body))) {
    frame += slice.view();
  }
  if (world_.kafka_proxy != nullptr) world_.kafka_proxy(frame);
  unsent_ += frame;
  const bool has_tags = api != kafka::ApiKey::kApiVersions && kafka::IsFlexible(api, version);
  pending_.push_back({.correlation = header.correlation,
                      .header_bytes = kCorrelationBytes + (has_tags ? 1 : 0),
                      .done = std::move(done)});
  world_.After(kRequestTimeoutMs, [weak = weak_from_this(), correlation = header.correlation] {
    const auto self = weak.lock();
    if (self == nullptr || self->pending_.empty()) return;
    if (self->pending_.front().correlation <= correlation) self->Break();
  });
  Write();
}

void KafkaConnection::Write() {
  if (socket_ == nullptr || broken_ || writing_ || unsent_.empty()) return;
  writing_ = true;
  socket_->Write(std::exchange(unsent_, {}), [weak = weak_from_this()](const absl::Status& status) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->writing_ = false;
    status.ok() ? self->Write() : self->Break();
  });
}

void KafkaConnection::Read() {
  auto buffer = std::make_unique<std::string>(kKafkaReadBytes, '\0');
  const std::span<char> into(*buffer);
  socket_->Read(into, [weak = weak_from_this(),
                       bytes = std::move(buffer)](const absl::StatusOr<size_t>& size) {
    const auto self = weak.lock();
    if (self == nullptr || self->broken_) return;
    if (!size.ok() || *size == 0) return self->Break();
    self->received_.append(*bytes, 0, *size);
    self->Read();
    self->TakeResponses();
  });
}

void KafkaConnection::TakeResponses() {
  while (received_.size() >= kafka::kLengthBytes) {
    const auto length = static_cast<size_t>(kafka::DecodeLength(received_));
    if (received_.size() - kafka::kLengthBytes < length) return;
    const std::string frame = received_.substr(kafka::kLengthBytes, length);
    received_.erase(0, kafka::kLengthBytes + length);
    if (pending_.empty() || length < pending_.front().header_bytes ||
        kafka::LoadBigEndian<int32_t>(frame.data()) != pending_.front().correlation) {
      return world_.Find(base::StrCat(client_id_, ": a response is out of order"));
    }
    Pending first = std::move(pending_.front());
    pending_.pop_front();
    first.done(std::string_view(frame).substr(first.header_bytes));
  }
}

void KafkaConnection::Break() {
  if (std::exchange(broken_, true)) return;
  if (socket_ != nullptr) socket_->Close();
  for (Pending& one : std::exchange(pending_, {})) one.done(std::nullopt);
}

}  // namespace cairn::sim
