#include "groups/group_service.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "groups/group_calls.h"
#include "groups/pending_transactions.h"
#include "groups/share/share_group.h"

namespace cairn::groups {
namespace {

auto AsOutcome(absl::AnyInvocable<void(absl::StatusOr<Outcome>)> respond) {
  return [then = std::move(respond)](ErrorCode error) mutable { then(Outcome{error}); };
}

OffsetsAnswer OffsetsOf(const GroupTable::Entry* entry, ErrorCode error) {
  OffsetsAnswer answer{.error = error};
  if (entry == nullptr) return answer;
  answer.offsets = entry->AllOffsets();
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
  const auto view = node.metadata();
  const auto partition = node.FindPartition(place.topic, PartitionId(place.partition));
  if (!partition.ok()) return fail(partition.status());
  // The caller assumed that this node leads. Only a leader knows the end.
  const cluster::Topic* topic = view->metadata.FindTopic(place.topic);
  if (topic == nullptr ||
      !node.LeadershipOf(topic->group(static_cast<size_t>(place.partition))).serves_here) {
    found.error = ErrorCode::kNotLeader;
    return found;
  }
  found.topic_id.emplace(topic->id);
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

// ---- at the group's coordinator ----

void AnswerCall(Coordinator& coordinator, JoinCall call, AnswerDone<JoinCall> respond) {
  coordinator.Join(call.group, std::move(call.join), std::move(respond));
}

void AnswerCall(Coordinator& coordinator, SyncCall call, AnswerDone<SyncCall> respond) {
  SyncRequest sync{.who = std::move(call.who)};
  for (SyncCall::Share& share : call.shares) {
    sync.assignments.emplace_back(std::move(share.member), std::move(share.assignment));
  }
  coordinator.Sync(call.group, sync, std::move(respond));
}

void AnswerCall(Coordinator& coordinator, const HeartbeatCall& call,
                AnswerDone<HeartbeatCall> respond) {
  respond(Outcome{coordinator.Heartbeat(call.group, call.who)});
}

void AnswerCall(Coordinator& coordinator, const LeaveCall& call, AnswerDone<LeaveCall> respond) {
  const ErrorCode left = coordinator.Leave(call.group, call.who);
  if (left != ErrorCode::kNone) return respond(Outcome{left});
  coordinator.AwaitMembersStored(
      call.group, [then = std::move(respond)](ErrorCode error) mutable { then(Outcome{error}); });
}

void AnswerCall(Coordinator& coordinator, CommitCall call, AnswerDone<CommitCall> respond) {
  const bool is_share_group = coordinator.FindShareGroup(call.group) != nullptr;
  const bool for_queue =
      call.resets ? is_share_group : !call.offsets.empty() && call.offsets.front().of_queue;
  auto done = AsOutcome(std::move(respond));
  if (!for_queue && is_share_group) return done(ErrorCode::kInconsistentProtocol);
  if (!for_queue) {
    return coordinator.Commit(call.group, call.who, std::move(call.offsets), std::move(done));
  }
  coordinator.ResetQueue(call.group, call.who.sender(), std::move(call.offsets),
                         /*ignores_workers=*/call.forces.has_value(), std::move(done));
}

void AnswerCall(Coordinator& coordinator, CommitPendingCall call,
                AnswerDone<CommitPendingCall> respond) {
  coordinator.CommitPending(call.who, std::move(call.record), AsOutcome(std::move(respond)));
}

void AnswerCall(Coordinator& coordinator, EndTransactionCall call,
                AnswerDone<EndTransactionCall> respond) {
  coordinator.EndTransaction(std::move(call.record), call.user.value_or(base::PoolUser()),
                             AsOutcome(std::move(respond)));
}

void AnswerCall(Coordinator& coordinator, const ReadOffsetsCall& call,
                AnswerDone<ReadOffsetsCall> respond) {
  const ShareGroup* const queue = coordinator.FindShareGroup(call.group);
  const bool with_finished = call.with_finished && queue != nullptr && queue->is_managed();
  coordinator.ReadOffsets(call.group, [with_finished, then = std::move(respond)](
                                          const GroupTable::Entry* entry, ErrorCode error) mutable {
    OffsetsAnswer answer = OffsetsOf(entry, error);
    if (with_finished && entry != nullptr && entry->share != nullptr) {
      for (CommittedOffset& one : answer.offsets)
        one.finished.emplace(entry->share->FinishedText({one.topic, one.partition}));
    }
    then(std::move(answer));
  });
}

void AnswerCall(Coordinator& coordinator, const DescribeCall& call,
                AnswerDone<DescribeCall> respond) {
  // A restore takes a stable group as proof that no member reads on in a deleted topic.
  coordinator.WatchTopics(call.group);
  Coordinator::Description description = coordinator.Describe(call.group);
  DescribeAnswer answer{.state = std::move(description.state),
                        .group = std::move(description.group)};
  if (const ShareGroup* const group = coordinator.FindShareGroup(call.group)) {
    answer.queue.emplace(group->Report());
  }
  respond(std::move(answer));
}

void AnswerCall(Coordinator& coordinator, const DeleteCall& call, AnswerDone<DeleteCall> respond) {
  coordinator.Forget(call.group, {}, AsOutcome(std::move(respond)));
}

void AnswerCall(Coordinator& coordinator, ShareExchangeCall call,
                AnswerDone<ShareExchangeCall> respond) {
  if (std::ranges::all_of(call.steps, [](const ShareStep& step) { return step.sources.empty(); })) {
    // Only a fetch creates a group.
    ShareGroup* const known = coordinator.FindShareGroup(call.group);
    if (known != nullptr) return known->Exchange(call, std::move(respond));
    ShareExchangeAnswer answer;
    answer.partitions.resize(call.partitions.size(), {ErrorCode::kOffsetNotAvailable});
    for (const ShareStep& step : call.steps) {
      answer.steps.emplace_back().ack_errors.assign(step.acks.size(), ErrorCode::kInvalidRequest);
    }
    return respond(std::move(answer));
  }
  const std::string name = call.group;
  const base::PoolUser user = call.user;
  coordinator.OpenShareGroup(name, user,
                             [asked = std::move(call), then = std::move(respond)](
                                 ShareGroup* group, ErrorCode error) mutable {
                               if (group == nullptr) return then(ShareExchangeAnswer{error});
                               group->Exchange(asked, std::move(then));
                             });
}

void AnswerCall(Coordinator& coordinator, const ShareWatchCall& call,
                AnswerDone<ShareWatchCall> respond) {
  ShareGroup* const group = coordinator.FindShareGroup(call.group);
  if (group == nullptr) return respond(ShareWatchAnswer{ErrorCode::kUnknownGroup});
  group->Watch(call, std::move(respond));
}

void AnswerCall(Coordinator& coordinator, const QueueControlCall& call,
                AnswerDone<QueueControlCall> respond) {
  if (call.action != QueueControlCall::Action::kCreate &&
      coordinator.FindShareGroup(call.group) == nullptr) {
    return respond(QueueControlAnswer{ErrorCode::kUnknownGroup});
  }
  coordinator.OpenShareGroup(
      call.group, call.user,
      [call, then = std::move(respond)](ShareGroup* group, ErrorCode error) mutable {
        if (group == nullptr) return then(QueueControlAnswer{error});
        group->Control(call, std::move(then));
      });
}

// ---- at the node ----

template <typename Call>
void ServeAtNode(Coordinators& coordinators, Call call, AnswerDone<Call> respond) {
  coordinators.Serve<GroupMethod<Call>>(
      std::move(call), std::move(respond),
      [](Coordinator& coordinator, Call&& asked, AnswerDone<Call>&& then) {
        AnswerCall(coordinator, std::move(asked), std::move(then));
      });
}

void ServeAtNode(Coordinators& coordinators, ListCall /*call*/, AnswerDone<ListCall> respond) {
  coordinators.ServeAll<ListMethod>(
      {}, std::move(respond),
      [](const Coordinator& coordinator, int32_t /*partition*/, const auto& then) {
        ListAnswer answer;
        for (Coordinator::Description& one : coordinator.List()) {
          answer.groups.push_back({.id = std::move(one.group.id),
                                   .state = std::move(one.state),
                                   .protocol_type = std::move(one.group.protocol_type),
                                   .members = static_cast<int32_t>(one.group.members.size())});
        }
        then(std::move(answer));
      });
}

void ServeAtNode(Coordinators& coordinators, FindOffsetsCall call,
                 AnswerDone<FindOffsetsCall> respond) {
  coordinators.reader().Post(
      [&node = coordinators.node(), asked = std::move(call), then = std::move(respond)]() mutable {
        FoundOffsets answer;
        for (const FindOffsetsCall::Place& place : asked.places) {
          answer.found.push_back(FindOffset(node, place, asked.timestamp_ms));
        }
        then(std::move(answer));
      });
}

PendingTransactions PendingIn(const GroupTable& table) {
  PendingTransactions pending;
  for (const auto& [group, entry] : table.entries()) {
    for (const auto& [id, producer] : entry.producers) {
      if (!producer.pending.empty()) pending.aborts.push_back({group, id, producer.number, false});
    }
  }
  return pending;
}

template <typename Call>
void ServeGroupCall(cluster::Peers& peers, const std::function<Coordinators*()>& find) {
  peers.Serve<GroupMethod<Call>>([find](NodeId /*from*/, Call call, AnswerDone<Call> respond) {
    Coordinators* const coordinators = find();
    if (coordinators == nullptr) return respond(absl::UnavailableError("this node is starting"));
    ServeAtNode(*coordinators, std::move(call), std::move(respond));
  });
}

// Every call that a CallRoute accepts has a handler, or this does not compile.
template <typename... Calls>
void ServeRoutedCalls(cluster::Peers& peers, const std::function<Coordinators*()>& find,
                      std::type_identity<std::variant<PendingCall<Calls>...>> /*calls*/) {
  (ServeGroupCall<Calls>(peers, find), ...);
}

}  // namespace

void ServeGroupCalls(cluster::Peers& peers, const std::function<Coordinators*()>& find) {
  ServeRoutedCalls(peers, find, std::type_identity<AnyPendingCall>());
  peers.Serve<PendingTransactionsCall>([find](NodeId /*from*/, cluster::NoPayload, auto respond) {
    Coordinators* const coordinators = find();
    if (coordinators == nullptr) return respond(absl::UnavailableError("this node is starting"));
    coordinators->ServeAll<PendingTransactionsCall>(
        {}, std::move(respond),
        [](const Coordinator& coordinator, int32_t /*partition*/, const auto& then) {
          then(PendingIn(coordinator.table()));
        });
  });
  ServeGroupCall<ListCall>(peers, find);
  ServeGroupCall<ShareExchangeCall>(peers, find);
  ServeGroupCall<ShareWatchCall>(peers, find);
  ServeGroupCall<QueueControlCall>(peers, find);
  ServeGroupCall<FindOffsetsCall>(peers, find);
}

}  // namespace cairn::groups
