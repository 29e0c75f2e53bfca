#include "decoding/protobuf_json.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/field_comparator.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/newer_protos.h"

namespace cairn::decoding {
namespace {

using ProtoField = google::protobuf::FieldDescriptor;
using ProtoMessage = google::protobuf::Message;

absl::Status WriteProtoMessage(const ProtoMessage& message, JsonText& out, JsonFidelity& fidelity);

// `index`: of an item of a repeated field; -1 for other fields.
absl::Status WriteProtoValue(const ProtoMessage& in, const ProtoField* field, int index,
                             JsonText& out, JsonFidelity& fidelity) {
  using Reflection = google::protobuf::Reflection;
  const Reflection& reflection = *in.GetReflection();
  const auto get = [&](auto single, auto repeated) {
    return index < 0 ? (reflection.*single)(in, field) : (reflection.*repeated)(in, field, index);
  };
  switch (field->cpp_type()) {
    case ProtoField::CPPTYPE_INT32:
      return out.Integer(get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32));
    case ProtoField::CPPTYPE_UINT32:
      return out.Unsigned(get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
    case ProtoField::CPPTYPE_INT64:
      return out.Text(std::to_string(get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64)));
    case ProtoField::CPPTYPE_UINT64:
      return out.Text(std::to_string(get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64)));
    case ProtoField::CPPTYPE_FLOAT:
      return out.Real(get(&Reflection::GetFloat, &Reflection::GetRepeatedFloat));
    case ProtoField::CPPTYPE_DOUBLE:
      return out.Real(get(&Reflection::GetDouble, &Reflection::GetRepeatedDouble));
    case ProtoField::CPPTYPE_BOOL:
      return out.Bool(get(&Reflection::GetBool, &Reflection::GetRepeatedBool));
    case ProtoField::CPPTYPE_ENUM: {
      const int number = get(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue);
      const auto* const value = field->enum_type()->FindValueByNumber(number);
      return value == nullptr ? out.Integer(number) : out.Text(value->name());
    }
    case ProtoField::CPPTYPE_STRING: {
      const std::string text = get(&Reflection::GetString, &Reflection::GetRepeatedString);
      return field->type() == ProtoField::TYPE_BYTES ? out.Bytes(text) : out.Text(text);
    }
    case ProtoField::CPPTYPE_MESSAGE:
      break;
  }
  return WriteProtoMessage(index < 0 ? reflection.GetMessage(in, field)
                                     : reflection.GetRepeatedMessage(in, field, index),
                           out, fidelity);
}

absl::Status WriteProtoField(const ProtoMessage& in, const ProtoField* field, JsonText& out,
                             JsonFidelity& fidelity) {
  CAIRN_RETURN_IF_ERROR(out.Key(field->is_extension() ? base::StrCat("[", field->full_name(), "]")
                                                      : WithoutFieldMarks(field->name())));
  if (!field->is_repeated()) return WriteProtoValue(in, field, -1, out, fidelity);
  CAIRN_RETURN_IF_ERROR(out.Begin(field->is_map() ? '{' : '['));
  const int size = in.GetReflection()->FieldSize(in, field);
  for (int i = 0; i < size; ++i) {
    if (!field->is_map()) {
      CAIRN_RETURN_IF_ERROR(WriteProtoValue(in, field, i, out, fidelity));
      continue;
    }
    const ProtoMessage& entry = in.GetReflection()->GetRepeatedMessage(in, field, i);
    JsonText key;
    CAIRN_RETURN_IF_ERROR(
        WriteProtoValue(entry, field->message_type()->map_key(), -1, key, fidelity));
    CAIRN_RETURN_IF_ERROR(out.KeyOf(key));
    CAIRN_RETURN_IF_ERROR(
        WriteProtoValue(entry, field->message_type()->map_value(), -1, out, fidelity));
  }
  out.End();
  return absl::OkStatus();
}

bool IsStructType(const google::protobuf::Descriptor& type) {
  return type.file()->name() == "google/protobuf/struct.proto";
}

// Whether `json`, the canonical form of a well-known type, is read as that message again.
bool IsExactForm(const ProtoMessage& message, const std::string& json) {
  namespace pb = google::protobuf;
  const pb::Descriptor& type = *message.GetDescriptor();
  const bool may_lose = IsStructType(type) ||
                        type.well_known_type() == pb::Descriptor::WELLKNOWNTYPE_ANY ||
                        type.well_known_type() == pb::Descriptor::WELLKNOWNTYPE_FIELDMASK;
  if (!may_lose) return true;

  const pb::LogSilencer silence;
  const std::unique_ptr<ProtoMessage> read(message.New());
  if (!pb::util::JsonStringToMessage(json, read.get()).ok()) return false;

  pb::util::DefaultFieldComparator fields;
  fields.set_treat_nan_as_equal(true);
  pb::util::MessageDifferencer differencer;
  differencer.set_field_comparator(&fields);
  return differencer.Compare(message, *read);
}

absl::Status WriteProtoMessage(const ProtoMessage& message, JsonText& out, JsonFidelity& fidelity) {
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  // Timestamp, Struct, Any and the other well-known types have forms of their own. A value that has
  // none, such as an Any of an unknown type, is written field by field.
  if (type.well_known_type() != google::protobuf::Descriptor::WELLKNOWNTYPE_UNSPECIFIED) {
    google::protobuf::util::JsonPrintOptions options;
    options.preserve_proto_field_names = true;
    options.always_print_primitive_fields =
        type.well_known_type() == google::protobuf::Descriptor::WELLKNOWNTYPE_ANY;
    std::string json;
    if (google::protobuf::util::MessageToJsonString(message, &json, options).ok() &&
        !json.empty()) {
      if (!IsExactForm(message, json)) fidelity = JsonFidelity::kIncomplete;
      return out.Literal(json);
    }
    // These fields would be read as the members of a Struct.
    if (IsStructType(type)) fidelity = JsonFidelity::kIncomplete;
  }
  std::vector<const ProtoField*> fields;
  message.GetReflection()->ListFields(message, &fields);
  std::erase_if(fields, [](const ProtoField* field) {
    return !field->is_extension() && !field->has_presence();
  });
  for (int i = 0; i < type.field_count(); ++i) {
    if (!type.field(i)->has_presence()) fields.push_back(type.field(i));
  }
  std::ranges::sort(fields, {}, &ProtoField::number);
  CAIRN_RETURN_IF_ERROR(out.Begin('{'));
  for (const ProtoField* field : fields)
    CAIRN_RETURN_IF_ERROR(WriteProtoField(message, field, out, fidelity));
  out.End();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<JsonFidelity> WriteProtobufJson(const ProtoMessage& message, JsonText& out) {
  JsonFidelity fidelity = JsonFidelity::kExact;
  CAIRN_RETURN_IF_ERROR(WriteProtoMessage(message, out, fidelity));
  return fidelity;
}

}  // namespace cairn::decoding
