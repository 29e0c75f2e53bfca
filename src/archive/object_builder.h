// ObjectBuilder: entries of a log as the content of one object.
//
// Bodies are not copied: the object refers to the buffers that they were read into.
// Thread-compatible.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/object_summary.h"
#include "archive/object_tail.h"
#include "env/slice.h"
#include "log/entry.h"

namespace cairn::archive {

// An object takes entries until it has this much: one PUT, which fits in memory and takes seconds.
inline constexpr uint64_t kObjectBytes = 64 << 20;

// What a partition remembers of its producers, carried from object to object. Whoever knows how
// implements it: the broker stands above this folder.
class ProducerTrail {
 public:
  virtual ~ProducerTrail() = default;
  // The next batch of the chain.
  virtual void Note(const log::EntryHeader& batch) = 0;
  // A producers.snapshot of what is below `end`.
  virtual std::string Encode(Offset end) const = 0;
};

struct BuiltObject {
  std::vector<env::Slice> content;
  uint64_t size_bytes = 0;
  ObjectSummary summary;
  std::string producers;  // as in the object
};

class ObjectBuilder {
 public:
  // Who writes, and when.
  struct Writer {
    NodeId node;
    int64_t now_ms = 0;
    std::optional<int64_t> covers_ms = {};  // as in ObjectSummary
  };

  // The object continues `chain` behind `end`, with the entry `first`, which has end's offset and
  // at least its index: control entries between them may be gone. `base_term` is that of the entry
  // before it.
  ObjectBuilder(ChainIdentity chain, const ChainEnd& end, Index first, Term base_term,
                const Writer& writer, std::unique_ptr<ProducerTrail> producers);

  // Takes the next entry of the log. False when the object is full: the entry is for the next one.
  bool Add(const log::Entry& entry);

  // See ObjectSummary::complete_at. The highest offset counts.
  void NoteCompleteAt(Offset end) { summary_.complete_at = std::max(summary_.complete_at, end); }

  // Replaces Writer::covers_ms.
  void NoteCovers(int64_t time_ms) { summary_.covers_ms = time_ms; }

  // The next entry that it takes.
  Index next() const { return next_; }
  // There is nothing to be written yet: no batch.
  bool empty() const { return summary_.records == 0; }

  // Control entries behind the last batch are left for the next object. Once, when not empty().
  BuiltObject Finish();

 private:
  void Append(const log::Entry& entry);
  uint64_t size_bytes() const { return log::kStoreHeaderBytes + entries_.size_bytes(); }

  log::StoreHeader store_;
  ObjectTail tail_;
  ObjectSummary& summary_ = tail_.summary;
  const std::unique_ptr<ProducerTrail> producers_;
  env::SliceBuffer entries_;      // without the header, which the last of them may change
  std::vector<log::Entry> held_;  // control entries, until a batch follows
  uint64_t held_bytes_ = 0;
  Index next_;
  std::optional<uint64_t> indexed_;  // position of the last index entry
};

// An object without entries: the chain goes on at `start`, and what was before it is gone.
BuiltObject BuildSkip(ChainIdentity chain, const ChainEnd& end, const ChainEnd& start,
                      const ObjectBuilder::Writer& writer, std::string producers);

// What the chain of a restored partition begins with: the records from `first` to end.offset are in
// the chain in the folder `origin`. Of `end` offset, timestamp and bytes count.
BuiltObject BuildLink(ChainIdentity chain, Offset first, const ChainEnd& end, std::string origin,
                      const ObjectBuilder::Writer& writer, std::string producers);

}  // namespace cairn::archive
