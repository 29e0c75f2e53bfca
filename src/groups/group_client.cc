#include "groups/group_client.h"

#include <memory>
#include <utility>

#include "base/error_info.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "groups/group_errors.h"
#include "groups/groups_topic.h"

namespace cairn::groups {
namespace {

absl::Status TryAgain(std::string_view why) {
  return base::MakeError(absl::StatusCode::kUnavailable, why, base::reason::kNotLeader);
}

// Gathers the answers of several nodes. The last holder delivers the result. Thread-safe.
template <typename Result>
class Gathering {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Result>)>;
  explicit Gathering(Done done, Result begin = {})
      : done_(std::move(done)), result_(std::move(begin)) {}
  ~Gathering() { done_(status_.ok() ? absl::StatusOr<Result>(std::move(result_)) : status_); }
  Gathering(const Gathering&) = delete;
  Gathering& operator=(const Gathering&) = delete;

  // `take` adds a part to the result, or returns an error.
  template <typename Take>
  void Add(Take take) {
    const base::MutexLock lock(mutex_);
    absl::Status taken = take(result_);
    if (status_.ok()) status_ = std::move(taken);
  }

 private:
  base::Mutex mutex_;
  Done done_;
  Result result_;
  absl::Status status_;
};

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
  if (node == node_.id()) return desk_.Answer(call, std::move(done));
  node_.CallPeer(node, cluster::PeerMethod::kGroups, std::move(call), timeout_ns,
                 [name = node_.metadata()->metadata.NodeText(node),
                  done = std::move(done)](absl::StatusOr<std::string> answer) mutable {
                   if (!answer.ok()) return done(Unanswered(name, answer.status()));
                   done(std::move(answer));
                 });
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
  const auto view = node_.metadata();
  const cluster::Topic* topic = view->metadata.FindTopic(broker::kGroupsTopic);
  if (topic == nullptr) return done(Groups());
  std::map<NodeId, bool> leaders;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const NodeId leader = node_.LeaderOf(topic->group(i));
    if (leader.value() == 0) {
      return done(TryAgain("some consumer groups currently have no coordinator; try again"));
    }
    leaders[leader] = true;
  }
  const auto gathering = std::make_shared<Gathering<Groups>>(std::move(done));
  for (const auto& [leader, leads] : leaders) {
    CarryTo(leader, EncodeCall(ListCall()), kCallNs,
            Decoding<ListCall>([gathering](absl::StatusOr<ListAnswer> answer) {
              gathering->Add([&](Groups& all) {
                if (!answer.ok()) return answer.status();
                for (ListedGroup& one : answer->groups) all.emplace(one.id, std::move(one));
                return StatusOf(answer->error, "");
              });
            }));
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
  const auto gathering = std::make_shared<Gathering<Found>>(std::move(done), Found(places.size()));
  for (auto& [leader, part] : parts) {
    const auto take = [gathering, part = part](absl::StatusOr<FoundOffsets> answer) {
      gathering->Add([&](Found& all) {
        if (!answer.ok()) return answer.status();
        if (answer->found.size() != part.at.size())
          return absl::InternalError("a node returned fewer offsets than requested");
        for (size_t i = 0; i < part.at.size(); ++i) {
          const FoundOffset& found = answer->found[i];
          const FindOffsetsCall::Place& place = part.call.places[i];
          if (found.error != ErrorCode::kNone) {
            return TryAgain(base::StrCat("the leader of ", place.topic, "/", place.partition,
                                         " cannot report its end offset yet; try again"));
          }
          all[part.at[i]] = found;
        }
        return absl::OkStatus();
      });
    };
    CarryTo(leader, EncodeCall(part.call), kCallNs, Decoding<FindOffsetsCall>(take));
  }
}

}  // namespace cairn::groups
