#include "kafka_rpc/records/fetch_ends.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace cairn::kafka_rpc {
namespace {

// While a leader does not answer, the records of the other partitions are this late.
constexpr int64_t kEndsWaitNs = 500'000'000;

// Its timer owns it.
struct EndsWait {
  absl::AnyInvocable<void()> done;
  size_t missing = 0;
  env::Executor::TimerId timer = 0;

  void End() {
    if (done != nullptr) std::exchange(done, nullptr)();
  }
};

// The end that this node knows may be older than the client, if it has read ahead for another.
bool IsFirstReport(const FetchPart& part) {
  return part.slot->sent.value_or(FetchEnds()).high_watermark == kafka::kNoOffset;
}

}  // namespace

bool NeedsEnd(const FetchPart& part) {
  if (part.error != kafka::ErrorCode::kNone) return false;
  return IsFirstReport(part) || (part.entries.empty() && !FetchReader::HasEndsToReport(part));
}

void AwaitEnds(env::Executor& loop, const std::vector<FetchPart*>& parts,
               absl::AnyInvocable<void()> done) {
  const auto wait = std::make_shared<EndsWait>();
  wait->done = std::move(done);
  wait->missing = parts.size();
  wait->timer = loop.PostAfter(kEndsWaitNs, [wait] { wait->End(); });

  const auto on_answer = [weak = std::weak_ptr(wait), &loop](const absl::Status& /*status*/) {
    if (weak.expired()) return;
    loop.Post([weak, &loop] {
      const auto pending = weak.lock();
      if (pending == nullptr) return;
      --pending->missing;
      if (pending->missing > 0) return;
      loop.Cancel(pending->timer);
      pending->End();
    });
  };
  // After an error, the response has a retriable error for the partition.
  for (const FetchPart* const part : parts) {
    const auto end = IsFirstReport(*part) ? broker::EndIs::kProven : broker::EndIs::kKnown;
    part->target.partition->AwaitPlace(broker::LogPlace::End(), end, on_answer);
  }
}

}  // namespace cairn::kafka_rpc
