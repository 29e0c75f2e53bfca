#include "cluster/node/archive_references.h"

#include <cstdint>
#include <string>
#include <utility>

#include "broker/internal_topic.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/replicas/replication_steps.h"
#include "consensus/peer/peer_codec.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

using consensus::ReferenceResult;

// The server starts its archive service after the node.
constexpr int64_t kArchiveStartsWithinMs = 3'000;

LoadRequest ToLoadRequest(GroupId group, const consensus::EntriesReference& reference) {
  return {.group = group,
          .term = reference.term,
          .prev_index = reference.prev_index,
          .prev_term = reference.prev_term,
          .commit = reference.commit,
          .first_offset = reference.first_offset,
          .count = static_cast<int32_t>(reference.count),
          .digest = static_cast<int32_t>(reference.digest),
          .throttled = reference.throttled};
}

consensus::EntriesReference ToReference(const LoadRequest& request) {
  return {.term = request.term,
          .prev_index = request.prev_index,
          .prev_term = request.prev_term,
          .commit = request.commit,
          .first_offset = request.first_offset,
          .count = static_cast<uint32_t>(request.count),
          .digest = static_cast<uint32_t>(request.digest),
          .throttled = request.throttled};
}

ReferenceResult ToReferenceResult(const absl::StatusOr<LoadAnswer>& answer) {
  if (!answer.ok()) return ReferenceResult::kBusy;  // usually a lost connection
  const auto result = static_cast<ReferenceResult>(answer->result);
  const bool known = result == ReferenceResult::kLoaded || result == ReferenceResult::kBusy;
  return known ? result : ReferenceResult::kFailed;
}

}  // namespace

ArchiveReferences::ArchiveReferences(NodeCore& core)
    : core_(core),
      loader_(*core.dependencies.clock, core.loop(),
              [this](GroupId group, const archive::EntryRange& range, archive::EntriesDone done) {
                Read(group, range, std::move(done));
              }) {
  core.peers.Serve<calls::LoadEntries>(
      core.scope, [this](NodeId from, const LoadRequest& request, auto respond) {
        const Received received{from, request.group, ToReference(request)};
        const consensus::EntriesReference& reference = received.reference;
        const bool is_possible = reference.count != 0 &&
                                 reference.count <= consensus::kMaxEntriesPerMessage &&
                                 reference.prev_index.value() <= INT64_MAX;
        if (!is_possible) {
          return respond(absl::InvalidArgumentError("a reference to an impossible range"));
        }

        const int64_t delay_ms = reference.throttled ? core_.copies.DelayMs(core_.NowMs()) : 0;
        ResultDone done = [answer = std::move(respond)](ReferenceResult result) mutable {
          answer(LoadAnswer{static_cast<int8_t>(result)});
        };
        core_.scope.After(delay_ms * 1'000'000, [this, received, then = std::move(done)]() mutable {
          Load(received, std::move(then));
        });
      });
}

// ---- the leader ----

Offset ArchiveReferences::ArchivedEnd(GroupId group) const {
  const auto reads = core_.archive_reads();
  if (reads == nullptr) return {};
  const auto view = core_.metadata();
  const Topic* const topic = view->metadata.FindTopic(TopicOf(group));
  if (topic == nullptr || !Has(view->metadata, feature::kArchiveReferences)) return {};
  // The archive of a compacted topic has records that the replicas have dropped (docs/adr/0028).
  if (broker::MayLackRecords(topic->settings) || broker::IsInternalName(topic->name)) return {};
  return reads->ArchivedEnd(group);
}

void ArchiveReferences::SendReference(NodeId to, GroupId group,
                                      const consensus::EntriesReference& reference,
                                      ResultDone done) {
  core_.peers.Call<calls::LoadEntries>(
      to, ToLoadRequest(group, reference),
      [then = std::move(done)](const absl::StatusOr<LoadAnswer>& answer) mutable {
        then(ToReferenceResult(answer));
      });
}

// ---- the follower ----

void ArchiveReferences::Read(GroupId group, const archive::EntryRange& range,
                             archive::EntriesDone done) {
  const auto hosted = core_.host->Find(group);
  if (hosted == nullptr) return done(absl::NotFoundError("this node has no replica of the group"));
  const auto reads = core_.archive_reads();
  if (reads != nullptr) {
    return reads->ReadEntries(ArchiveFolder(core_.cluster_id(), hosted->spec), range,
                              std::move(done));
  }
  const bool starting = core_.NowMs() - core_.member_since_ms < kArchiveStartsWithinMs;
  done(absl::Status(starting ? absl::StatusCode::kUnavailable : absl::StatusCode::kNotFound,
                    "this node was started without --archive-url"));
}

void ArchiveReferences::Load(const Received& received, ResultDone done) {
  const consensus::EntriesReference& reference = received.reference;
  const Index from = reference.prev_index + 1;
  loader_.Load(received.group,
               {.offset = reference.first_offset, .from = from, .limit = from + reference.count},
               [this, received,
                then = std::move(done)](absl::StatusOr<std::vector<log::Entry>> entries) mutable {
                 if (entries.ok()) return Deliver(received, *std::move(entries), std::move(then));
                 then(absl::IsAborted(entries.status()) ? ReferenceResult::kBusy
                                                        : Refuse(received.group, entries.status()));
               });
}

void ArchiveReferences::Deliver(const Received& received, std::vector<log::Entry> entries,
                                ResultDone done) {
  const consensus::EntriesReference& reference = received.reference;
  if (!core_.replication_steps().Matches(reference, entries)) {
    return done(Refuse(received.group,
                       absl::DataLossError("the archived entries differ from the leader's")));
  }

  size_t bytes = 0;
  for (const log::Entry& entry : entries) bytes += entry.size_bytes();
  consensus::Message message = consensus::AppendEntries{.term = reference.term,
                                                        .prev_index = reference.prev_index,
                                                        .prev_term = reference.prev_term,
                                                        .commit = reference.commit,
                                                        .count = reference.count,
                                                        .entries = std::move(entries),
                                                        .may_wait = true};
  if (const absl::Status sane = consensus::CheckMessage(message); !sane.ok()) {
    return done(Refuse(received.group, sane));
  }

  const auto hosted = core_.host->Find(received.group);
  // A node that has ended ignores all Raft messages.
  if (hosted == nullptr || hosted->replica == nullptr || core_.ended) {
    return done(ReferenceResult::kBusy);
  }

  if (reference.throttled) core_.copies.Charge(bytes, core_.NowMs());
  core_.host->counters().raft.loaded_entry_bytes.Add(bytes);
  // The answer waits for the replica, so that the leader's next heartbeat finds the entries there.
  hosted->loop->Post([hosted, leader = received.leader, append = std::move(message),
                      then = std::move(done)]() mutable {
    hosted->replica->Receive(leader, std::move(append));
    then(ReferenceResult::kLoaded);
  });
}

ReferenceResult ArchiveReferences::Refuse(GroupId group, const absl::Status& why) {
  core_.Event(EventLevel::kWarn, "cannot load from the archive; the leader sends the records",
              {{"group", core_.metadata()->metadata.GroupText(group)},
               {"error", std::string(why.message())}});
  return ReferenceResult::kFailed;
}

}  // namespace cairn::cluster
