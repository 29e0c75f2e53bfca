#include "client/topic_watcher.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <utility>

#include "base/status_macros.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"
#include "client/topic_ranges.h"

namespace cairn::client {
namespace {

// This bounds the delay of records in partitions without a stream. An answer costs the node a few
// microseconds for each partition.
constexpr auto kWatchInterval = std::chrono::seconds(1);

}  // namespace

TopicWatcher::TopicWatcher(std::shared_ptr<Client> client, ConsumerOptions options,
                           std::function<void()> on_change)
    : client_(std::move(client)),
      options_(std::move(options)),
      on_change_(std::move(on_change)),
      thread_([this] { Run(); }) {}

TopicWatcher::~TopicWatcher() {
  {
    const base::MutexLock lock(mutex_);
    is_stopped_ = true;
    if (call_ != nullptr) call_->TryCancel();
    stopped_.NotifyAll();
  }
  thread_.join();
}

std::optional<TopicWatcher::Snapshot> TopicWatcher::Take() {
  const base::MutexLock lock(mutex_);
  return std::exchange(snapshot_, std::nullopt);
}

bool TopicWatcher::SetCall(grpc::ClientContext* context) {
  const base::MutexLock lock(mutex_);
  call_ = is_stopped_ ? nullptr : context;
  return !is_stopped_;
}

TopicWatcher::Snapshot TopicWatcher::Ask(int32_t partition) {
  v1::DescribeTopicRequest request;
  request.set_name(options_.topic);
  v1::DescribeTopicResponse response;
  const auto call = [&](const std::shared_ptr<grpc::Channel>& channel,
                        grpc::ClientContext& context) {
    if (!SetCall(&context)) return grpc::Status::CANCELLED;
    grpc::Status status = v1::Admin::Stub(channel).DescribeTopic(&context, request, &response);
    SetCall(nullptr);
    return status;
  };
  const Client::Impl& client = client_->impl();
  const Broker broker = client.brokers().Replica(options_.topic, partition, client.options().rack);
  const auto deadline =
      std::chrono::system_clock::now() + std::chrono::milliseconds(client.options().timeout_ms);
  CAIRN_RETURN_IF_ERROR(CallBroker(client, broker, call, deadline));
  if (response.topic().id() != options_.topic_id) {
    return absl::NotFoundError("the node knows another topic with this name");
  }

  client.brokers().Learn(options_.topic, response);
  std::vector<Partition> partitions;
  partitions.reserve(static_cast<size_t>(response.topic().partitions_size()));
  for (const v1::Partition& row : response.topic().partitions()) {
    partitions.push_back({.range = RangeOfRow(row, broker.address, options_.isolation),
                          .has_leader = row.leader() != 0});
  }
  return partitions;
}

void TopicWatcher::Run() {
  size_t count = 1;
  // The nodes take turns, so that one that is cut off from the others hides nothing for long.
  for (size_t round = 0;; ++round) {
    Snapshot snapshot = Ask(static_cast<int32_t>(round % count));
    if (snapshot.ok() && snapshot->size() > count) count = snapshot->size();
    const absl::Status& status = snapshot.status();
    if (status.ok() || absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status)) {
      {
        const base::MutexLock lock(mutex_);
        snapshot_ = std::move(snapshot);
      }
      on_change_();
    }

    const auto next = std::chrono::steady_clock::now() + kWatchInterval;
    const base::MutexLock lock(mutex_);
    while (!is_stopped_ && std::chrono::steady_clock::now() < next) {
      stopped_.WaitFor(mutex_, next - std::chrono::steady_clock::now());
    }
    if (is_stopped_) return;
  }
}

}  // namespace cairn::client
