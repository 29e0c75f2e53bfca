// ShareGroup: a share group at its coordinator. It connects the pure ShareMembers and ShareQueue to
// the coordinator's log and to the cluster. Belongs to the coordinator's executor.
//
// Invariant: a grant or an acknowledgement is answered only when all changes so far are committed.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/memory_pool.h"
#include "base/pool_shares.h"
#include "cluster/plan/settings/group_settings.h"
#include "env/random.h"
#include "env/scope.h"
#include "groups/any_group.h"
#include "groups/share/dead_letters.h"
#include "groups/share/share_members.h"
#include "groups/share/share_queue.h"
#include "groups/topic_barrier.h"
#include "telemetry/duties.h"

namespace cairn::groups {

class Coordinators;

inline constexpr std::string_view kShareAssignor = "simple";

class ShareGroup final : public AnyGroup {
 public:
  using Done = absl::AnyInvocable<void(ErrorCode error)>;
  // The referents outlive the group.
  struct Dependencies {
    Coordinators& coordinators;
    env::Executor& executor;
    env::Executor& reader;
    env::Random& random;
    const TopicCatalog& topics;
    TopicBarrier& barrier;
    // The coordinator's log. The group lives until `done` of a write has run.
    std::function<void(std::vector<std::string> records, size_t growth, Done done)> write;
    std::function<void(Done done)> confirm;
    std::function<bool()> is_read_only;
    std::function<bool(size_t growth, base::Claim claim)> has_room;
    std::function<void()> reschedule;  // next_poll_ns() may be earlier now.
  };

  ShareGroup(Dependencies dependencies, const ShareTable& stored);

  // The group did not exist before. If its first request is an exchange, the answer says so.
  void NoteCreated() { is_new_ = true; }
  // For a group that was loaded: the previous coordinator may have known of a pause that this node
  // has missed. It delivers nothing until a barrier has passed. Exchanges are refused during the
  // first one; if that gives up, they continue as in a paused queue.
  void AwaitSettings();

  // ---- workers ----
  void HandleHeartbeat(ShareBeat beat, absl::AnyInvocable<void(const ShareBeatAnswer&)> done);
  void Exchange(const ShareExchangeCall& call, AnswerDone<ShareExchangeCall> done);
  void Watch(const ShareWatchCall& call, AnswerDone<ShareWatchCall> done);

  // ---- operators. Errors of the changes: kNonEmptyGroup while the group has workers ----
  // Sets start offsets, and drops the deliveries of those partitions. Errors: also kTooManyOffsets.
  enum class Workers : uint8_t { kForbidden, kIgnored };
  void Reset(std::vector<CommittedOffset> offsets, Done done,
             Workers workers = Workers::kForbidden);
  // It also works while the group has workers.
  void Control(const QueueControlCall& call, AnswerDone<QueueControlCall> done);
  bool is_managed() const { return conditions_.is_managed; }
  void RemoveTopics(const std::set<std::string>& topics, Done done);
  bool HasTopic(const std::string& topic) const { return queue_.FindTopic(topic) != nullptr; }
  const ShareMembers& members() const { return members_; }
  QueueReport Report() const;

  // ---- AnyGroup ----
  GroupKind kind() const override { return GroupKind::kShare; }
  const std::string& id() const override { return id_; }
  std::string_view state_name() const override { return has_members() ? "Stable" : "Empty"; }
  // Also true while other workers hold records or wait for some.
  bool has_members() const override;
  // Other workers are invisible between two calls. This long after their last sign, they have left.
  static constexpr int64_t kWorkerPauseMs = 1'000;
  bool HadWorkersLately() const;
  bool is_unused() const override { return false; }
  GroupRecord Record(int64_t now_ms) const override;
  void Sync(const SyncRequest& /*request*/, int64_t /*now_ns*/, SyncDone done) override {
    done({.error = ErrorCode::kUnknownMember});
  }
  ErrorCode Heartbeat(const MemberRef& /*who*/, int64_t /*now_ns*/) override {
    return ErrorCode::kUnknownMember;
  }
  ErrorCode Leave(const MemberRef& /*who*/, int64_t /*now_ns*/) override {
    return ErrorCode::kUnknownMember;
  }
  ErrorCode MayCommit(const MemberRef& /*who*/, int64_t /*now_ns*/) override {
    return ErrorCode::kUnknownGroup;
  }
  void Dismiss(ErrorCode error) override;
  void Poll(int64_t now_ns) override;
  int64_t next_poll_ns() const override;

 private:
  // What the group knows of a node with workers.
  struct Agent {
    int64_t run = 0;
    int64_t ticket = 0;  // This is the ticket of its last exchange.
    std::optional<int64_t> silent_since_ms;
    ShareWatchCall watch;
    int64_t watched_ms = 0;
    AnswerDone<ShareWatchCall> respond;  // It is null unless a watch waits.
  };
  // Where the group starts in a topic if no setting says it.
  enum class DefaultStart : uint8_t { kLatest, kEarliest };

  cluster::Node& node() const;
  // Updates conditions_. Each event begins with it, and ends with Store.
  const ShareQueue::Conditions& Refresh();
  void ConfirmSettings();
  // Writes the changes, and acts on them. Returns false if there were none.
  bool Store(std::vector<std::string> records = {}, size_t growth = 0);
  void AfterWrites(Done done);
  bool MayChange() const;
  void MeasureRoom();
  // Lets the schedule gain up to `jobs`, as far as the node's memory and the owner's share allow.
  void MakeScheduleRoom(int64_t jobs);
  // True if the records of feature::kManagedQueues may be written. Otherwise it has that level
  // committed, if every node supports it.
  bool CommitsManagedLevel();
  // False for a topic that was removed from the declaration.
  bool IsDeclared(const std::string& topic) const;
  bool AdmitCall(const ShareExchangeCall& call);
  void StartFetchedTopics(const ShareExchangeCall& call, ShareExchangeAnswer& answer);
  void AnswerWatch(Agent& agent);
  void EndSessionsOfSilentNodes();

  // ---- share_group_partitions.cc ----
  // Returns kNone if all partitions of the topic have start offsets. Otherwise it begins to find
  // them, and returns kOffsetNotAvailable, kUnknownTopicOrPartition or kGroupFull.
  ErrorCode StartTopic(const std::string& name, DefaultStart default_start);
  std::vector<QueueHeader> MissingPartitions(const std::string& name) const;
  // The space for these partitions; nullopt if the group may not have it.
  std::optional<size_t> GrowthBy(const std::vector<QueueHeader>& added) const;
  void FindStartOffsets(const std::string& name, DefaultStart default_start);
  void RetryStartLater(const std::string& name);
  // Starts declared topics and added partitions, so that the backlog needs no worker.
  void StartOwnTopics();
  void ResetNow(std::vector<CommittedOffset> offsets, Done done, Workers workers);
  absl::Status CheckLetters(const DeadLetters& letters) const;
  void FollowLogStarts();
  void TrimTopic(std::vector<SharePartition> partitions);
  void SendDeadLetters();
  void SetDeadLetterError(std::string error);
  void OnDeadLetters(const DeadLetters& letters, const absl::StatusOr<WrittenLetters>& written);
  // The lowest failed jobs of the partition, without those in uncopied_.
  std::vector<JobRange> NextLetters(const QueueKey& key) const;
  // Forgets the uncopied jobs that are finished, or that may get a letter now.
  void ReviewUncopied();
  // Returns why those jobs wait, or an empty string without any.
  std::string UncopiedError() const;

  // ---- share_group_control.cc ----
  // Acquires, renews or ends the call's claim. Returns false if the call may not proceed.
  bool UpdateClaim(const QueueControlCall& call);
  ErrorCode MarkRedriven(const QueueControlCall& call, const QueueControlCall::Part& part);
  // False while the settings say neither where letters go, nor whether they hold their jobs.
  bool HasLetterSettings() const;
  // Returns an empty string if none waits.
  std::string WhyFailedJobsWait() const;
  std::string DelayWarning() const;
  // Says so if failed jobs that get no letters keep the others from being delivered.
  std::string KeptJobsWarning() const;
  void UpdateWarning();

  const Dependencies dependencies_;
  const std::string id_;
  env::Scope scope_{dependencies_.executor};
  int64_t settings_version_ = -1;  // This is a version of the catalog.
  cluster::GroupSettings settings_;
  bool is_paused_ = false;          // by settings_
  bool may_miss_settings_ = false;  // The barrier of AwaitSettings has given up.
  std::vector<std::string> declared_;
  ShareQueue::Conditions conditions_;
  ShareQueue queue_;
  ShareMembers members_;

  // The callbacks that wait for each uncommitted write.
  std::deque<std::vector<Done>> writes_;
  int64_t stored_unfinished_;  // The last Store saw this count.
  int64_t stored_scheduled_ = queue_.scheduled();
  base::MemoryPool::Share schedule_memory_;
  int64_t incarnation_;  // Watches compare it; see ShareWatchAnswer.
  std::map<NodeId, Agent> agents_;
  std::optional<int64_t> last_worker_ms_;
  int64_t next_tick_ms_ = 0;
  int64_t next_trim_ms_ = 0;
  int64_t shares_all_until_ms_ = 0;
  // The version of the catalog at which no own topic was missing.
  int64_t started_version_ = -1;
  bool commits_level_ = false;
  bool is_new_ = false;
  bool awaits_settings_ = false;
  bool is_frozen_ = false;  // The last Poll was not allowed to change anything.

  std::set<std::string> starting_topics_;
  // These topics did not exist when a member subscribed.
  std::set<std::string> awaited_topics_;

  bool sends_letters_ = false;
  QueueKey last_letters_;  // Partitions take turns.
  // The failed jobs whose letters exceed the limits of the dead-letter topic.
  std::map<QueueKey, std::set<int64_t>> uncopied_;
  std::string uncopied_cause_;  // It explains the last of them.
  LetterRules uncopied_under_;
  int64_t uncopied_until_ms_ = 0;
  int64_t redrive_claim_ = 0;  // See QueueControlCall::claim.
  int64_t redrive_claim_until_ms_ = 0;
  std::string dead_letter_error_;
  telemetry::DutyItem letters_duty_;
  std::string warning_;
  std::shared_ptr<const void> warning_finding_;
};

}  // namespace cairn::groups
