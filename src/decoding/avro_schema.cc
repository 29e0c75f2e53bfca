#include "decoding/avro_schema.h"

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/numeric/int128.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::decoding {
namespace {

using Json = nlohmann::json;
using Kind = AvroType::Kind;

const std::map<std::string, Kind, std::less<>> kPrimitives = {
    {"null", Kind::kNull},   {"boolean", Kind::kBoolean}, {"int", Kind::kInt},
    {"long", Kind::kLong},   {"float", Kind::kFloat},     {"double", Kind::kDouble},
    {"bytes", Kind::kBytes}, {"string", Kind::kString}};

constexpr size_t kMaxSchemaDepth = 100;  // of nested types; real schemas have far fewer
// 38 digits, the most that databases have.
constexpr size_t kMaxDecimalBytes = 16;
constexpr int kMaxScale = 38;

std::string TextOf(const Json& of, const char* name) {
  const auto found = of.find(name);
  return found != of.end() && found->is_string() ? found->get<std::string>() : "";
}

// Builds types from a schema's JSON.
class SchemaParser {
 public:
  explicit SchemaParser(std::deque<AvroType>& types) : types_(types) {}

  // `space` is the enclosing namespace.
  absl::StatusOr<const AvroType*> Parse(const Json& schema, const std::string& space,
                                        size_t depth) {
    if (depth > kMaxSchemaDepth) {
      return absl::InvalidArgumentError("its types are nested too deeply");
    }
    if (schema.is_string()) return Named(schema.get<std::string>(), space);
    AvroType& type = types_.emplace_back();
    if (schema.is_array()) {
      type.kind = Kind::kUnion;
      for (const Json& branch : schema) CAIRN_RETURN_IF_ERROR(Add(branch, space, depth, type));
      return &type;
    }
    if (!schema.is_object() || !schema.contains("type")) {
      return absl::InvalidArgumentError(
          base::StrCat("this is not a type: ", base::DumpJson(schema)));
    }
    const Json& what = schema["type"];
    if (!what.is_string()) return Parse(what, space, depth + 1);
    const std::string name = what.get<std::string>();
    if (name == "array" || name == "map") {
      type.kind = name == "map" ? Kind::kMap : Kind::kArray;
      CAIRN_RETURN_IF_ERROR(
          Add(schema.value(name == "map" ? "values" : "items", Json()), space, depth, type));
      return &type;
    }
    const auto primitive = kPrimitives.find(name);
    if (primitive != kPrimitives.end()) {
      type.kind = primitive->second;
    } else if (name == "record" || name == "error" || name == "enum" || name == "fixed") {
      CAIRN_RETURN_IF_ERROR(ParseNamed(schema, name, space, depth, type));
    } else {
      return Named(name, space);
    }
    if (TextOf(schema, "logicalType") == "decimal") {
      const Json scale = schema.value("scale", Json(0));
      if (!scale.is_number_unsigned() || scale > kMaxScale) {
        return absl::InvalidArgumentError(
            "the scale of a decimal must be a number no greater than 38");
      }
      type.scale = scale.get<int>();
    }
    return &type;
  }

 private:
  // A primitive type, or one that has been defined before.
  absl::StatusOr<const AvroType*> Named(const std::string& name, const std::string& space) {
    if (const auto primitive = kPrimitives.find(name); primitive != kPrimitives.end()) {
      types_.push_back({.kind = primitive->second});
      return &types_.back();
    }
    auto found = named_.find(FullName(name, space));
    if (found == named_.end()) found = named_.find(name);
    if (found != named_.end()) return found->second;
    return absl::InvalidArgumentError(base::StrCat("it does not define the type \"", name, "\""));
  }

  absl::Status ParseNamed(const Json& schema, const std::string& what, const std::string& space,
                          size_t depth, AvroType& type) {
    const std::string name = TextOf(schema, "name");
    if (name.empty())
      return absl::InvalidArgumentError(base::StrCat("a type \"", what, "\" has no name"));
    const std::string own = schema.contains("namespace") ? TextOf(schema, "namespace") : space;
    const std::string full = FullName(name, own);
    named_[full] = &type;  // its fields may refer to it
    if (what == "fixed") {
      type.kind = Kind::kFixed;
      const Json size = schema.value("size", Json());
      if (!size.is_number_unsigned())
        return absl::InvalidArgumentError(base::StrCat("\"", name, "\" has no size"));
      type.size = size.get<size_t>();
      return absl::OkStatus();
    }
    const Json parts = schema.value(what == "enum" ? "symbols" : "fields", Json());
    if (!parts.is_array())
      return absl::InvalidArgumentError(
          base::StrCat("\"", name, "\" has no ", what == "enum" ? "symbols" : "fields"));
    type.kind = what == "enum" ? Kind::kEnum : Kind::kRecord;
    const std::string within = full.substr(0, full.rfind('.') == full.npos ? 0 : full.rfind('.'));
    for (const Json& part : parts) {
      type.names.push_back(part.is_string() ? part.get<std::string>() : TextOf(part, "name"));
      if (type.kind == Kind::kEnum) continue;
      CAIRN_RETURN_IF_ERROR(
          Add(part.is_object() ? part.value("type", Json()) : Json(), within, depth, type));
    }
    return absl::OkStatus();
  }

  absl::Status Add(const Json& schema, const std::string& space, size_t depth, AvroType& to) {
    CAIRN_ASSIGN_OR_RETURN(const AvroType* type, Parse(schema, space, depth + 1));
    to.of.push_back(type);
    return absl::OkStatus();
  }

  static std::string FullName(const std::string& name, const std::string& space) {
    return space.empty() || name.find('.') != name.npos ? name : base::StrCat(space, ".", name);
  }

  std::deque<AvroType>& types_;
  std::map<std::string, const AvroType*> named_;
};

// Writes bytes, or the decimal number that they encode: a big-endian integer in two's complement,
// with its last `scale` digits after the point.
absl::Status WriteBytes(std::string_view bytes, int scale, JsonText& out) {
  if (scale < 0 || bytes.empty() || bytes.size() > kMaxDecimalBytes) return out.Bytes(bytes);
  absl::int128 number = static_cast<int8_t>(bytes.front());
  for (const char byte : bytes.substr(1)) number = number * 256 + static_cast<uint8_t>(byte);
  const bool negative = number < 0;
  auto rest = static_cast<absl::uint128>(number);
  if (negative) rest = ~rest + 1;
  std::string digits;
  for (; rest > 0 || digits.size() <= static_cast<size_t>(scale); rest /= 10) {
    if (digits.size() == static_cast<size_t>(scale) && scale > 0) digits += '.';
    digits += static_cast<char>('0' + static_cast<int>(rest % 10));
  }
  if (negative) digits += '-';
  return out.Text(std::string(digits.rbegin(), digits.rend()));
}

absl::StatusOr<std::string_view> TakeSized(ByteReader& bytes) {
  CAIRN_ASSIGN_OR_RETURN(const int64_t size, bytes.ZigZag());
  if (size < 0) return absl::InvalidArgumentError("it contains a negative length");
  return bytes.Take(static_cast<uint64_t>(size));
}

absl::StatusOr<size_t> ReadIndex(ByteReader& bytes, size_t count, std::string_view of) {
  CAIRN_ASSIGN_OR_RETURN(const int64_t index, bytes.ZigZag());
  if (index >= 0 && static_cast<uint64_t>(index) < count) return static_cast<size_t>(index);
  return absl::InvalidArgumentError(base::StrCat("the schema has no ", of, " ", index));
}

// Floating point numbers are little-endian, like this machine.
template <typename Real>
absl::Status WriteReal(ByteReader& bytes, JsonText& out) {
  CAIRN_ASSIGN_OR_RETURN(const std::string_view bits, bytes.Take(sizeof(Real)));
  Real value = 0;
  bits.copy(reinterpret_cast<char*>(&value), sizeof(value));
  return out.Real(value);
}

}  // namespace

absl::StatusOr<AvroSchema> AvroSchema::Parse(std::string_view text) {
  const Json parsed = base::ParseJson(text);
  if (parsed.is_discarded()) return absl::InvalidArgumentError("it is not valid JSON");
  AvroSchema schema;
  CAIRN_ASSIGN_OR_RETURN(schema.root_, SchemaParser(schema.types_).Parse(parsed, "", 0));
  return schema;
}

absl::Status AvroSchema::Read(const AvroType& type, ByteReader& bytes, JsonText& out) {
  switch (type.kind) {
    case Kind::kNull:
      return out.Null();
    case Kind::kBoolean: {
      CAIRN_ASSIGN_OR_RETURN(const uint64_t value, bytes.BigEndian(1));
      if (value > 1)
        return absl::InvalidArgumentError("it contains a boolean that is neither 0 nor 1");
      return out.Bool(value == 1);
    }
    case Kind::kInt:
    case Kind::kLong: {
      CAIRN_ASSIGN_OR_RETURN(const int64_t value, bytes.ZigZag());
      return out.Integer(value);
    }
    case Kind::kFloat:
      return WriteReal<float>(bytes, out);
    case Kind::kDouble:
      return WriteReal<double>(bytes, out);
    case Kind::kBytes: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view value, TakeSized(bytes));
      return WriteBytes(value, type.scale, out);
    }
    case Kind::kFixed: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view value, bytes.Take(type.size));
      return WriteBytes(value, type.scale, out);
    }
    case Kind::kString: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view value, TakeSized(bytes));
      return out.Text(value);
    }
    case Kind::kEnum: {
      CAIRN_ASSIGN_OR_RETURN(const size_t index, ReadIndex(bytes, type.names.size(), "symbol"));
      return out.Text(type.names[index]);
    }
    case Kind::kUnion: {
      CAIRN_ASSIGN_OR_RETURN(const size_t index, ReadIndex(bytes, type.of.size(), "branch"));
      return Read(*type.of[index], bytes, out);
    }
    case Kind::kArray:
    case Kind::kMap:
      return ReadItems(type, bytes, out);
    case Kind::kRecord:
      break;
  }
  CAIRN_RETURN_IF_ERROR(out.Begin('{'));
  for (size_t i = 0; i < type.of.size(); ++i) {
    CAIRN_RETURN_IF_ERROR(out.Key(type.names[i]));
    CAIRN_RETURN_IF_ERROR(Read(*type.of[i], bytes, out));
  }
  out.End();
  return absl::OkStatus();
}

// Items come in blocks, each preceded by its count, up to an empty block. A negative count is
// followed by the size of the block.
absl::Status AvroSchema::ReadItems(const AvroType& type, ByteReader& bytes, JsonText& out) {
  CAIRN_RETURN_IF_ERROR(out.Begin(type.kind == Kind::kMap ? '{' : '['));
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const int64_t said, bytes.ZigZag());
    if (said == 0) break;
    if (said < 0) CAIRN_RETURN_IF_ERROR(bytes.ZigZag().status());
    const uint64_t count =
        said < 0 ? ~static_cast<uint64_t>(said) + 1 : static_cast<uint64_t>(said);
    for (uint64_t i = 0; i < count; ++i) {
      if (type.kind == Kind::kMap) {
        CAIRN_ASSIGN_OR_RETURN(const std::string_view key, TakeSized(bytes));
        CAIRN_RETURN_IF_ERROR(out.Key(key));
      }
      CAIRN_RETURN_IF_ERROR(Read(*type.of.front(), bytes, out));
    }
  }
  out.End();
  return absl::OkStatus();
}

}  // namespace cairn::decoding
