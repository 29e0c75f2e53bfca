#include "decoding/protobuf_schema.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/util/json_util.h>

#include <utility>

#include "base/printable.h"
#include "base/strings.h"
#include "decoding/json_text.h"

namespace cairn::decoding {
namespace {

namespace pb = google::protobuf;

// Keeps the first error of a descriptor file.
class FirstError : public pb::DescriptorPool::ErrorCollector {
 public:
  void AddError(const std::string& file, const std::string& element, const pb::Message* /*of*/,
                ErrorLocation /*where*/, const std::string& what) override {
    if (text.empty()) text = base::StrCat(file, ": ", element, ": ", what);
  }
  std::string text;
};

// An empty message takes two bytes on the wire, and a hundred in memory.
constexpr size_t kMaxMessageBytes = 1 << 20;

}  // namespace

ProtobufSchema::ProtobufSchema() = default;
ProtobufSchema::ProtobufSchema(ProtobufSchema&&) noexcept = default;
ProtobufSchema::~ProtobufSchema() = default;

absl::StatusOr<ProtobufSchema> ProtobufSchema::Parse(const std::string& descriptors,
                                                     std::string_view message) {
  pb::FileDescriptorSet files;
  if (!files.ParseFromString(descriptors) || files.file().empty()) {
    return absl::InvalidArgumentError(
        "it is not a descriptor set as written by protoc --descriptor_set_out");
  }
  ProtobufSchema schema;
  schema.pool_ = std::make_unique<pb::DescriptorPool>();
  FirstError error;
  for (const pb::FileDescriptorProto& file : files.file()) {
    schema.file_ = schema.pool_->BuildFileCollectingErrors(file, &error);
    if (schema.file_ == nullptr) {
      return absl::InvalidArgumentError(
          base::StrCat(error.text, " (was it generated with --include_imports?)"));
    }
  }
  if (!message.empty()) {
    schema.message_ = schema.pool_->FindMessageTypeByName(std::string(message));
  } else if (schema.file_->message_type_count() > 0) {
    schema.message_ = schema.file_->message_type(0);
  }
  if (schema.message_ == nullptr) {
    return absl::InvalidArgumentError(message.empty()
                                          ? "its last file has no message"
                                          : base::StrCat("it has no message \"", message, "\""));
  }
  schema.messages_ = std::make_unique<pb::DynamicMessageFactory>(schema.pool_.get());
  return schema;
}

const pb::Descriptor* ProtobufSchema::Find(const std::vector<int64_t>& path) const {
  const pb::Descriptor* found = path.empty() ? message_ : nullptr;
  for (const int64_t index : path) {
    const int count = found == nullptr ? file_->message_type_count() : found->nested_type_count();
    if (index < 0 || index >= count) return nullptr;
    const auto number = static_cast<int>(index);
    found = found == nullptr ? file_->message_type(number) : found->nested_type(number);
  }
  return found;
}

DecodedRecord ProtobufSchema::Decode(std::string_view bytes,
                                     const std::vector<int64_t>& path) const {
  const pb::Descriptor* type = Find(path);
  if (type == nullptr) return {.json = "", .note = "the descriptor file lacks its message"};
  if (bytes.size() > kMaxMessageBytes) {
    return {.json = "", .note = base::StrCat("it is larger than ", kMaxMessageBytes >> 20, " MiB")};
  }
  const std::unique_ptr<pb::Message> message(messages_->GetPrototype(type)->New());
  if (!message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return {.json = "", .note = base::StrCat("it is not a valid ", type->full_name(), " message")};
  }
  DecodedRecord result;
  const size_t all_bytes = message->ByteSizeLong();
  message->DiscardUnknownFields();
  if (const size_t known_bytes = message->ByteSizeLong(); known_bytes < all_bytes) {
    if (known_bytes == 0) {
      return {.json = "", .note = base::StrCat("it has no field of ", type->full_name())};
    }
    result.note = base::StrCat(all_bytes - known_bytes, " of its ", bytes.size(),
                               " bytes are fields that ", type->full_name(), " does not have");
  }
  pb::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  const auto written = pb::util::MessageToJsonString(*message, &result.json, options);
  if (!written.ok()) return {.json = "", .note = written.ToString()};
  if (result.json.size() > kMaxDecodedBytes) {
    return {.json = "",
            .note = base::StrCat("its JSON form exceeds ", kMaxDecodedBytes >> 20, " MiB")};
  }
  result.json = base::WithoutSteering(result.json);
  return result;
}

}  // namespace cairn::decoding
