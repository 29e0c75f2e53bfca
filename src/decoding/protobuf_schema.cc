#include "decoding/protobuf_schema.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/json_text.h"
#include "decoding/protobuf_json.h"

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
// The library's parser recurses into nested messages without a limit.
constexpr int kMaxProtoNesting = 32;

class FirstSyntaxError : public pb::io::ErrorCollector {
 public:
  void AddError(int line, pb::io::ColumnNumber /*column*/, const std::string& what) override {
    if (text.empty()) text = base::StrCat("line ", line + 1, ": ", what);
  }
  std::string text;
};

absl::StatusOr<pb::FileDescriptorProto> ParseProtoSource(const NamedSchema& source) {
  pb::FileDescriptorProto file;
  std::string serialized;
  if (!absl::Base64Unescape(source.text, &serialized) || !file.ParseFromString(serialized)) {
    FirstSyntaxError error;
    pb::io::ArrayInputStream scanned(source.text.data(), static_cast<int>(source.text.size()));
    pb::io::Tokenizer scanner(&scanned, &error);
    for (int depth = 0; scanner.Next();) {
      if (scanner.current().text == "}" && depth > 0) --depth;
      if (scanner.current().text == "{" && ++depth > kMaxProtoNesting) {
        return absl::InvalidArgumentError("its messages are nested too deeply");
      }
    }
    pb::io::ArrayInputStream input(source.text.data(), static_cast<int>(source.text.size()));
    pb::io::Tokenizer tokenizer(&input, &error);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&error);
    file.Clear();
    if (!parser.Parse(&tokenizer, &file)) return absl::InvalidArgumentError(error.text);
  }
  file.set_name(source.name);
  return file;
}

// A registry does not list the imports of google/protobuf/*.proto, which are part of the library.
void AddBuiltInProto(const std::string& name, pb::DescriptorPool& pool) {
  if (!name.starts_with("google/protobuf/") || pool.FindFileByName(name) != nullptr) return;
  const pb::FileDescriptor* const known =
      pb::DescriptorPool::generated_pool()->FindFileByName(name);
  if (known == nullptr) return;
  pb::FileDescriptorProto file;
  known->CopyTo(&file);
  for (const std::string& dependency : file.dependency()) AddBuiltInProto(dependency, pool);
  FirstError ignored;  // the importing file then treats its types as unknown
  pool.BuildFileCollectingErrors(file, &ignored);
}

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
  schema.named_ = !message.empty();
  schema.file_ = schema.message_->file();
  schema.messages_ = std::make_unique<pb::DynamicMessageFactory>(schema.pool_.get());
  return schema;
}

absl::StatusOr<ProtobufSchema> ProtobufSchema::ParseSources(const std::vector<NamedSchema>& files) {
  ProtobufSchema schema;
  schema.pool_ = std::make_unique<pb::DescriptorPool>();
  // Registries have further built-in files, such as Confluent's own types. Decode reports the
  // fields of their messages as unknown.
  schema.pool_->AllowUnknownDependencies();
  for (const NamedSchema& source : files) {
    CAIRN_ASSIGN_OR_RETURN(const pb::FileDescriptorProto file, ParseProtoSource(source));
    if (schema.pool_->FindFileByName(file.name()) != nullptr) continue;
    for (const std::string& name : file.dependency()) AddBuiltInProto(name, *schema.pool_);
    FirstError error;
    schema.file_ = schema.pool_->BuildFileCollectingErrors(file, &error);
    if (schema.file_ == nullptr) return absl::InvalidArgumentError(error.text);
  }
  if (schema.file_ == nullptr || schema.file_->message_type_count() == 0) {
    return absl::InvalidArgumentError("it has no message");
  }
  schema.message_ = schema.file_->message_type(0);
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
  if (named_ && type != message_) {
    result.note = base::StrCat("its prefix selects ", type->full_name(), " instead of ",
                               message_->full_name());
  }
  const size_t all_bytes = message->ByteSizeLong();
  message->DiscardUnknownFields();
  if (const size_t known_bytes = message->ByteSizeLong(); known_bytes < all_bytes) {
    if (known_bytes == 0) {
      return {.json = "", .note = base::StrCat("it has no field of ", type->full_name())};
    }
    result.note +=
        base::StrCat(result.note.empty() ? "" : "; ", all_bytes - known_bytes, " of its ",
                     bytes.size(), " bytes are fields that ", type->full_name(), " does not have");
  }
  JsonText json;
  if (const absl::Status written = WriteProtobufJson(*message, json); !written.ok()) {
    return {.json = "", .note = std::string(base::StdView(written.message()))};
  }
  result.json = base::WithoutSteering(json.text());
  return result;
}

}  // namespace cairn::decoding
