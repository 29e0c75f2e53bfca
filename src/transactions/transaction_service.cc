#include "transactions/transaction_service.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/loss/loss_acceptance.h"
#include "cluster/plan/commands/features.h"
#include "groups/group_errors.h"
#include "groups/groups_topic.h"
#include "transactions/hanging_transactions.h"
#include "transactions/loss_resolver.h"

namespace cairn::transactions {
namespace {

using broker::kTransactionsTopic;

// How soon a new leader of a partition finishes its markers without a request.
constexpr int64_t kStartEveryNs = 500'000'000;
constexpr int64_t kGroupCallNs = 10'000'000'000;
constexpr int64_t kLogEveryNs = 1'000'000'000;

// A request without an answer may still arrive, so its retry must not use the same connection.
cluster::PeerDone<RequestCall> AnswerOrRetry(const Request& request,
                                             TransactionService::Done done) {
  const ErrorCode unanswered = request.origin.connection != 0 ? ErrorCode::kNetworkException
                                                              : ErrorCode::kCoordinatorNotAvailable;
  return [unanswered, then = std::move(done)](const absl::StatusOr<Answer>& answer) mutable {
    then(answer.value_or(Answer{.error = unanswered}));
  };
}

}  // namespace

TransactionService::TransactionService(Dependencies dependencies, const TransactionOptions& options)
    : dependencies_(std::move(dependencies)),
      options_(options),
      topic_(DefineTopic()),
      hanging_(std::make_unique<HangingTransactions>(
          dependencies_.node, dependencies_.groups, dependencies_.executor,
          [this](ListDone done) { List({.unfinished_only = true}, std::move(done)); },
          dependencies_.events)),
      loss_resolver_(std::make_shared<LossResolver>(*this, dependencies_.node.clock(),
                                                    dependencies_.executor)) {
  dependencies_.node.loss_acceptance().SetTransactions(loss_resolver_);
  ServePeers();

  scope_.Every(kStartEveryNs, [this] {
    for (const int32_t partition : topic_.LedPartitions()) {
      topic_.WithPartition(partition, [](TransactionCoordinator* /*started*/, ErrorCode) {});
    }
    return true;
  });
}

TransactionService::~TransactionService() { loss_resolver_->Stop(); }

void TransactionService::Stop() {
  scope_.Stop();
  hanging_->Stop();
  loss_resolver_->Stop();
  dependencies_.node.loss_acceptance().SetTransactions(nullptr);
  topic_.Stop();
}

cluster::CoordinatedTopic<TransactionCoordinator>::Definition TransactionService::DefineTopic() {
  cluster::Node& node = dependencies_.node;
  const auto create = [this, &node](std::shared_ptr<broker::Partition> log, Term term,
                                    cluster::CoordinatorExecutors on, auto on_failure) {
    return std::make_shared<TransactionCoordinator>(
        TransactionCoordinator::Dependencies{.executor = *on.loop,
                                             .reader = *on.reader,
                                             .clock = node.clock(),
                                             .peers = *this,
                                             .counters = counters_,
                                             .pools = node.tenants().pools(),
                                             .on_failure = std::move(on_failure),
                                             .duties = node.duties()},
        options_, std::move(log), NewCoordinator{node.id().value(), term.value()});
  };

  const auto on_disabled = [this](const absl::Status& why) {
    Log(cluster::EventLevel::kWarn, "cannot enable transactions",
        {{"error", std::string(why.message())}});
  };

  return {.routing = {.topic = kTransactionsTopic,
                      .settings = groups::GroupsTopicSettings(),
                      .node = node,
                      .executor = dependencies_.executor,
                      .feature = cluster::feature::kTransactions,
                      .on_disabled = on_disabled},
          .create = create,
          .on_failure =
              [this](int32_t partition, const absl::Status& why) {
                if (!dependencies_.events) return;
                dependencies_.events(cluster::EventLevel::kError, "transactions cannot be read",
                                     {{"topic", std::string(kTransactionsTopic.name)},
                                      {"partition", base::StrCat(partition)},
                                      {"error", std::string(why.message())}});
              },
          .shards = cluster::ShardsOr(dependencies_.shards,
                                      {&dependencies_.executor, &dependencies_.reader})};
}

void TransactionService::ServePeers() {
  cluster::Node& node = dependencies_.node;
  node.peers().Serve<RequestCall>([this, &node, stopped = scope_.stop_flag()](
                                      NodeId, Request request, auto respond) {
    if (*stopped) return respond(absl::UnavailableError("the node is stopping"));
    // This process has replaced the one whose clock was read.
    if (request.origin.clock != node.run()) request.origin.opened_ns = INT64_MIN;
    topic_.Serve<RequestCall>(std::move(request), std::move(respond),
                              [](TransactionCoordinator& coordinator, Request&& asked, auto then) {
                                coordinator.Handle(std::move(asked), std::move(then));
                              });
  });

  node.peers().Serve<ListCall>(scope_, [this](NodeId, const ListRequest& request, auto respond) {
    ListHere(request, std::move(respond));
  });

  node.peers().Serve<OffsetsArrivalCall>(
      scope_, [this](NodeId, OffsetsArrivalRequest request, auto respond) {
        topic_.Serve<OffsetsArrivalCall>(
            std::move(request), std::move(respond),
            [](TransactionCoordinator& coordinator, OffsetsArrivalRequest&& asked, auto then) {
              then(OffsetsArrival{.has_arrived = coordinator.HaveOffsetsArrived(asked.id)});
            });
      });

  node.peers().Serve<ClockCall>([&node](NodeId, cluster::NoPayload, auto respond) {
    respond(ClockReading{node.run(), node.clock().MonotonicNs()});
  });
}

bool TransactionService::Coordinates(std::string_view id) const {
  return topic_.LeaderOf(id) == dependencies_.node.id();
}

// ---- requests ----

Origin TransactionService::NewOrigin(int64_t opened_ns) {
  const base::Uuid& run = dependencies_.node.run();
  return {.process = run, .connection = ++connections_, .opened_ns = opened_ns, .clock = run};
}

void TransactionService::Ask(Request request, Done done) {
  // An operator's typo must not raise the data format.
  if (request.operation == Operation::kFence && !topic_.exists()) {
    return done({.error = ErrorCode::kUnknownTransaction});
  }
  if (!dependencies_.orders_connections) request.origin = {};

  if (request.origin.connection == 0) {
    auto then = AnswerOrRetry(request, std::move(done));
    return topic_.Call<RequestCall>(std::move(request), std::move(then));
  }

  const std::string id = request.id;
  Locate(id, [this, asked = std::move(request),
              then = std::move(done)](const cluster::CoordinatorAddress& found) mutable {
    if (found.error != ErrorCode::kNone) return then({.error = found.error});
    if (found.node == dependencies_.node.id()) {
      return Send(found.node, std::move(asked), std::move(then));
    }
    SendWithClock(found.node, std::move(asked), std::move(then));
  });
}

void TransactionService::SendWithClock(NodeId to, Request request, Done done) {
  topic_.CallNode<ClockCall>(
      to, {},
      [this, to, asked = std::move(request),
       then = std::move(done)](const absl::StatusOr<ClockReading>& reading) mutable {
        if (!reading.ok()) return then({.error = ErrorCode::kCoordinatorNotAvailable});

        Origin& origin = asked.origin;
        origin.clock = reading->process;
        origin.opened_ns = OpenedOnOtherClock(
            reading->monotonic_ns, dependencies_.node.clock().MonotonicNs() - origin.opened_ns);
        Send(to, std::move(asked), std::move(then));
      });
}

void TransactionService::Send(NodeId to, Request request, Done done) {
  auto then = AnswerOrRetry(request, std::move(done));
  topic_.CallNode<RequestCall>(to, std::move(request), std::move(then));
}

void TransactionService::CommitOffsets(Request request, groups::MemberRef who,
                                       std::vector<groups::CommittedOffset> offsets,
                                       absl::AnyInvocable<void(ErrorCode)> done) {
  const std::string& group = request.groups.front();
  groups::CommitPendingCall call{
      .group = group,
      .who = std::move(who),
      .record = {.group = group, .producer = request.producer.id, .offsets = std::move(offsets)}};

  Ask(std::move(request), [&route = dependencies_.groups, call = std::move(call),
                           then = std::move(done)](const Answer& added) mutable {
    // The client would look for the group's coordinator after any other temporary error.
    if (groups::IsPassing(added.error)) return then(ErrorCode::kCoordinatorLoading);
    if (added.error != ErrorCode::kNone) return then(added.error);

    call.record.number = added.number;
    call.record.ticket = added.ticket;
    groups::Ask(route, std::move(call), kGroupCallNs,
                [then = std::move(then)](const absl::StatusOr<groups::Outcome>& stored) mutable {
                  then(stored.ok() ? stored->error : ErrorCode::kCoordinatorNotAvailable);
                });
  });
}

void TransactionService::CheckOffsetsArrived(std::string id, absl::AnyInvocable<void(bool)> done) {
  const bool may_ask = Coordinates(id) || Has(dependencies_.node.metadata()->metadata,
                                              cluster::feature::kOffsetsArrival);
  if (!may_ask) return done(false);
  topic_.Call<OffsetsArrivalCall>(
      {.id = std::move(id)},
      [then = std::move(done)](const absl::StatusOr<OffsetsArrival>& answer) mutable {
        then(answer.ok() && answer->has_arrived);
      });
}

// ---- lists ----

void TransactionService::ListHere(const ListRequest& request, ListDone done) {
  auto sorted = [then = std::move(done)](ListAnswer&& answer) mutable {
    std::ranges::sort(answer.transactions, {}, &Transaction::id);
    then(std::move(answer));
  };

  topic_.ServeAll<ListCall>(
      request.ids, std::move(sorted),
      [request](TransactionCoordinator& coordinator, int32_t partition, const auto& respond) {
        ListRequest own = request;
        std::erase_if(own.ids, [&](const auto& id) {
          return kTransactionsTopic.PartitionOf(id) != partition;
        });
        coordinator.List(std::move(own), [partition, respond](ListAnswer listed) {
          listed.partitions = {partition};
          respond(std::move(listed));
        });
      });
}

void TransactionService::List(const ListRequest& request, ListDone done) {
  if (!topic_.exists()) return done({});

  std::set<int32_t> needed;
  for (const std::string& id : request.ids) needed.insert(kTransactionsTopic.PartitionOf(id));
  const size_t count = needed.empty() ? size_t{kTransactionsTopic.partitions} : needed.size();

  topic_.CallAll<ListCall>(
      request.ids, request,
      [count, then = std::move(done)](ListAnswer all, const absl::Status& unanswered) mutable {
        // A partition whose leader has just changed is missing, or is there twice.
        const std::set<int32_t> answered(all.partitions.begin(), all.partitions.end());
        const bool complete = answered.size() == count && all.partitions.size() == count;
        const bool lacks_partitions = !complete && all.error == ErrorCode::kNone;
        if (!unanswered.ok() || lacks_partitions) all.error = ErrorCode::kCoordinatorLoading;

        std::ranges::sort(all.transactions, {}, &Transaction::id);
        then(std::move(all));
      });
}

void TransactionService::AbortInPartition(GroupId partition, ProducerEpoch producer,
                                          absl::AnyInvocable<void(ErrorCode)> done) {
  hanging_->Abort(
      partition, producer.id,
      [this, producer, then = std::move(done)](ErrorCode error, const Transaction* known) mutable {
        if (known == nullptr) return then(error);
        Ask({.operation = Operation::kFence, .id = known->id, .producer = producer},
            [respond = std::move(then)](const Answer& fenced) mutable {
              if (groups::IsPassing(fenced.error)) return respond(ErrorCode::kRequestTimedOut);
              respond(fenced.error == ErrorCode::kProducerFenced ? ErrorCode::kInvalidProducerEpoch
                                                                 : fenced.error);
            });
      });
}

// ---- for the coordinators ----

bool TransactionService::IsDeleted(GroupId partition) const {
  const auto view = dependencies_.node.metadata();
  const cluster::TopicNumber topic = cluster::TopicOf(partition);
  return topic < view->metadata.next_topic && view->metadata.FindTopic(topic) == nullptr;
}

void TransactionService::WriteMarker(GroupId partition, const Marker& marker, Written done) {
  const auto view = dependencies_.node.metadata();
  if (view->metadata.FindPartition(partition) == nullptr) {
    // A deleted topic needs no marker. But this node's metadata may only be behind.
    return done(IsDeleted(partition)
                    ? absl::OkStatus()
                    : absl::UnavailableError("this node's metadata lacks the partition"));
  }

  const auto role = marker.commit ? log::TransactionRole::kCommit : log::TransactionRole::kAbort;
  dependencies_.node.OpenPartition(partition)->Produce(
      {.producer_id = marker.producer.id,
       .producer_epoch = marker.producer.epoch,
       .transaction = {role, marker.number, marker.coordinator_epoch}},
      std::nullopt,
      [then = std::move(done)](const absl::StatusOr<broker::ProduceResult>& result) mutable {
        then(result.status());
      });
}

void TransactionService::WriteMarker(const std::string& group, const Marker& marker, Written done) {
  const groups::EndTransactionCall call{
      group,
      {group, marker.producer.id, marker.number, marker.commit},
      dependencies_.node.tenants().pools().UserOf(marker.owner, nullptr)};
  groups::Ask(
      dependencies_.groups, call, kGroupCallNs,
      [group, then = std::move(done)](const absl::StatusOr<groups::Outcome>& stored) mutable {
        then(stored.ok() ? groups::StatusOf(stored->error, group) : stored.status());
      });
}

void TransactionService::AllocateProducerId(
    absl::AnyInvocable<void(absl::StatusOr<int64_t>)> done) {
  dependencies_.node.AllocateProducerId(std::move(done));
}

void TransactionService::Report(std::string_view event, const std::string& id,
                                ProducerEpoch producer) {
  Log(cluster::EventLevel::kInfo, event,
      {{"transactional_id", base::EscapeName(id)},
       {"producer_id", base::StrCat(producer.id)},
       {"epoch", base::StrCat(producer.epoch)}});
}

void TransactionService::Log(cluster::EventLevel level, std::string_view event,
                             const cluster::EventFields& fields) {
  const int64_t now_ns = dependencies_.node.clock().MonotonicNs();
  if (!dependencies_.events || now_ns < next_line_ns_) return;
  next_line_ns_ = now_ns + kLogEveryNs;
  dependencies_.events(level, std::string(event), fields);
}

}  // namespace cairn::transactions
