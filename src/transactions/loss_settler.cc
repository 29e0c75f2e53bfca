#include "transactions/loss_settler.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/gather.h"
#include "base/strings.h"
#include "transactions/in_doubt.h"
#include "transactions/transaction_service.h"

namespace cairn::transactions {
namespace {

// A coordinator's partition may be lost permanently, and must not keep other topics offline.
constexpr int64_t kSettleTimeoutNs = 60'000'000'000;
constexpr int64_t kSettleRetryNs = 500'000'000;

ListRequest UnfinishedAnd(const std::set<int64_t>& producers) {
  return {.unfinished_only = true, .producers = std::vector(producers.begin(), producers.end())};
}

void NameIn(const ListAnswer& list, cluster::LossDecision& decision) {
  std::vector<int64_t> unnamed = decision.end.open_producers.value_or(std::vector<int64_t>());
  for (const Transaction& one : list.transactions) {
    if (std::erase(unnamed, one.producer.id) > 0 ||
        std::ranges::binary_search(one.partitions, decision.end.group))
      decision.transactions.push_back(one.id);
  }
  for (const int64_t producer : unnamed)
    decision.transactions.push_back(base::StrCat("producer ", producer));
  if (list.error != ErrorCode::kNone)
    decision.transactions_error = "a transaction coordinator is unavailable";
}

}  // namespace

void LossSettler::Name(std::vector<cluster::LossDecision> decisions,
                       absl::AnyInvocable<void(std::vector<cluster::LossDecision>)> done) {
  std::set<int64_t> producers;
  for (const cluster::LossDecision& one : decisions) {
    if (one.end.open_producers)
      producers.insert(one.end.open_producers->begin(), one.end.open_producers->end());
  }
  auto name = [all = std::move(decisions), then = std::move(done)](const ListAnswer& list) mutable {
    for (cluster::LossDecision& one : all) NameIn(list, one);
    then(std::move(all));
  };
  scope_.Post([this, producers, then = std::move(name)]() mutable {
    service_.List(UnfinishedAnd(producers), std::move(then));
  });
}

void LossSettler::Settle(GroupId partition, std::vector<cluster::InDoubtTransaction> in_doubt,
                         Settled done) {
  scope_.Post([this, job = std::make_shared<Job>(Job{.partition = partition,
                                                     .in_doubt = std::move(in_doubt),
                                                     .done = std::move(done)})] {
    job->deadline_ns = clock_.MonotonicNs() + kSettleTimeoutNs;
    List(job);
  });
}

void LossSettler::List(const SharedJob& job) {
  std::set<int64_t> producers;
  for (const cluster::InDoubtTransaction& one : job->in_doubt) producers.insert(one.open.producer);
  service_.List(UnfinishedAnd(producers), scope_.Bind([this, job](const ListAnswer& list) {
    if (list.error != ErrorCode::kNone && clock_.MonotonicNs() < job->deadline_ns)
      return RetryLater(job);
    job->has_fenced ? Finish(*job, list.transactions) : FenceRunning(job, list);
  }));
}

// A transaction that adds the partition later has written nothing to it, and may continue.
void LossSettler::FenceRunning(const SharedJob& job, const ListAnswer& list) {
  const base::Gather<bool> ended(scope_.Bind([this, job](bool all) {
    job->has_fenced = all;
    if (all) return List(job);
    clock_.MonotonicNs() < job->deadline_ns ? RetryLater(job) : Finish(*job, {});
  }),
                                 true);
  for (const Transaction& one : list.transactions) {
    if (one.phase != Phase::kOpen || !std::ranges::binary_search(one.partitions, job->partition))
      continue;
    service_.Ask({.operation = Operation::kFence, .id = one.id, .producer = one.producer},
                 ended.Part([](bool& all, const Answer& answer) {
                   // With the last two, the transaction has ended meanwhile.
                   all = all && (answer.error == ErrorCode::kNone ||
                                 answer.error == ErrorCode::kInvalidTransactionState ||
                                 answer.error == ErrorCode::kProducerFenced);
                 }));
  }
}

void LossSettler::RetryLater(const SharedJob& job) {
  scope_.After(kSettleRetryNs, [this, job] { List(job); });
}

void LossSettler::Finish(Job& job, const std::vector<Transaction>& known) {
  std::vector<log::Batch> markers;
  for (const cluster::InDoubtTransaction& one : job.in_doubt) {
    const auto state = std::ranges::find(
        known, one.open.producer, [](const Transaction& listed) { return listed.producer.id; });
    markers.push_back(MarkerFor(one, state == known.end() ? nullptr : &*state));
  }
  job.done(std::move(markers));
}

}  // namespace cairn::transactions
