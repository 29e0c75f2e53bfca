#include "cluster/node/partition_routes.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/node_partition.h"
#include "cluster/peers/peer_span.h"
#include "cluster/peers/produce_codec.h"
#include "cluster/reads/read_desk.h"
#include "kafka/field_codec.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kProduceTimeoutNs = 30'000'000'000;
// Added to the time that the other node waits for records.
constexpr int64_t kReadTimeoutNs = 10'000'000'000;

}  // namespace

PartitionRoutes::PartitionRoutes(NodeCore& core) : core_(core) {
  core.methods.Add(PeerMethod::kProduce, PeerMethods::Callers::kMembers,
                   [this](PeerRequest request) { OnProduce(std::move(request)); });
  core.methods.Add(PeerMethod::kRead, PeerMethods::Callers::kMembers,
                   [this](PeerRequest request) { OnRead(std::move(request)); });
}

std::shared_ptr<broker::Partition> PartitionRoutes::Open(std::string name, GroupId group,
                                                         ReadsFrom reads) {
  return std::make_shared<NodePartition>(core_, *this, std::move(name), group, reads);
}

void PartitionRoutes::Forward(NodeId leader, GroupId group, log::Batch batch,
                              std::optional<Offset> expected_offset,
                              broker::Partition::ProduceCallback done) const {
  PeerSpan span(core_.dependencies.tracer, *core_.dependencies.clock, telemetry::SpanKind::kClient,
                batch.trace);
  batch.trace = span.context();
  core_.transport->Call(
      leader, static_cast<uint16_t>(PeerMethod::kProduce),
      Encode(ForwardedProduce{group, expected_offset, std::move(batch)}), kProduceTimeoutNs,
      [loop = core_.host->executors(group).loop, leader, span,
       done = std::move(done)](absl::StatusOr<std::string> answer) mutable {
        span.End(answer.status(), leader);
        // Answer on the shard's thread, like a local append.
        loop->Post([answer = std::move(answer), done = std::move(done)]() mutable {
          if (!answer.ok()) return done(answer.status());
          done(DecodeProduceResult(*answer));
        });
      });
}

void PartitionRoutes::OnProduce(PeerRequest request) {
  auto produce = DecodeForwardedProduce(request.payload);
  if (!produce.ok()) return request.responder.Respond(produce.status());
  const auto hosted = core_.host->Find(produce->group);
  if (hosted == nullptr || hosted->partition == nullptr) {
    return request.responder.Respond(base::MakeError(absl::StatusCode::kUnavailable,
                                                     "this node does not lead the partition",
                                                     base::reason::kNotLeader));
  }
  PeerSpan span(core_.dependencies.tracer, *core_.dependencies.clock, telemetry::SpanKind::kServer,
                produce->batch.trace);
  produce->batch.trace = span.context();
  // A forwarded append is never forwarded again: a follower refuses it.
  hosted->partition->Produce(std::move(produce->batch), produce->expected_offset,
                             [responder = std::move(request.responder),
                              span](absl::StatusOr<broker::ProduceResult> result) mutable {
                               span.End(result.status());
                               if (!result.ok()) return responder.Respond(result.status());
                               responder.Respond(Encode(*result));
                             });
}

std::shared_ptr<RemoteLog> PartitionRoutes::RemoteLogOf(GroupId group, bool of_leader) {
  return remote_logs_.Find(group, of_leader, [&] {
    return std::make_shared<RemoteLog>(
        RemoteLog::Dependencies{
            .clock = core_.dependencies.clock,
            .loop = core_.host->executors(group).loop,
            .ask =
                [this](const ReadRequest& request, RemoteLog::Answered answered) {
                  AskForRecords(request, std::move(answered));
                }},
        group, of_leader);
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
  const GroupId group(static_cast<uint64_t>(request.group));
  env::Executor* const loop = core_.host->executors(group).loop;
  // A reader may have begun before this node became the leader.
  if (request.of_leader && core_.LeadershipOf(group).serves_here) {
    return ReadHere(
        request, [loop, answered = std::move(answered)](absl::StatusOr<ReadAnswer> answer) mutable {
          loop->Post([answer = std::move(answer), answered = std::move(answered)]() mutable {
            answered(std::move(answer));
          });
        });
  }
  auto on_loop = [loop, answered = std::move(answered)](absl::StatusOr<std::string> bytes) mutable {
    loop->Post([bytes = std::move(bytes), answered = std::move(answered)]() mutable {
      if (!bytes.ok()) return answered(bytes.status());
      answered(DecodeReadAnswer(*std::move(bytes)));
    });
  };
  if (absl::Status running = core_.CheckRunning(); !running.ok())
    return on_loop(std::move(running));
  const NodeId node = NodeWithRecords(group, request.of_leader);
  if (node.value() == 0) {
    return on_loop(base::MakeError(absl::StatusCode::kUnavailable,
                                   base::StrCat(core_.metadata()->metadata.GroupText(group),
                                                " has no leader reachable from this node"),
                                   base::reason::kNotLeader));
  }
  core_.transport->Call(
      node, static_cast<uint16_t>(PeerMethod::kRead), kafka::EncodeFields(request),
      kReadTimeoutNs + request.wait_ms * int64_t{1'000'000},
      [on_loop = std::move(on_loop), node](absl::StatusOr<std::string> answer) mutable {
        // Older versions do not serve reads for other nodes.
        if (absl::IsUnimplemented(answer.status())) {
          answer = base::MakeError(absl::StatusCode::kUnavailable,
                                   base::StrCat("node ", node.value(),
                                                " has the records but runs a version that cannot "
                                                "serve forwarded reads; connect to it directly"),
                                   base::reason::kNotLeader);
        }
        on_loop(std::move(answer));
      });
}

void PartitionRoutes::ReadHere(const ReadRequest& request, RemoteLog::Answered answered) {
  const GroupId group(static_cast<uint64_t>(request.group));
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
  AnswerRead({.partition = Open(view->metadata.GroupText(group), group, ReadsFrom::kHere),
              .loop = shard.loop,
              .reader = shard.reader != nullptr ? shard.reader : shard.disk,
              .log_end = [hosted] { return hosted->replica->log()->end_offset(); }},
             request, std::move(answered));
}

void PartitionRoutes::OnRead(PeerRequest asked) {
  const auto request = kafka::DecodeFields<ReadRequest>(asked.payload);
  if (!request.ok()) return asked.responder.Respond(request.status());
  ReadHere(*request, [responder = std::move(asked.responder)](
                         const absl::StatusOr<ReadAnswer>& answer) mutable {
    if (!answer.ok()) return responder.Respond(answer.status());
    responder.Respond(Encode(*answer));
  });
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
