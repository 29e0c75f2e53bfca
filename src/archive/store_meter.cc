#include "archive/store_meter.h"

#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

using telemetry::Metric;

constexpr std::array<std::string_view, 4> kOperationNames = {"put", "get", "list", "delete"};

absl::Status StatusOf(const absl::Status& status) { return status; }
template <typename T>
absl::Status StatusOf(const absl::StatusOr<T>& result) {
  return result.status();
}

}  // namespace

struct StoreMeter::Counts {
  std::array<telemetry::Histogram, kOperations> durations = {
      telemetry::Histogram(Metric::kArchiveDuration),
      telemetry::Histogram(Metric::kArchiveDuration),
      telemetry::Histogram(Metric::kArchiveDuration),
      telemetry::Histogram(Metric::kArchiveDuration)};
  mutable base::Mutex mutex;
  std::array<std::map<absl::StatusCode, uint64_t>, kOperations> outcomes CAIRN_GUARDED_BY(mutex);
};

StoreMeter::StoreMeter(env::ObjectStore& store, env::Clock& clock)
    : store_(store), clock_(clock), counts_(std::make_shared<Counts>()) {}

template <typename Result, typename Callback>
absl::AnyInvocable<void(Result)> StoreMeter::Measure(Operation operation, Callback done) {
  return [counts = counts_, &clock = clock_, operation, start_ns = clock_.MonotonicNs(),
          done = std::move(done)](Result result) mutable {
    counts->durations[operation].Observe(clock.MonotonicNs() - start_ns);
    {
      const base::MutexLock lock(counts->mutex);
      ++counts->outcomes[operation][StatusOf(result).code()];
    }
    done(std::move(result));
  };
}

void StoreMeter::Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
                     Done<env::PutResult> done) {
  store_.Put(std::move(name), std::move(content), mode,
             Measure<absl::StatusOr<env::PutResult>>(kPut, std::move(done)));
}

void StoreMeter::Get(std::string name, env::ByteRange range, Done<std::string> done) {
  store_.Get(std::move(name), range, Measure<absl::StatusOr<std::string>>(kGet, std::move(done)));
}

void StoreMeter::List(std::string prefix, std::string after, size_t limit,
                      Done<std::vector<env::ObjectInfo>> done) {
  store_.List(std::move(prefix), std::move(after), limit,
              Measure<absl::StatusOr<std::vector<env::ObjectInfo>>>(kList, std::move(done)));
}

void StoreMeter::Delete(std::string name, DeleteDone done) {
  store_.Delete(std::move(name), Measure<absl::Status>(kDelete, std::move(done)));
}

void StoreMeter::AddTo(telemetry::Samples& samples) const {
  for (size_t i = 0; i < kOperations; ++i) {
    samples.Add(Metric::kArchiveDuration, counts_->durations[i], {kOperationNames[i]});
  }
  const base::MutexLock lock(counts_->mutex);
  for (size_t i = 0; i < kOperations; ++i) {
    for (const auto& [code, count] : counts_->outcomes[i]) {
      samples.Add(Metric::kArchiveRequests, count,
                  {kOperationNames[i], absl::StatusCodeToString(code)});
    }
  }
}

}  // namespace cairn::archive
