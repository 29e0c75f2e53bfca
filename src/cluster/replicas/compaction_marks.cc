#include "cluster/replicas/compaction_marks.h"

#include <algorithm>
#include <utility>

#include "kafka/field_codec.h"

namespace cairn::cluster {

// Collects the groups' answers to one report.
struct CompactionMarks::Gathering {
  CleanAnswer answer;
  size_t open;
  Answered done;

  void Add(const CleanAnswer::Log* log) {
    if (log != nullptr) answer.logs.push_back(*log);
    if (--open == 0) done(std::move(answer));
  }
};

void CompactionMarks::AddMethods(PeerMethods& methods) {
  methods.Add(
      PeerMethod::kClean, PeerMethods::Callers::kMembers,
      [self = shared_from_this()](PeerRequest request) {
        auto report = kafka::DecodeFields<CleanReport>(request.payload);
        if (!report.ok()) return request.responder.Respond(report.status());
        self->dependencies_.loop->Post(
            [self, from = request.from, report = *std::move(report),
             responder = std::make_shared<consensus::PeerResponder>(std::move(request.responder))] {
              self->Take(from, report, [responder](const CleanAnswer& answer) {
                responder->Respond(kafka::EncodeFields(answer));
              });
            });
      });
}

void CompactionMarks::Take(NodeId from, const CleanReport& report, Answered done) {
  // Forget deleted topics and replicas that have moved away.
  std::erase_if(groups_, [this](const auto& known) {
    return dependencies_.host->Find(known.first) == nullptr;
  });
  const auto gathering = std::make_shared<Gathering>();
  gathering->open = report.logs.size() + 1;
  gathering->done = std::move(done);
  for (const CleanReport::Log& log : report.logs) {
    const auto hosted = dependencies_.host->Find(GroupId(static_cast<uint64_t>(log.group)));
    if (hosted == nullptr || hosted->replica == nullptr ||
        !(hosted->replica->is_leader() || hosted->replica->serves_reads())) {
      gathering->Add(nullptr);
      continue;
    }
    // Only a leader that a majority has just confirmed knows the members.
    hosted->loop->Post([self = shared_from_this(), hosted, from, log, gathering] {
      hosted->replica->ReadBarrier([self, hosted, from, log, gathering](const absl::Status& leads) {
        const consensus::ReplicaStatus status = hosted->replica->ConfirmedStatus();
        const bool settled = leads.ok() && status.configuration_committed;
        self->dependencies_.loop->Post([self, from, log, gathering, settled, status] {
          if (!settled) return gathering->Add(nullptr);
          const CleanAnswer::Log answer = self->Judge(from, log, status);
          gathering->Add(&answer);
        });
      });
    });
  }
  gathering->Add(nullptr);
}

CleanAnswer::Log CompactionMarks::Judge(NodeId from, const CleanReport::Log& log,
                                        const consensus::ReplicaStatus& status) {
  const GroupId id(static_cast<uint64_t>(log.group));
  Group& group = groups_[id];
  // After a change of members, each node must report again: it may have been removed and added.
  if (group.configuration != status.configuration_index) {
    group = {.configuration = status.configuration_index};
  }
  if (Index(static_cast<uint64_t>(log.configuration)) == group.configuration) {
    group.said[from] = {.clean = Offset(static_cast<uint64_t>(log.clean)), .empty = log.empty};
  }
  Offset mark(UINT64_MAX);
  for (const consensus::Member& member : status.configuration.members()) {
    const auto said = group.said.find(member.node);
    mark = std::min(mark, said == group.said.end() ? Offset() : said->second.clean);
  }
  return {.group = log.group,
          .configuration = static_cast<int64_t>(group.configuration.value()),
          .member = status.configuration.Contains(from),
          .mark = static_cast<int64_t>(mark.value()),
          .archived = static_cast<int64_t>(
              std::min(dependencies_.archived_end(id), Offset(INT64_MAX)).value())};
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
