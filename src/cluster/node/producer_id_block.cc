#include "cluster/node/producer_id_block.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/peers/peer_calls.h"
#include "cluster/plan/identity/producer_ids.h"

namespace cairn::cluster {
namespace {

// The rest of a block is lost when it is replaced, or when the node stops.
constexpr int64_t kProducerIdBlock = 1000;
// How long a producer waits for a new block while the old one still has ids.
constexpr int64_t kRenewalTimeoutNs = 1'000'000'000;

}  // namespace

void ProducerIdBlock::Allocate(broker::Broker::ProducerIdCallback done) {
  if (absl::Status joined = core_.CheckJoined(); !joined.ok()) return done(std::move(joined));
  const auto view = core_.metadata();
  const Era era{.next_topic = view->metadata.next_topic,
                .uses_base = UsesProducerBase(view->metadata)};
  const NodeId controller = core_.ControllerToCall();

  std::optional<int64_t> id;
  bool has_ids = false;
  {
    const base::MutexLock lock(mutex_);
    has_ids = next_ < end_;
    const bool is_outdated = era_.next_topic < era.next_topic || (era.uses_base && !era_.uses_base);
    const bool renews = is_outdated && controller != NodeId();
    if (has_ids && !renews) id = next_++;
  }
  if (id) return done(*id);
  if (controller == NodeId()) return done(core_.NoLeader(kControllerGroup));

  const int64_t timeout_ns = has_ids ? kRenewalTimeoutNs : calls::RunCommand::kTimeoutNs;
  Reserve(controller, era, timeout_ns, std::move(done));
}

void ProducerIdBlock::Reserve(NodeId controller, Era era, int64_t timeout_ns,
                              broker::Broker::ProducerIdCallback done) {
  auto on_answer = [this, era,
                    then = std::move(done)](const absl::StatusOr<CommandResponse>& block) mutable {
    std::optional<int64_t> id;
    {
      const base::MutexLock lock(mutex_);
      era_.next_topic = std::max(era_.next_topic, era.next_topic);
      era_.uses_base = era.uses_base;

      // Another call may have reserved a later block meanwhile.
      const bool takes_block = block.ok() && (next_ == end_ || block->result.producer_ids >= end_);
      if (takes_block) {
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
