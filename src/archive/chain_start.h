// Start markers. Retention stores a chain's new start before it deletes objects. A chain that
// begins after its marker has therefore lost records to an external deletion, such as a lifecycle
// rule.
//
// A marker is an object that is named by its offset, below "CLUSTER/starts/". The highest one
// applies. A chain of an early release gets its first marker from the next leader.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "env/object_store.h"

namespace cairn::archive {

// The folder of the markers for a ChainFolder or a TopicFolder, with a trailing slash. Returns ""
// for any other folder.
std::string StartFolder(std::string_view chain_folder);

// The parsed name of a marker. Any other name yields nullopt.
struct StartMarker {
  std::string chain_folder;
  Offset start;
};
std::optional<StartMarker> ParseStartMarker(std::string_view name);

// Finds the highest marker, or nullopt if there is none. `done` runs on the store's executor.
// Errors: those of the store.
using StartDone = absl::AnyInvocable<void(absl::StatusOr<std::optional<Offset>>)>;
void FindStart(env::ObjectStore& store, const std::string& chain_folder, StartDone done);

// Records that the offsets before `start` are deleted on purpose. Idempotent. Errors: those of the
// store.
void PutStartMarker(env::ObjectStore& store, const std::string& chain_folder, Offset start,
                    absl::AnyInvocable<void(absl::Status)> done, std::string_view text = {});

// The content of a marker whose earlier records are preserved in a base (chain_base.h).
inline constexpr std::string_view kBaseMarkerText = "base\n";

// Deletes a marker that a higher one has replaced.
void DeleteStartMarker(env::ObjectStore& store, const std::string& chain_folder, Offset start);

}  // namespace cairn::archive
