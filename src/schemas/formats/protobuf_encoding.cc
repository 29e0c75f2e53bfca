#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "decoding/newer_protos.h"
#include "schemas/formats/comparison.h"
#include "schemas/formats/json_values.h"
#include "schemas/formats/protobuf.h"

namespace cairn::schemas {
namespace {

namespace pb = google::protobuf;
using Json = nlohmann::json;

// The library's own JSON parser knows neither extensions nor groups, which the decoder prints.
class ProtoFiller {
 public:
  ProtoFiller(const JsonLiterals& literals, Budget& budget)
      : literals_(literals), budget_(budget) {}

  absl::Status Fill(const Json& value, pb::Message& message) {
    constexpr size_t kWellKnownSteps = 50;
    const pb::Descriptor& type = *message.GetDescriptor();
    // A message takes memory for all its fields.
    CAIRN_RETURN_IF_ERROR(budget_.Spend(1 + static_cast<size_t>(type.field_count())));
    if (type.well_known_type() != pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED) {
      CAIRN_RETURN_IF_ERROR(budget_.Spend(kWellKnownSteps));
      // The library would round an integer that has a point or an exponent.
      if (value.is_number() && type.file()->name() == "google/protobuf/wrappers.proto" &&
          type.field_count() == 1)
        return Put(value, type.field(0), message);
      // The decoder prints a value without a canonical form field by field.
      const bool has_fields = value.is_object() && !value.contains("@type") &&
                              type.file()->name() != "google/protobuf/struct.proto";
      if (!has_fields) {
        if (pb::util::JsonStringToMessage(literals_.Dump(value), &message).ok())
          return absl::OkStatus();
        return Expected("the JSON form of " + type.full_name(), value);
      }
    }
    if (!value.is_object()) return Expected("an object", value);
    std::set<const Field*> given;
    for (const auto& member : value.items()) {
      const Field* const field = FindField(type, member.key());
      if (field == nullptr)
        return Within(member.key(), Incompatible(Quoted(type.full_name()), " has no such field"));
      if (!given.insert(field).second)
        return Within(member.key(), Incompatible("the field is given twice"));
      CAIRN_RETURN_IF_ERROR(Within(member.key(), FillField(member.value(), field, message)));
    }
    for (int i = 0; i < type.field_count(); ++i) {
      if (!type.field(i)->is_required() ||
          message.GetReflection()->HasField(message, type.field(i)))
        continue;
      return Within(type.field(i)->name(), Incompatible("it is required"));
    }
    return absl::OkStatus();
  }

 private:
  using Field = pb::FieldDescriptor;

  static bool IsNullValue(const Field& field) {
    return field.enum_type() != nullptr &&
           field.enum_type()->full_name() == "google.protobuf.NullValue";
  }

  const Field* FindField(const pb::Descriptor& type, const std::string& name) {
    if (name.starts_with('[') && name.ends_with(']')) {
      return type.file()->pool()->FindExtensionByPrintableName(&type,
                                                               name.substr(1, name.size() - 2));
    }
    if (const Field* const field = type.FindFieldByName(name)) return field;
    const Field* const likely = type.FindFieldByCamelcaseName(name);
    if (likely != nullptr && likely->json_name() == name) return likely;
    for (int i = 0; i < type.field_count() && budget_.Spend(1).ok(); ++i) {
      const Field* const field = type.field(i);
      if (decoding::WithoutFieldMarks(field->name()) == name ||
          decoding::WithoutFieldMarks(field->json_name()) == name)
        return field;
    }
    return nullptr;
  }

  absl::Status FillField(const Json& value, const Field* field, pb::Message& message) {
    const pb::Reflection& reflection = *message.GetReflection();
    const pb::Descriptor* const type = field->message_type();
    const bool is_value =
        type != nullptr && type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_VALUE;
    const bool holds_null = !field->is_repeated() && (is_value || IsNullValue(*field));
    if (value.is_null() && !holds_null) return absl::OkStatus();
    if (const auto* const oneof = field->real_containing_oneof();
        oneof != nullptr && reflection.HasOneof(message, oneof)) {
      return Incompatible("another field of the oneof ", Quoted(oneof->name()), " is set");
    }
    if (!field->is_repeated()) return Put(value, field, message);
    if (field->is_map() ? !value.is_object() : !value.is_array())
      return Expected(field->is_map() ? "an object" : "an array", value);
    for (const auto& item : value.items()) {
      CAIRN_RETURN_IF_ERROR(
          Within(item.key(), field->is_map() ? FillEntry(item.key(), item.value(),
                                                         *reflection.AddMessage(&message, field))
                                             : Put(item.value(), field, message)));
    }
    return absl::OkStatus();
  }

  absl::Status FillEntry(const std::string& key, const Json& value, pb::Message& entry) {
    const pb::Descriptor& type = *entry.GetDescriptor();
    const bool is_bool =
        type.map_key()->type() == Field::TYPE_BOOL && (key == "true" || key == "false");
    CAIRN_RETURN_IF_ERROR(Put(is_bool ? Json(key == "true") : Json(key), type.map_key(), entry));
    return Put(value, type.map_value(), entry);
  }

  // An integer may be a string.
  template <typename Number>
  absl::StatusOr<Number> Integer(const Json& value) const {
    using Limits = std::numeric_limits<Number>;
    std::string text = value.is_string() ? value.get<std::string>() : "";
    if (value.is_number()) text = IntegerText(value, literals_);
    if (Number number = 0; absl::SimpleAtoi(text, &number)) return number;
    return Expected(base::StrCat("an integer from ", Limits::min(), " to ", Limits::max()), value,
                    literals_);
  }

  absl::StatusOr<int> EnumNumber(const Json& value, const Field& field) const {
    if (value.is_null() && IsNullValue(field)) return 0;
    const pb::EnumDescriptor& type = *field.enum_type();
    if (const auto* const named =
            value.is_string() ? type.FindValueByName(value.get<std::string>()) : nullptr)
      return named->number();
    const auto number = Integer<int32_t>(value);
    const bool is_open = field.file()->syntax() == pb::FileDescriptor::SYNTAX_PROTO3;
    if (number.ok() && (is_open || type.FindValueByNumber(*number) != nullptr)) return *number;
    return Expected("a value of " + Quoted(type.full_name()), value);
  }

  // Sets the field, or adds an item to it.
  absl::Status Put(const Json& value, const Field* field, pb::Message& message) {
    using Reflection = pb::Reflection;
    const Reflection& reflection = *message.GetReflection();
    const auto put = [&](const auto& read, auto set, auto add) {
      if (read.ok()) (reflection.*(field->is_repeated() ? add : set))(&message, field, *read);
      return read.status();
    };
    switch (field->cpp_type()) {
      case Field::CPPTYPE_INT32:
        return put(Integer<int32_t>(value), &Reflection::SetInt32, &Reflection::AddInt32);
      case Field::CPPTYPE_UINT32:
        return put(Integer<uint32_t>(value), &Reflection::SetUInt32, &Reflection::AddUInt32);
      case Field::CPPTYPE_INT64:
        return put(Integer<int64_t>(value), &Reflection::SetInt64, &Reflection::AddInt64);
      case Field::CPPTYPE_UINT64:
        return put(Integer<uint64_t>(value), &Reflection::SetUInt64, &Reflection::AddUInt64);
      case Field::CPPTYPE_FLOAT:
        return put(ReadFloat(value, literals_), &Reflection::SetFloat, &Reflection::AddFloat);
      case Field::CPPTYPE_DOUBLE:
        return put(ReadDouble(value), &Reflection::SetDouble, &Reflection::AddDouble);
      case Field::CPPTYPE_ENUM:
        return put(EnumNumber(value, *field), &Reflection::SetEnumValue, &Reflection::AddEnumValue);
      case Field::CPPTYPE_BOOL:
        if (!value.is_boolean()) return Expected("true or false", value);
        return put(absl::StatusOr<bool>(value.get<bool>()), &Reflection::SetBool,
                   &Reflection::AddBool);
      case Field::CPPTYPE_STRING:
        if (!value.is_string()) return Expected("a string", value);
        return put(
            field->type() == Field::TYPE_BYTES ? ReadBase64(value) : value.get<std::string>(),
            &Reflection::SetString, &Reflection::AddString);
      case Field::CPPTYPE_MESSAGE:
        break;
    }
    return Fill(value, field->is_repeated() ? *reflection.AddMessage(&message, field)
                                            : *reflection.MutableMessage(&message, field));
  }

  const JsonLiterals& literals_;
  Budget& budget_;
};

// The name may lack the package.
absl::StatusOr<const pb::Descriptor*> MessageToEncode(const pb::FileDescriptor& file,
                                                      std::string_view name) {
  if (file.message_type_count() == 0)
    return absl::InvalidArgumentError("the schema has no message");
  if (name.empty()) return file.message_type(0);
  for (const std::string& full : {std::string(name), base::StrCat(file.package(), ".", name)}) {
    const pb::Descriptor* const found = file.pool()->FindMessageTypeByName(full);
    if (found != nullptr && found->file() == &file && found->map_key() == nullptr) return found;
  }
  return absl::InvalidArgumentError(base::StrCat("the schema has no message ", Quoted(name),
                                                 "; its first is ",
                                                 Quoted(file.message_type(0)->full_name())));
}

}  // namespace

absl::Status EncodeProtobuf(const pb::FileDescriptor& file, pb::MessageFactory& factory,
                            const ParsedSchema::Value& value, Budget& budget, std::string& out) {
  const pb::LogSilencer silence;
  CAIRN_ASSIGN_OR_RETURN(const pb::Descriptor* const type, MessageToEncode(file, value.message));
  std::vector<int> path;
  for (const pb::Descriptor* at = type; at != nullptr; at = at->containing_type())
    path.insert(path.begin(), at->index());
  if (type == file.message_type(0)) path.clear();
  AppendZigZag(std::ssize(path), out);
  for (const int index : path) AppendZigZag(index, out);
  const std::unique_ptr<pb::Message> message(factory.GetPrototype(type)->New());
  CAIRN_ASSIGN_OR_RETURN(const JsonLiterals literals, JsonLiterals::Read(value.json, value.text));
  CAIRN_RETURN_IF_ERROR(ProtoFiller(literals, budget).Fill(value.json, *message));
  return message->AppendPartialToString(&out) ? absl::OkStatus()
                                              : Incompatible("the message is too large");
}

}  // namespace cairn::schemas
