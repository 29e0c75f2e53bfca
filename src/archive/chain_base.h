// ChainBase: a copy of a compacted partition up to an offset. It takes the place of the chain's
// objects before that offset: docs/formats/archive.md, "Bases".
//
// A base consists of objects, and is valid once its list is stored. No name is written twice.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/object_builder.h"
#include "base/types.h"
#include "base/uuid.h"
#include "env/object_store.h"

namespace cairn::archive {

struct ChainBase {
  struct Part {
    Offset first;
    uint64_t size_bytes = 0;

    bool operator==(const Part&) const = default;
  };

  std::string parts_folder;  // within BaseFolder, with a trailing slash
  std::vector<Part> parts;
  Offset end;
  uint64_t records = 0;  // that compaction had left
  // The time of the partition's newest record. Earlier states cannot be restored from this base.
  int64_t as_of_ms = 0;
  int64_t written_ms = 0;
  uint64_t chain_bytes = 0;  // as in ChainEnd, when the base was written

  // A base without parts, which will end at `least_end` or later. `id` is random.
  static ChainBase Begin(Offset least_end, const base::Uuid& id);
  // Returns the name that the object has to be written under.
  std::string AddPart(std::string_view chain_folder, const BuiltObject& object);

  Offset first() const { return parts.front().first; }
  env::ObjectInfo InfoOf(std::string_view chain_folder, const Part& part) const;

  bool operator==(const ChainBase&) const = default;
};

// The folder of the bases for a ChainFolder or a TopicFolder, with a trailing slash. Returns "" for
// any other folder.
std::string BaseFolder(std::string_view chain_folder);
// The chain folder for the name of a base's list; "" for any other name.
std::string ChainOfBaseList(std::string_view name);
std::string BaseListName(std::string_view chain_folder, Offset end);

std::string EncodeBase(const ChainBase& base);
// Errors: DATA_LOSS naming the member; UNIMPLEMENTED for a newer format.
absl::StatusOr<ChainBase> DecodeBase(std::string_view json);

// The functions below call `done` on the store's executor.

// Commits a base whose parts are uploaded, by writing its list. Errors: ALREADY_EXISTS if another
// base ends at the same offset; those of the store.
void PutBase(env::ObjectStore& store, std::string_view chain_folder, const ChainBase& base,
             absl::AnyInvocable<void(absl::Status)> done);

struct FoundBases {
  std::vector<ChainBase> bases;  // the oldest first
  // Orphaned parts, from abandoned uploads or deleted bases.
  std::vector<std::string> strays;
};
// Errors: those of the store; as DecodeBase, with the list's name.
void FindBases(env::ObjectStore& store, std::string_view chain_folder,
               absl::AnyInvocable<void(absl::StatusOr<FoundBases>)> done);

}  // namespace cairn::archive
