#include <utility>

#include "base/crc32c.h"
#include "base/strings.h"
#include "log/v1/log.pb.h"
#include "sim/client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr uint32_t kResponseBytes = 16 << 10;
// Longer than any stream is followed.
constexpr int64_t kForEverMs = 3'600'000;

// Follows a partition on any machine, leaves in the middle, and goes on behind the last batch, as a
// program does that must see each record once.
class StreamReader final : public Client {
 public:
  using Client::Client;

  void Act() override {
    auto access = next_ ? FindPartition(topic_, partition_, true) : Find(true);
    if (!access || (next_ && access->group != group_)) {
      next_.reset();
      return Again(100, 500);
    }
    topic_ = access->topic;
    partition_ = access->number;
    group_ = access->group;
    logapi::v1::ConsumeRequest request;
    request.set_topic(topic_);
    request.set_partition(partition_);
    request.set_as_batches(true);
    // Every offset arrives: a transaction marker as an empty batch.
    request.set_isolation(logapi::v1::ISOLATION_UNCOMMITTED);
    request.set_sparse(true);
    request.set_empty_batches(true);
    request.set_max_bytes(kResponseBytes);
    if (next_) {
      request.set_offset(next_->value());
    } else {
      request.set_start(logapi::v1::START_POSITION_EARLIEST);
    }
    // Its time is over, or it leaves without a word.
    const bool limited = world_.Chance(300);
    const int64_t stay_ms = world_.Between(20, 10'000);
    http_->Start(cluster_.machine(access->machine).address(),
                 {.path = "/log.v1.Log/ConsumeStream",
                  .request = request.SerializeAsString(),
                  .timeout_ms = limited ? stay_ms : kForEverMs,
                  .on_message = [this](std::string_view message) { OnMessage(message); },
                  .on_end = [this](const absl::Status& status) { OnEnd(status); }});
    if (limited) return;
    const uint64_t stream = ++stream_;
    world_.After(stay_ms, [weak = weak_from_this(), this, stream] {
      const auto self = weak.lock();
      if (self == nullptr || http_ == nullptr || stream != stream_) return;
      http_->GiveUp();
      Leave();
    });
  }

 private:
  void OnMessage(std::string_view message) {
    logapi::v1::ConsumeResponse response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return world_.Find(base::StrCat(name_, " was sent what is no response"));
    }
    for (const logapi::v1::RecordBatch& batch : response.batches()) {
      const Offset base(batch.base_offset());
      const Offset end = base + batch.record_count();
      // The first one of a stream may begin before what was asked for.
      const bool follows = !next_ || (base <= *next_ && *next_ < end);
      if (!follows || base::Crc32c(batch.records()) != batch.records_crc()) {
        return world_.Find(base::StrCat("group ", group_.value(), ": ", name_, " was at offset ",
                                        next_->value(), " and was sent [", base.value(), ", ",
                                        end.value(), "), or other bytes"));
      }
      if (next_) world_.coverage.Judged("stream-order");
      next_ = end;
      cluster_.history().ReadBatch(group_, base, end, batch.records());
      workload_.CountStreamed();
    }
  }

  void OnEnd(const absl::Status& status) {
    if (status.ok()) world_.Find(base::StrCat(name_, ": a stream that follows a log has ended"));
    // Gone by retention, or with its topic.
    if (absl::IsOutOfRange(status) || absl::IsNotFound(status)) next_.reset();
    Leave();
  }

  void Leave() {
    ++stream_;
    if (world_.Chance(200)) next_.reset();
    Again(5, 300);
  }

  std::string topic_;
  int32_t partition_ = 0;
  GroupId group_;
  std::optional<Offset> next_;  // behind what was read; nullopt: it begins somewhere
  uint64_t stream_ = 0;
};

}  // namespace

std::shared_ptr<Client> NewStreamReader(SimCluster& cluster, Workload& workload, std::string name) {
  return std::make_shared<StreamReader>(cluster, workload, std::move(name));
}

}  // namespace cairn::sim
