#include "cluster/plan/balance/balance.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/balance/balance_model.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/reconcile.h"

namespace cairn::cluster {
namespace {

class Balancer {
 public:
  Balancer(const Metadata& metadata, const Observed& observed, int64_t now_ms,
           const BalanceOptions& options)
      : metadata_(metadata),
        observed_(observed),
        now_ms_(now_ms),
        options_(options),
        model_(metadata, observed),
        space_(options.space != nullptr ? *options.space
                                        : DiskSpace(metadata, observed, now_ms, options.marks)),
        copies_(options.copies) {
    for (const BalanceModel::Node& node : model_.nodes) {
      stable_.push_back(options.preview ? observed.Hears(node.id)
                                        : IsStable(node.id, observed, now_ms));
    }
  }

  // A later rule applies only when the earlier ones have nothing to do, because their moves may
  // make its own needless.
  std::vector<ReplicaMove> Run() {
    size_t before = 0;
    do {
      before = moves_.size();
      SeparateRacks();
      RelieveDisks();
      if (!options_.evens_out || waits_ || moves_.size() > before) continue;
      for (size_t topic = 0; topic < model_.topic_count(); ++topic) SpreadTopic(topic);
      if (waits_ || moves_.size() > before) continue;
      while (!IsFull() && SpreadWeight()) {
      }
    } while (options_.preview && moves_.size() > before);
    return std::move(moves_);
  }

 private:
  bool IsFull() const { return moves_.size() >= options_.max_moves; }
  bool IsStableAt(size_t node) const { return stable_[node]; }
  bool IsLarge(size_t partition) const {
    return model_.partitions[partition].bytes >= kSmallLogBytes;
  }

  // The partition is at rest, and the replicas that stay keep up.
  bool MayLeave(size_t partition, size_t from) const {
    if (options_.preview) return true;
    const GroupId group = model_.partitions[partition].group;
    const GroupView* const view = observed_.FreshViewOf(group, now_ms_);
    if (view == nullptr || moved_.contains(partition)) return false;
    const PartitionInfo& info = *metadata_.FindPartition(group);
    return IsSettled(view->configuration, TargetOf(info)) &&
           std::ranges::all_of(info.replicas, [&](NodeId node) {
             return node == model_.nodes[from].id || view->KeepsUp(node);
           });
  }

  bool Fits(size_t node, size_t partition, MoveReason reason) const {
    return space_.Takes(model_.nodes[node].id, model_.partitions[partition].bytes, reason);
  }

  // A move waits for a busy node, because another node would be a worse place permanently.
  bool AwaitsCopies(size_t partition, size_t to) {
    const bool busy = !options_.preview && IsLarge(partition) &&
                      copies_[model_.nodes[to].id] >= kMaxCopiesPerNode / 2;
    waits_ = waits_ || busy;
    return busy;
  }

  // False when the move has to wait.
  bool TryMove(size_t partition, size_t from, size_t to, MoveReason reason) {
    if (!MayLeave(partition, from) || AwaitsCopies(partition, to)) return false;
    const uint64_t bytes = model_.partitions[partition].bytes;
    space_.Add(model_.nodes[to].id, bytes);
    if (options_.preview) {
      space_.Remove(model_.nodes[from].id, bytes);
    } else {
      if (IsLarge(partition)) ++copies_[model_.nodes[to].id];
      moved_.insert(partition);
    }
    model_.Move(partition, from, to);
    moves_.push_back({.group = model_.partitions[partition].group,
                      .from = model_.nodes[from].id,
                      .to = model_.nodes[to].id,
                      .reason = reason});
    return true;
  }

  std::tuple<size_t, uint64_t> LoadOf(size_t node, size_t topic) const {
    return {model_.PartitionsOn(node, topic).size(), model_.nodes[node].weight};
  }

  // For rules 1 and 2: the best node whose rack has fewer than `rack_limit` of the other replicas.
  std::optional<size_t> BestTaker(size_t partition, size_t from, size_t rack_limit) const {
    std::optional<size_t> best;
    std::tuple<size_t, bool, std::tuple<size_t, uint64_t>> best_cost;
    for (size_t to = 0; to < model_.nodes.size(); ++to) {
      const size_t in_rack = model_.InRackOf(to, partition, from);
      const bool is_candidate = in_rack < rack_limit && stable_[to] && !model_.Holds(to, partition);
      if (!is_candidate || !Fits(to, partition, MoveReason::kRacks)) continue;
      const std::tuple cost(in_rack, model_.nodes[to].slow,
                            LoadOf(to, model_.partitions[partition].topic));
      if (best && cost >= best_cost) continue;
      best = to;
      best_cost = cost;
    }
    return best;
  }

  // ---- rule 1 ----

  void SeparateRacks() {
    for (size_t partition = 0; partition < model_.partitions.size() && !IsFull(); ++partition) {
      const BalanceModel::Partition& info = model_.partitions[partition];
      const auto crowding = [&](size_t node) { return model_.InRackOf(node, partition, node); };
      if (info.fixed || std::none_of(info.nodes.begin(), info.nodes.end(), crowding)) continue;
      const size_t from =
          *std::max_element(info.nodes.begin(), info.nodes.end(), [&](size_t a, size_t b) {
            return std::tuple(crowding(a), IsStableAt(a), LoadOf(a, info.topic)) <
                   std::tuple(crowding(b), IsStableAt(b), LoadOf(b, info.topic));
          });
      if (!stable_[from]) continue;
      if (const auto to = BestTaker(partition, from, crowding(from))) {
        TryMove(partition, from, *to, MoveReason::kRacks);
      }
    }
  }

  // ---- rule 2 ----

  void RelieveDisks() {
    for (size_t from = 0; from < model_.nodes.size(); ++from) {
      const BalanceModel::Node& node = model_.nodes[from];
      const auto too_full = [&] {
        return node.disk && IsAbove(node.used_bytes, *node.disk, options_.marks.high);
      };
      if (!stable_[from] || !too_full()) continue;
      std::vector<size_t> largest_first = node.partitions;
      std::ranges::stable_sort(largest_first, [&](size_t a, size_t b) {
        return model_.partitions[a].bytes > model_.partitions[b].bytes;
      });
      for (const size_t partition : largest_first) {
        if (IsFull() || !too_full() || model_.partitions[partition].bytes == 0) break;
        if (model_.partitions[partition].fixed || !MayLeave(partition, from)) continue;
        const auto to = BestTaker(partition, from, model_.InRackOf(from, partition, from) + 1);
        if (to && !TryMove(partition, from, *to, MoveReason::kFullDisk)) break;
      }
    }
  }

  // ---- rules 3 and 4 ----

  bool MaySpread(size_t partition, size_t from, size_t to) const {
    const BalanceModel::Partition& info = model_.partitions[partition];
    return !info.fixed && !info.pinned && !model_.nodes[to].slow && !model_.Holds(to, partition) &&
           model_.InRackOf(to, partition, from) <= model_.InRackOf(from, partition, from) &&
           !model_.LeavesLeaderRacks(partition, from, to) &&
           Fits(to, partition, MoveReason::kTopic);
  }

  // Calls `visit(from, to)` for the pairs of stable nodes whose `loads` differ by `gap` or more,
  // the widest gap first, until it returns true. The lightest node wins a tie.
  template <typename Visit>
  bool FindPair(const std::vector<uint64_t>& loads, uint64_t gap, Visit visit) const {
    const auto [least, most] = std::minmax_element(loads.begin(), loads.end());
    if (loads.empty() || *most - *least < gap) return false;
    std::vector<size_t> order(loads.size());
    std::iota(order.begin(), order.end(), 0);
    std::erase_if(order, [this](size_t node) { return !stable_[node]; });
    std::ranges::stable_sort(order, [&](size_t a, size_t b) {
      return std::tuple(loads[a], model_.nodes[a].weight) <
             std::tuple(loads[b], model_.nodes[b].weight);
    });
    for (auto from = order.rbegin(); from != order.rend(); ++from) {
      for (const size_t to : order) {
        if (loads[*from] < loads[to] + gap) break;
        if (visit(*from, to)) return true;
      }
    }
    return false;
  }

  void SpreadTopic(size_t topic) {
    if (model_.topic_starts[topic + 1] - model_.topic_starts[topic] < 2) return;
    std::vector<uint64_t> counts(model_.nodes.size());
    for (bool moved = true; moved && !IsFull();) {
      for (size_t node = 0; node < counts.size(); ++node) {
        counts[node] = model_.PartitionsOn(node, topic).size();
      }

      moved = false;
      // The topic waits for the widest gap. Moves across narrower ones would be undone later.
      const bool has_gap = FindPair(counts, 2, [&](size_t from, size_t to) {
        bool possible = false;
        std::optional<size_t> chosen;
        for (const size_t partition : model_.PartitionsOn(from, topic)) {
          if (!MaySpread(partition, from, to)) continue;
          possible = true;
          if (!MayLeave(partition, from)) continue;
          chosen = partition;
          if (model_.partitions[partition].nodes.front() != from) break;  // needs no handover
        }
        moved = chosen && TryMove(*chosen, from, to, MoveReason::kTopic);
        return possible;
      });
      if (has_gap && !moved) waits_ = true;
    }
  }

  bool HasJustArrived(size_t partition, size_t node) const {
    const auto last = observed_.moves.find(model_.partitions[partition].group);
    return last != observed_.moves.end() && last->second.to == model_.nodes[node].id &&
           last->second.reason >= MoveReason::kRacks &&
           now_ms_ - last->second.began_ms < kSettleInMs;
  }

  // The heaviest replica whose move keeps the order of the two nodes and the spread of its topic.
  std::optional<size_t> BestToEvenOut(size_t from, size_t to) const {
    const uint64_t limit = (model_.nodes[from].weight - model_.nodes[to].weight) / 2;
    std::optional<size_t> best;
    for (const size_t partition : model_.nodes[from].partitions) {
      const uint64_t weight = model_.WeightOf(partition);
      const bool is_better = weight <= limit && (!best || weight > model_.WeightOf(*best));
      if (!is_better || !MaySpread(partition, from, to)) continue;

      const size_t topic = model_.partitions[partition].topic;
      const bool keeps_topic_even =
          model_.PartitionsOn(from, topic).size() > model_.PartitionsOn(to, topic).size();
      if (keeps_topic_even && !HasJustArrived(partition, from) && MayLeave(partition, from)) {
        best = partition;
      }
    }
    return best;
  }

  bool MaySwap(size_t partition, size_t from, size_t to) const {
    return MaySpread(partition, from, to) && !HasJustArrived(partition, from) &&
           MayLeave(partition, from);
  }

  // A heavy replica of `from`, and one of the same topic on `to` that weighs half as much at most.
  // Their swap keeps the order of the two nodes, and brings the nodes closest together.
  struct Swap {
    size_t heavy;
    size_t light;
  };
  std::optional<Swap> BestToSwap(size_t from, size_t to) const {
    const uint64_t limit = (model_.nodes[from].weight - model_.nodes[to].weight) / 2;
    std::optional<Swap> best;
    uint64_t best_gain = 0;
    for (size_t topic = 0; topic < model_.topic_count(); ++topic) {
      std::optional<size_t> light;
      for (const size_t partition : model_.PartitionsOn(to, topic)) {
        if (light && model_.WeightOf(partition) >= model_.WeightOf(*light)) continue;
        if (MaySwap(partition, to, from)) light = partition;
      }
      if (!light) continue;
      for (const size_t heavy : model_.PartitionsOn(from, topic)) {
        if (model_.WeightOf(heavy) < 2 * model_.WeightOf(*light)) continue;
        const uint64_t gain = model_.WeightOf(heavy) - model_.WeightOf(*light);
        if (gain > limit || gain <= best_gain || !MaySwap(heavy, from, to)) continue;
        best = {.heavy = heavy, .light = *light};
        best_gain = gain;
      }
    }
    return best;
  }

  // Both moves begin, or neither: rule 3 would undo a single one.
  bool TrySwap(const Swap& swap, size_t from, size_t to) {
    if (moves_.size() + 2 > options_.max_moves || AwaitsCopies(swap.heavy, to) ||
        AwaitsCopies(swap.light, from)) {
      return false;
    }
    return TryMove(swap.heavy, from, to, MoveReason::kWeight) &&
           TryMove(swap.light, to, from, MoveReason::kWeight);
  }

  bool SpreadWeight() {
    std::vector<uint64_t> weights;
    weights.reserve(model_.nodes.size());
    for (const BalanceModel::Node& node : model_.nodes) weights.push_back(node.weight);
    if (weights.empty()) return false;

    const uint64_t mean =
        std::accumulate(weights.begin(), weights.end(), uint64_t{0}) / weights.size();
    const uint64_t gap = std::max(mean / 100 * kWeightGapPercent, 2 * kMinReplicaWeight);
    bool moved = false;
    const bool has_move = FindPair(weights, gap, [&](size_t from, size_t to) {
      const std::optional<size_t> partition = BestToEvenOut(from, to);
      moved = partition && TryMove(*partition, from, to, MoveReason::kWeight);
      return partition.has_value();
    });
    if (has_move) return moved;

    FindPair(weights, gap, [&](size_t from, size_t to) {
      const std::optional<Swap> swap = BestToSwap(from, to);
      moved = swap && TrySwap(*swap, from, to);
      return swap.has_value();
    });
    return moved;
  }

  const Metadata& metadata_;
  const Observed& observed_;
  const int64_t now_ms_;
  const BalanceOptions& options_;
  BalanceModel model_;
  DiskSpace space_;
  std::vector<bool> stable_;  // by node
  std::map<NodeId, size_t> copies_;
  std::set<size_t> moved_;  // partitions
  bool waits_ = false;      // a rule has a move to make later
  std::vector<ReplicaMove> moves_;
};

}  // namespace

std::vector<ReplicaMove> Balance(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                                 const BalanceOptions& options) {
  return Balancer(metadata, observed, now_ms, options).Run();
}

bool IsStable(NodeId node, const Observed& observed, int64_t now_ms) {
  const NodeObservation& seen = observed.Of(node);
  return seen.reachable &&
         now_ms - std::max(seen.reachable_since_ms, observed.since_ms) >= kBalanceCalmMs;
}

std::string WhyBalanceWaits(const Metadata& metadata, const Observed& observed, int64_t now_ms) {
  if (metadata.settings.balance_paused) return "balancing is paused";
  if (!Has(metadata, feature::kBalancing)) return "balancing begins when all nodes are upgraded";
  if (now_ms - observed.since_ms < kBalanceCalmMs) {
    return base::StrCat("balancing begins ", kBalanceCalmMs / 1000,
                        " s after the election of the controller");
  }
  return "";
}

}  // namespace cairn::cluster
