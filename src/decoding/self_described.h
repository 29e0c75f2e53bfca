// CBOR (RFC 8949) and MessagePack (https://github.com/msgpack/msgpack/blob/master/spec.md) as JSON.
//
// Both formats describe themselves. JSON allows only texts as keys, so a numeric key becomes its
// digits. Bytes become base64. Pure; any thread.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "decoding/byte_reader.h"
#include "decoding/json_text.h"

namespace cairn::decoding {

// Writes the next value of `bytes` to `out`. Times and bignums become strings, and a value with
// another tag {"tag":32,"value":…}. Errors:
// INVALID_ARGUMENT when the bytes are not CBOR; those of JsonText.
absl::Status DecodeCbor(ByteReader& bytes, JsonText& out);

// A timestamp becomes a string, and another extension {"type":5,"bytes":"base64"}. Errors: as
// above.
absl::Status DecodeMessagePack(ByteReader& bytes, JsonText& out);

}  // namespace cairn::decoding
