#include "decoding/protobuf_schema.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/json_text.h"
#include "decoding/newer_protos.h"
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

// Most serializers count the entry types of map fields among the nested messages. The one for Java
// does not if it works from source text; that shows when the index hits an entry type.
const pb::Descriptor* NestedMessage(const pb::Descriptor& parent, int index) {
  if (!parent.nested_type(index)->options().map_entry()) return parent.nested_type(index);
  for (int i = 0; i < parent.nested_type_count(); ++i) {
    if (!parent.nested_type(i)->options().map_entry() && index-- == 0) return parent.nested_type(i);
  }
  return nullptr;
}

// Whether `type` has a field with the name of each field that is set in `message`.
bool HasNamesOf(const pb::Descriptor& type, const pb::Message& message) {
  std::set<std::string_view> names;
  for (int i = 0; i < type.field_count(); ++i)
    names.insert({type.field(i)->name(), type.field(i)->json_name()});

  std::vector<const pb::FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  return std::ranges::all_of(fields, [&names](const pb::FieldDescriptor* field) {
    return field->is_extension() || names.contains(field->name()) ||
           names.contains(field->json_name());
  });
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
  for (pb::FileDescriptorProto& file : *files.mutable_file()) {
    MarkSimilarFields(file);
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
  // Other registries may have further built-in files. Decode reports the fields of their messages
  // as unknown.
  schema.pool_->AllowUnknownDependencies();
  CAIRN_ASSIGN_OR_RETURN(schema.file_, LinkProtoFiles(files, *schema.pool_));
  if (schema.file_->message_type_count() == 0) {
    return absl::InvalidArgumentError("it has no message");
  }
  schema.message_ = schema.file_->message_type(0);
  schema.messages_ = std::make_unique<pb::DynamicMessageFactory>(schema.pool_.get());
  return schema;
}

const pb::Descriptor* ProtobufSchema::FindMessage(const std::string& name) const {
  return pool_->FindMessageTypeByName(name);
}

const pb::Descriptor* ProtobufSchema::Find(const std::vector<int64_t>& path) const {
  const pb::Descriptor* found = path.empty() ? message_ : nullptr;
  for (const int64_t index : path) {
    const int count = found == nullptr ? file_->message_type_count() : found->nested_type_count();
    if (index < 0 || index >= count) return nullptr;
    const auto number = static_cast<int>(index);
    found = found == nullptr ? file_->message_type(number) : NestedMessage(*found, number);
    if (found == nullptr) return nullptr;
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
  result.message = type->full_name();
  result.is_first_message = type == message_;
  result.resembles_first_message = type != message_ && HasNamesOf(*message_, *message);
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
    result.is_incomplete = true;
    result.note +=
        base::StrCat(result.note.empty() ? "" : "; ", all_bytes - known_bytes, " of its ",
                     bytes.size(), " bytes are fields that ", type->full_name(), " does not have");
  }
  JsonText json;
  const absl::StatusOr<JsonFidelity> written = WriteProtobufJson(*message, json);
  if (!written.ok())
    return {.json = "", .note = std::string(base::StdView(written.status().message()))};
  if (*written == JsonFidelity::kIncomplete) {
    result.is_incomplete = true;
    result.note += base::StrCat(result.note.empty() ? "" : "; ",
                                "a value of a well-known type has no exact JSON form");
  }
  result.json = base::EscapeControlCharacters(json.text());
  return result;
}

}  // namespace cairn::decoding
