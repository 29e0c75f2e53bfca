// A Protobuf message as JSON. Unlike the library's printer, this one includes extensions and
// groups, and proto3 fields that have their default value, so that a search finds them.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "decoding/json_text.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace cairn::decoding {

// Whether the JSON describes the message exactly. The canonical form of a Value that is NaN, for
// example, is that of a string.
enum class JsonFidelity : uint8_t { kExact, kIncomplete };

// Fields keep the names of the .proto file, and an extension is "[full.name]". Values follow the
// canonical JSON mapping. Errors: those of JsonText.
absl::StatusOr<JsonFidelity> WriteProtobufJson(const google::protobuf::Message& message,
                                               JsonText& out);

}  // namespace cairn::decoding
