#include "sim/clients/group_member.h"

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"
#include "sim/clients/group_caller.h"

namespace cairn::sim {
namespace {

using groups::Coordinator;
using groups::ErrorCode;

constexpr char kGroup[] = "billing-3";
constexpr int32_t kSessionMs = 6'000;
constexpr int32_t kRebalanceMs = 8'000;
// A join waits for the others.
constexpr int64_t kJoinMs = 20'000;

class Member final : public GroupCaller {
 public:
  Member(SimCluster& cluster, Workload& workload, std::string name,
         std::shared_ptr<GroupFacts> facts)
      : GroupCaller(cluster, workload, std::move(name), kGroup), facts_(std::move(facts)) {}

  void Act() override {
    if (!stable_) return Join();
    const uint64_t what = world_.dice.Below(100);
    if (what < 2) return Leave();
    if (what < 3) return Again(kSessionMs, 3L * kSessionMs);  // silent
    if (what < 40 && !owned_.empty()) return Commit();
    if (what < 55) return Read();
    Heartbeat();
  }

 private:
  groups::MemberRef Ref() const { return {.member = id_, .generation = generation_}; }

  void Join() {
    groups::JoinRequest request{.who = {.member = id_},
                                .client_id = name_,
                                .protocol_type = "consumer",
                                .protocols = {{"range", kTopic}},
                                .session_ms = kSessionMs,
                                .rebalance_ms = kRebalanceMs};
    Ask<groups::JoinAnswer>(
        kJoinMs,
        [request](Coordinator& coordinator, const auto& done) {
          coordinator.Join(kGroup, request, std::move(done));
        },
        [this](const std::optional<groups::JoinAnswer>& answer) {
          if (!answer) return Again(50, 500);
          if (answer->error == ErrorCode::kUnknownMember) id_.clear();
          if (answer->error != ErrorCode::kNone) return Again(50, 500);
          id_ = answer->member;
          generation_ = answer->generation;
          Sync(*answer);
        });
  }

  void Sync(const groups::JoinAnswer& joined) {
    groups::SyncRequest request{.who = Ref()};
    std::vector<std::string> shares(joined.members.size());
    const int32_t partitions = shares.empty() ? 0 : CountPartitions();
    for (int32_t partition = 0; partition < partitions; ++partition) {
      std::string& share = shares[static_cast<size_t>(partition) % shares.size()];
      share += base::StrCat(share.empty() ? "" : ",", partition);
    }
    for (size_t i = 0; i < shares.size(); ++i)
      request.assignments.emplace_back(joined.members[i].id, shares[i]);
    Ask<groups::SyncAnswer>(
        kJoinMs,
        [request](Coordinator& coordinator, const auto& done) {
          coordinator.Sync(kGroup, request, std::move(done));
        },
        [this](const std::optional<groups::SyncAnswer>& answer) {
          if (answer && answer->error == ErrorCode::kUnknownMember) id_.clear();
          if (answer && answer->error == ErrorCode::kNone) {
            stable_ = true;
            owned_.clear();
            for (const absl::string_view text :
                 absl::StrSplit(answer->assignment, ',', absl::SkipEmpty())) {
              int32_t partition = 0;
              if (!absl::SimpleAtoi(text, &partition)) continue;
              owned_.push_back(partition);
              facts_->Owns(generation_, partition, id_);
            }
          }
          Again(20, 300);
        });
  }

  // What a member does after an answer to what it asked as one.
  void GoOn(const std::optional<ErrorCode>& answer) {
    if (answer &&
        (*answer == ErrorCode::kUnknownMember || *answer == ErrorCode::kIllegalGeneration ||
         *answer == ErrorCode::kRebalanceInProgress)) {
      stable_ = false;
      if (*answer == ErrorCode::kUnknownMember) id_.clear();
    }
    Again(20, 1'500);
  }

  void Heartbeat() {
    Ask<ErrorCode>(
        kAnswerMs,
        [who = Ref()](Coordinator& coordinator, const auto& done) {
          done(coordinator.Heartbeat(kGroup, who));
        },
        [this](const std::optional<ErrorCode>& answer) { GoOn(answer); });
  }

  void Leave() {
    Ask<ErrorCode>(
        kAnswerMs,
        [who = Ref()](Coordinator& coordinator, const auto& done) {
          done(coordinator.Leave(kGroup, who));
        },
        [this](const std::optional<ErrorCode>& /*answer*/) {
          stable_ = false;
          id_.clear();
          Again(100, 10'000);
        });
  }

  void Commit() {
    const int32_t partition = owned_[world_.dice.Below(owned_.size())];
    const int64_t offset = facts_->NextOffset();
    Ask<ErrorCode>(
        kAnswerMs,
        [who = Ref(), partition, offset, id = TopicId()](Coordinator& coordinator,
                                                         const auto& done) {
          coordinator.Commit(
              kGroup, who,
              {{.topic = kTopic, .topic_id = id, .partition = partition, .offset = offset}},
              std::move(done));
        },
        [this, partition, offset](const std::optional<ErrorCode>& answer) {
          if (answer == ErrorCode::kNone) facts_->Committed(partition, offset);
          GoOn(answer);
        });
  }

  void Read() {
    const auto partition =
        static_cast<int32_t>(world_.dice.Below(static_cast<uint64_t>(CountPartitions())));
    const int64_t floor = facts_->Floor(partition);
    Ask<int64_t>(
        kAnswerMs,
        [partition](Coordinator& coordinator, const auto& done) {
          coordinator.ReadOffsets(
              kGroup, [partition, done](const groups::GroupTable::Entry* entry, ErrorCode error) {
                if (error == ErrorCode::kNone) done(OffsetIn(entry, partition));
              });
        },
        [this, partition, floor](const std::optional<int64_t>& offset) {
          if (offset) facts_->Read(partition, *offset, floor);
          Again(20, 300);
        });
  }

  const std::shared_ptr<GroupFacts> facts_;  // shared by the members
  std::string id_;
  int32_t generation_ = -1;
  bool stable_ = false;
  std::vector<int32_t> owned_;
};

class LastReader final : public GroupCaller {
 public:
  LastReader(SimCluster& cluster, Workload& workload, std::shared_ptr<GroupFacts> facts)
      : GroupCaller(cluster, workload, "group-probe", kGroup), facts_(std::move(facts)) {}

  void Act() override {
    Ask<std::vector<int64_t>>(
        kAnswerMs,
        [partitions = CountPartitions()](Coordinator& coordinator, const auto& done) {
          coordinator.ReadOffsets(
              kGroup, [partitions, done](const groups::GroupTable::Entry* entry, ErrorCode error) {
                std::vector<int64_t> offsets;
                offsets.reserve(static_cast<size_t>(partitions));
                for (int32_t partition = 0; partition < partitions; ++partition) {
                  offsets.push_back(OffsetIn(entry, partition));
                }
                if (error == ErrorCode::kNone) done(offsets);
              });
        },
        [this](const std::optional<std::vector<int64_t>>& offsets) {
          if (!offsets) return world_.After(200, [self = shared_from_this()] { self->Act(); });
          facts_->SetProbed();
          for (size_t i = 0; i < offsets->size(); ++i) {
            const auto partition = static_cast<int32_t>(i);
            facts_->Read(partition, (*offsets)[i], facts_->Floor(partition));
          }
        });
  }

 private:
  const std::shared_ptr<GroupFacts> facts_;  // shared with the members
};

}  // namespace

void GroupFacts::Owns(int32_t generation, int32_t partition, const std::string& member) {
  const auto [owner, is_first] = owners_.try_emplace({generation, partition}, member);
  world_.coverage.Judged("group-owner");
  if (is_first || owner->second == member) return;
  world_.Find(base::StrCat("partition ", partition, " has two owners in generation ", generation,
                           ": ", owner->second, " and ", member));
}

void GroupFacts::Committed(int32_t partition, int64_t offset) {
  ++commits_;
  int64_t& committed = committed_[partition];
  committed = std::max(committed, offset);
}

uint64_t GroupFacts::generations() const {
  std::set<int32_t> generations;
  for (const auto& [place, owner] : owners_) generations.insert(place.first);
  return generations.size();
}

int64_t GroupFacts::Floor(int32_t partition) const {
  const auto committed = committed_.find(partition);
  return committed == committed_.end() ? -1 : committed->second;
}

void GroupFacts::Read(int32_t partition, int64_t offset, int64_t floor) {
  if (floor >= 0) world_.coverage.Judged("group-offset");
  if (offset >= floor) return;
  world_.Find(base::StrCat("a group reads offset ", offset, " of partition ", partition, ", where ",
                           floor, " was committed before"));
}

std::shared_ptr<Client> NewGroupMember(SimCluster& cluster, Workload& workload, std::string name,
                                       std::shared_ptr<GroupFacts> facts) {
  return std::make_shared<Member>(cluster, workload, std::move(name), std::move(facts));
}

std::shared_ptr<Client> NewGroupProbe(SimCluster& cluster, Workload& workload,
                                      std::shared_ptr<GroupFacts> facts) {
  return std::make_shared<LastReader>(cluster, workload, std::move(facts));
}

}  // namespace cairn::sim
