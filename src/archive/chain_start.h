// Where a chain may begin: retention notes it in the store before it removes the oldest object. So
// a chain that begins later has lost records from outside, such as by a rule of the bucket.
//
// A note is an object whose name is the offset, in "CLUSTER/starts/" where the chain is in
// "CLUSTER/topics/". The highest one counts. Chains that were written by programs without notes
// get one when they are first looked at.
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

// Where the notes of a chain are, with a slash at its end, or those of a whole topic.
// `chain_folder`: as of ChainFolder, or TopicFolder; "" for any other folder.
std::string StartFolder(std::string_view chain_folder);

// The parsed name of a note; nullopt for any other name.
struct StartNote {
  std::string chain_folder;
  Offset start;
};
std::optional<StartNote> ParseStartNote(std::string_view name);

// The highest note; nullopt: there is none. `done` runs on the store's executor; `store` outlives
// that. Errors: of the store.
using StartDone = absl::AnyInvocable<void(absl::StatusOr<std::optional<Offset>>)>;
void FindStart(env::ObjectStore& store, const std::string& chain_folder, StartDone done);

// Notes that the records before `start` are removed on purpose. OK when that was noted before.
// Otherwise as FindStart.
void NoteStart(env::ObjectStore& store, const std::string& chain_folder, Offset start,
               absl::AnyInvocable<void(absl::Status)> done, std::string_view text = {});

// The text of a note when the records before it are not gone: a base has them (chain_base.h).
inline constexpr std::string_view kNoteOfBase = "base\n";

// Removes a note that a higher one has replaced.
void DropStartNote(env::ObjectStore& store, const std::string& chain_folder, Offset start);

}  // namespace cairn::archive
