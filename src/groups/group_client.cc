#include "groups/group_client.h"

#include <memory>
#include <set>
#include <utility>

#include "base/error_info.h"
#include "base/gather.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "groups/group_errors.h"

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
      found = {.id = topic->id, .partition_count = static_cast<int32_t>(topic->partitions.size())};
    }
    return found;
  };
  return std::make_shared<MemberSession>(
      MemberSession::Dependencies{.executor = executor_, .route = *this, .find_topic = find_topic},
      std::move(options));
}

void GroupClient::CarryTo(NodeId node, std::string call, int64_t timeout_ns, CallDone done) {
  node_.CallPeer<cluster::calls::Groups>(
      node, std::move(call),
      [name = node_.metadata()->metadata.NodeText(node),
       done = std::move(done)](absl::StatusOr<std::string> answer) mutable {
        if (!answer.ok()) return done(Unanswered(name, answer.status()));
        done(std::move(answer));
      },
      timeout_ns);
}

void GroupClient::Carry(const std::string& group, std::string call, int64_t timeout_ns,
                        CallDone done) {
  coordinators_.Locate(group, [this, group, call = std::move(call), timeout_ns,
                               done = std::move(done)](const CoordinatorAddress& found) mutable {
    if (found.error != ErrorCode::kNone) return done(StatusOf(found.error, group));
    CarryTo(found.node, std::move(call), timeout_ns, std::move(done));
  });
}

void GroupClient::List(ListDone done) {
  using Groups = std::map<std::string, ListedGroup>;
  if (!coordinators_.exists()) return done(Groups());
  const std::set<NodeId> leaders = coordinators_.Leaders();
  if (leaders.contains(NodeId())) {
    return done(TryAgain("some consumer groups currently have no coordinator; try again"));
  }
  const base::Gather<absl::StatusOr<Groups>> groups(std::move(done), Groups());
  const auto add = [](absl::StatusOr<Groups>& all, absl::StatusOr<ListAnswer> answer) {
    if (!all.ok()) return;
    const absl::Status status = answer.ok() ? StatusOf(answer->error, "") : answer.status();
    if (!status.ok()) return void(all = status);
    for (ListedGroup& one : answer->groups) all->emplace(one.id, std::move(one));
  };
  for (const NodeId leader : leaders) {
    CarryTo(leader, EncodeCall(ListCall()), kCallNs, Decoding<ListCall>(groups.Part(add)));
  }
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
    const auto add = [asked = part](absl::StatusOr<Found>& all,
                                    const absl::StatusOr<FoundOffsets>& answer) {
      if (all.ok() && !answer.ok()) all = answer.status();
      if (all.ok() && answer->found.size() != asked.at.size()) {
        all = absl::InternalError("a node returned fewer offsets than requested");
      }
      for (size_t i = 0; all.ok() && i < asked.at.size(); ++i) {
        (*all)[asked.at[i]] = answer->found[i];
        if (answer->found[i].error == ErrorCode::kNone) continue;
        const FindOffsetsCall::Place& place = asked.call.places[i];
        all = TryAgain(base::StrCat("the leader of ", place.topic, "/", place.partition,
                                    " cannot report its end offset yet; try again"));
      }
    };
    CarryTo(leader, EncodeCall(part.call), kCallNs, Decoding<FindOffsetsCall>(offsets.Part(add)));
  }
}

}  // namespace cairn::groups
