#include "mirror/back/gap_writer.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "env/host_port.h"
#include "kafka/error_code.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

constexpr int8_t kTransactionCoordinator = 1;
constexpr int32_t kGapTransactionMs = 10'000;
// A coordinator writes the markers after it has answered, usually within milliseconds.
constexpr int64_t kMaxMarkerPauseMs = 100;
constexpr auto kMarkersPending = static_cast<int16_t>(kafka::ErrorCode::kConcurrentTransactions);

// Repeats `ask`, which returns a Kafka error code, while markers are being written.
absl::Status AfterMarkers(const SourceAccess& access,
                          const std::function<absl::StatusOr<int16_t>()>& ask) {
  const int64_t deadline_ms = access.NowMs() + access.timeout_ms;
  for (int64_t pause_ms = 1;; pause_ms = std::min(pause_ms + 1, kMaxMarkerPauseMs)) {
    CAIRN_ASSIGN_OR_RETURN(const int16_t error, ask());
    if (error == 0) return absl::OkStatus();
    if (error != kMarkersPending || access.NowMs() >= deadline_ms) {
      return KafkaError(error, "write an offset gap");
    }
    if (!access.stop.Pause(pause_ms)) return absl::CancelledError("interrupted");
  }
}

int16_t FirstErrorOf(const kafka::AddPartitionsToTxnResponse& response) {
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error != 0) return partition.error;
    }
  }
  return 0;
}

}  // namespace

absl::StatusOr<GapWriter::Producer> GapWriter::Fence() {
  const kafka::FindCoordinatorRequest find{.key = id_, .type = kTransactionCoordinator};
  CAIRN_ASSIGN_OR_RETURN(const auto found, kafka_.CallAny<kafka::FindCoordinatorResponse>(find));
  if (found.body.error != 0)
    return KafkaError(found.body.error, "find the transaction coordinator");
  Producer producer{
      .coordinator = env::FormatHostPort(found.body.host, static_cast<uint16_t>(found.body.port))};
  const kafka::InitProducerIdRequest init{.transaction = id_, .transaction_ms = kGapTransactionMs};
  CAIRN_RETURN_IF_ERROR(AfterMarkers(kafka_.access(), [&]() -> absl::StatusOr<int16_t> {
    const auto reply = kafka_.Call<kafka::InitProducerIdResponse>(producer.coordinator, init);
    if (!reply.ok()) return reply.status();
    producer.id = reply->body.producer_id;
    producer.epoch = reply->body.producer_epoch;
    return reply->body.error;
  }));
  return producer;
}

absl::StatusOr<std::vector<uint64_t>> GapWriter::ReadEnds(const std::vector<Gap>& gaps) {
  std::vector<const Route*> routes;
  routes.reserve(gaps.size());
  for (const Gap& gap : gaps) routes.push_back(gap.route);
  std::vector<uint64_t> ends;
  for (const auto& end : ReadSourceEnds(kafka_, routes)) {
    CAIRN_ASSIGN_OR_RETURN(ends.emplace_back(), end);
  }
  return ends;
}

absl::StatusOr<bool> GapWriter::Write(const std::vector<Gap>& gaps) {
  // After an error the state of the transaction is unknown, so the next call fences it.
  std::optional<Producer> producer = std::exchange(producer_, std::nullopt);
  if (!producer) {
    CAIRN_ASSIGN_OR_RETURN(producer, Fence());
  }
  absl::StatusOr<bool> written = WriteAs(*producer, gaps);
  if (written.ok()) producer_ = std::move(producer);
  return written;
}

absl::StatusOr<bool> GapWriter::WriteAs(const Producer& producer, const std::vector<Gap>& gaps) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<uint64_t> before, ReadEnds(gaps));
  if (!std::ranges::equal(before, gaps, {}, {}, &Gap::from)) return false;
  for (uint64_t written = 0;; ++written) {
    kafka::AddPartitionsToTxnRequest add{
        id_, producer.id, producer.epoch, {{.name = gaps[0].route->topic}}};
    for (const Gap& gap : gaps) {
      if (gap.from + written < gap.to) add.topics[0].partitions.push_back(gap.route->partition);
    }
    if (add.topics[0].partitions.empty()) break;
    CAIRN_RETURN_IF_ERROR(AfterMarkers(kafka_.access(), [&]() -> absl::StatusOr<int16_t> {
      const auto reply = kafka_.Call<kafka::AddPartitionsToTxnResponse>(producer.coordinator, add);
      if (!reply.ok()) return reply.status();
      return FirstErrorOf(reply->body);
    }));
    const kafka::EndTxnRequest abort{
        .transaction = id_, .producer = producer.id, .epoch = producer.epoch};
    CAIRN_ASSIGN_OR_RETURN(const auto ended,
                           kafka_.Call<kafka::EndTxnResponse>(producer.coordinator, abort));
    if (ended.body.error != 0) return KafkaError(ended.body.error, "write an offset gap");
  }
  CAIRN_RETURN_IF_ERROR(AfterMarkers(kafka_.access(), [&]() -> absl::StatusOr<int16_t> {
    const auto ends = ReadEnds(gaps);
    if (!ends.ok()) return ends.status();
    return std::ranges::equal(*ends, gaps, std::greater_equal(), {}, &Gap::to) ? int16_t{0}
                                                                               : kMarkersPending;
  }));
  return true;
}

}  // namespace cairn::mirror
