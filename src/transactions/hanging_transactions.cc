#include "transactions/hanging_transactions.h"

#include <algorithm>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/commands/features.h"
#include "groups/pending_transactions.h"

namespace cairn::transactions {
namespace {

constexpr int64_t kHangingCheckNs = 60'000'000'000;
constexpr int kChecksUntilSuspect = 1;
constexpr int64_t kAbortOffsetsNs = 10'000'000'000;
// Returns the producer ID that the transaction's batches carry.
int64_t WritingProducerOf(const Transaction& transaction) {
  return (transaction.phase == Phase::kEnding ? transaction.marked : transaction.producer).id;
}

}  // namespace

HangingTransactions::HangingTransactions(cluster::Node& node, groups::CallRoute& groups,
                                         env::Executor& executor, ListUnfinished list,
                                         cluster::EventSink events)
    : node_(node),
      groups_(groups),
      list_(std::move(list)),
      events_(std::move(events)),
      scope_(executor) {
  scope_.Every(kHangingCheckNs, [this] {
    Check();
    return true;
  });
}

void HangingTransactions::Check() {
  // Without current metadata, the list of transactions could be empty by mistake.
  if (!node_.gate().caught_up()) return;

  if (cluster::UsesTransactions(node_.metadata()->metadata)) {
    // The next check repeats a failed attempt.
    node_.CallPeer<groups::PendingTransactionsCall>(
        node_.id(), {}, scope_.Bind([this](absl::StatusOr<groups::PendingTransactions> pending) {
          if (pending.ok() && !pending->aborts.empty()) CheckOffsets(std::move(pending->aborts));
        }),
        kAbortOffsetsNs);
  }

  std::map<GroupId, std::pair<Offset, int>> seen;
  std::vector<Suspect> suspects;
  for (const auto& hosted : node_.host().All()) {
    if (hosted->replica == nullptr || !hosted->serves()) continue;
    const auto open = hosted->partition->oldest_transaction();
    if (!open) continue;

    const GroupId group = hosted->spec.group;
    const auto [first, checks] = seen_[group];
    seen[group] = {open->first, first == open->first ? checks + 1 : 1};
    if (seen[group].second > kChecksUntilSuspect) suspects.push_back({group, *open});
  }
  seen_ = std::move(seen);

  if (suspects.empty()) return;
  list_(scope_.Bind([this, suspects](const ListAnswer& list) {
    // The next check repeats a failed attempt.
    for (const Suspect& suspect : suspects) {
      AbortIfUnknown(suspect, list, [](ErrorCode, const Transaction*) {});
    }
  }));
}

// A coordinator lists a transaction until the group has its marker, after which the group ignores
// the abort.
void HangingTransactions::CheckOffsets(std::vector<groups::TransactionEndRecord> aborts) {
  list_(scope_.Bind([this, all = std::move(aborts)](const ListAnswer& list) {
    if (list.error != ErrorCode::kNone) return;

    std::map<int64_t, int64_t> numbers;  // The key is the producer ID.
    for (const Transaction& listed : list.transactions) {
      numbers[WritingProducerOf(listed)] = listed.number;
    }

    for (const groups::TransactionEndRecord& abort : all) {
      if (numbers[abort.producer] == abort.number) continue;
      // The next check repeats a failed attempt.
      groups::Ask(groups_, groups::EndTransactionCall{abort.group, abort, {}}, kAbortOffsetsNs,
                  [](const absl::StatusOr<groups::Outcome>& /*repeated*/) {});
    }
  }));
}

void HangingTransactions::Abort(GroupId partition, int64_t producer, Done done) {
  const auto hosted = node_.host().Find(partition);
  if (hosted == nullptr || hosted->partition == nullptr) {
    return done(ErrorCode::kNotLeader, nullptr);
  }

  hosted->partition->DescribeProducers(
      scope_.Bind([this, partition, producer,
                   then = std::move(done)](const broker::ShardPartition::Producers& all) mutable {
        const auto open = std::ranges::find(all.open, producer, &broker::OpenTransaction::producer);
        if (open == all.open.end()) return then(ErrorCode::kInvalidTransactionState, nullptr);
        list_(scope_.Bind([this, suspect = Suspect{partition, *open},
                           then = std::move(then)](const ListAnswer& list) mutable {
          AbortIfUnknown(suspect, list, std::move(then));
        }));
      }));
}

void HangingTransactions::AbortIfUnknown(const Suspect& suspect, const ListAnswer& list,
                                         Done done) {
  if (list.error != ErrorCode::kNone) return done(ErrorCode::kRequestTimedOut, nullptr);

  const int64_t producer = suspect.open.producer;
  const auto known = std::ranges::find_if(list.transactions, [&](const Transaction& listed) {
    return WritingProducerOf(listed) == producer &&
           std::ranges::binary_search(listed.partitions, suspect.partition);
  });
  if (known != list.transactions.end()) return done(ErrorCode::kInvalidTransactionState, &*known);

  if (events_) {
    events_(cluster::EventLevel::kWarn, "aborting a transaction that no coordinator knows",
            {{"group", node_.metadata()->metadata.GroupText(suspect.partition)},
             {"producer_id", base::StrCat(producer)},
             {"first_offset", base::StrCat(suspect.open.first.value())}});
  }

  // The partition ignores this if the transaction has ended meanwhile.
  node_.OpenPartition(suspect.partition)
      ->Produce(
          {.producer_id = producer,
           .transaction = {log::TransactionRole::kAbortHanging,
                           static_cast<int64_t>(suspect.open.first.value())}},
          std::nullopt,
          [then = std::move(done)](const absl::StatusOr<broker::ProduceResult>& result) mutable {
            then(kafka::CodeOf(result.status()), nullptr);
          });
}

}  // namespace cairn::transactions
