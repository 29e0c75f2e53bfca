#include "decoding/protobuf_json.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/newer_protos.h"

namespace cairn::decoding {
namespace {

using ProtoField = google::protobuf::FieldDescriptor;
using ProtoMessage = google::protobuf::Message;

// `index`: of an item of a repeated field; -1 for other fields.
absl::Status WriteProtoValue(const ProtoMessage& in, const ProtoField* field, int index,
                             JsonText& out) {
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
  return WriteProtobufJson(index < 0 ? reflection.GetMessage(in, field)
                                     : reflection.GetRepeatedMessage(in, field, index),
                           out);
}

absl::Status WriteProtoField(const ProtoMessage& in, const ProtoField* field, JsonText& out) {
  CAIRN_RETURN_IF_ERROR(out.Key(field->is_extension() ? base::StrCat("[", field->full_name(), "]")
                                                      : WithoutFieldMarks(field->name())));
  if (!field->is_repeated()) return WriteProtoValue(in, field, -1, out);
  CAIRN_RETURN_IF_ERROR(out.Begin(field->is_map() ? '{' : '['));
  const int size = in.GetReflection()->FieldSize(in, field);
  for (int i = 0; i < size; ++i) {
    if (!field->is_map()) {
      CAIRN_RETURN_IF_ERROR(WriteProtoValue(in, field, i, out));
      continue;
    }
    const ProtoMessage& entry = in.GetReflection()->GetRepeatedMessage(in, field, i);
    JsonText key;
    CAIRN_RETURN_IF_ERROR(WriteProtoValue(entry, field->message_type()->map_key(), -1, key));
    CAIRN_RETURN_IF_ERROR(out.KeyOf(key));
    CAIRN_RETURN_IF_ERROR(WriteProtoValue(entry, field->message_type()->map_value(), -1, out));
  }
  out.End();
  return absl::OkStatus();
}

}  // namespace

absl::Status WriteProtobufJson(const ProtoMessage& message, JsonText& out) {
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
      return out.Literal(json);
    }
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
    CAIRN_RETURN_IF_ERROR(WriteProtoField(message, field, out));
  out.End();
  return absl::OkStatus();
}

}  // namespace cairn::decoding
