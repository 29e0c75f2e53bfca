#include "kafka_rpc/records/fetch_waits.h"

#include <utility>

#include "absl/status/status.h"

namespace cairn::kafka_rpc {

void FetchWaits::Add(GroupId group, const std::shared_ptr<broker::Partition>& partition,
                     Offset end) {
  Wait& wait = waits_[group];
  // If the wait for a lower end has fired, its callback is already on its way.
  if (wait.number != 0 && wait.end <= end) return;
  wait.records.Cancel();
  wait = {.end = end, .number = ++last_number_};
  wait.records = partition->AwaitRecords(end, [self = weak_from_this(), &loop = loop_, group,
                                               number = wait.number](const absl::Status& status) {
    if (absl::IsCancelled(status)) return;
    loop.Post([self, group, number] {
      if (const auto waits = self.lock()) waits->OnReady(group, number);
    });
  });
}

void FetchWaits::OnReady(GroupId group, uint64_t number) {
  const auto wait = waits_.find(group);
  if (wait == waits_.end() || wait->second.number != number) return;
  waits_.erase(wait);
  if (auto wake = std::exchange(wake_, nullptr)) wake();
}

void FetchWaits::Stop() {
  wake_ = nullptr;
  for (auto& [group, wait] : std::exchange(waits_, {})) wait.records.Cancel();
}

}  // namespace cairn::kafka_rpc
