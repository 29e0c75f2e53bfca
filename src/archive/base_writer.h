// BaseWriter: bounds the archive of a compacted partition. It uploads a copy of the compacted log
// as a base (chain_base.h), and decides when the chain's older objects may be deleted
// (docs/adr/0030).
//
// Runs on the partition's leader, beside its Archiver. Belongs to the executor on which the store
// responds, and reads the log on another one. Pending requests keep it alive.
//
// Invariant: the chain keeps all objects from the end of its oldest base on.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "archive/archiver.h"
#include "archive/chain_base.h"
#include "env/random.h"
#include "log/log.h"

namespace cairn::archive {

struct BaseOptions {
  // A base is due when the chain has grown by both four times the log's size and least_bytes, but
  // at most once in every_ms.
  uint64_t least_bytes = 16 << 20;
  int64_t every_ms = 86'400'000;
  // The window for point-in-time restores.
  int64_t history_ms = 7 * 86'400'000LL;
  int64_t pause_ms = 60'000;  // after a failure, and between any two bases
};

class BaseWriter : public std::enable_shared_from_this<BaseWriter> {
 public:
  // The partition's present state.
  struct Facts {
    std::shared_ptr<const log::Log> log;  // shared with its replica
    ArchiverStatus chain;
    bool compacted = false;
    bool deletes = false;   // the topic's retention removes old records, also from the chain
    Offset deleted_before;  // by a client
    Offset chain_start;     // of its oldest object; 0: not known
    log::SharedAborted aborted = nullptr;
  };

  // `random` outlives the writer.
  BaseWriter(Archiver::Dependencies dependencies, Archiver::Options chain, BaseOptions options,
             env::Random& random);

  bool IsDue(const Facts& facts) const { return !done_ && NextTask(facts) != Task::kNone; }
  // Does the task that is due; then calls `done` with its result. One call at a time.
  void Work(const Facts& facts, absl::AnyInvocable<void(absl::Status)> done);

  // True while IsDue is false only because a task is running, or has failed recently.
  bool is_waiting() const { return done_ != nullptr || NowMs() < next_try_ms_; }

  // Abandons a base that is being written.
  void Stop() { stopped_ = true; }

  // The chain's objects before this offset may be removed.
  Offset needless_before() const { return marker_; }

 private:
  enum class Task : uint8_t { kNone, kFind, kRemoveStray, kNoteStart, kRemoveOldest, kWrite };
  struct Copy;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  Task NextTask(const Facts& facts) const;
  bool IsOlderThan(const ChainBase& base, int64_t age_ms) const;
  bool IsOldestNeedless(const Facts& facts) const;
  bool NeedsNewBase(const Facts& facts) const;
  void RemoveOldest(const Facts& facts);
  void MarkStartAt(Offset start, absl::AnyInvocable<void()> next);
  void Remove(const std::string& name);
  void BeginCopy(const Facts& facts);
  // Runs on the shared reader, so it does one read at a time.
  void ReadNext(const std::shared_ptr<Copy>& copy);
  void PutParts(const std::shared_ptr<Copy>& copy);
  void PutList(const std::shared_ptr<Copy>& copy);
  void Finish(const absl::Status& status);

  const Archiver::Dependencies dependencies_;
  const Archiver::Options chain_;
  const BaseOptions options_;
  env::Random& random_;
  std::optional<FoundBases> found_;  // absent: not listed yet
  Offset marker_;
  bool stopped_ = false;
  int64_t next_try_ms_ = 0;
  int64_t next_base_ms_ = 0;
  absl::AnyInvocable<void(absl::Status)> done_;
};

}  // namespace cairn::archive
