// Protobuf schemas: source text, or a FileDescriptorProto in base64. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "schemas/formats/parsed_schema.h"

namespace google::protobuf {
class Descriptor;
class MessageFactory;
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

// As ParsedSchema::Encode: the message indexes, and the message from its canonical JSON mapping.
absl::Status EncodeProtobuf(const google::protobuf::FileDescriptor& file,
                            google::protobuf::MessageFactory& factory,
                            const ParsedSchema::Value& value, Budget& budget, std::string& out);

}  // namespace cairn::schemas
