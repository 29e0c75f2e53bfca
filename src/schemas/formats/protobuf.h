// Protobuf schemas: source text, or a FileDescriptorProto in base64. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "schemas/formats/parsed_schema.h"

namespace google::protobuf {
class Descriptor;
}  // namespace google::protobuf

namespace cairn::schemas {

// As ParseSchema. Source text is stored with its comments, and a descriptor as source text.
Parsed ParseProtobuf(const std::string& text, const std::vector<NamedSchema>& references);

// The messages of a file, including nested ones.
std::vector<const google::protobuf::Descriptor*> MessagesOf(
    const google::protobuf::FileDescriptor& file);

// As ParsedSchema::Accepts.
absl::Status ProtobufAccepts(const google::protobuf::FileDescriptor& reader,
                             const google::protobuf::FileDescriptor& writer, Budget& budget);

}  // namespace cairn::schemas
