#include "schemas/formats/protobuf.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/newer_protos.h"
#include "schemas/formats/protobuf_printer.h"

namespace cairn::schemas {
namespace {

namespace pb = google::protobuf;

// The name of the file itself, which clients replace.
constexpr const char* kProtoFileName = "default";

// The library prints a group within its field, so a group that contains itself would never end.
// Only a descriptor can have such a group.
absl::Status CheckPrintable(const pb::FieldDescriptor& field) {
  const pb::Descriptor* const type = field.message_type();
  if (field.type() != pb::FieldDescriptor::TYPE_GROUP) return absl::OkStatus();
  const pb::Descriptor* const scope =
      field.is_extension() ? field.extension_scope() : field.containing_type();
  if (type->file() == field.file() && type->containing_type() == scope &&
      absl::AsciiStrToLower(type->name()) == field.name()) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(field.full_name() + ": a group must be declared by its field");
}

absl::Status CheckPrintable(const pb::FileDescriptor& file) {
  absl::Status status;
  for (int i = 0; i < file.extension_count(); ++i)
    status.Update(CheckPrintable(*file.extension(i)));
  for (const pb::Descriptor* message : MessagesOf(file)) {
    for (int i = 0; i < message->field_count(); ++i) {
      status.Update(CheckPrintable(*message->field(i)));
    }
    for (int i = 0; i < message->extension_count(); ++i) {
      status.Update(CheckPrintable(*message->extension(i)));
    }
  }
  return status;
}

// The library would print `option map_entry = false`, which other parsers reject.
void ClearFalseMapEntries(pb::DescriptorProto& message) {
  if (message.options().map_entry()) return;
  if (message.has_options()) message.mutable_options()->clear_map_entry();
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) ClearFalseMapEntries(nested);
}

// Removes what the printers of different clients change.
void SortMessage(pb::DescriptorProto& message) {
  auto& fields = *message.mutable_field();
  std::sort(fields.pointer_begin(), fields.pointer_end(),
            [](const auto* a, const auto* b) { return a->number() < b->number(); });
  for (pb::FieldDescriptorProto& field : fields) {
    if (field.options().ByteSizeLong() == 0) field.clear_options();
  }
  auto& nested = *message.mutable_nested_type();
  const auto rank = [](const pb::DescriptorProto* type) {
    return type->options().map_entry() ? std::string_view(type->name()) : std::string_view();
  };
  std::stable_sort(nested.pointer_begin(), nested.pointer_end(),
                   [&](const auto* a, const auto* b) { return rank(a) < rank(b); });
  std::for_each(nested.begin(), nested.end(), SortMessage);
}

class ParsedProtobuf final : public ParsedSchema {
 public:
  static absl::StatusOr<std::unique_ptr<ParsedProtobuf>> Link(std::string source,
                                                              std::vector<NamedSchema> files) {
    auto parsed = std::make_unique<ParsedProtobuf>();
    files.push_back({.name = kProtoFileName, .text = std::move(source)});
    CAIRN_ASSIGN_OR_RETURN(parsed->file_, decoding::LinkProtoFiles(files, parsed->pool_));
    CAIRN_RETURN_IF_ERROR(CheckPrintable(*parsed->file_));
    parsed->text = std::move(files.back().text);
    files.pop_back();
    parsed->references_ = std::move(files);
    return parsed;
  }

  absl::Status Accepts(const ParsedSchema& writer, Budget& budget) const override {
    return Unmarked(
        ProtobufAccepts(*file_, *static_cast<const ParsedProtobuf&>(writer).file_, budget));
  }

  absl::Status Encode(const Value& value, Budget& budget, std::string& out) const override {
    return Unmarked(EncodeProtobuf(*file_, factory_, value, budget, out));
  }

  std::string Identity() const override {
    const pb::LogSilencer silence;
    pb::FileDescriptorProto file = Copy();
    file_->CopyJsonNameTo(&file);
    decoding::UnmarkFields(file);
    for (pb::DescriptorProto& message : *file.mutable_message_type()) SortMessage(message);
    for (pb::ServiceDescriptorProto& service : *file.mutable_service()) {
      for (pb::MethodDescriptorProto& method : *service.mutable_method()) method.mutable_options();
    }
    if (file.public_dependency().empty()) {
      std::sort(file.mutable_dependency()->begin(), file.mutable_dependency()->end());
    }
    std::string bytes = file.SerializeAsString();
    // Custom options are unknown fields, whose encoding depends on how they were written. The
    // file's own pool knows them.
    if (pool_.FindFileByName(pb::FileDescriptorProto::descriptor()->file()->name()) == nullptr) {
      return bytes;
    }
    const std::unique_ptr<pb::Message> typed(
        factory_.GetPrototype(pool_.FindMessageTypeByName(file.GetTypeName()))->New());
    return typed->ParsePartialFromString(bytes) ? typed->ShortDebugString() : bytes;
  }

  // Errors: INVALID_ARGUMENT if the library's output is not a valid file.
  absl::StatusOr<std::unique_ptr<ParsedProtobuf>> Reprint() const {
    const pb::LogSilencer silence;
    pb::FileDescriptorProto file = Copy();
    for (pb::DescriptorProto& message : *file.mutable_message_type()) ClearFalseMapEntries(message);
    CAIRN_ASSIGN_OR_RETURN(const auto marked,
                           Link(absl::Base64Escape(file.SerializeAsString()), references_));
    return Link(decoding::WithoutFieldMarks(PrintProtoFile(*marked->file_)), references_);
  }

  std::string NormalizedText() const override {
    const auto printed = Reprint();
    // The text as it was sent means the same.
    return printed.ok() && (*printed)->text.size() <= kMaxSchemaTextBytes ? (*printed)->text : text;
  }

  std::optional<std::string> Serialized() const override {
    const pb::LogSilencer silence;
    return absl::Base64Escape(Copy().SerializeAsString());
  }

  std::vector<std::string> RecordNames() const override {
    std::vector<std::string> names;
    for (const pb::Descriptor* message : MessagesOf(*file_)) names.push_back(message->full_name());
    return names;
  }

 private:
  static absl::Status Unmarked(const absl::Status& status) {
    return {status.code(), decoding::WithoutFieldMarks(std::string(status.message()))};
  }

  pb::FileDescriptorProto Copy() const {
    pb::FileDescriptorProto file;
    file_->CopyTo(&file);
    decoding::UnmarkFields(file);
    if (file.options().ByteSizeLong() == 0) file.clear_options();
    return file;
  }

  pb::DescriptorPool pool_;
  mutable pb::DynamicMessageFactory factory_{&pool_};  // thread-safe
  const pb::FileDescriptor* file_ = nullptr;
  std::vector<NamedSchema> references_;
};

}  // namespace

std::vector<const pb::Descriptor*> MessagesOf(const pb::FileDescriptor& file) {
  std::vector<const pb::Descriptor*> messages;
  messages.reserve(static_cast<size_t>(file.message_type_count()));
  for (int i = 0; i < file.message_type_count(); ++i) messages.push_back(file.message_type(i));
  for (size_t next = 0; next < messages.size(); ++next) {
    const pb::Descriptor& parent = *messages[next];
    for (int i = 0; i < parent.nested_type_count(); ++i) messages.push_back(parent.nested_type(i));
  }
  return messages;
}

Parsed ParseProtobuf(const std::string& text, const std::vector<NamedSchema>& references) {
  CAIRN_ASSIGN_OR_RETURN(auto parsed, ParsedProtobuf::Link(text, references));
  if (decoding::IsProtoDescriptor(text)) {
    CAIRN_ASSIGN_OR_RETURN(parsed, parsed->Reprint());
  }
  return parsed;
}

}  // namespace cairn::schemas
