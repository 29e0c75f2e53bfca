#include "backup/prune_copies.h"

#include <utility>
#include <vector>

#include "archive/chain_start.h"
#include "archive/object_names.h"
#include "backup/object_sequence.h"
#include "base/status_macros.h"
#include "env/waiting.h"

namespace cairn::backup {
namespace {

absl::Status DeleteStored(env::ObjectStore& store, const std::string& name) {
  return env::Await<absl::Status>([&](auto done) { store.Delete(name, std::move(done)); });
}

// Deletes the objects in `folder` whose names begin with an offset below `start`, oldest first.
absl::Status DeleteBelow(env::ObjectStore& store, const std::string& folder, Offset start) {
  CAIRN_ASSIGN_OR_RETURN(const auto objects, env::ListObjects(store, folder, ""));
  const std::string kept = archive::ObjectName(folder, start);
  for (const env::ObjectInfo& object : objects) {
    if (object.name < kept) CAIRN_RETURN_IF_ERROR(DeleteStored(store, object.name));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status DeleteParts(env::ObjectStore& store, const std::string& folder,
                         const archive::ChainBase& base) {
  for (const archive::ChainBase::Part& part : base.parts) {
    CAIRN_RETURN_IF_ERROR(DeleteStored(store, base.InfoOf(folder, part).name));
  }
  return absl::OkStatus();
}

absl::Status PruneCopies(env::ObjectStore& store, const std::string& folder) {
  CAIRN_ASSIGN_OR_RETURN(const archive::FoundBases found,
                         env::Await<absl::StatusOr<archive::FoundBases>>([&](auto done) {
                           archive::FindBases(store, folder, std::move(done));
                         }));
  if (found.bases.size() < 2) return absl::OkStatus();
  const archive::ChainBase& previous = found.bases[found.bases.size() - 2];
  // The marker comes first: it tells a restore and a verification that nothing is lost.
  CAIRN_RETURN_IF_ERROR(env::Await<absl::Status>([&](auto done) {
    archive::PutStartMarker(store, folder, previous.end, std::move(done), archive::kBaseMarkerText);
  }));
  for (const archive::ChainBase& base : found.bases) {
    if (base.end >= previous.end) break;
    CAIRN_RETURN_IF_ERROR(DeleteStored(store, archive::BaseListName(folder, base.end)));
    CAIRN_RETURN_IF_ERROR(DeleteParts(store, folder, base));
  }
  // Newer objects without a list may belong to a backup that is running.
  for (const std::string& stray : found.strays) {
    if (stray < archive::BaseListName(folder, previous.end)) {
      CAIRN_RETURN_IF_ERROR(DeleteStored(store, stray));
    }
  }
  // The object that reaches the end of that base stays, so that the chain has no hole.
  CAIRN_ASSIGN_OR_RETURN(const auto objects, env::ListObjects(store, folder, ""));
  const std::string start = archive::ObjectName(folder, previous.end);
  size_t count = 0;
  while (count + 1 < objects.size() && objects[count + 1].name <= start) ++count;
  CAIRN_RETURN_IF_ERROR(DeleteObjects(store, std::span(objects).first(count)));
  return DeleteBelow(store, archive::StartFolder(folder), previous.end);
}

}  // namespace cairn::backup
