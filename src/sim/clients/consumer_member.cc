// Members of a group whose coordinator decides who reads what (KIP-848).
#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "groups/limits.h"
#include "sim/clients/group_caller.h"
#include "sim/clients/group_member.h"

namespace cairn::sim {
namespace {

using groups::ConsumerAnswer;
using groups::Coordinator;
using groups::ErrorCode;
using groups::Places;

// Longer than a session: a member that says nothing is out before it is late.
constexpr int32_t kGiveUpMs = 60'000;

class ConsumerMember : public GroupCaller {
 public:
  ConsumerMember(SimCluster& cluster, Workload& workload, std::string name, std::string group,
                 std::shared_ptr<ReaderFacts> facts)
      : GroupCaller(cluster, workload, std::move(name), std::move(group)),
        facts_(std::move(facts)) {}

  void Act() override {
    const uint64_t what = world_.dice.Below(100);
    if (epoch_ == groups::kJoins) return Beat();
    if (what < 2) return Leave();
    if (what < 3) return Again(1'000, 2L * groups::kConsumerSessionMs);  // silent
    if (what < 40 && !owned_.empty()) return Commit();
    Beat();
  }

 protected:
  bool has_all() const { return owned_.size() == static_cast<size_t>(CountPartitions()); }
  virtual void GoOn() { Again(50, 1'500); }
  virtual std::string IdForJoin() { return base::StrCat(name_, "-", ++lives_); }

  void Beat() {
    if (epoch_ == groups::kJoins) member_ = IdForJoin();
    const int64_t sent_ms = world_.now_ms();
    Ask(epoch_, [this, sent_ms](const std::optional<ConsumerAnswer>& answer) {
      if (!answer) return GoOn();
      if (answer->error == ErrorCode::kUnknownMember ||
          answer->error == ErrorCode::kFencedMemberEpoch) {
        Forget();
      }
      if (answer->error != ErrorCode::kNone) return GoOn();
      epoch_ = answer->epoch;
      facts_->Hears(member_, sent_ms);
      if (answer->assigned) Take(*answer->assigned);
      GoOn();
    });
  }

 private:
  void Ask(int32_t epoch, absl::AnyInvocable<void(std::optional<ConsumerAnswer>)> done) {
    groups::ConsumerBeat beat{.who = {.member = member_, .generation = epoch},
                              .client_id = name_,
                              .rebalance_ms = kGiveUpMs,
                              .topics = {{kTopic}},
                              .owned = owned_};
    GroupCaller::Ask<ConsumerAnswer>(
        kAnswerMs,
        [group = group_, beat = std::move(beat)](Coordinator& coordinator, auto tell) {
          coordinator.Beat(group, beat, std::move(tell));
        },
        std::move(done));
  }

  // What is not in it any more is given up first.
  void Take(const Places& assigned) {
    for (const auto& place : owned_) {
      if (!std::binary_search(assigned.begin(), assigned.end(), place)) {
        facts_->Releases(place, member_);
      }
    }
    for (const auto& place : assigned) facts_->Reads(place, member_);
    owned_ = assigned;
  }

  void Forget() {
    Take({});
    epoch_ = groups::kJoins;
  }

  void Leave() {
    Take({});
    Ask(groups::kLeaves, [this](const std::optional<ConsumerAnswer>& /*answer*/) {
      epoch_ = groups::kJoins;
      Again(100, 10'000);
    });
  }

  void Commit() {
    const int32_t partition = owned_[world_.dice.Below(owned_.size())].second;
    const int64_t offset = facts_->offsets().NextOffset();
    GroupCaller::Ask<ErrorCode>(
        kAnswerMs,
        [group = group_, who = groups::MemberRef{.member = member_, .generation = epoch_},
         partition, offset, id = TopicId()](Coordinator& coordinator, const auto& done) {
          coordinator.Commit(
              group, who,
              {{.topic = kTopic, .topic_id = id, .partition = partition, .offset = offset}},
              std::move(done));
        },
        [this, partition, offset](const std::optional<ErrorCode>& answer) {
          if (answer == ErrorCode::kNone) facts_->offsets().Committed(partition, offset);
          Read(partition);
        });
  }

  void Read(int32_t partition) {
    const int64_t floor = facts_->offsets().Floor(partition);
    GroupCaller::Ask<int64_t>(
        kAnswerMs,
        [group = group_, partition](Coordinator& coordinator, const auto& done) {
          coordinator.ReadOffsets(
              group, [partition, done](const groups::GroupTable::Entry* entry, ErrorCode error) {
                if (error == ErrorCode::kNone) done(OffsetIn(entry, partition));
              });
        },
        [this, partition, floor](const std::optional<int64_t>& offset) {
          if (offset) facts_->offsets().Read(partition, *offset, floor);
          GoOn();
        });
  }

  const std::shared_ptr<ReaderFacts> facts_;  // shared by the members
  std::string member_;
  int lives_ = 0;
  int32_t epoch_ = groups::kJoins;
  Places owned_;
};

// The only member of a new group: it gets all partitions, those that were added, too.
class LastConsumer final : public ConsumerMember {
 public:
  LastConsumer(SimCluster& cluster, Workload& workload, std::shared_ptr<ReaderFacts> facts)
      : ConsumerMember(cluster, workload, "consumer-probe", "audit-20",
                       std::make_shared<ReaderFacts>(cluster.world())),
        all_(std::move(facts)) {}

  void Act() override { Beat(); }

 private:
  // A join may be stored although it was refused. A member with another id would then wait for the
  // end of that session.
  std::string IdForJoin() override { return name_; }

  void GoOn() override {
    if (has_all()) return all_->SetProbed();
    world_.After(200, [self = shared_from_this()] { self->Act(); });
  }

  const std::shared_ptr<ReaderFacts> all_;  // shared with the members
};

}  // namespace

void ReaderFacts::Hears(const std::string& member, int64_t sent_ms) { heard_ms_[member] = sent_ms; }

void ReaderFacts::Reads(const groups::Place& place, const std::string& member) {
  const auto [reader, is_new] = readers_.try_emplace(place, member);
  world_.coverage.Judged("group-reader");
  if (is_new || reader->second == member) return;
  // One that is silent for too long is out, and finds out later.
  if (world_.now_ms() - heard_ms_[reader->second] < groups::kConsumerSessionMs) {
    world_.Find(base::StrCat("partition ", place.second, " is read by ", reader->second, " and ",
                             member, " of a group at the same time"));
  }
  reader->second = member;
}

void ReaderFacts::Releases(const groups::Place& place, const std::string& member) {
  const auto reader = readers_.find(place);
  if (reader != readers_.end() && reader->second == member) readers_.erase(reader);
}

std::shared_ptr<Client> NewConsumerMember(SimCluster& cluster, Workload& workload, std::string name,
                                          std::shared_ptr<ReaderFacts> facts) {
  return std::make_shared<ConsumerMember>(cluster, workload, std::move(name), "payments-26",
                                          std::move(facts));
}

std::shared_ptr<Client> NewConsumerProbe(SimCluster& cluster, Workload& workload,
                                         std::shared_ptr<ReaderFacts> facts) {
  return std::make_shared<LastConsumer>(cluster, workload, std::move(facts));
}

}  // namespace cairn::sim
