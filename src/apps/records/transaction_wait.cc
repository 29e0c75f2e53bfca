#include "apps/records/transaction_wait.h"

#include <utility>

#include "apps/interrupt.h"
#include "apps/report.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// Most transactions end within 100 ms, the commit interval of Kafka Streams.
constexpr int64_t kTransactionPauseMs = 50;

}  // namespace

TransactionWait::TransactionWait(const Client::Impl& client, std::string topic)
    : client_(client),
      topic_(std::move(topic)),
      left_(std::chrono::milliseconds(client.options().timeout_ms)) {}

absl::StatusOr<client::LogRange> TransactionWait::Until(int32_t partition, uint64_t end) {
  const auto deadline = std::chrono::steady_clock::now() + left_;
  Progress progress;
  while (true) {
    if (!ranges_) ranges_.emplace(client_, topic_, Isolation::kCommitted);
    CAIRN_ASSIGN_OR_RETURN(client::LogRange range,
                           ranges_->Of(partition, client::RangeUse::kOffsets));
    left_ = deadline - std::chrono::steady_clock::now();
    if (range.high_watermark >= end || left_ <= left_.zero()) return range;

    if (progress.due()) {
      progress.Show(base::StrCat("waiting for an open transaction in partition ", partition));
    }
    if (WaitInterrupted(kTransactionPauseMs)) return absl::CancelledError("interrupted");
    ranges_.reset();
  }
}

absl::Status TransactionWait::StillOpen(int32_t partition, const client::LogRange& range) const {
  return absl::DeadlineExceededError(base::StrCat(
      "partition ", partition, " has an open transaction at offset ", range.high_watermark,
      ", so the records from there on are not printed. Wait longer with --timeout, end the "
      "transaction that `cairn transaction list --open` shows, or add --isolation uncommitted"));
}

}  // namespace cairn::apps
