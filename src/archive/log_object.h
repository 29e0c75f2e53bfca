// Builds an object from the entries of a log, for uploads and repairs. These functions block.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "archive/object_builder.h"
#include "log/aborted_transactions.h"
#include "log/log.h"

namespace cairn::archive {

// The part of a log that may be archived: it is committed, and all its transactions have ended.
struct CommittedLog {
  std::shared_ptr<const log::Log> log;  // shared with its replica, which may open another one
  Index end_index;                      // may be after end_offset
  Offset end_offset;
  log::SharedAborted aborted = nullptr;
};

// Resumes from the producer snapshot of the previous object, or from "" at the start of a chain.
// Errors: DATA_LOSS.
using ProducerSource =
    std::function<absl::StatusOr<std::unique_ptr<ProducerTrail>>(std::string_view)>;

// Begins the object that follows `end`. The log must have the records from there, but may lack the
// control entries before them.
std::unique_ptr<ObjectBuilder> BeginObject(const ChainIdentity& chain, const ChainEnd& end,
                                           const log::Log& log, const ObjectBuilder::Writer& writer,
                                           std::unique_ptr<ProducerTrail> producers);

enum class Filling : uint8_t {
  kIncomplete,  // call again, after yielding the thread
  kFull,        // the object is full, and entries remain
  kEnded,       // all entries were added
};
// Reads the log once, and adds the entries that end at or before `end`. Aborted batches get
// log::kHiddenAttribute. Errors: those of log::Log::ReadByIndex.
absl::StatusOr<Filling> FillObject(ObjectBuilder& builder, const CommittedLog& committed,
                                   std::optional<Offset> end = std::nullopt);

}  // namespace cairn::archive
