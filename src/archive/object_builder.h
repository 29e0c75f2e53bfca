// ObjectBuilder: encodes log entries as one object.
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

// The size limit of an object: one PUT that fits in memory and takes seconds.
inline constexpr uint64_t kObjectBytes = 64 << 20;

// A partition's producer state, carried from object to object. The broker, a higher layer,
// implements it.
class ProducerTrail {
 public:
  virtual ~ProducerTrail() = default;
  // Applies the next batch of the chain.
  virtual void Note(const log::EntryHeader& batch) = 0;
  // The state at offset `end`, in the format of producers.snapshot.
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
  // The uploading node, and the time.
  struct Writer {
    NodeId node;
    int64_t now_ms = 0;
    std::optional<int64_t> covers_ms = {};  // as in ObjectSummary
  };

  // The object follows `end` and begins with the entry at index `first`. That index may exceed
  // end.index if control entries are missing. `base_term` is the term of the preceding entry.
  ObjectBuilder(ChainIdentity chain, const ChainEnd& end, Index first, Term base_term,
                const Writer& writer, std::unique_ptr<ProducerTrail> producers);

  // Adds the next log entry. Returns false, without adding it, if the object is full.
  bool Add(const log::Entry& entry);

  // See ObjectSummary::complete_at. The highest offset counts.
  void NoteCompleteAt(Offset end) { summary_.complete_at = std::max(summary_.complete_at, end); }

  // Replaces Writer::covers_ms.
  void NoteCovers(int64_t time_ms) { summary_.covers_ms = time_ms; }

  // The index that Add expects next.
  Index next() const { return next_; }
  // True until a batch is added.
  bool empty() const { return summary_.records == 0; }

  // Trailing control entries are left for the next object. Call it once, and not if empty().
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

// Builds a skip: an object without entries, which covers deleted records up to `start`.
BuiltObject BuildSkip(ChainIdentity chain, const ChainEnd& end, const ChainEnd& start,
                      const ObjectBuilder::Writer& writer, std::string producers);

// Builds a link: the first object of a restored partition, which refers to the records [first,
// end.offset) in the folder `origin`. Uses only the offset, timestamp and bytes of `end`.
BuiltObject BuildLink(ChainIdentity chain, Offset first, const ChainEnd& end, std::string origin,
                      const ObjectBuilder::Writer& writer, std::string producers);

}  // namespace cairn::archive
