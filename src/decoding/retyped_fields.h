// Finds a field whose JSON is base64 in one schema and text in another. Such a change is
// compatible, but the JSON of the old version fits the new one with another value. Pure functions.
#pragma once

#include <optional>
#include <string>

#include "decoding/avro_schema.h"

namespace google::protobuf {
class Descriptor;
}  // namespace google::protobuf

namespace cairn::decoding {

// These return the name of such a field; "" for the whole value.
std::optional<std::string> FindRetypedField(const AvroType& writer, const AvroType& reader);
std::optional<std::string> FindRetypedField(const google::protobuf::Descriptor& writer,
                                            const google::protobuf::Descriptor& reader);

}  // namespace cairn::decoding
