#include "cluster/node/reports.h"

#include <utility>

#include "base/strings.h"
#include "broker/restore_hold.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {

namespace {

// Without a controller, the error is all that `cairn cluster why` prints.
absl::Status WithWaitsOfGate(const absl::Status& error, const MetadataGate& gate) {
  std::string message(error.message());
  if (!gate.caught_up())
    message += "; this node has not caught up with the metadata since it started";
  if (gate.waiting_ms() > 0) message += "; retention and compaction wait for a controller";
  absl::Status extended(error.code(), message);
  error.ForEachPayload([&extended](absl::string_view type, const absl::Cord& payload) {
    extended.SetPayload(type, payload);
  });
  return extended;
}

}  // namespace

Reports::Reports(NodeCore& core, const Registration& standing)
    : core_(core), registration_(standing) {
  core.peers.Serve<calls::Explain>(core.scope, [this](NodeId from, NoPayload, auto respond) {
    core_.supervisor->WhenLooked([this, from, then = std::move(respond)]() mutable {
      absl::StatusOr<ClusterReport> report = ReportHere();
      if (report.ok()) {
        const auto view = core_.metadata();
        report->legacy_format = !Supports(view->metadata, from, feature::kLagReports);
        if (!Supports(view->metadata, from, feature::kPartitionTotals)) report->totals.reset();
      }
      then(std::move(report));
    });
  });
  core.peers.Serve<calls::Inquire>([this](NodeId, Inquiry inquiry, auto respond) {
    AnswerInquiry(std::move(inquiry), std::move(respond));
  });
}

std::vector<ServerView> Reports::Servers() const {
  const auto view = core_.metadata();
  NodeId leader;
  if (const Topic* topic = view->metadata.FindTopic(broker::kDefaultTopic)) {
    leader = core_.LeaderOf(topic->group(0));
  }
  std::vector<ServerView> servers;
  for (const auto& [id, node] : view->metadata.nodes) {
    if (!node.is_member()) continue;
    servers.push_back({.name = node.description.name,
                       .rpc_address = node.description.rpc_address,
                       .leads_default = id == leader});
  }
  return servers;
}

void Reports::Report(ReportDone done) {
  if (absl::Status status = core_.CheckRunning(); !status.ok()) return done(std::move(status));
  core_.peers.CallLeader<calls::Explain>(
      kControllerGroup, {},
      [this, then = std::move(done)](absl::StatusOr<ClusterReport> report) mutable {
        // A standby remembers its last leader, however long that node has been silent.
        const bool lost = !report.ok() && !core_.answering.missing_voters().empty();
        if (lost) report = core_.NoLeader(kControllerGroup);
        if (!report.ok()) return then(WithWaitsOfGate(report.status(), *core_.gate));
        then(std::move(report));
      });
}

absl::StatusOr<ClusterReport> Reports::ReportHere() const {
  if (!core_.controller->replica().is_leader()) return core_.NoLeader(kControllerGroup);
  const Observed& observed = core_.supervisor->observed();
  const int64_t now_ms = core_.NowMs();

  ClusterReport report;
  report.controller = core_.id();
  for (const auto& [node, seen] : observed.nodes) {
    if (node == core_.id() || seen.reachable) report.reachable.push_back(node);
  }
  report.groups = LiveViews(observed, now_ms, kMaxGroupsInClusterReport);
  const PartitionTotals totals = CountPartitions(core_.metadata()->metadata, observed, now_ms);
  report.totals = totals;

  // Plan again, because the last round of the reconcile loop may have missed the latest change.
  ReconcilePlan plan = Reconcile(core_.metadata()->metadata, observed, now_ms);
  report.waits = std::move(plan.waits);
  for (Wait& wait : BalanceWaits(core_.metadata()->metadata, observed, now_ms)) {
    if (report.waits.size() < kMaxWaits) report.waits.push_back(std::move(wait));
  }

  const auto view = core_.metadata();
  for (const auto& [number, topic] : view->metadata.topics) {
    if (!broker::IsHeldForRestore(topic.settings) || report.waits.size() >= kMaxWaits) continue;
    report.waits.push_back({"topic " + topic.name,
                            base::StrCat(broker::kRestoreHoldWait, "; if that was interrupted, ",
                                         broker::RestoreHoldRemedy(topic.name))});
  }

  if (totals.offline > 0 && report.waits.size() < kMaxWaits) {
    report.waits.push_back(
        {"cluster", base::StrCat("has ", totals.offline, " offline and ", totals.under_replicated,
                                 " under-replicated of its ",
                                 Plural(static_cast<size_t>(totals.partitions), "partition"))});
  }
  if (!plan.commands.empty()) report.waits.push_back({"cluster", "changes are pending"});

  // Removed nodes count, so that a cluster may shrink without a change of its configuration.
  const int32_t joined = core_.metadata()->metadata.next_node.value() - 1;
  if (std::cmp_less(joined, core_.options.bootstrap_expect)) {
    report.waits.push_back(
        {"cluster", base::StrCat("only ", joined, " of the ", core_.options.bootstrap_expect,
                                 " nodes of bootstrap_expect have joined; a node with the data of "
                                 "another cluster cannot join")});
  }
  for (const auto& [cluster, claim] : registration_.claims()) {
    report.waits.push_back({"cluster", base::StrCat(claim, "; clients may write to either")});
  }
  return report;
}

void Reports::Ask(NodeId node, Inquiry inquiry, InquiryDone done, int64_t timeout_ns) {
  if (absl::Status status = core_.CheckRunning(); !status.ok()) return done(std::move(status));
  if (absl::Status status = CheckInquiry(inquiry); !status.ok()) return done(std::move(status));
  if (node.value() == 0 || node == core_.id())
    return AnswerInquiry(std::move(inquiry), std::move(done));
  if (absl::Status status = core_.CheckMemberNode(node); !status.ok())
    return done(std::move(status));
  core_.CallNode<calls::Inquire>(node, std::move(inquiry), std::move(done), timeout_ns);
}

void Reports::AnswerInquiry(Inquiry inquiry, InquiryDone done) {
  if (!core_.dependencies.answer_inquiry) {
    return done(absl::UnimplementedError("this node does not provide status reports"));
  }
  core_.dependencies.answer_inquiry(
      std::move(inquiry), [self = core_.NodeText(core_.id()),
                           done = std::move(done)](absl::StatusOr<std::string> answer) mutable {
        if (answer.ok() && answer->size() > kMaxInquiryAnswerBytes) {
          return done(absl::ResourceExhaustedError(base::StrCat(
              "the status report of ", self, " is ", answer->size(), " bytes, over the limit of ",
              kMaxInquiryAnswerBytes,
              "; request fewer metrics by name, or lower --metrics-max-partitions on that node")));
        }
        done(std::move(answer));
      });
}

}  // namespace cairn::cluster
