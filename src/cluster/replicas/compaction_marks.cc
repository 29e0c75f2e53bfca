#include "cluster/replicas/compaction_marks.h"

#include <algorithm>
#include <utility>

#include "base/gather.h"
#include "cluster/peers/peer_calls.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {

CompactionMarks::CompactionMarks(Dependencies dependencies)
    : dependencies_(std::move(dependencies)), scope_(*dependencies_.loop) {
  dependencies_.peers->Serve<calls::Clean>(scope_, std::bind_front(&CompactionMarks::Take, this));
}

void CompactionMarks::Take(NodeId from, const CleanReport& report,
                           absl::AnyInvocable<void(CleanAnswer)> done) {
  // Forget deleted topics and replicas that have moved away.
  std::erase_if(groups_, [this](const auto& known) {
    return dependencies_.host->Find(known.first) == nullptr;
  });

  const base::Gather<CleanAnswer> answer(std::move(done));
  for (const CleanReport::Log& log : report.logs) {
    const auto hosted = dependencies_.host->Find(log.group);
    if (hosted == nullptr || hosted->replica == nullptr) continue;
    const bool may_lead = hosted->replica->is_leader() || hosted->replica->serves_reads();
    if (!may_lead) continue;

    auto judge = scope_.Bind(
        answer.Part([this, from, log](CleanAnswer& all, bool leads, const auto& status) {
          if (leads && status.configuration_committed) all.logs.push_back(Judge(from, log, status));
        }));
    // Only a leader that a majority has just confirmed knows the members.
    hosted->loop->Post([hosted, part = std::move(judge)]() mutable {
      hosted->replica->ReadBarrier(
          [hosted, then = std::move(part)](const absl::Status& leads) mutable {
            then(leads.ok(), hosted->replica->ConfirmedStatus());
          });
    });
  }
}

CleanAnswer::Log CompactionMarks::Judge(NodeId from, const CleanReport::Log& log,
                                        const consensus::ReplicaStatus& status) {
  Group& group = groups_[log.group];
  // After a change of members, each node must report again: it may have been removed and added.
  if (group.configuration != status.configuration_index) {
    group = {.configuration = status.configuration_index};
  }
  if (log.configuration == group.configuration) {
    group.said[from] = {.clean = log.clean, .empty = log.empty};
  }
  Offset mark(UINT64_MAX);
  for (const consensus::Member& member : status.configuration.members()) {
    const auto said = group.said.find(member.node);
    mark = std::min(mark, said == group.said.end() ? Offset() : said->second.clean);
  }
  return {.group = log.group,
          .configuration = group.configuration,
          .member = status.configuration.Contains(from),
          .mark = mark,
          .archived = dependencies_.archived_end(log.group)};
}

EmptyNodes CompactionMarks::empty_nodes() const {
  EmptyNodes nodes;
  for (const auto& [id, group] : groups_) {
    for (const auto& [node, said] : group.said) {
      if (said.empty) nodes.Add(id, group.configuration, node);
    }
  }
  return nodes;
}

}  // namespace cairn::cluster
