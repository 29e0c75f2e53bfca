// ProtobufSchema: reads records that are messages of Protobuf, by a descriptor file:
//
//   protoc --include_imports --descriptor_set_out=orders.desc FILE
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace google::protobuf {
class Descriptor;
class DescriptorPool;
class DynamicMessageFactory;
class FileDescriptor;
}  // namespace google::protobuf

namespace cairn::decoding {

// What a record says. `json` is "" where it cannot be read, and `note` has the reason, or what else
// there is to know.
struct DecodedRecord {
  std::string json;
  std::string note;
};

// Immutable; any thread.
class ProtobufSchema {
 public:
  // `message`: "shop.v1.Order"; "": the first one of the file that protoc was called with. Errors:
  // INVALID_ARGUMENT, with what is wrong.
  static absl::StatusOr<ProtobufSchema> Parse(const std::string& descriptors,
                                              std::string_view message);
  ProtobufSchema(ProtobufSchema&&) noexcept;
  ~ProtobufSchema();

  // `path` leads to a message of the file, and those within it, by their numbers; empty: that of
  // the schema.
  DecodedRecord Decode(std::string_view bytes, const std::vector<int64_t>& path) const;

 private:
  ProtobufSchema();
  const google::protobuf::Descriptor* Find(const std::vector<int64_t>& path) const;

  std::unique_ptr<google::protobuf::DescriptorPool> pool_;
  std::unique_ptr<google::protobuf::DynamicMessageFactory> messages_;
  const google::protobuf::FileDescriptor* file_ = nullptr;
  const google::protobuf::Descriptor* message_ = nullptr;
};

}  // namespace cairn::decoding
