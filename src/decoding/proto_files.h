// Parses and links .proto files as a schema registry holds them, within limits.
//
// libprotobuf trusts its input: it recurses without a limit, and some of its checks take quadratic
// time. These functions reject such input before the library gets it. Thread-compatible.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace google::protobuf {
class DescriptorPool;
class FileDescriptor;
}  // namespace google::protobuf

namespace cairn::decoding {

// A schema as text, and the name by which other schemas import it.
struct NamedSchema {
  std::string name;
  std::string text;
};

// Whether `text` is a serialized FileDescriptorProto in base64, and not source text.
bool IsProtoDescriptor(const std::string& text);

// Adds `files` and their built-in imports to `pool`, and returns the last one, which lives as long
// as the pool. Each file follows its imports. Errors: INVALID_ARGUMENT, with the position in source
// text.
absl::StatusOr<const google::protobuf::FileDescriptor*> LinkProtoFiles(
    const std::vector<NamedSchema>& files, google::protobuf::DescriptorPool& pool);

}  // namespace cairn::decoding
