#include "cluster/node/producer_id_block.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/peers/peer_calls.h"

namespace cairn::cluster {
namespace {

// The rest of a block is lost when it is replaced, or when the node stops.
constexpr int64_t kProducerIdBlock = 1000;
// How long a producer waits for a new block while the old one still has ids.
constexpr int64_t kRenewalTimeoutNs = 1'000'000'000;

}  // namespace

void ProducerIdBlock::Allocate(broker::Broker::ProducerIdCallback done) {
  if (absl::Status joined = core_.CheckJoined(); !joined.ok()) return done(std::move(joined));
  const TopicNumber next_topic = core_.metadata()->metadata.next_topic;
  const NodeId controller = core_.ControllerToCall();

  std::optional<int64_t> id;
  bool has_ids = false;
  {
    const base::MutexLock lock(mutex_);
    has_ids = next_ < end_;
    const bool renews = next_topic_ < next_topic && controller != NodeId();
    if (has_ids && !renews) id = next_++;
  }
  if (id) return done(*id);
  if (controller == NodeId()) return done(core_.NoLeader(kControllerGroup));

  const int64_t timeout_ns = has_ids ? kRenewalTimeoutNs : calls::RunCommand::kTimeoutNs;
  Reserve(controller, next_topic, timeout_ns, std::move(done));
}

void ProducerIdBlock::Reserve(NodeId controller, TopicNumber next_topic, int64_t timeout_ns,
                              broker::Broker::ProducerIdCallback done) {
  auto on_answer = [this, next_topic,
                    then = std::move(done)](const absl::StatusOr<CommandResponse>& block) mutable {
    std::optional<int64_t> id;
    {
      const base::MutexLock lock(mutex_);
      next_topic_ = std::max(next_topic_, next_topic);
      // Another call may have reserved a later block meanwhile.
      if (block.ok() && (next_ == end_ || block->result.producer_ids >= end_)) {
        next_ = block->result.producer_ids;
        end_ = next_ + kProducerIdBlock;
      }
      if (next_ < end_) id = next_++;
    }
    if (id) return then(*id);
    then(Peers::AsNoLeader(kControllerGroup, block.status()));
  };
  core_.peers.CallOrRelay<calls::RunCommand>(
      controller, AllocateProducerIds{.count = kProducerIdBlock}, std::move(on_answer), timeout_ns);
}

}  // namespace cairn::cluster
