// What tools ask about transactions: ListTransactions, DescribeTransactions, DescribeProducers, and
// WriteTxnMarkers to abort one.
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <utility>

#include "kafka_rpc/handlers.h"
#include "kafka_rpc/records/target.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DescribeProducersResponse;
using kafka::DescribeTransactionsResponse;
using kafka::ErrorCode;
using transactions::Phase;
using transactions::Transaction;

constexpr std::array<std::string_view, 8> kTransactionStates = {
    "Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
    "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence"};

void FillTransaction(const cluster::Metadata& metadata, const Transaction& state,
                     Draft<DescribeTransactionsResponse>& draft,
                     DescribeTransactionsResponse::Transaction& row) {
  row.state = StateName(state);
  row.timeout_ms = state.timeout_ms;
  if (state.phase != Phase::kIdle) row.started_ms = state.opened_ms;
  row.producer = state.producer.id;
  row.epoch = state.producer.epoch;
  for (const GroupId partition : state.partitions) {
    const cluster::Topic* const topic = metadata.FindTopic(cluster::TopicOf(partition));
    if (topic == nullptr || !draft.call->client().May(operations::kDescribeTopic, topic->name)) {
      continue;
    }
    if (row.topics.empty() || row.topics.back().name != topic->name) {
      row.topics.push_back({.name = draft.Keep(topic->name)});
    }
    row.topics.back().partitions.push_back(cluster::PartitionOf(partition).value());
  }
}

void FillProducers(const broker::ShardPartition::Producers& all,
                   DescribeProducersResponse::Partition& row) {
  for (const broker::ProducerStates::Position& one : all.positions) {
    row.producers.push_back({one.producer, one.epoch, one.last_sequence});
    if (std::ranges::binary_search(all.transactional, one.producer))
      row.producers.back().coordinator_epoch = 0;
  }
  for (const broker::OpenTransaction& open : all.open) {
    auto found = std::ranges::lower_bound(row.producers, open.producer, {},
                                          &DescribeProducersResponse::Producer::producer);
    if (found == row.producers.end() || found->producer != open.producer) {
      found = row.producers.insert(found, {open.producer, open.epoch});
    }
    found->last_ms = open.started_ms;
    found->coordinator_epoch = 0;  // tools send it back, and nothing depends on it
    found->first_offset = static_cast<int64_t>(open.first.value());
  }
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::ListTransactionsRequest& request) {
  kafka::ListTransactionsResponse response;
  for (const std::string_view state : request.states) {
    if (!std::ranges::contains(kTransactionStates, state)) response.unknown_states.push_back(state);
  }
  std::shared_ptr<const RE2> pattern;  // shared with the callback
  if (request.pattern && !request.pattern->empty()) {
    pattern = std::make_shared<const RE2>(std::string(*request.pattern), RE2::Quiet);
    if (!pattern->ok()) {
      response.error = Code(ErrorCode::kInvalidRegex);
      return call->Answer(response);
    }
  }
  auto answer = [call, response, pattern, longer_than_ms = request.longer_than_ms,
                 states = std::set(request.states.begin(), request.states.end()),
                 producers = std::set(request.producers.begin(), request.producers.end()),
                 now_ms = services.clock.WallMs()](const transactions::ListAnswer& list) mutable {
    // Clients send this request to every broker, and retry only this error.
    if (list.error != ErrorCode::kNone) response.error = Code(ErrorCode::kCoordinatorLoading);
    for (const Transaction& one : list.transactions) {
      const bool is_long = one.phase != Phase::kIdle && now_ms - one.opened_ms > longer_than_ms;
      if ((states.empty() || states.contains(StateName(one))) &&
          (producers.empty() || producers.contains(one.producer.id)) &&
          (longer_than_ms < 0 || is_long) && (!pattern || RE2::FullMatch(one.id, *pattern)) &&
          call->May(one.id)) {
        response.transactions.push_back({one.id, one.producer.id, StateName(one)});
      }
    }
    call->Answer(response);
  };
  if (services.gateway != nullptr) return services.transactions.List({}, std::move(answer));
  services.transactions.ListHere({}, std::move(answer));
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeTransactionsRequest& request) {
  const Reply<DescribeTransactionsResponse> reply(call);
  transactions::ListRequest visible;
  for (const std::string_view id :
       std::set(request.transactions.begin(), request.transactions.end())) {
    auto& row = reply->response.transactions.emplace_back();
    row.transaction = id;
    if (call->Permits(id)) {
      visible.ids.emplace_back(id);
    } else {
      row.error = Code(ErrorCode::kTransactionNotPermitted);
    }
  }
  if (visible.ids.empty()) return;
  services.transactions.List(
      visible, reply.Part([&services](auto& draft, const transactions::ListAnswer& list) {
        const auto view = services.node.metadata();
        for (auto& row : draft.response.transactions) {
          if (row.error != 0) continue;
          const auto found =
              std::ranges::lower_bound(list.transactions, row.transaction, {}, &Transaction::id);
          if (found != list.transactions.end() && found->id == row.transaction) {
            FillTransaction(view->metadata, *found, draft, row);
          } else {
            row.error =
                Code(list.error != ErrorCode::kNone ? list.error : ErrorCode::kUnknownTransaction);
          }
        }
      }));
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeProducersRequest& request) {
  const Reply<DescribeProducersResponse> reply(call);
  std::vector<Target> targets;
  std::set<GroupId> described;  // a repeated partition must not multiply the response
  TargetFinder finder(services, *call);
  for (const kafka::TransactionTopic& topic : request.topics) {
    finder.SetTopic(topic.name);
    auto& row = reply->response.topics.emplace_back(DescribeProducersResponse::Topic{topic.name});
    for (const int32_t partition : topic.partitions) {
      Target target = finder.Find(partition);
      if (target.partition != nullptr && !described.insert(target.group).second) continue;
      row.partitions.push_back({partition, Code(target.error)});
      targets.push_back(std::move(target));
    }
  }
  auto target = targets.begin();
  for (auto& topic : reply->response.topics) {
    for (auto& row : topic.partitions) {
      const auto hosted = services.node.host().Find((target++)->group);
      if (row.error != 0) continue;
      if (hosted == nullptr || hosted->partition == nullptr) {
        row.error = Code(ErrorCode::kNotLeader);
        continue;
      }
      hosted->partition->DescribeProducers(
          reply.Part([&row](auto& /*draft*/, const auto& all) { FillProducers(all, row); }));
    }
  }
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::WriteTxnMarkersRequest& request) {
  const Reply<kafka::WriteTxnMarkersResponse> reply(call);
  const bool permitted = call->Permits();
  const auto view = services.node.metadata();
  for (const auto& marker : request.markers) {
    auto& rows = reply->response.markers.emplace_back();
    rows.producer = marker.producer;
    // Only a coordinator commits.
    const ErrorCode refusal = !permitted      ? ErrorCode::kClusterNotPermitted
                              : marker.commit ? ErrorCode::kInvalidTransactionState
                                              : ErrorCode::kNone;
    for (const kafka::TransactionTopic& topic : marker.topics) {
      auto& row = rows.topics.emplace_back(kafka::TransactionTopicCodes{.name = topic.name});
      for (const int32_t partition : topic.partitions)
        row.partitions.push_back({partition, Code(refusal)});
    }
  }
  for (size_t i = 0; i < request.markers.size(); ++i) {
    const transactions::ProducerEpoch producer{request.markers[i].producer,
                                               request.markers[i].epoch};
    for (auto& topic : reply->response.markers[i].topics) {
      const cluster::Topic* const known = view->metadata.FindTopic(topic.name);
      for (auto& row : topic.partitions) {
        if (row.error != 0) continue;
        const auto number = static_cast<size_t>(row.partition);
        if (known == nullptr || number >= known->partitions.size()) {
          row.error = Code(ErrorCode::kUnknownTopicOrPartition);
        } else if (!services.node.LeadershipOf(known->group(number)).serves_here) {
          row.error = Code(ErrorCode::kNotLeader);
        } else {
          services.transactions.AbortInPartition(
              known->group(number), producer,
              reply.Part([&row](auto& /*draft*/, ErrorCode error) { row.error = Code(error); }));
        }
      }
    }
  }
}

}  // namespace cairn::kafka_rpc
