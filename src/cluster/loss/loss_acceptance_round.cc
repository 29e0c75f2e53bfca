// LossAcceptance: the steps of one request, on the node that has received it.
#include <algorithm>
#include <optional>
#include <utility>

#include "archive/log_extension.h"
#include "base/error_info.h"
#include "base/gather.h"
#include "base/strings.h"
#include "cluster/loss/loss_acceptance.h"
#include "cluster/loss/loss_mark.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"
#include "cluster/rollback/history_check.h"

namespace cairn::cluster {
namespace {

constexpr size_t kArchiveLookupsAtOnce = 64;
constexpr int64_t kGapWaitPollNs = 100'000'000;
constexpr int64_t kGapWaitMs = 5'000;  // `cluster why` reports a longer recovery
// For nodes that went back in time, until they have the metadata and have opened their partitions.
constexpr int64_t kStartWaitMs = 15'000;
constexpr int64_t kStartPollNs = 250'000'000;

NodeId FindStartingNode(const std::map<NodeId, ReplicaEnds>& ends) {
  const auto found = std::ranges::find_if(
      ends, [](const auto& of_node) { return of_node.second.is_starting.value_or(false); });
  return found == ends.end() ? NodeId() : found->first;
}

// Such a replica would elect itself. It stays as it is, and is rebuilt under the new controller.
bool IsFormerSoleController(NodeId node, const ReplicaEnd& end, const LossDecision& decision) {
  return end.went_back() && end.voters == std::vector{node} && end.last != decision.end.last;
}

bool IsGapUnrecorded(const Metadata& metadata, GroupId group, Offset gap_end) {
  const PartitionInfo* const partition = metadata.FindPartition(group);
  const auto end = static_cast<int64_t>(gap_end.value());
  return partition != nullptr && Has(metadata, feature::kRecordedGaps) &&
         !base::Covers(partition->gaps, base::OffsetSpan{end - 1, end});
}

}  // namespace

struct LossAcceptance::Round {
  Round(Request asked, Done then) : request(std::move(asked)), done(std::move(then)) {}
  Round(const Round&) = delete;
  Round& operator=(const Round&) = delete;
  // A node that stops drops its callbacks.
  ~Round() {
    if (done) Finish(ShuttingDown());
  }
  void Finish(absl::StatusOr<std::vector<LossDecision>> result) {
    Done respond = std::exchange(done, nullptr);
    respond(std::move(result));
  }

  Request request;
  Done done;
  bool is_supported = false;  // the nodes know LossChoice
  std::optional<TopicNumber> only = {};
  std::map<NodeId, ReplicaEnds> ends = {};
  std::vector<LossDecision> decisions = {};
  std::string store_failure = {};  // applies to the remaining lookups, too
};

void LossAcceptance::Accept(Request request, Done done) {
  const auto view = core_.metadata();
  absl::Status status = request.topic.empty() ? core_.CheckJoined() : core_.CheckMember();
  // Only the nodes that answer take part. A change of the metadata has its own check.
  std::vector<NodeId> absent(request.without.begin(), request.without.end());
  for (const auto& [id, node] : view->metadata.nodes) {
    if (node.state == NodeState::kDead) absent.push_back(id);
  }
  const bool chooses = request.keep != NodeId();
  status.Update(
      Require(view->metadata, chooses ? feature::kRollbacks : feature::kAcceptLoss, absent));
  if (!status.ok()) return done(std::move(status));

  std::optional<TopicNumber> only;
  if (!request.topic.empty()) {
    const Topic* const topic = view->metadata.FindTopic(request.topic);
    if (topic == nullptr) {
      return done(base::MakeError(absl::StatusCode::kNotFound,
                                  base::StrCat("there is no topic \"", request.topic, "\""),
                                  base::reason::kUnknownTopic, {{"topic", request.topic}}));
    }
    only = topic->number;
  }

  const auto round = std::make_shared<Round>(std::move(request), std::move(done));
  round->is_supported = Require(view->metadata, feature::kLossGaps, absent).ok();
  round->only = only;
  core_.scope.Post([this, round] { Plan(round, core_.NowMs() + kStartWaitMs); });
}

void LossAcceptance::Plan(const SharedRound& round, int64_t deadline_ms) {
  // The plan names the voters that do not answer.
  CollectEnds(core_, [this, round, deadline_ms](EndsOfNodes ends) {
    round->ends = std::move(ends);
    const auto view = core_.metadata();
    const Request& request = round->request;
    if (request.keep != NodeId() && !round->ends.contains(request.keep)) {
      return round->Finish(absl::FailedPreconditionError(
          base::StrCat("nothing was changed, because ", core_.NodeText(request.keep),
                       " does not answer, or is no member")));
    }
    std::vector<LossDecision>& decisions = round->decisions;
    decisions = PlanLoss(view->metadata, round->ends, request.without, request.keep);
    if (round->only) KeepTopic(view->metadata, *round->only, decisions);
    const NodeId starting = FindStartingNode(round->ends);

    // A starting node lists no partition, and other metadata may have other partitions.
    const bool has_controller = !decisions.empty() && decisions[0].end.group == kControllerGroup;
    if (has_controller && (starting != NodeId() || !decisions[0].rebuilt.empty())) {
      decisions.resize(1);
      decisions.front().precedes_partitions = true;
      return CompareArchive(round, 0);
    }
    if (starting == NodeId()) return CompareArchive(round, 0);
    if (core_.NowMs() < deadline_ms) {
      core_.scope.After(kStartPollNs, [this, round, deadline_ms] { Plan(round, deadline_ms); });
      return;
    }
    round->Finish(absl::FailedPreconditionError(base::StrCat(
        "nothing was changed, because ", core_.NodeText(starting),
        " went back in time and has not opened its partitions yet; try again, and give no topic "
        "if the cluster has no controller")));
  });
}

void LossAcceptance::CompareArchive(const SharedRound& round, size_t first) {
  std::vector<LossDecision>& decisions = round->decisions;
  const bool uses_archive = round->is_supported && round->request.choice.loads_archive;
  if (first == decisions.size() || !uses_archive) return NameTransactions(round);

  const size_t end = std::min(first + kArchiveLookupsAtOnce, decisions.size());
  const base::Gather<bool> compared(
      [this, round, end](bool /*unused*/) { CompareArchive(round, end); });
  for (size_t i = first; i < end; ++i) {
    LossDecision& decision = decisions[i];
    if (!decision.continues()) continue;
    decision.archive_error = round->store_failure;
    if (!decision.continues()) continue;
    archive_.FindRange(
        decision.end.group, decision.end.end_offset,
        compared.Part(
            [round, &decision](bool /*unused*/, const absl::StatusOr<LossArchive::Range>& chain) {
              if (!chain.ok()) {
                decision.archive_error = std::string(chain.status().message());
                const bool affects_all_groups =
                    !absl::IsDataLoss(chain.status()) && !absl::IsOutOfRange(chain.status());
                if (affects_all_groups) round->store_failure = decision.archive_error;
              } else if (archive::IsAhead(chain->end, decision.end.last.term,
                                          decision.end.last.index)) {
                decision.archived_end = chain->end.offset;
              }
            }));
  }
}

void LossAcceptance::NameTransactions(const SharedRound& round) {
  const auto view = core_.metadata();
  for (LossDecision& one : round->decisions) {
    const bool has_gap = round->is_supported && round->request.choice.leaves_gap &&
                         TakesLossGap(view->metadata, one.end.group);
    one.next_offset = has_gap ? log::OffsetAfterLossGap(one.kept_end()) : one.kept_end();
  }
  auto then = [this, round](std::vector<LossDecision> named) {
    if (round->request.dry_run) return round->Finish(std::move(named));
    round->decisions = std::move(named);
    SendNotices(round);
  };
  const auto coordinators = transactions();
  if (coordinators == nullptr || round->decisions.empty()) return then(std::move(round->decisions));
  coordinators->Name(std::move(round->decisions), core_.scope.Bind(std::move(then)));
}

// No replica may be elected before all of them know of the loss.
void LossAcceptance::SendNotices(const SharedRound& round) {
  if (!round->is_supported) return Announce(round);
  std::map<GroupId, const LossDecision*> continuing;
  for (const LossDecision& one : round->decisions) {
    if (!one.archive_error.empty()) {
      return round->Finish(base::MakeError(
          absl::StatusCode::kFailedPrecondition,
          base::StrCat("nothing was changed, because the archive may have more records, and cannot "
                       "be read: ",
                       one.archive_error, "; restore access to it, or use --without-archive"),
          base::reason::kArchiveUnreachable));
    }
    if (one.continues()) continuing[one.end.group] = &one;
  }

  const base::Gather<absl::Status> noted(
      core_.scope.Bind([this, round](const absl::Status& status) {
        if (!status.ok()) return round->Finish(status);
        Announce(round);
      }));

  for (const auto& [node, ends] : round->ends) {
    LossNotice notice{.choice = round->request.choice};
    for (const ReplicaEnd& end : ends.replicas) {
      const auto found = continuing.find(end.group);
      if (found == continuing.end()) continue;
      const LossDecision& decision = *found->second;
      notice.groups.push_back(end.group);

      if (Contains(decision.rebuilt, node)) {
        if (!notice.rebuilt) notice.rebuilt.emplace();
        notice.rebuilt->push_back(decision.end);
      } else if (decision.continues_alone && end.group == kControllerGroup) {
        if (node != decision.source) continue;
        notice.elected.push_back(decision.end);
        notice.elected.back().voters = {node};
      } else if (!decision.continues_alone && !decision.end.awaits_archive &&
                 !IsFormerSoleController(node, end, decision)) {
        notice.elected.push_back(decision.end);
      }
    }

    if (notice.groups.empty()) continue;
    core_.CallNode<calls::NoteLoss>(
        node, std::move(notice),
        noted.Part([](absl::Status& all, const absl::Status& one) { all.Update(one); }));
  }
}

void LossAcceptance::Announce(const SharedRound& round) {
  std::map<NodeId, ReplicaEnds> accepted;
  for (const LossDecision& decision : round->decisions) {
    if (!decision.continues() || decision.continues_alone) continue;
    for (const NodeId voter : decision.end.voters) {
      if (round->ends.contains(voter)) accepted[voter].replicas.push_back(decision.end);
    }
  }

  std::optional<RecoverPartitions> recovery = RecoveryOf(round->decisions);
  const base::Gather<absl::Status> announced(
      core_.scope.Bind([this, round](const absl::Status& status) {
        if (!status.ok()) return round->Finish(status);
        AwaitGaps(round, core_.NowMs() + kGapWaitMs);
      }));
  if (recovery) {
    // A node that the operator has given up, and that could not apply the command, is fenced too.
    const auto view = core_.metadata();
    for (const NodeId node : round->request.without) {
      const bool is_unlisted =
          view->metadata.FindNode(node) != nullptr && !Contains(recovery->nodes, node);
      if (is_unlisted && !Supports(view->metadata, node, recovery->Needs())) {
        recovery->nodes.push_back(node);
      }
    }
    commands_.Run(
        *std::move(recovery), CommitOptions(),
        announced.Part([](absl::Status& all, const absl::StatusOr<CommandResult>& applied) {
          all.Update(applied.status());
        }));
  }

  for (auto& [node, of_node] : accepted) {
    core_.CallNode<calls::AcceptEnds>(
        node, std::move(of_node),
        announced.Part([](absl::Status& all, const absl::Status& one) { all.Update(one); }));
  }
}

// A transaction that begins before the gap is fenced, so the operator's next step should come
// later.
void LossAcceptance::AwaitGaps(const SharedRound& round, int64_t deadline_ms) {
  std::map<NodeId, std::map<GroupId, Offset>> gaps;
  for (const LossDecision& one : round->decisions) {
    if (one.continues() && one.next_offset > one.kept_end())
      gaps[one.source][one.end.group] = one.next_offset;
  }

  const base::Gather<size_t> missing(core_.scope.Bind([this, round, deadline_ms](size_t count) {
    if (count == 0 || core_.NowMs() >= deadline_ms)
      return round->Finish(std::move(round->decisions));
    core_.scope.After(kGapWaitPollNs,
                      [this, round, deadline_ms] { AwaitGaps(round, deadline_ms); });
  }));

  // The operator's next look at a lag must not count the gap.
  const auto view = core_.metadata();
  for (const auto& [node, of_node] : gaps) {
    for (const auto& [group, end] : of_node) {
      if (IsGapUnrecorded(view->metadata, group, end)) ++*missing;
    }
  }

  for (auto& [node, of_node] : gaps) {
    auto count_missing = [due = std::move(of_node)](size_t& count,
                                                    const absl::StatusOr<ReplicaEnds>& ends) {
      count += due.size();
      // The gaps of a node that does not answer count as missing.
      if (!ends.ok()) return;
      for (const ReplicaEnd& end : ends->replicas) {
        const auto gap = due.find(end.group);
        if (gap != due.end() && end.end_offset >= gap->second) --count;
      }
    };
    core_.peers.Call<calls::ListEnds>(node, {}, missing.Part(std::move(count_missing)));
  }
}

}  // namespace cairn::cluster
