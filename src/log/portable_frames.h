// Detects compressed records that cairn can read and some Kafka clients cannot.
//
// The Java client reads one LZ4 frame with independent blocks and no dictionary, and checks the
// version of framed snappy. librdkafka stops after the first LZ4 frame or gzip member.
// The layout of a frame is in the LZ4 Frame Format Description.
//
// Any thread.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "log/batch.h"
#include "log/entry.h"

namespace cairn::log {

// Whether every Kafka client can decompress `packed`, which Decompress accepts. Reads only headers,
// so it does not notice a second gzip member; IsOneGzipMember does.
bool HasPortableFrames(Codec codec, std::string_view packed);

// Whether the gzip stream `packed`, which decompresses to `plain`, has all data in one member.
bool IsOneGzipMember(std::string_view packed, std::string_view plain);

// Compresses the body of a batch again with the same codec. Errors: DATA_LOSS when the body cannot
// be decompressed.
absl::Status MakeFramesPortable(Entry& batch);

}  // namespace cairn::log
