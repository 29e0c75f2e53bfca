#include "decoding/newer_protos.h"

#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "base/items.h"
#include "base/strings.h"

namespace cairn::decoding {
namespace {

namespace pb = google::protobuf;

// With the field's number and another 'Q'. A JSON name keeps it unchanged.
constexpr std::string_view kFieldMark = "Q0cairnMark";

struct NewerOption {
  std::string_view message;
  const char* name;
  int number;
  const char* type = nullptr;  // nested in the message; null: bool
  // Those of an enum, numbered from 0. "": the type is the declaration of an extension.
  std::string_view symbols = {};
  bool is_repeated = false;
};
constexpr NewerOption kNewerOptions[] = {
    {"FieldOptions", "debug_redact", 16},
    {"FieldOptions", "retention", 17, "OptionRetention",
     "RETENTION_UNKNOWN RETENTION_RUNTIME RETENTION_SOURCE"},
    {"FieldOptions", "targets", 19, "OptionTargetType",
     "TARGET_TYPE_UNKNOWN TARGET_TYPE_FILE TARGET_TYPE_EXTENSION_RANGE TARGET_TYPE_MESSAGE "
     "TARGET_TYPE_FIELD TARGET_TYPE_ONEOF TARGET_TYPE_ENUM TARGET_TYPE_ENUM_ENTRY "
     "TARGET_TYPE_SERVICE TARGET_TYPE_METHOD",
     true},
    {"MessageOptions", "deprecated_legacy_json_field_conflicts", 11},
    {"EnumOptions", "deprecated_legacy_json_field_conflicts", 6},
    {"EnumValueOptions", "debug_redact", 3},
    {"ExtensionRangeOptions", "declaration", 2, "Declaration", "", true},
    {"ExtensionRangeOptions", "verification", 3, "VerificationState", "DECLARATION UNVERIFIED"}};

void AddNewerOption(const NewerOption& option, pb::DescriptorProto& message) {
  using Field = pb::FieldDescriptorProto;
  const auto add = [](pb::DescriptorProto& to, const char* name, int number, Field::Type type) {
    Field* const field = to.add_field();
    field->set_name(name);
    field->set_number(number);
    field->set_type(type);
    return field;
  };
  Field& field = *add(message, option.name, option.number, Field::TYPE_BOOL);
  if (option.is_repeated) field.set_label(Field::LABEL_REPEATED);
  if (option.type == nullptr) return;
  field.clear_type();
  field.set_type_name(option.type);
  if (option.symbols.empty()) {
    pb::DescriptorProto& declaration = *message.add_nested_type();
    declaration.set_name(option.type);
    add(declaration, "number", 1, Field::TYPE_INT32);
    add(declaration, "full_name", 2, Field::TYPE_STRING);
    add(declaration, "type", 3, Field::TYPE_STRING);
    add(declaration, "reserved", 5, Field::TYPE_BOOL);
    add(declaration, "repeated", 6, Field::TYPE_BOOL);
    return;
  }
  pb::EnumDescriptorProto& values = *message.add_enum_type();
  values.set_name(option.type);
  for (const std::string_view symbol : base::ItemsOf(option.symbols, " ")) {
    pb::EnumValueDescriptorProto& value = *values.add_value();
    value.set_name(std::string(symbol));
    value.set_number(values.value_size() - 1);
  }
}

std::string DefaultJsonName(std::string_view name) {
  std::string json;
  for (size_t i = 0; i < name.size(); ++i) {
    if (name[i] == '_') continue;
    json += i > 0 && name[i - 1] == '_' ? absl::ascii_toupper(static_cast<unsigned char>(name[i]))
                                        : name[i];
  }
  return json;
}

void MarkFieldsOf(pb::DescriptorProto& message) {
  std::set<std::string> map_entries;
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) {
    if (nested.options().map_entry()) map_entries.insert(nested.name());
    MarkFieldsOf(nested);
  }
  std::map<std::string, std::set<std::string>> similar;  // JSON names, by their lower case
  for (const pb::FieldDescriptorProto& field : message.field()) {
    const std::string json = DefaultJsonName(field.name());
    // All releases reject this message.
    if (!similar[absl::AsciiStrToLower(json)].insert(json).second) return;
  }
  for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
    // The name of a map must match that of its entry type.
    if (similar[absl::AsciiStrToLower(DefaultJsonName(field.name()))].size() == 1 ||
        map_entries.contains(field.type_name().substr(field.type_name().rfind('.') + 1))) {
      continue;
    }
    field.set_name(base::StrCat(field.name(), kFieldMark, field.number(), "Q"));
  }
}

void UnmarkFieldsOf(pb::DescriptorProto& message) {
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) UnmarkFieldsOf(nested);
  for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
    field.set_name(WithoutFieldMarks(field.name()));
    if (field.has_json_name()) field.set_json_name(WithoutFieldMarks(field.json_name()));
  }
}

}  // namespace

void AddNewerOptions(pb::FileDescriptorProto& descriptor_proto) {
  for (pb::DescriptorProto& message : *descriptor_proto.mutable_message_type()) {
    for (const NewerOption& option : kNewerOptions) {
      const auto is_it = [&](const auto& field) { return field.number() == option.number; };
      if (message.name() == option.message &&
          std::none_of(message.field().begin(), message.field().end(), is_it)) {
        AddNewerOption(option, message);
      }
    }
  }
}

bool UsesNewerOptions(const pb::Message& file) {
  const pb::Reflection& reflection = *file.GetReflection();
  // Source text names its options, and a descriptor has them as unknown fields.
  if (file.GetDescriptor() == pb::UninterpretedOption::NamePart::descriptor()) {
    const auto& part = static_cast<const pb::UninterpretedOption::NamePart&>(file);
    return std::ranges::any_of(
        kNewerOptions, [&](const NewerOption& option) { return part.name_part() == option.name; });
  }
  if (!reflection.GetUnknownFields(file).empty()) return true;
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(file, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr) continue;
    if (!field->is_repeated() && UsesNewerOptions(reflection.GetMessage(file, field))) return true;
    for (int i = 0; field->is_repeated() && i < reflection.FieldSize(file, field); ++i) {
      if (UsesNewerOptions(reflection.GetRepeatedMessage(file, field, i))) return true;
    }
  }
  return false;
}

void MarkSimilarFields(pb::FileDescriptorProto& file) {
  if (file.syntax() != "proto3") return;
  for (pb::DescriptorProto& message : *file.mutable_message_type()) MarkFieldsOf(message);
}

void UnmarkFields(pb::FileDescriptorProto& file) {
  for (pb::DescriptorProto& message : *file.mutable_message_type()) UnmarkFieldsOf(message);
}

std::string WithoutFieldMarks(std::string text) {
  std::string plain;
  size_t from = 0;
  for (size_t at = text.find(kFieldMark); at != text.npos; at = text.find(kFieldMark, from)) {
    const size_t end = text.find('Q', at + 1);
    if (end == text.npos) break;
    plain.append(text, from, at - from);
    from = end + 1;
  }
  if (from == 0) return text;
  return plain.append(text, from);
}

}  // namespace cairn::decoding
