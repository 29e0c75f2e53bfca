#include "groups/group_client.h"

#include <functional>
#include <memory>
#include <utility>
#include <variant>

#include "base/error_info.h"
#include "base/gather.h"
#include "base/strings.h"
#include "broker/restore_hold.h"
#include "env/scope.h"
#include "groups/group_errors.h"
#include "groups/topic_barrier.h"

namespace cairn::groups {
namespace {

absl::Status TryAgain(std::string_view why) {
  return base::MakeError(absl::StatusCode::kUnavailable, why, base::reason::kNotLeader);
}

}  // namespace

std::shared_ptr<MemberSession> GroupClient::NewMember(MemberOptions options) {
  const auto find_topic = [&node = node_](const std::string& name) {
    const auto view = node.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    std::optional<MemberSession::Topic> found;
    if (topic != nullptr) {
      found = {.id = topic->id,
               .partition_count = static_cast<int32_t>(topic->partitions.size()),
               .is_held = broker::IsHeldForRestore(topic->settings)};
    }
    return found;
  };
  return std::make_shared<MemberSession>(
      MemberSession::Dependencies{.executor = executor_, .route = *this, .find_topic = find_topic},
      std::move(options));
}

void GroupClient::ConfirmMetadata(absl::AnyInvocable<void(absl::Status)> done) {
  const absl::Status unconfirmed = TryAgain("no controller confirms the topics; try again");
  // This also bounds the calls that the gate holds.
  if (node_.gate().waiting_ms() > TopicBarrier::kWaitMs) return done(unconfirmed);

  // Shared by the confirmation and the timer, of which the first one answers.
  const auto waiting = std::make_shared<decltype(done)>(std::move(done));
  const auto answer = [waiting](const absl::Status& status) {
    if (*waiting) std::exchange(*waiting, nullptr)(status);
  };
  executor_.PostAfter(TopicBarrier::kWaitMs * kNsPerMs, std::bind_front(answer, unconfirmed));
  node_.gate().Confirm(env::On(executor_, [answer](const cluster::MetadataGate::View& /*view*/) {
    answer(absl::OkStatus());
  }));
}

void GroupClient::Carry(AnyPendingCall pending, int64_t timeout_ns) {
  std::visit(
      [&]<typename Request>(PendingCall<Request>& one) {
        coordinators_.Call<GroupMethod<Request>>(std::move(one.call), std::move(one.done),
                                                 timeout_ns);
      },
      pending);
}

void GroupClient::List(ListDone done) {
  coordinators_.CallAll<ListMethod>(
      {}, {}, [then = std::move(done)](ListAnswer all, const absl::Status& unanswered) mutable {
        if (!unanswered.ok()) return then(unanswered);
        if (all.error == ErrorCode::kCoordinatorNotAvailable) {
          return then(TryAgain("some consumer groups currently have no coordinator; try again"));
        }
        if (all.error != ErrorCode::kNone) return then(StatusOf(all.error, ""));
        std::map<std::string, ListedGroup> groups;
        for (ListedGroup& one : all.groups) groups.emplace(one.id, std::move(one));
        then(std::move(groups));
      });
}

void GroupClient::FindOffsets(const std::vector<FindOffsetsCall::Place>& places,
                              int64_t timestamp_ms, OffsetsDone done) {
  struct Part {
    FindOffsetsCall call;
    std::vector<size_t> at;  // in `places`
  };
  const auto view = node_.metadata();
  std::map<NodeId, Part> parts;  // by leader
  for (size_t i = 0; i < places.size(); ++i) {
    const cluster::Topic* topic = view->metadata.FindTopic(places[i].topic);
    const auto partition = static_cast<size_t>(places[i].partition);
    const NodeId leader = topic == nullptr || partition >= topic->partitions.size()
                              ? NodeId()
                              : node_.LeaderOf(topic->group(partition));
    if (leader.value() == 0) {
      return done(TryAgain(base::StrCat(places[i].topic, "/", places[i].partition,
                                        " currently has no leader; try again")));
    }
    Part& part = parts[leader];
    part.call.timestamp_ms = timestamp_ms;
    part.call.places.push_back(places[i]);
    part.at.push_back(i);
  }
  using Found = std::vector<FoundOffset>;
  const base::Gather<absl::StatusOr<Found>> offsets(std::move(done), Found(places.size()));
  for (auto& [leader, part] : parts) {
    const auto add = [asked = part, view](absl::StatusOr<Found>& all,
                                          const absl::StatusOr<FoundOffsets>& answer) {
      if (all.ok() && !answer.ok()) all = answer.status();
      if (all.ok() && answer->found.size() != asked.at.size()) {
        all = absl::InternalError("a node returned fewer offsets than requested");
      }
      for (size_t i = 0; all.ok() && i < asked.at.size(); ++i) {
        const FindOffsetsCall::Place& place = asked.call.places[i];
        FoundOffset& found = (*all)[asked.at[i]];
        found = answer->found[i];
        found.gaps = view->metadata.GapsOf(place.topic, place.partition);
        if (found.error == ErrorCode::kNone) continue;
        const char* const cause =
            found.error == ErrorCode::kStorageError
                ? ": records are corrupt or missing from the archive; see `cairn cluster why`"
                : " yet, as after an election or while the archive is unreachable; try again";
        all = TryAgain(base::StrCat("the leader of ", place.topic, "/", place.partition,
                                    " cannot report its offsets", cause));
      }
    };
    coordinators_.CallNode<GroupMethod<FindOffsetsCall>>(leader, std::move(part.call),
                                                         offsets.Part(add));
  }
}

}  // namespace cairn::groups
