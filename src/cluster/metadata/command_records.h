// Reads the records of the controller's log.
#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "base/status_macros.h"
#include "log/records.h"

namespace cairn::cluster {

// Borrows from its entry.
struct CommandRecord {
  Offset offset;
  std::string_view request_id;
  std::string_view command;  // for DecodeCommand
};

// Visits the entry's records from offset `from` on. Errors: DATA_LOSS; the first one of `visit`.
inline absl::Status ForEachCommand(const log::Entry& entry, Offset from,
                                   absl::FunctionRef<absl::Status(const CommandRecord&)> visit) {
  if (entry.header.kind != log::EntryKind::kBatch) return absl::OkStatus();
  std::string scratch;
  CAIRN_ASSIGN_OR_RETURN(const auto records, log::UncompressedRecords(entry, scratch));
  log::RecordsReader reader(records, entry.header.base_timestamp_ms);
  log::RecordView record;
  for (Offset offset = entry.header.base_offset;; ++offset) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) return absl::OkStatus();
    if (offset < from) continue;
    CAIRN_RETURN_IF_ERROR(visit({offset, record.key.value_or(""), record.value.value_or("")}));
  }
}

}  // namespace cairn::cluster
