// The payloads of calls::Entries, by which a replica with a damaged log gets entries from the
// other replicas.
//
// Request, little-endian: group (8), first index (8), limit index (8), byte limit (4), and for
// compacted topics the clean offset of the asking log (8). Response: the start of the answering
// log, as index (8), offset (8), previous term (4) and first readable offset (8); the term of the
// entry before the first requested one (4); count (4); and each entry's header as in a store file,
// with seed 0, and its body. A count of 0 may be followed by the state of the group's state
// machine.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "log/entry.h"
#include "log/log.h"
#include "log/log_start.h"

namespace cairn::cluster {

struct EntriesRequest {
  GroupId group;
  Index from;
  Index limit;
  uint32_t max_bytes = 0;
  // A log that is not clean up to here may have records that others rely on to be gone.
  Offset clean = {};
};
struct EntriesResponse {
  log::LogStart first;              // the start of the answering log
  Offset start_offset;              // its first readable offset
  Term term_before;                 // of the entry before the first one; 0 when there are none
  std::vector<log::Entry> entries;  // empty: the answering log has deleted them
  // For group 0 without entries: the MetadataSnapshot that replaces them.
  std::string state = {};
};

// The usual and the largest size of a request.
inline constexpr uint32_t kFetchBytes = 1 << 20;

std::string Encode(const EntriesRequest& request);
absl::StatusOr<EntriesRequest> DecodeEntriesRequest(std::string_view bytes);
std::string Encode(const EntriesResponse& response);
// Checks the headers' checksums, but not the bodies'. Errors: INVALID_ARGUMENT, DATA_LOSS.
absl::StatusOr<EntriesResponse> DecodeEntriesResponse(std::string bytes);

// Appends the count (4), and each entry's header, with seed 0, and body.
void AppendEntries(const std::vector<log::Entry>& entries, std::string& bytes);
// Decodes the entries from `position` to the end of `buffer`, and shares the buffer with them. At
// least 4 bytes must remain. Errors: as DecodeEntriesResponse.
absl::StatusOr<std::vector<log::Entry>> TakeEntries(
    const std::shared_ptr<const std::string>& buffer, size_t position);

// Builds the answer of a replica whose entries up to `committed` are final. Blocking. Errors:
// UNAVAILABLE when the first entry is not known to be committed; DATA_LOSS when it is damaged here,
// too.
absl::StatusOr<EntriesResponse> AnswerEntries(const log::Log& log, Index committed,
                                              const EntriesRequest& request);

}  // namespace cairn::cluster
