#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/outcome.h"
#include "base/strings.h"
#include "log/v1/log.pb.h"
#include "sim/client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr int64_t kMostBatches = 12;
constexpr int64_t kStreamTimeoutMs = 6'000;
// It holds about two responses, so a paused stream has unsent ones when its service finishes.
constexpr int32_t kWindowBytes = 40;
constexpr uint64_t kUnreachedOffset = uint64_t{1} << 50;

// Sends a few batches at once through any machine. It ends its side of the stream, cancels it, or
// begins to read, each at a moment of its own.
class StreamWriter final : public Client {
 public:
  StreamWriter(SimCluster& cluster, Workload& workload, std::string name)
      : Client(cluster, workload, std::move(name)) {
    UseHttp(kWindowBytes);
  }

  void Act() override {
    const auto access = Find(true);
    if (!access) return Again(100, 500);
    group_ = access->group;
    floor_ = cluster_.history().Floor(group_);
    batches_.clear();
    answered_ = 0;

    std::vector<std::string> requests;
    for (int64_t left = world_.Between(1, kMostBatches); left > 0; --left) {
      batches_.push_back(MakeBatch());
      const auto expected =
          world_.Chance(80) ? std::optional(Offset(kUnreachedOffset)) : std::nullopt;
      requests.push_back(ProduceRequestOf(*access, batches_.back(), expected));
    }
    std::string first = std::move(requests.front());
    requests.erase(requests.begin());

    ++stream_;
    http_->Start(cluster_.machine(access->machine).address(),
                 {.path = "/log.v1.Log/ProduceStream",
                  .request = std::move(first),
                  .timeout_ms = world_.Chance(100) ? world_.Between(1, 50) : kStreamTimeoutMs,
                  .on_message = [this](std::string_view message) { OnMessage(message); },
                  .on_end = [this](const absl::Status& status) { OnEnd(status); },
                  .further_requests = std::move(requests),
                  .is_paused = world_.Chance(300)});
    Later(world_.Between(0, 200), [this] { http_->HalfClose(); });
    Later(world_.Between(0, 400), [this] { http_->Resume(); });
    Later(world_.Chance(200) ? world_.Between(0, 100) : kStreamTimeoutMs, [this] {
      http_->GiveUp();
      Leave();
    });
  }

 private:
  // Runs `action` unless the stream has ended by then.
  template <typename Action>
  void Later(int64_t delay_ms, Action action) {
    world_.After(delay_ms, [weak = weak_from_this(), this, stream = stream_, action] {
      const auto self = weak.lock();
      if (self != nullptr && http_ != nullptr && stream == stream_) action();
    });
  }

  void OnMessage(std::string_view message) {
    logapi::v1::ProduceResponse response;
    const bool is_parsed =
        response.ParseFromArray(message.data(), static_cast<int>(message.size()));
    if (!is_parsed || answered_ == batches_.size()) {
      return world_.Find(base::StrCat(name_, " was sent a response to no request"));
    }
    const log::Batch& batch = batches_[answered_++];
    const Offset base(response.offset());
    cluster_.history().Acknowledged(group_, batch, base, response.duplicate(), floor_);
    floor_ = base + batch.record_count;  // the stream keeps its order
  }

  void OnEnd(const absl::Status& status) {
    if (status.ok() && answered_ < batches_.size()) {
      world_.Find(base::StrCat(name_, ": a stream has ended with OK before its last response"));
    }
    const auto info = base::GetErrorInfo(status);
    if (info && !base::HasUnknownOutcome(*info)) {
      const auto answered = info->metadata.find("answered_requests");
      if (answered != info->metadata.end() && answered->second != base::StrCat(answered_)) {
        world_.Find(
            base::StrCat(name_, ": the status miscounts the responses: ", answered->second));
      }
      if (answered_ + 1 < batches_.size()) world_.coverage.Judged("stream-rejection");
      for (size_t i = answered_; i < batches_.size(); ++i) {
        cluster_.history().Refused(group_, batches_[i], status);
      }
    }
    Leave();
  }

  void Leave() {
    ++stream_;
    Again(50, 600);
  }

  GroupId group_;
  Offset floor_;
  std::vector<log::Batch> batches_;
  size_t answered_ = 0;
  uint64_t stream_ = 0;
};

}  // namespace

std::shared_ptr<Client> NewStreamWriter(SimCluster& cluster, Workload& workload, std::string name) {
  return std::make_shared<StreamWriter>(cluster, workload, std::move(name));
}

}  // namespace cairn::sim
