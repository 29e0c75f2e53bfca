// ChainBase: a copy of a compacted partition up to an offset. It takes the place of the chain's
// objects before that offset: docs/formats/archive.md, "Bases".
//
// A base consists of objects, and counts once its list is in the store. No name is written twice.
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

  std::string parts_folder;  // within BaseFolder, with a slash at its end
  std::vector<Part> parts;
  Offset end;
  uint64_t records = 0;  // that compaction had left
  // The partition had no later record: earlier states cannot be restored from this base.
  int64_t as_of_ms = 0;
  int64_t written_ms = 0;
  uint64_t chain_bytes = 0;  // as of ChainEnd, when the base was written

  // A base without parts, which will end at `least_end` or later. `id` is random.
  static ChainBase Begin(Offset least_end, const base::Uuid& id);
  // Returns the name that the object has to be written under.
  std::string AddPart(std::string_view chain_folder, const BuiltObject& object);

  Offset first() const { return parts.front().first; }
  env::ObjectInfo InfoOf(std::string_view chain_folder, const Part& part) const;

  bool operator==(const ChainBase&) const = default;
};

// Where the bases of a chain are, with a slash at its end, or those of a whole topic.
// `chain_folder`: as of ChainFolder, or TopicFolder; "" for any other folder.
std::string BaseFolder(std::string_view chain_folder);
// The chain folder for the name of a base's list; "" for any other name.
std::string ChainOfBaseList(std::string_view name);
std::string BaseListName(std::string_view chain_folder, Offset end);

std::string EncodeBase(const ChainBase& base);
// Errors: DATA_LOSS naming the member; UNIMPLEMENTED for a newer format.
absl::StatusOr<ChainBase> DecodeBase(std::string_view json);

// The functions below answer on the store's executor; `store` outlives that.

// Writes the list of a base whose parts are written; then the base counts. Errors: ALREADY_EXISTS
// when another base ends there; of the store.
void PutBase(env::ObjectStore& store, std::string_view chain_folder, const ChainBase& base,
             absl::AnyInvocable<void(absl::Status)> done);

struct FoundBases {
  std::vector<ChainBase> bases;  // the oldest first
  // Parts of no base, whose writers gave up or whose lists were removed.
  std::vector<std::string> strays;
};
// Errors: of the store; as DecodeBase, with the list's name.
void FindBases(env::ObjectStore& store, std::string_view chain_folder,
               absl::AnyInvocable<void(absl::StatusOr<FoundBases>)> done);

}  // namespace cairn::archive
