#include "cluster/upkeep/projected_metadata.h"

#include <algorithm>
#include <string>

#include "cluster/metadata/command_records.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {

Metadata ProjectMetadata(const MetadataView& view, const log::Log& log) {
  constexpr size_t kPieceBytes = 1 << 20;
  Metadata metadata = view.metadata;
  const Offset end = log.end_offset();
  for (Offset at = std::max(view.applied, log.start_offset()); at < end;) {
    const auto entries = log.Read(at, end, kPieceBytes);
    if (!entries.ok() || entries->empty()) break;
    for (const log::Entry& entry : *entries) {
      const absl::Status read = ForEachCommand(entry, at, [&metadata](const CommandRecord& record) {
        const auto command = DecodeCommand(record.command);
        // A rejected command changes nothing, and an unreadable one stops the controller later.
        if (command.ok()) Apply(metadata, *command).status().IgnoreError();
        return absl::OkStatus();
      });
      if (!read.ok()) return metadata;
      at = entry.header.end_offset();
    }
  }
  return metadata;
}

}  // namespace cairn::cluster
