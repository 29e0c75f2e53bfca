// Snapshots: the state documents in a backup or an archive (docs/adr/0057).
//
// Invariant: a snapshot's log ends were read after its offsets. So records up to those ends include
// every result that an application had written when it committed these offsets.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/snapshot_objects.h"
#include "env/object_store.h"
#include "state/document.h"

namespace cairn::state {

using SnapshotList = std::vector<backup::SnapshotObject>;

// `done` runs on the store's executor. Errors: those of the store.
void ListSnapshots(env::ObjectStore& store, const base::Uuid& cluster,
                   env::ObjectStore::Done<SnapshotList> done);
// Errors: also OUT_OF_RANGE beyond kMaxDocumentBytes, within the call.
void PutSnapshot(env::ObjectStore& store, const std::string& name, const Document& snapshot,
                 env::ObjectStore::Done<env::PutResult> done);
// Blocks. Errors: also DATA_LOSS naming the object.
absl::StatusOr<Document> ReadSnapshot(env::ObjectStore& store, const std::string& name);

// Equal for snapshots that differ only in their log ends. The earlier one then serves every restore
// that the later one would.
std::string Fingerprint(const Document& snapshot);

// The id of a topic in `held` that ends before the snapshot's log ends; nullopt if there is none.
std::optional<std::string> FindTopicBehind(const Document& snapshot, const LogEnds& held);

// Removes the topics that `topic_ids` does not list, with their offsets.
void KeepListedTopics(Document& snapshot);

}  // namespace cairn::state
