// ArchiveLink: lets a leader send a reference to archived entries instead of the entries
// (docs/adr/0038). The layer that knows the archive implements it.
#pragma once

#include <cstdint>
#include <span>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "log/entry.h"

namespace cairn::consensus {

// An AppendEntries whose entries the follower reads from the archive.
struct EntriesReference {
  Term term;
  Index prev_index;
  Term prev_term;
  Index commit;
  Offset first_offset;
  uint32_t count = 0;
  uint32_t digest = 0;     // DigestOf the leader's entries
  bool throttled = false;  // part of a copy to a standby, to which the copy rate applies
};

// A CRC32C of all header fields that replicas share, which include the CRCs of the bodies.
uint32_t DigestOf(std::span<const log::Entry> entries);

enum class ReferenceResult : uint8_t {
  kLoaded,  // the follower's replica has received the entries
  kBusy,    // the follower cannot load them now
  kFailed,  // its archive fails, lacks the entries or has different ones
};

// Thread-safe.
class ArchiveLink {
 public:
  virtual ~ArchiveLink() = default;

  // References may name the group's records before this offset. 0: none.
  virtual Offset ArchivedEnd(GroupId group) const = 0;
  // `done` is called once, on any thread.
  virtual void SendReference(NodeId to, GroupId group, const EntriesReference& reference,
                             absl::AnyInvocable<void(ReferenceResult)> done) = 0;
};

}  // namespace cairn::consensus
