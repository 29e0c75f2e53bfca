#include "cluster/node/partition_routes.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/leader_error.h"
#include "cluster/node/node_partition.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/peers/peer_span.h"
#include "cluster/plan/commands/features.h"
#include "cluster/reads/read_service.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// The hold ends with the judgement, which NodeClock awaits for a shorter time than this.
constexpr env::Polling kJudgementPolling{.interval_ns = 5'000'000, .timeout_ns = 6'000'000'000};
// Counted for each held append, so that empty ones are limited, too.
constexpr uint64_t kHeldAppendBytes = 1024;

}  // namespace

PartitionRoutes::PartitionRoutes(NodeCore& core) : core_(core) {
  const auto produce = [this](NodeId, ForwardedProduce request, auto respond) {
    OnProduce(std::move(request), std::move(respond));
  };
  core.peers.Serve<calls::Produce>(produce);
  core.peers.Serve<calls::ProduceTransactional>(produce);
  core.peers.Serve<calls::ProduceWithSender>(produce);
  core.peers.Serve<calls::ProduceInChain>(produce);
  const auto read = [this](NodeId, const ReadRequest& request, auto respond) {
    ReadHere(request, std::move(respond));
  };
  core.peers.Serve<calls::Read>(read);
  core.peers.Serve<calls::ReadWithEnds>(read);
}

std::shared_ptr<broker::Partition> PartitionRoutes::Open(std::string name, GroupId group,
                                                         ReadsFrom reads,
                                                         broker::Isolation isolation) {
  return std::make_shared<NodePartition>(core_, *this, std::move(name), group, reads, isolation);
}

void PartitionRoutes::Forward(NodeId leader, GroupId group, log::Batch batch,
                              std::optional<Offset> expected_offset,
                              broker::Partition::ProduceCallback done) const {
  PeerSpan span(core_.dependencies.tracer, *core_.dependencies.clock, telemetry::SpanKind::kClient,
                batch.trace);
  batch.trace = span.context();
  // Answer on the shard's thread, like a local append.
  PeerDone<calls::Produce> answer =
      [leader, span, then = env::On(*core_.host->executors(group).loop, std::move(done))](
          absl::StatusOr<broker::ProduceResult> result) mutable {
        span.End(result.status(), leader);
        then(std::move(result));
      };

  const bool transactional = batch.transaction.role != log::TransactionRole::kNone;
  const bool needs_sender = !batch.sender.name.empty() || batch.is_copy;
  ForwardedProduce produce{group, expected_offset, std::move(batch)};
  // Records must keep their order, so only markers may take a detour.
  if (produce.batch.transaction.is_marker()) {
    core_.peers.CallOrRelay<calls::ProduceTransactional>(leader, std::move(produce),
                                                         std::move(answer));
  } else if (produce.batch.chain.number != 0 &&
             Supports(core_.metadata()->metadata, leader, feature::kAppendChains)) {
    core_.peers.Call<calls::ProduceInChain>(leader, std::move(produce), std::move(answer));
  } else if (needs_sender &&
             Supports(core_.metadata()->metadata, leader, feature::kForwardedSenders)) {
    core_.peers.Call<calls::ProduceWithSender>(leader, std::move(produce), std::move(answer));
  } else if (transactional) {
    core_.peers.Call<calls::ProduceTransactional>(leader, std::move(produce), std::move(answer));
  } else {
    core_.peers.Call<calls::Produce>(leader, std::move(produce), std::move(answer));
  }
}

void PartitionRoutes::OnProduce(ForwardedProduce produce, broker::Partition::ProduceCallback done) {
  if (!holds_appends_) return ProduceHere(std::move(produce), std::move(done));

  const uint64_t bytes = kHeldAppendBytes + produce.batch.records.size();
  bool is_full = false;
  {
    const base::MutexLock lock(held_mutex_);
    const bool is_first = held_bytes_ == 0;
    if (is_first && !core_.clock.AwaitsJudgement()) holds_appends_ = false;
    is_full = holds_appends_ && held_bytes_ >= core_.options.broker.max_inflight_bytes;
    if (holds_appends_ && !is_full) {
      held_bytes_ += bytes;
      held_.emplace_back([this, held = std::move(produce), then = std::move(done)]() mutable {
        ProduceHere(std::move(held), std::move(then));
      });
      if (is_first) core_.scope.Post([this] { AwaitJudgement(); });
      return;
    }
  }

  if (!is_full) return ProduceHere(std::move(produce), std::move(done));
  done(base::MakeError(absl::StatusCode::kResourceExhausted,
                       "the leader has just started, and too many writes wait for it; try again",
                       base::reason::kOverloaded));
}

void PartitionRoutes::AwaitJudgement() {
  core_.scope.WaitUntil(
      kJudgementPolling, [this] { return !core_.clock.AwaitsJudgement(); },
      [this](bool /*is_over*/) { ReleaseHeld(); });
}

// Appends that arrive meanwhile still queue behind the others.
void PartitionRoutes::ReleaseHeld() {
  while (true) {
    std::deque<absl::AnyInvocable<void()>> released;
    {
      const base::MutexLock lock(held_mutex_);
      released.swap(held_);
      if (released.empty()) {
        holds_appends_ = false;
        return;
      }
    }
    for (auto& append : released) append();
  }
}

void PartitionRoutes::ProduceHere(ForwardedProduce produce,
                                  broker::Partition::ProduceCallback done) {
  const auto hosted = core_.host->Find(produce.group);
  if (hosted == nullptr || hosted->partition == nullptr) {
    return done(base::MakeError(absl::StatusCode::kUnavailable,
                                "this node does not lead the partition", base::reason::kNotLeader));
  }
  PeerSpan span(core_.dependencies.tracer, *core_.dependencies.clock, telemetry::SpanKind::kServer,
                produce.batch.trace);
  produce.batch.trace = span.context();
  ChooseProducerRules(core_, produce.group, produce.batch);
  // A forwarded append is never forwarded again: a follower refuses it.
  hosted->partition->Produce(
      std::move(produce.batch), produce.expected_offset,
      [this, span, then = std::move(done)](absl::StatusOr<broker::ProduceResult> result) mutable {
        if (!result.ok()) result = WithLeaderName(core_.metadata()->metadata, result.status());
        span.End(result.status());
        then(std::move(result));
      });
}

std::shared_ptr<RemoteLog> PartitionRoutes::RemoteLogOf(GroupId group, bool of_leader,
                                                        ReadsFrom reads,
                                                        broker::Isolation isolation) {
  const bool is_uncounted = reads == ReadsFrom::kLeaderForNode;
  return (is_uncounted ? uncounted_logs_ : remote_logs_).Find(group, of_leader, isolation, [&] {
    return std::make_shared<RemoteLog>(
        RemoteLog::Dependencies{
            .clock = core_.dependencies.clock,
            .loop = core_.host->executors(group).loop,
            .ask =
                [this, is_uncounted](ReadRequest request, RemoteLog::Answered answered) {
                  if (is_uncounted) request.uncounted.emplace(true);
                  AskForRecords(request, std::move(answered));
                },
            .memory = core_.forwarded_memory},
        group, of_leader, isolation);
  });
}

// Returns the leader. Without a leader it returns any other replica, which has committed records,
// too.
NodeId PartitionRoutes::NodeWithRecords(GroupId group, bool of_leader) const {
  const NodeId leader = core_.LeaderOf(group);
  if (leader.value() != 0 && leader != core_.id()) return leader;
  if (of_leader) return {};
  const auto view = core_.metadata();
  const PartitionInfo* const partition = view->metadata.FindPartition(group);
  if (partition == nullptr) return {};
  const auto found = std::ranges::find_if(partition->replicas, [this](NodeId node) {
    return node != core_.id() && core_.answering.Hears(node);
  });
  return found == partition->replicas.end() ? NodeId() : *found;
}

void PartitionRoutes::AskForRecords(const ReadRequest& request, RemoteLog::Answered answered) {
  const GroupId group = request.group;
  auto on_loop = env::On(*core_.host->executors(group).loop, std::move(answered));
  // A reader may have begun before this node became the leader.
  if (request.of_leader && core_.LeadershipOf(group).serves_here) {
    return ReadHere(request, std::move(on_loop));
  }

  if (absl::Status running = core_.CheckRunning(); !running.ok())
    return on_loop(std::move(running));
  const NodeId node = NodeWithRecords(group, request.of_leader);
  const auto view = core_.metadata();
  const auto refuse = [&](std::string_view why) {
    on_loop(base::MakeError(absl::StatusCode::kUnavailable, why, base::reason::kNotLeader));
  };
  if (node.value() == 0) {
    return refuse(
        base::StrCat(view->metadata.GroupText(group), " has no leader reachable from this node"));
  }
  if (!Supports(view->metadata, node, feature::kForwardedReads)) {
    return refuse(base::StrCat(view->metadata.NodeText(node),
                               " has the records but runs a version that cannot "
                               "serve forwarded reads; connect to it directly"));
  }

  const int64_t timeout_ns = calls::Read::kTimeoutNs + (request.wait_ms * int64_t{1'000'000});
  if (Supports(view->metadata, node, feature::kTransactions)) {
    core_.peers.Call<calls::ReadWithEnds>(node, request, std::move(on_loop), timeout_ns);
  } else {
    core_.peers.Call<calls::Read>(node, request, std::move(on_loop), timeout_ns);
  }
}

void PartitionRoutes::ReadHere(const ReadRequest& request, RemoteLog::Answered answered) {
  const GroupId group = request.group;
  const auto hosted = core_.host->Find(group);
  const auto view = core_.metadata();
  const auto refuse = [&](std::string_view why) {
    answered(base::MakeError(absl::StatusCode::kUnavailable, why, base::reason::kNotLeader));
  };

  if (hosted == nullptr || hosted->partition == nullptr) return refuse("no replica here");
  const bool may = request.of_leader ? hosted->replica->serves_reads()
                                     : !hosted->partition->is_compacted() ||
                                           IsAuthority(*hosted, core_.id(), view->metadata);
  if (!may) return refuse("this node does not lead the partition");

  const broker::ShardExecutors& shard = core_.host->executors(group);
  const auto isolation = request.committed.value_or(false) ? broker::Isolation::kCommitted
                                                           : broker::Isolation::kUncommitted;
  AnswerRead(
      {.partition = Open(view->metadata.GroupText(group), group, ReadsFrom::kHere, isolation),
       .loop = shard.loop,
       .reader = shard.reader != nullptr ? shard.reader : shard.disk,
       .log_end = [hosted] { return hosted->replica->log()->end_offset(); }},
      request, std::move(answered));
}

void ChooseProducerRules(const NodeCore& core, GroupId group, log::Batch& batch) {
  batch.short_window = false;
  if (!batch.from_kafka || batch.producer_id == log::kNoProducerId) return;
  const auto view = core.metadata();
  batch.short_window = Has(view->metadata, feature::kShortWindows);
  batch.is_newer_than_topic = view->metadata.IsNewerThanTopic(batch.producer_id, TopicOf(group));
}

bool IsAuthority(const broker::HostedReplica& hosted, NodeId self, const Metadata& metadata) {
  if (hosted.replica->serves_reads()) return true;
  // A sole voter with a full disk cannot begin its term, but must still serve reads.
  const PartitionInfo* const partition = metadata.FindPartition(hosted.spec.group);
  return partition != nullptr && partition->replicas == std::vector{self} &&
         hosted.replica->knows_end() &&
         (hosted.replica->is_leader() || hosted.replica->leader().value() == 0);
}

}  // namespace cairn::cluster
