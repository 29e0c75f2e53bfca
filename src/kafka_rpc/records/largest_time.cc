#include "kafka_rpc/records/largest_time.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"

namespace cairn::kafka_rpc {
namespace {

// The longest step of the search, about 35 years.
constexpr int64_t kMaxTimeStep = int64_t{1} << 40;

// The log and the archive each know their largest time, so two or three probes are usually enough.
// If that entry is no committed record, or has expired, doubling steps find the right time.
class LargestTimeSearch : public std::enable_shared_from_this<LargestTimeSearch> {
 public:
  LargestTimeSearch(const Services& services, std::shared_ptr<broker::Partition> partition,
                    LargestTimeDone done)
      : services_(services), partition_(std::move(partition)), done_(std::move(done)) {}

  void Start(GroupId group) {
    const auto hosted = services_.node.host().Find(group);
    if (hosted == nullptr || hosted->replica == nullptr) return Probe(0);
    const auto log = hosted->log();
    guesses_.insert(log->newest_timestamp_ms());

    const auto archive = services_.node.archive_reads();
    const auto start = partition_->Find(broker::LogPlace::Start());
    const bool is_on_disk = archive == nullptr || (start.ok() && *start >= log->start_offset());
    if (is_on_disk) return Continue(0);
    archive->FindLastObject(
        cluster::ArchiveFolder(services_.node.cluster_id(), hosted->spec), log->start_offset(),
        [self =
             shared_from_this()](const absl::StatusOr<std::optional<archive::LastObject>>& last) {
          // Without this guess, the search is only slower. Its probes report a fault of the store.
          if (last.ok() && *last)
            self->guesses_.insert((*last)->tail.summary.end.max_timestamp_ms.value_or(0));
          self->Continue(0);
        });
  }

 private:
  void Continue(int64_t next) {
    if (beyond_ - reached_ <= 1)
      return done_(reached_ < 0 ? std::nullopt : std::optional(reached_));
    std::erase_if(guesses_, [this](int64_t time) { return time <= reached_ || time >= beyond_; });
    if (guesses_.empty()) return Probe(next);
    step_ = 1;
    Probe(*guesses_.rbegin());
  }

  // A read of no bytes only finds the place.
  void Probe(int64_t time) {
    partition_->Read(
        broker::LogPlace::Time(time), 0, {}, services_.workers,
        [self = shared_from_this(), time](const absl::StatusOr<broker::FetchResult>& place) {
          if (!place.ok()) return self->done_(place.status());
          self->Narrow(time, place->from < place->high_watermark);
        });
  }

  void Narrow(int64_t time, bool is_reached) {
    (is_reached ? reached_ : beyond_) = time;
    const int64_t middle = reached_ + (beyond_ - reached_) / 2;
    const int64_t step = std::exchange(step_, std::min(step_ * 2, kMaxTimeStep));
    Continue(is_reached ? reached_ + std::min(step, middle - reached_)
                        : std::max(beyond_ - step, middle));
  }

  const Services& services_;
  const std::shared_ptr<broker::Partition> partition_;
  LargestTimeDone done_;
  std::set<int64_t> guesses_;
  int64_t reached_ = -1;  // a record at or after this time exists
  int64_t beyond_ = std::numeric_limits<int64_t>::max() - 1;  // none does
  int64_t step_ = 1;
};

}  // namespace

void FindLargestTime(const Services& services, std::shared_ptr<broker::Partition> partition,
                     GroupId group, LargestTimeDone done) {
  std::make_shared<LargestTimeSearch>(services, std::move(partition), std::move(done))
      ->Start(group);
}

}  // namespace cairn::kafka_rpc
