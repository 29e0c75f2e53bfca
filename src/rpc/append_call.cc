#include "rpc/append_call.h"

#include <memory>
#include <utility>

#include "base/error_info.h"
#include "base/mutex.h"
#include "rpc/produce_codec.h"

namespace cairn::rpc {
namespace {

// Registered like a stream, because its timer may outlive the services.
class DeferredAppend final : public DrainableStream {
 public:
  DeferredAppend(StreamRegistry& streams, absl::AnyInvocable<void(absl::Status)> resume)
      : streams_(streams), resume_(std::move(resume)) {}

  void Recheck() override {}
  void Drain() override {
    Resume(base::MakeError(absl::StatusCode::kUnavailable, "the broker is shutting down",
                           base::reason::kShuttingDown));
  }

  void Resume(absl::Status status) {
    // The lock makes a shutdown wait for a callback that is already running.
    const base::MutexLock lock(mutex_);
    if (resume_ == nullptr) return;
    std::exchange(resume_, nullptr)(std::move(status));
    streams_.Remove(this);
  }

 private:
  StreamRegistry& streams_;
  base::Mutex mutex_;
  absl::AnyInvocable<void(absl::Status)> resume_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace

operations::Append AppendOf(const logapi::v1::ProduceRequest& request) {
  operations::Append append{.topic = TopicName(request.topic()),
                            .mirror_topic_id = request.mirror()};
  if (!request.mirror().empty()) {
    append.appender = operations::Appender::kMirror;
  } else if (request.has_expected_offset()) {
    append.appender = operations::Appender::kPositioned;
  }
  return append;
}

void DeferAppend(const ServiceContext& context, absl::AnyInvocable<void(absl::Status)> resume) {
  const auto deferred = std::make_shared<DeferredAppend>(context.streams, std::move(resume));
  context.streams.Add(deferred);
  operations::WhenReadyToAppend(context.node, context.timers,
                                [deferred] { deferred->Resume(absl::OkStatus()); });
}

}  // namespace cairn::rpc
