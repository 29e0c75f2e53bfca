#include "rpc/queues/queue_creation.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "broker/batch_rules.h"
#include "broker/restore_hold.h"
#include "cluster/plan/settings/dead_letter_rules.h"
#include "cluster/plan/settings/share_settings.h"
#include "operations/group_changes.h"
#include "operations/topic_changes.h"

namespace cairn::rpc {
namespace {

// Room for the headers that a letter adds to its job.
constexpr int64_t kLetterHeaderBytes = 4096;
// A worker's response waits for each step of the default setup at most this long.
constexpr int64_t kDefaultSetupTimeoutNs = 2'000'000'000;

struct QueuePlan {
  cluster::ConfigureGroup change;
  std::string dead_letters = {};
  int64_t letter_bytes = 0;
};

std::string DefaultDeadLetterTopic(const std::string& group) { return group + "-dead-letters"; }

void MakeRoomForJobs(const broker::TopicSettings& topic, QueuePlan& plan) {
  // Kafka clients may send larger records than others.
  const uint64_t job_bytes = broker::BatchRulesOf(topic).kafka_limits.max_record_bytes;
  plan.letter_bytes = std::clamp(static_cast<int64_t>(job_bytes) + kLetterHeaderBytes,
                                 plan.letter_bytes, broker::kMaxTopicBatchBytes);
}

absl::Status PlanDeadLetters(const cluster::GroupSettings& present,
                             const v1::CreateQueueRequest& request, QueuePlan& plan) {
  cluster::GroupSettings asked;
  for (const auto& one : request.settings()) asked[one.first] = base::Trim(one.second);
  if (IsSet(asked, cluster::kDeadLetterTopic) ||
      absl::EqualsIgnoreCase(TextOf(asked, cluster::kQueueDiscards), "true")) {
    plan.dead_letters = TextOf(asked, cluster::kDeadLetterTopic);
  } else {
    plan.dead_letters = TextOf(present, cluster::kDeadLetterTopic);
    if (plan.dead_letters.empty()) plan.dead_letters = DefaultDeadLetterTopic(request.group());
    if (!broker::ValidateTopicName(plan.dead_letters).ok()) {
      return absl::InvalidArgumentError(
          "the queue's name cannot be part of a topic name; specify its dead-letter topic");
    }
  }
  asked[std::string(cluster::kDeadLetterTopic.name)] = plan.dead_letters;
  if (!plan.dead_letters.empty() && !IsSet(present, cluster::kDeadLetterCopies))
    asked.emplace(cluster::kDeadLetterCopies.name, "true");
  plan.change.settings.insert(asked.begin(), asked.end());
  return absl::OkStatus();
}

absl::StatusOr<QueuePlan> PlanQueue(const ServiceContext& context, const CallReport& report,
                                    const v1::CreateQueueRequest& request) {
  const std::string group = base::UnescapeName(request.group());
  QueuePlan plan{.change = {.group = base::EscapeName(group)}};
  const std::set<std::string> topics(request.topics().begin(), request.topics().end());
  if (topics.empty() || topics.contains(""))
    return absl::InvalidArgumentError("`topics` must name at least one topic");
  for (const std::string& name : topics) {
    CAIRN_RETURN_IF_ERROR(report.Require(operations::kUseTopicInGroup, {.name = name}));
    CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, context.broker.DescribeTopic(name));
    MakeRoomForJobs(topic.settings, plan);
  }
  const auto present =
      cluster::SettingsOfGroup(context.node.metadata()->metadata.group_settings, group);
  const std::string list = absl::StrJoin(topics, ",");
  if (const std::string declared = TextOf(present, cluster::kQueueTopics);
      !declared.empty() && declared != list) {
    return absl::AlreadyExistsError(
        "the queue is declared on other topics; `cairn queue set --topics` changes them");
  }
  plan.change.settings[std::string(cluster::kQueueTopics.name)] = list;
  CAIRN_RETURN_IF_ERROR(PlanDeadLetters(present, request, plan));
  return plan;
}

void ProvideDeadLetterTopic(const operations::Context& context, const QueuePlan& plan,
                            absl::AnyInvocable<void(absl::Status)> done) {
  if (plan.dead_letters.empty()) return done(absl::OkStatus());
  const auto view = context.node.metadata();
  if (const cluster::Topic* const topic = view->metadata.FindTopic(plan.dead_letters)) {
    const absl::Status usable = cluster::CheckAcceptsDeadLetters(topic->settings);
    return done(usable.ok()
                    ? usable
                    : absl::FailedPreconditionError(base::StrCat(
                          plan.dead_letters, " cannot take dead letters: ", usable.message())));
  }
  operations::NewTopic topic{.partition_count = 1};
  topic.settings.retention_ms = topic.settings.retention_bytes = -1;
  topic.settings.max_record_bytes = plan.letter_bytes;
  topic.settings.max_batch_bytes =
      std::max(plan.letter_bytes, broker::TopicSettings().max_batch_bytes);
  topic.settings.kept[std::string(cluster::kAcceptsDeadLetters)] = "true";
  operations::CreateTopic(
      context, plan.dead_letters, operations::EarlierRecords::kNowhere, [&topic] { return topic; },
      [then = std::move(done)](const absl::StatusOr<broker::TopicInfo>& made) mutable {
        then(absl::IsAlreadyExists(made.status()) ? absl::OkStatus() : made.status());
      });
}

// A dry run comes first, so that a rejected request leaves no topic behind.
void CommitQueuePlan(const operations::Context& context, groups::Coordinators& coordinators,
                     const QueuePlan& plan, absl::AnyInvocable<void(absl::Status)> done) {
  auto configure = [context, &coordinators, change = plan.change,
                    then = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return then(std::move(status));
    operations::ConfigureGroup(context, coordinators, change, std::move(then));
  };
  auto provide = [context, plan, then = std::move(configure)](absl::Status status) mutable {
    if (!status.ok()) return then(std::move(status));
    ProvideDeadLetterTopic(context, plan, std::move(then));
  };

  operations::Context trial = context;
  trial.commit.dry_run = true;
  operations::ConfigureGroup(trial, coordinators, plan.change, std::move(provide));
}

std::optional<QueuePlan> PlanDefaultDeadLetters(
    const cluster::Metadata& metadata, const CallReport& report, const std::string& group,
    const std::vector<groups::SharePartition>& partitions) {
  const auto present = cluster::SettingsOfGroup(metadata.group_settings, group);
  // A fetch enables no copies in a topic that another user may have named in order to read them.
  if (IsSet(present, cluster::kDeadLetterTopic) || IsSet(present, cluster::kQueueDiscards)) {
    return std::nullopt;
  }

  QueuePlan plan{.change = {.group = base::EscapeName(group)},
                 .dead_letters = DefaultDeadLetterTopic(group)};
  // Asking first keeps denials of what the worker has not requested out of the audit log.
  const bool has_topic = metadata.FindTopic(plan.dead_letters) != nullptr;
  const bool is_permitted = report.May(operations::kAlterGroupConfigs, group) &&
                            report.May(operations::kProduce, plan.dead_letters) &&
                            (has_topic || report.May(operations::kCreateTopic, plan.dead_letters));
  if (!is_permitted) return std::nullopt;

  for (const groups::SharePartition& partition : partitions) {
    const cluster::Topic* const topic = metadata.FindTopic(partition.topic);
    if (topic == nullptr) return std::nullopt;
    // A restore or a mirror brings the queue's own settings and dead letters.
    if (broker::IsHeldForRestore(topic->settings) || topic->settings.mirror.is_read_only()) {
      return std::nullopt;
    }
    if (partition.partition == 0) MakeRoomForJobs(topic->settings, plan);
  }

  plan.change.settings[std::string(cluster::kDeadLetterTopic.name)] = plan.dead_letters;
  plan.change.settings[std::string(cluster::kQueueDiscards.name)] = "false";
  if (!IsSet(present, cluster::kDeadLetterCopies)) {
    plan.change.settings[std::string(cluster::kDeadLetterCopies.name)] = "true";
  }
  return plan;
}

}  // namespace

void CreateQueue(const ServiceContext& context, UnaryCall* call,
                 const v1::CreateQueueRequest* request, v1::CreateQueueResponse* response) {
  const auto plan = PlanQueue(context, call->report(), *request);
  if (!plan.ok()) return call->End(plan.status());
  response->set_dead_letter_topic(plan->dead_letters);
  CommitQueuePlan(call->report().ForChange(), context.groups.coordinators(), *plan,
                  EndWithStatus(call));
}

void AddDefaultDeadLetters(const ServiceContext& context, const CallReport& report,
                           const std::string& group,
                           const std::vector<groups::SharePartition>& partitions,
                           absl::AnyInvocable<void()> done) {
  const auto plan =
      PlanDefaultDeadLetters(context.node.metadata()->metadata, report, group, partitions);
  if (!plan) return done();

  operations::Context change = report.ForChange();
  change.commit.timeout_ns = kDefaultSetupTimeoutNs;
  CommitQueuePlan(change, context.groups.coordinators(), *plan,
                  [then = std::move(done)](const absl::Status& /*status*/) mutable { then(); });
}

}  // namespace cairn::rpc
