#include "cluster/node/shortage_reporter.h"

#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/replicas/arranger.h"
#include "cluster/rollback/readmission.h"
#include "cluster/upkeep/clock_watch.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kLongTransactionMs = 600'000;

// A possible loss cannot be repaired, so it is reported for a limited time.
constexpr int64_t kReportLossMs = 3'600'000;

std::string PossibleLoss(const NodeCore& core) {
  std::vector<GroupId> groups;
  for (const auto& hosted : core.host->Troubled()) {
    if (hosted->continues_after_loss && core.NowMs() - hosted->opened_ms < kReportLossMs) {
      groups.push_back(hosted->spec.group);
    }
  }
  if (groups.empty()) return "";
  return base::StrCat("acknowledged records may be lost in ",
                      core.metadata()->metadata.GroupText(groups.front()),
                      groups.size() > 1 ? base::StrCat(" and ", groups.size() - 1, " more") : "",
                      ", which had no other replica; the node's log has the offsets");
}

// The oldest transaction that has been open for long in a partition that the node leads.
std::string TransactionTrouble(const NodeCore& core) {
  if (!UsesTransactions(core.metadata()->metadata)) return "";
  const int64_t now_ms = core.dependencies.clock->WallMs();
  std::optional<broker::OpenTransaction> oldest;
  GroupId group;
  for (const auto& hosted : core.host->All()) {
    if (hosted->replica == nullptr || !hosted->partition->has_transactions()) continue;
    const auto open = hosted->partition->oldest_transaction();
    if (!open || !hosted->replica->is_leader()) continue;
    if (oldest && oldest->started_ms <= open->started_ms) continue;
    oldest = open;
    group = hosted->spec.group;
  }
  if (!oldest || now_ms - oldest->started_ms < kLongTransactionMs) return "";
  return base::StrCat(core.metadata()->metadata.GroupText(group), ": a transaction of producer ",
                      oldest->producer, " has been open for ",
                      (now_ms - oldest->started_ms) / 60'000,
                      " min; committed reads stop at offset ", oldest->first.value(),
                      "; see `cairn transaction list --open`");
}

// A sole voter that found the disk full stays its group's leader, but does not lead until it has
// read its log again. On a slow disk that takes seconds.
std::optional<GroupId> FindResumingReplica(const NodeCore& core) {
  if (!core.host->counters().raft.no_space) return std::nullopt;
  for (const auto& hosted : core.host->All()) {
    if (hosted->replica == nullptr) continue;
    const bool is_resuming = hosted->leader() == core.id() && !hosted->replica->is_leader();
    if (is_resuming) return hosted->spec.group;
  }
  return std::nullopt;
}

}  // namespace

ShortageReporter::ShortageReporter(NodeCore& core, const Tenants& tenants)
    : core_(core), tenants_(tenants) {
  core.peers.Serve<calls::Shortage>([this](NodeId from, std::string shortage, auto respond) {
    core_.shortages.Take(from, std::move(shortage), core_.NowMs());
    respond(absl::OkStatus());
  });
}

// A node whose disk takes no writes hands over all its leads, because other nodes can still store
// records.
void ShortageReporter::LookAtDisk() {
  core_.disk_watch->Poll();
  const absl::Status disk = core_.disk_watch->state().status;
  if (!absl::IsUnavailable(disk)) return;
  core_.host->GiveUpLeads(
      base::MakeError(absl::StatusCode::kUnavailable,
                      base::StrCat(core_.metadata()->metadata.NodeText(core_.id()), ": ",
                                   base::StdView(disk.message())),
                      base::reason::kDiskFailed));
  if (core_.controller->replica().is_leader()) {
    // There may be no successor.
    core_.controller->replica().Transfer(NodeId(), "its disk has failed").IgnoreError();
  }
  // The farewell keeps other nodes from handing a lead back to this preferred leader.
  for (const NodeId other : core_.OtherMembers()) core_.peers.Notify<calls::Farewell>(other, {});
}

// Tells every other node, because operators may ask any node about the cluster.
void ShortageReporter::TellShortage(std::vector<std::string> more_lines) {
  std::string words = Shortage();
  for (std::string& line : core_.readmission->Troubles()) more_lines.push_back(std::move(line));
  more_lines.push_back(tenants_.Trouble());
  // These come last, because releases before 0.7 cut a long report.
  for (std::string& line : duties_.Poll()) more_lines.push_back(std::move(line));
  for (const std::string& line : more_lines) {
    if (!line.empty()) words += base::StrCat(words.empty() ? "" : "\n", line);
  }
  core_.shortages.Take(core_.id(), words, core_.NowMs());

  // The controller also needs to hear that nothing is wrong.
  const bool tells_all = !words.empty() || reported_shortage_;
  reported_shortage_ = !words.empty();
  const NodeId controller = core_.ControllerToCall();
  for (const NodeId node : core_.KnownOthers()) {
    if (tells_all || node == controller) core_.peers.Notify<calls::Shortage>(node, words);
  }
}

// Returns one line for each cause, or "" if the node lacks nothing.
std::string ShortageReporter::Shortage() const {
  std::string shortage = core_.clock_watch->trouble();
  const auto add = [&shortage](const std::string& one) {
    if (!one.empty()) shortage += base::StrCat(shortage.empty() ? "" : "\n", one);
  };

  add(core_.gate->Trouble());
  add(TransactionTrouble(core_));
  add(PossibleLoss(core_));
  if (const auto schemas = core_.host->schemas().Get()) add(schemas->Trouble());

  if (core_.host->disk_full()) {
    add(base::StrCat("its disk is full: ", core_.options.broker.data_dir,
                     " has no space for records"));
    return shortage;
  }
  if (const absl::Status disk = core_.disk_watch->state().status; !disk.ok()) {
    add(std::string(disk.message()));
    return shortage;
  }

  if (const auto group = FindResumingReplica(core_)) {
    add(base::StrCat("its disk was full, and ", core_.metadata()->metadata.GroupText(*group),
                     " has not resumed yet"));
    return shortage;
  }
  if (const auto group = core_.arranger->WaitsForArchive()) {
    add(base::StrCat("it is waiting for the archive before opening ",
                     core_.metadata()->metadata.GroupText(*group)));
    return shortage;
  }

  // Damage is left out: the Repairer reports it.
  for (const auto& hosted : core_.host->Troubled()) {
    const bool opened = hosted->replica != nullptr;
    const bool has_fault = opened ? hosted->replica->closed() : !absl::IsDataLoss(hosted->status);
    if (!has_fault || hosted->damaged()) continue;
    const std::string group = core_.metadata()->metadata.GroupText(hosted->spec.group);
    add(opened ? base::StrCat("it closed ", group,
                              " after a disk fault and will reopen it; see its log for the cause")
               : base::StrCat("it cannot open ", group, ": ",
                              base::StdView(hosted->status.message())));
    return shortage;
  }
  return shortage;
}

}  // namespace cairn::cluster
