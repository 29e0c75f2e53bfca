// A node's report on the archive of the partitions that it leads. Other nodes get it as JSON, in
// answer to an Inquiry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "cluster/peers/peer_payloads.h"

namespace cairn::cluster {

// The archived offsets of a partition. Absent: not known yet.
struct ArchivedRange {
  std::optional<Offset> start;
  std::optional<Offset> end;
  std::optional<uint64_t> bytes;  // about

  bool operator==(const ArchivedRange&) const = default;
};

struct PartitionArchive {
  GroupId group;
  Offset log_start;  // on the reporting node's disk
  ArchivedRange archived;
  Offset end;                  // the high watermark
  int64_t waiting_ms = 0;      // age of the oldest record that is not archived
  uint64_t waiting_bytes = 0;  // about
  std::string trouble;         // why the last write failed; "" after a success

  bool operator==(const PartitionArchive&) const = default;
};

struct ArchiveReport {
  std::string unusable;  // why the node cannot archive at all; "" if it can
  std::vector<PartitionArchive> partitions;

  bool operator==(const ArchiveReport&) const = default;
};
std::string Encode(const ArchiveReport& report);
// Errors: INVALID_ARGUMENT for text that Encode would not write.
absl::StatusOr<ArchiveReport> DecodeArchiveReport(std::string_view text);

// An action that the node takes before it answers.
struct ArchiveQuestion {
  enum class Action : uint8_t {
    kNothing,
    kFlush,   // archive all committed records now; the answer does not wait
    kRepair,  // rewrite the object of `group` that begins at `offset`; the answer waits
    // Check that the folder of `topic` has objects to restore from, and note in the metadata that
    // the cluster needs this archive. The answer waits.
    kNeed,
  };
  Action action = Action::kNothing;
  GroupId group = {};
  Offset offset = {};
  std::string topic = {};

  bool operator==(const ArchiveQuestion&) const = default;
};
Inquiry InquiryAboutArchive(const ArchiveQuestion& question);
// Errors: UNIMPLEMENTED for an action of a newer version; INVALID_ARGUMENT.
absl::StatusOr<ArchiveQuestion> ReadArchiveQuestion(const std::vector<std::string>& names);

}  // namespace cairn::cluster
