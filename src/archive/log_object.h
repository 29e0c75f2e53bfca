// From the entries of a log to an object: what whoever writes one does first. Blocking; on a thread
// that reads logs.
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

// Goes on with the producers that an object ended with; "" at the beginning of a chain. Errors:
// DATA_LOSS.
using ProducerSource =
    std::function<absl::StatusOr<std::unique_ptr<ProducerTrail>>(std::string_view)>;

// An object that continues `chain` behind `end`, where the log has entries. Control entries before
// them may be gone.
std::unique_ptr<ObjectBuilder> BeginObject(const ChainIdentity& chain, const ChainEnd& end,
                                           const log::Log& log, const ObjectBuilder::Writer& writer,
                                           std::unique_ptr<ProducerTrail> producers);

enum class Filling : uint8_t {
  kGoesOn,  // call again: others need the reader, too
  kFull,    // there are more entries than the object takes
  kEnded,   // it has all of them
};
// Adds what one read of the log gives, of the entries that end at `end` or before. Aborted batches
// get log::kHiddenAttribute. Errors: as of log::Log::ReadByIndex.
absl::StatusOr<Filling> FillObject(ObjectBuilder& builder, const CommittedLog& committed,
                                   std::optional<Offset> end = std::nullopt);

}  // namespace cairn::archive
