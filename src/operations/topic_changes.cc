#include "operations/topic_changes.h"

#include <algorithm>
#include <utility>

#include "archive/object_names.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "cluster/archive/archive_report.h"
#include "cluster/node/reports.h"
#include "groups/groups_topic.h"
#include "operations/catalog.h"
#include "operations/schema_topic_access.h"

namespace cairn::operations {
namespace {

constexpr auto kMutationRate = cluster::QuotaKey::kControllerMutationRate;

// The partitions that a change costs. They are charged before the commit, so that concurrent
// requests see the debt.
class MutationCharge {
 public:
  static absl::StatusOr<MutationCharge> Take(const Context& context, int64_t partitions) {
    MutationCharge charge(context);
    if (context.commit.dry_run || partitions <= 0) return charge;
    if (context.in_debt == InDebt::kRejected &&
        charge.quotas_->PauseNs(kMutationRate, charge.Client()) > 0) {
      context.node.tenants().counters().AddRejection(kMutationRate);
      return base::MakeError(absl::StatusCode::kResourceExhausted,
                             "the quota controller_mutation_rate is exceeded", kThrottled);
    }
    charge.amount_ =
        static_cast<double>(std::min<int64_t>(partitions, broker::kMaxPartitionsPerTopic));
    charge.quotas_->Charge(kMutationRate, charge.Client(), charge.amount_);
    return charge;
  }

  // Refunds the charge of a change that was certainly not made.
  void Settle(const absl::Status& outcome) const {
    const bool may_be_made =
        outcome.ok() || absl::IsDeadlineExceeded(outcome) || absl::IsAborted(outcome);
    if (!may_be_made && amount_ > 0) quotas_->Refund(kMutationRate, Client(), amount_);
  }

 private:
  explicit MutationCharge(const Context& context)
      : quotas_(&context.node.tenants().client_quotas()),
        user_(context.user),
        client_id_(context.client_id),
        principals_(context.principals) {}

  cluster::QuotaClient Client() const {
    return {.user = user_, .client_id = client_id_, .principals = principals_};
  }

  cluster::ClientQuotas* quotas_;
  std::string user_;
  std::string client_id_;
  security::Principals principals_;
  double amount_ = 0;
};

TopicDone Settling(MutationCharge charge, TopicDone done) {
  return [taken = std::move(charge),
          then = std::move(done)](absl::StatusOr<broker::TopicInfo> topic) mutable {
    taken.Settle(topic.status());
    then(std::move(topic));
  };
}

Target TopicTarget(const Context& context, std::string_view name) {
  return {.name = name, .dry_run = context.commit.dry_run};
}

absl::StatusOr<NewTopic> PlanCreation(const Context& context, std::string_view name,
                                      EarlierRecords earlier,
                                      absl::FunctionRef<absl::StatusOr<NewTopic>()> decode) {
  CAIRN_RETURN_IF_ERROR(context.guard.Check(kCreateTopic, TopicTarget(context, name)));
  if (earlier == EarlierRecords::kInArchive) {
    CAIRN_RETURN_IF_ERROR(
        context.guard.Check(kRestoreFromArchive, {.dry_run = context.commit.dry_run}));
  }
  CAIRN_RETURN_IF_ERROR(groups::CheckIsNotGroupsTopic(name));
  return decode();
}

int64_t PartitionsOf(const cluster::Node& node, const NewTopic& topic) {
  if (topic.past) return std::ssize(topic.past->first_offsets);
  if (!topic.placement.empty()) return std::ssize(topic.placement);
  return topic.partition_count != 0 ? topic.partition_count
                                    : node.broker_options().default_partitions;
}

void CommitCreation(cluster::Node& node, std::string name, NewTopic topic,
                    const cluster::CommitOptions& commit, TopicDone done) {
  if (topic.past) {
    node.topics().RestoreTopic(std::move(name), *std::move(topic.past), topic.replication_factor,
                               std::move(topic.settings), commit, std::move(done));
  } else if (topic.placement.empty()) {
    node.topics().CreateTopic(std::move(name), topic.partition_count, topic.replication_factor,
                              std::move(topic.settings), commit, std::move(done));
  } else {
    node.topics().CreateTopicOn(std::move(name), std::move(topic.placement),
                                std::move(topic.settings), commit, std::move(done));
  }
}

absl::StatusOr<Alteration> PlanAlteration(const Context& context, std::string_view name,
                                          Alters parts,
                                          absl::FunctionRef<absl::StatusOr<Alteration>()> decode) {
  const Target target = TopicTarget(context, name);
  if (parts != Alters::kSettings) CAIRN_RETURN_IF_ERROR(context.guard.Check(kAlterTopic, target));
  if (parts != Alters::kLayout) CAIRN_RETURN_IF_ERROR(context.guard.Check(kAlterConfigs, target));
  CAIRN_ASSIGN_OR_RETURN(Alteration alteration, decode());
  if (alteration.change.partition_count) CAIRN_RETURN_IF_ERROR(groups::CheckIsNotGroupsTopic(name));
  CAIRN_RETURN_IF_ERROR(AuthorizeSchemaTopicChange(context, name, alteration.change.settings));
  return alteration;
}

absl::Status AuthorizeDeletion(const Context& context, std::string_view name) {
  const Target target = TopicTarget(context, name);
  absl::Status permitted = context.guard.Check(kDeleteTopic, target);
  if (permitted.ok()) {
    CAIRN_RETURN_IF_ERROR(context.guard.Require(kSeeTopicToDelete, target));
    return AuthorizeSchemaTopicDeletion(context, name);
  }
  // Under ACL rules, a client that may see a topic is told that it does not exist.
  if (absl::IsPermissionDenied(permitted) && context.guard.uses_acls() &&
      context.guard.May(kSeeTopicToDelete, name)) {
    CAIRN_RETURN_IF_ERROR(context.node.DescribeTopic(name).status());
  }
  return permitted;
}

}  // namespace

void CreateTopic(const Context& context, std::string_view name, EarlierRecords earlier,
                 absl::FunctionRef<absl::StatusOr<NewTopic>()> decode, TopicDone done) {
  auto topic = PlanCreation(context, name, earlier, decode);
  if (!topic.ok()) return done(topic.status());
  cluster::Node& node = context.node;
  auto charge = MutationCharge::Take(context, PartitionsOf(node, *topic));
  if (!charge.ok()) return done(charge.status());
  TopicDone settle = Settling(*std::move(charge), std::move(done));
  if (earlier == EarlierRecords::kNowhere) {
    return CommitCreation(node, std::string(name), *std::move(topic), context.commit,
                          std::move(settle));
  }
  cluster::Inquiry need = cluster::InquiryAboutArchive(
      {.action = cluster::ArchiveQuestion::Action::kNeed,
       .topic = archive::RestoredDirectory(std::string(name),
                                           topic->past.value_or(broker::TopicPast()).id)});
  node.reports().Ask(
      node.id(), std::move(need),
      [&node, created = std::string(name), plan = *std::move(topic), commit = context.commit,
       then = std::move(settle)](const absl::StatusOr<std::string>& answer) mutable {
        if (!answer.ok()) return then(answer.status());
        CommitCreation(node, std::move(created), std::move(plan), commit, std::move(then));
      });
}

void AlterTopic(const Context& context, std::string_view name, Alters parts,
                absl::FunctionRef<absl::StatusOr<Alteration>()> decode, TopicDone done) {
  auto alteration = PlanAlteration(context, name, parts, decode);
  if (!alteration.ok()) return done(alteration.status());
  const int32_t count = alteration->change.partition_count.value_or(0);
  auto charge = MutationCharge::Take(context, int64_t{count} - context.node.PartitionCountOf(name));
  if (!charge.ok()) return done(charge.status());
  TopicDone settle = Settling(*std::move(charge), std::move(done));
  if (alteration->placement.empty()) {
    return context.node.AlterTopic(std::string(name), std::move(alteration->change), context.commit,
                                   std::move(settle));
  }
  context.node.topics().AddPartitions(std::string(name), count, std::move(alteration->placement),
                                      context.commit, std::move(settle));
}

void DeleteTopic(const Context& context, std::string_view name, broker::Broker::DoneCallback done) {
  if (absl::Status permitted = AuthorizeDeletion(context, name); !permitted.ok()) {
    return done(std::move(permitted));
  }
  auto charge = MutationCharge::Take(context, context.node.PartitionCountOf(name));
  if (!charge.ok()) return done(charge.status());
  context.node.topics().DeleteTopic(
      std::string(name), context.commit,
      [taken = *std::move(charge), then = std::move(done)](absl::Status deleted) mutable {
        taken.Settle(deleted);
        then(std::move(deleted));
      });
}

}  // namespace cairn::operations
