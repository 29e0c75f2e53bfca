#include "kafka_rpc/records/log_starts.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "env/scope.h"

namespace cairn::kafka_rpc {
namespace {

constexpr int64_t kStartWaitNs = 2'000'000'000;

std::optional<Offset> KnownStart(const broker::Partition& partition) {
  const absl::StatusOr<Offset> start = partition.Find(broker::LogPlace::Start());
  return start.ok() ? std::optional(*start) : std::nullopt;
}

// Belongs to the loop. The timer owns it, so that late answers keep nothing alive.
struct Search {
  std::vector<std::shared_ptr<broker::Partition>> partitions;
  LogStarts starts;
  size_t outstanding = 0;
  env::Executor::TimerId timer = {};
  absl::AnyInvocable<void(const LogStarts&)> done;

  void Finish() {
    if (done != nullptr) std::exchange(done, nullptr)(starts);
  }
};

}  // namespace

std::optional<Offset> CurrentStart(const broker::Partition& partition) {
  return partition.IsStartCurrent() ? KnownStart(partition) : std::nullopt;
}

void AwaitLogStarts(env::Executor& loop,
                    const std::vector<std::shared_ptr<broker::Partition>>& partitions,
                    absl::AnyInvocable<void(const LogStarts&)> done) {
  const auto search = std::make_shared<Search>();
  search->partitions = partitions;
  search->done = std::move(done);

  for (size_t i = 0; i < partitions.size(); ++i) {
    search->starts.push_back(CurrentStart(*partitions[i]));
    if (search->starts[i]) continue;

    ++search->outstanding;
    auto on_answer = [&loop, weak = std::weak_ptr(search), i](const absl::Status& status) {
      const auto running = weak.lock();
      if (running == nullptr) return;
      if (status.ok()) running->starts[i] = KnownStart(*running->partitions[i]);
      if (--running->outstanding > 0) return;
      loop.Cancel(running->timer);
      running->Finish();
    };
    partitions[i]->AwaitPlace(broker::LogPlace::Start(), broker::EndIs::kAny,
                              env::On(loop, std::move(on_answer)));
  }

  if (search->outstanding == 0) return search->Finish();
  search->timer = loop.PostAfter(kStartWaitNs, [search] { search->Finish(); });
}

}  // namespace cairn::kafka_rpc
