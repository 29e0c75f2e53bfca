#include "groups/member_session.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "groups/group_errors.h"
#include "kafka/assignor.h"

namespace cairn::groups {
namespace {

// Members hear by heartbeats that partitions are to be shared anew.
constexpr int64_t kHeartbeatMs = 1000;
constexpr int64_t kRetryNs = 200 * kNsPerMs;
// Of calls that others have to answer first: longer than any member may take to let go.
constexpr int64_t kJoinNs = 35LL * 60'000 * kNsPerMs;
constexpr int64_t kShortCallNs = 5'000 * kNsPerMs;
constexpr int64_t kCommitNs = 10'000 * kNsPerMs;
// These take at least five seconds, which covers a change of the coordinator.
constexpr int kMaxFailedJoins = 25;
// Pings are counted instead of seconds, so that a pause of this node is not held against the
// client.
constexpr int64_t kPingNs = 10'000 * kNsPerMs;
constexpr int kMaxUnansweredPings = 3;

template <typename Answer>
bool ReachedCoordinator(const absl::StatusOr<Answer>& answer) {
  return answer.ok() && answer->error != ErrorCode::kNotCoordinator &&
         answer->error != ErrorCode::kCoordinatorNotAvailable;
}

std::map<std::string, int32_t> CountPartitions(const MemberSession::Dependencies& dependencies,
                                               const std::vector<kafka::Subscriber>& members) {
  std::map<std::string, int32_t> counts;
  for (const kafka::Subscriber& member : members) {
    for (const std::string& topic : member.topics) {
      if (counts.contains(topic)) continue;
      const auto found = dependencies.find_topic(topic);
      counts[topic] = found ? found->partition_count : 0;
    }
  }
  return counts;
}

// Whether an open transaction may still change the offset of an assigned partition.
bool HasPendingOffset(const OffsetsAnswer& answer,
                      const std::vector<kafka::TopicPartitions>& assigned) {
  return answer.pending && std::ranges::any_of(*answer.pending, [&](const CommittedOffset& one) {
           const auto topic =
               std::ranges::find(assigned, one.topic, &kafka::TopicPartitions::topic);
           return topic != assigned.end() &&
                  std::ranges::contains(topic->partitions, one.partition);
         });
}

}  // namespace

MemberSession::MemberSession(Dependencies dependencies, MemberOptions options)
    : dependencies_(std::move(dependencies)),
      options_(std::move(options)),
      heartbeat_ns_(std::min<int64_t>(kHeartbeatMs, options_.session_ms / 3) * kNsPerMs),
      member_(options_.member),
      generation_(options_.generation) {}

// `what` hears the answer on the executor, if nothing else has begun meanwhile.
template <typename Call, typename What>
void MemberSession::AskOn(const Call& call, int64_t timeout_ns, const What& what) {
  Ask<Call>(dependencies_.route, call, timeout_ns,
            [self = shared_from_this(), round = round_,
             what](absl::StatusOr<typename Call::Answer> answer) {
              env::Executor& executor = self->dependencies_.executor;
              executor.Post([self, round, what, answer = std::move(answer)] {
                if (self->round_ == round) what(*self, answer);
              });
            });
}

template <typename What>
void MemberSession::Later(int64_t delay_ns, const What& what) {
  dependencies_.executor.PostAfter(delay_ns, [self = shared_from_this(), round = round_, what] {
    if (self->round_ == round) what(*self);
  });
}

void MemberSession::Start(std::shared_ptr<MemberListener> listener) {
  dependencies_.executor.Post(
      [self = shared_from_this(), listener = std::move(listener)]() mutable {
        if (self->state_ != State::kNew) return;
        self->listener_ = std::move(listener);
        if (self->options_.answers_pings) self->PingLater();
        // The client goes on reading: a group that has not noticed anything needs not share anew.
        self->owns_ = !self->member_.empty() && self->generation_ >= 0;
        if (!self->owns_) return self->Join();
        self->Sync({});
        self->HeartbeatLater();
      });
}

// ---- joining ----

void MemberSession::Join() {
  ++round_;
  state_ = State::kJoining;
  generation_ = -1;
  dependencies_.executor.Cancel(heartbeat_timer_);
  EndSilence();
  JoinCall call{
      .group = options_.group,
      .join = {.who = {.member = member_, .instance = options_.instance, .user = options_.user},
               .client_id = options_.client_id,
               .client_host = options_.client_host,
               .protocol_type = std::string(kafka::kConsumerProtocol),
               .session_ms = options_.session_ms,
               .rebalance_ms = options_.rebalance_ms,
               .joins_twice = true}};
  const std::string subscription = kafka::EncodeSubscription(options_.topics);
  for (const std::string_view name : kafka::kAssignors) {
    call.join.protocols.push_back({.name = std::string(name), .metadata = subscription});
  }
  AskOn(call, kJoinNs, [](MemberSession& self, const absl::StatusOr<JoinAnswer>& answer) {
    self.TakeJoined(answer);
  });
}

void MemberSession::TakeJoined(const absl::StatusOr<JoinAnswer>& answer) {
  const auto again = [](MemberSession& self) { self.Join(); };
  failed_joins_ = ReachedCoordinator(answer) ? 0 : failed_joins_ + 1;
  if (failed_joins_ > kMaxFailedJoins) return SendElsewhere();

  if (!answer.ok()) {
    return IsPassing(answer.status()) ? Later(kRetryNs, again) : Fail(answer.status());
  }
  switch (answer->error) {
    case ErrorCode::kNone:
      member_ = answer->member;
      generation_ = answer->generation;
      HeartbeatLater();
      return Sync(answer->leader == answer->member ? Decide(*answer)
                                                   : std::vector<SyncCall::Share>());
    case ErrorCode::kMemberIdRequired:
      member_ = answer->member;
      return Join();
    case ErrorCode::kUnknownMember:
      // A coordinator that has just begun does not know who was about to join.
      member_.clear();
      return Later(kRetryNs, again);
    case ErrorCode::kRebalanceInProgress:
      return Later(kRetryNs, again);
    default:
      if (IsPassing(answer->error)) return Later(kRetryNs, again);
      return Fail(StatusOf(answer->error, options_.group));
  }
}

// As the leader: who reads what.
std::vector<SyncCall::Share> MemberSession::Decide(const JoinAnswer& joined) {
  std::vector<kafka::Subscriber> members;
  members.reserve(joined.members.size());
  for (const JoinAnswer::Member& member : joined.members) {
    members.push_back({.member = member.id,
                       .instance = member.instance,
                       .topics = kafka::SubscribedTopics(member.metadata)});
  }
  counted_ = CountPartitions(dependencies_, members);
  std::vector<SyncCall::Share> shares;
  for (const auto& [member, partitions] :
       kafka::Assign(joined.protocol, std::move(members), counted_)) {
    shares.push_back({.member = member, .assignment = kafka::EncodeAssignment(partitions)});
  }
  return shares;
}

// ---- sharing ----

void MemberSession::Sync(std::vector<SyncCall::Share> shares) {
  state_ = State::kSharing;
  if (shares.empty()) counted_.clear();
  AskOn(SyncCall{.group = options_.group, .who = Self(), .shares = std::move(shares)}, kJoinNs,
        [](MemberSession& self, const absl::StatusOr<SyncAnswer>& answer) {
          self.TakeSynced(answer);
        });
}

void MemberSession::TakeSynced(const absl::StatusOr<SyncAnswer>& answer) {
  if (state_ != State::kSharing) return;
  const bool passing = answer.ok() ? IsPassing(answer->error) : IsPassing(answer.status());
  if (passing) {
    // Whoever joins again gets the same generation, and as its leader decides again. Who has a
    // share needs not: asking for it changes nothing.
    return Later(kRetryNs, [](MemberSession& self) {
      if (self.state_ != State::kSharing) return;
      if (!self.owns_) return self.Join();
      self.Sync({});
    });
  }
  if (!answer.ok()) return Fail(answer.status());
  switch (answer->error) {
    case ErrorCode::kNone:
      break;
    case ErrorCode::kUnknownMember:
      member_.clear();
      return Revoke();
    case ErrorCode::kIllegalGeneration:
    case ErrorCode::kRebalanceInProgress:
      return Revoke();
    default:
      return Fail(StatusOf(answer->error, options_.group));
  }
  const auto assigned = kafka::DecodeAssignment(answer->assignment);
  if (!assigned.ok()) {
    return Fail(absl::FailedPreconditionError(
        base::StrCat("the leader of group ", options_.group,
                     " sent an assignment that is not in the consumer protocol format: ",
                     base::StdView(assigned.status().message()))));
  }
  ReadOffsets(*assigned);
}

void MemberSession::ReadOffsets(const std::vector<kafka::TopicPartitions>& assigned) {
  const auto retry = [assigned](MemberSession& again) {
    if (again.state_ == State::kSharing) again.ReadOffsets(assigned);
  };
  // This comes first, because a restore sets the offsets before it ends its hold.
  const bool is_held = std::ranges::any_of(assigned, [this](const kafka::TopicPartitions& one) {
    const std::optional<Topic> topic = dependencies_.find_topic(one.topic);
    return topic && topic->is_held;
  });
  if (is_held) return Later(kRetryNs, retry);

  AskOn(ReadOffsetsCall{.group = options_.group}, kShortCallNs,
        [assigned, retry](MemberSession& self, const absl::StatusOr<OffsetsAnswer>& answer) {
          if (self.state_ != State::kSharing) return;
          if (!answer.ok() && !IsPassing(answer.status())) return self.Fail(answer.status());
          if (!answer.ok() || answer->error != ErrorCode::kNone ||
              HasPendingOffset(*answer, assigned)) {
            return self.Later(kRetryNs, retry);
          }
          MemberShare share{.generation = self.generation_, .member = self.member_};
          for (const kafka::TopicPartitions& topic : assigned) {
            const auto known = self.dependencies_.find_topic(topic.topic);
            for (const int32_t partition : topic.partitions) {
              CommittedOffset& place = share.partitions.emplace_back();
              place.topic = topic.topic;
              place.partition = partition;
              place.offset = -1;
              if (known) place.topic_id = known->id;
              for (const CommittedOffset& offset : answer->offsets) {
                // A topic that was made again begins without offsets.
                if (offset.topic == topic.topic && offset.partition == partition && known &&
                    known->id == offset.topic_id) {
                  place = offset;
                }
              }
            }
          }
          self.state_ = State::kOwning;
          self.owns_ = true;
          self.listener_->OnAssigned(share);
        });
}

// ---- staying ----

void MemberSession::HeartbeatLater() {
  dependencies_.executor.Cancel(heartbeat_timer_);
  heartbeat_timer_ =
      dependencies_.executor.PostAfter(heartbeat_ns_, [self = shared_from_this(), round = round_] {
        if (self->round_ == round) self->Heartbeat();
      });
}

// While the others have still to share, too: who waits for the leader's decision lives.
void MemberSession::Heartbeat() {
  // The other half of the session is for the client to reach another node.
  if (!silence_timer_) {
    silence_timer_ =
        dependencies_.executor.PostAfter(int64_t{options_.session_ms} / 2 * kNsPerMs,
                                         [self = shared_from_this()] { self->SendElsewhere(); });
  }
  AskOn(HeartbeatCall{.group = options_.group, .who = Self()}, kShortCallNs,
        [](MemberSession& self, const absl::StatusOr<Outcome>& answer) {
          self.HeartbeatLater();
          if (!ReachedCoordinator(answer)) return;
          self.EndSilence();
          switch (answer->error) {
            case ErrorCode::kNone:
              if (self.state_ == State::kOwning && self.TopicsHaveChanged()) self.Revoke();
              return;
            case ErrorCode::kUnknownMember:
              self.member_.clear();
              return self.Revoke();
            case ErrorCode::kIllegalGeneration:
            case ErrorCode::kRebalanceInProgress:
              return self.Revoke();
            case ErrorCode::kFencedInstance:
              return self.Fail(StatusOf(answer->error, self.options_.group));
            default:
              return;  // a coordinator that changes
          }
        });
}

void MemberSession::EndSilence() {
  if (silence_timer_) dependencies_.executor.Cancel(*silence_timer_);
  silence_timer_.reset();
}

void MemberSession::PingLater() {
  ping_timer_ =
      dependencies_.executor.PostAfter(kPingNs, [self = shared_from_this()] { self->Ping(); });
}

void MemberSession::Ping() {
  if (state_ == State::kEnded) return;
  if (unanswered_pings_ == kMaxUnansweredPings) {
    return Fail(absl::UnavailableError("a group member has not answered a ping for 30 s"));
  }

  ++unanswered_pings_;
  PingLater();
  listener_->OnPing();
}

void MemberSession::Pong() {
  dependencies_.executor.Post([self = shared_from_this()] { self->unanswered_pings_ = 0; });
}

// Partitions that the leader has not given out, or that are gone.
bool MemberSession::TopicsHaveChanged() const {
  return std::any_of(counted_.begin(), counted_.end(), [this](const auto& known) {
    const auto now = dependencies_.find_topic(known.first);
    return (now ? now->partition_count : 0) != known.second;
  });
}

void MemberSession::Revoke() {
  if (state_ == State::kRevoking) return;
  if (!owns_) return Join();
  state_ = State::kRevoking;
  listener_->OnRevoke();
}

void MemberSession::Revoked() {
  dependencies_.executor.Post([self = shared_from_this()] {
    if (self->state_ == State::kEnded) return;
    if (self->state_ != State::kRevoking) {
      return self->Fail(
          absl::InvalidArgumentError("'revoked' is valid only in response to 'revoke'"));
    }
    self->owns_ = false;
    self->Join();
  });
}

void MemberSession::Commit(int32_t generation, std::vector<CommittedOffset> offsets,
                           CommitDone done) {
  dependencies_.executor.Post([self = shared_from_this(), generation, offsets = std::move(offsets),
                               done = std::move(done)]() mutable {
    const std::string& group = self->options_.group;
    if (!self->owns_ || generation != self->generation_ || self->member_.empty()) {
      return done(StatusOf(ErrorCode::kIllegalGeneration, group));
    }
    Ask<CommitCall>(self->dependencies_.route,
                    {.group = group, .who = self->Self(), .offsets = std::move(offsets)}, kCommitNs,
                    [self, done = std::move(done)](absl::StatusOr<Outcome> answer) mutable {
                      absl::Status outcome = answer.ok()
                                                 ? StatusOf(answer->error, self->options_.group)
                                                 : answer.status();
                      self->dependencies_.executor.Post(
                          [done = std::move(done), outcome = std::move(outcome)]() mutable {
                            done(std::move(outcome));
                          });
                    });
  });
}

// ---- the end ----

void MemberSession::Fail(absl::Status why) {
  const std::shared_ptr<MemberListener> listener = listener_;
  End(Leaving::kAtOnce, [] {});
  if (listener != nullptr) listener->OnEnd(std::move(why));
}

// This node may be cut off, and the client would read on while the group has forgotten it.
void MemberSession::SendElsewhere() {
  const std::shared_ptr<MemberListener> listener = listener_;
  End(Leaving::kMayComeBack, [] {});
  if (listener != nullptr) listener->OnEnd(StatusOf(ErrorCode::kNotCoordinator, options_.group));
}

void MemberSession::Stop(Leaving leaving, absl::AnyInvocable<void()> done) {
  dependencies_.executor.Post(
      [self = shared_from_this(), leaving, done = std::move(done)]() mutable {
        self->End(leaving, std::move(done));
      });
}

void MemberSession::End(Leaving leaving, absl::AnyInvocable<void()> done) {
  const bool is_member = state_ != State::kEnded && !member_.empty();
  state_ = State::kEnded;
  owns_ = false;
  listener_ = nullptr;
  ++round_;
  dependencies_.executor.Cancel(heartbeat_timer_);
  dependencies_.executor.Cancel(ping_timer_);
  EndSilence();
  // Static members are away for a while, and come back.
  const bool stays = leaving == Leaving::kMayComeBack || !options_.instance.empty();
  if (!is_member || stays) return done();
  // Without an answer its session runs out.
  Ask<LeaveCall>(dependencies_.route, {.group = options_.group, .who = Self()}, kShortCallNs,
                 [self = shared_from_this(),
                  done = std::move(done)](const absl::StatusOr<Outcome>& /*left*/) mutable {
                   self->dependencies_.executor.Post(std::move(done));
                 });
}

}  // namespace cairn::groups
