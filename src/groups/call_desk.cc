#include "groups/call_desk.h"

#include <memory>
#include <utility>

#include "base/gather.h"
#include "base/strings.h"

namespace cairn::groups {
namespace {

// Returns a callback that encodes an answer and passes its bytes to `done`.
template <typename Answer>
auto Encoding(CallDone done) {
  return [done = std::move(done)](const Answer& answer) mutable { done(EncodeFields(answer)); };
}

// Reads the call, finds its group's coordinator, and has `work` ask it.
template <typename Call, typename Work>
void AtCoordinator(Coordinators& coordinators, std::string_view fields, CallDone done, Work work) {
  auto call = DecodeFields<Call>(fields);
  if (!call.ok()) return done(call.status());
  const std::string group = call->group;
  coordinators.With(group, [call = *std::move(call), done = std::move(done), work](
                               Coordinator* coordinator, ErrorCode error) mutable {
    auto reply = Encoding<typename Call::Answer>(std::move(done));
    if (coordinator == nullptr) {
      typename Call::Answer nobody;
      nobody.error = error;
      return reply(nobody);
    }
    work(*coordinator, std::move(call), std::move(reply));
  });
}

auto AsOutcome(absl::AnyInvocable<void(const Outcome&)> reply) {
  return [reply = std::move(reply)](ErrorCode error) mutable { reply({error}); };
}

OffsetsAnswer OffsetsOf(const GroupTable::Entry* entry, ErrorCode error) {
  OffsetsAnswer answer{.error = error};
  if (entry == nullptr) return answer;
  for (const auto& [place, offset] : entry->offsets) answer.offsets.push_back(offset);
  for (const auto& [topic, partition] : entry->Pending()) {
    if (!answer.pending) answer.pending.emplace();
    answer.pending->push_back({.topic = topic, .partition = partition});
  }
  return answer;
}

FoundOffset FindOffset(const cluster::Node& node, const FindOffsetsCall::Place& place,
                       int64_t timestamp_ms) {
  FoundOffset found;
  const auto fail = [&](const absl::Status& why) {
    found.error = kafka::CodeOf(why);
    return found;
  };
  const auto partition = node.FindPartition(place.topic, PartitionId(place.partition));
  if (!partition.ok()) return fail(partition.status());
  // The caller assumed that this node leads. Only a leader knows the end.
  const auto view = node.metadata();
  const cluster::Topic* topic = view->metadata.FindTopic(place.topic);
  if (topic == nullptr ||
      !node.LeadershipOf(topic->group(static_cast<size_t>(place.partition))).serves_here) {
    found.error = ErrorCode::kNotLeader;
    return found;
  }
  const auto start = (*partition)->Find(broker::LogPlace::Start());
  if (!start.ok()) return fail(start.status());
  found.log_start = static_cast<int64_t>(start->value());
  found.end = static_cast<int64_t>((*partition)->high_watermark().value());
  found.offset = found.end;
  if (const broker::LogEnds ends = (*partition)->ends(); ends.readable < ends.high_watermark) {
    found.offset = found.last_stable.emplace(static_cast<int64_t>(ends.last_stable.value()));
    found.readable_end.emplace(static_cast<int64_t>(ends.readable.value()));
  }
  if (timestamp_ms < 0) return found;
  const auto offset = (*partition)->Find(broker::LogPlace::Time(timestamp_ms));
  if (!offset.ok()) return fail(offset.status());
  found.offset =
      std::min(static_cast<int64_t>(offset->value()), found.last_stable.value_or(INT64_MAX));
  return found;
}

}  // namespace

void CallDesk::Answer(std::string_view call, CallDone done) {
  const uint8_t kind = call.empty() ? 0 : static_cast<uint8_t>(call.front());
  const std::string_view fields = call.substr(call.empty() ? 0 : 1);
  const auto at = [&]<typename Call>(const Call& /*kind*/, auto work) {
    AtCoordinator<Call>(coordinators_, fields, std::move(done), work);
  };
  switch (static_cast<CallKind>(kind)) {
    case CallKind::kJoin:
      return at(JoinCall(), [](Coordinator& coordinator, JoinCall&& one, auto reply) {
        coordinator.Join(one.group, std::move(one.join), std::move(reply));
      });
    case CallKind::kSync:
      return at(SyncCall(), [](Coordinator& coordinator, SyncCall&& one, auto reply) {
        SyncRequest sync{.who = std::move(one.who)};
        for (SyncCall::Share& share : one.shares) {
          sync.assignments.emplace_back(std::move(share.member), std::move(share.assignment));
        }
        coordinator.Sync(one.group, sync, std::move(reply));
      });
    case CallKind::kHeartbeat:
      return at(HeartbeatCall(),
                [](Coordinator& coordinator, const HeartbeatCall& one, auto reply) {
                  reply({coordinator.Heartbeat(one.group, one.who)});
                });
    case CallKind::kLeave:
      return at(LeaveCall(), [](Coordinator& coordinator, const LeaveCall& one, auto reply) {
        reply({coordinator.Leave(one.group, one.who)});
      });
    case CallKind::kCommit:
      return at(CommitCall(), [](Coordinator& coordinator, CommitCall&& one, auto reply) {
        coordinator.Commit(one.group, one.who, std::move(one.offsets), AsOutcome(std::move(reply)));
      });
    case CallKind::kCommitPending:
      return at(
          CommitPendingCall(), [](Coordinator& coordinator, CommitPendingCall&& one, auto reply) {
            coordinator.CommitPending(one.who, std::move(one.record), AsOutcome(std::move(reply)));
          });
    case CallKind::kEndTransaction:
      return at(EndTransactionCall(),
                [](Coordinator& coordinator, EndTransactionCall&& one, auto reply) {
                  coordinator.EndTransaction(std::move(one.record), AsOutcome(std::move(reply)));
                });
    case CallKind::kReadOffsets:
      return at(ReadOffsetsCall(),
                [](Coordinator& coordinator, const ReadOffsetsCall& one, auto reply) {
                  coordinator.ReadOffsets(one.group,
                                          [reply = std::move(reply)](const GroupTable::Entry* entry,
                                                                     ErrorCode error) mutable {
                                            reply(OffsetsOf(entry, error));
                                          });
                });
    case CallKind::kDescribe:
      return at(DescribeCall(), [](Coordinator& coordinator, const DescribeCall& one, auto reply) {
        Coordinator::Description description = coordinator.Describe(one.group);
        reply({.state = std::move(description.state), .group = std::move(description.group)});
      });
    case CallKind::kDelete:
      return at(DeleteCall(), [](Coordinator& coordinator, const DeleteCall& one, auto reply) {
        coordinator.Forget(one.group, {}, AsOutcome(std::move(reply)));
      });
    case CallKind::kList:
      return List(std::move(done));
    case CallKind::kFindOffsets:
      return FindOffsets(fields, std::move(done));
  }
  done(absl::UnimplementedError(base::StrCat("a call of kind ", kind, " about groups")));
}

void CallDesk::List(CallDone done) {
  const base::Gather<ListAnswer> answer(Encoding<ListAnswer>(std::move(done)));
  const auto add = [](ListAnswer& all, Coordinator* coordinator, ErrorCode error) {
    if (coordinator == nullptr) return void(all.error = error);
    for (Coordinator::Description& one : coordinator->List()) {
      all.groups.push_back({.id = std::move(one.group.id),
                            .state = std::move(one.state),
                            .protocol_type = std::move(one.group.protocol_type),
                            .members = static_cast<int32_t>(one.group.members.size())});
    }
  };
  for (const int32_t partition : coordinators_.LedPartitions()) {
    coordinators_.WithPartition(partition, answer.Part(add));
  }
}

void CallDesk::FindOffsets(std::string_view fields, CallDone done) {
  auto call = DecodeFields<FindOffsetsCall>(fields);
  if (!call.ok()) return done(call.status());
  reader_.Post([&node = node_, call = *std::move(call), done = std::move(done)]() mutable {
    FoundOffsets answer;
    for (const FindOffsetsCall::Place& place : call.places) {
      answer.found.push_back(FindOffset(node, place, call.timestamp_ms));
    }
    done(EncodeFields(answer));
  });
}

}  // namespace cairn::groups
