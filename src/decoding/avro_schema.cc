#include "decoding/avro_schema.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "base/json.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/schema_json.h"

namespace cairn::decoding {
namespace {

using Json = nlohmann::json;
using Kind = AvroType::Kind;

const std::map<std::string, Kind, std::less<>> kPrimitives = {
    {"null", Kind::kNull},   {"boolean", Kind::kBoolean}, {"int", Kind::kInt},
    {"long", Kind::kLong},   {"float", Kind::kFloat},     {"double", Kind::kDouble},
    {"bytes", Kind::kBytes}, {"string", Kind::kString}};

constexpr size_t kMaxSchemaDepth = 130;  // 64 nested types, each within a union

struct AvroTimeType {
  std::string_view name;
  Kind kind;
  AvroType::Time time;
};
constexpr AvroTimeType kAvroTimeTypes[] = {
    {"date", Kind::kInt, {absl::Hours(24), TimeForm::kDate}},
    {"time-millis", Kind::kInt, {absl::Milliseconds(1), TimeForm::kTimeOfDay}},
    {"time-micros", Kind::kLong, {absl::Microseconds(1), TimeForm::kTimeOfDay}},
    {"timestamp-millis", Kind::kLong, {absl::Milliseconds(1), TimeForm::kUtc}},
    {"timestamp-micros", Kind::kLong, {absl::Microseconds(1), TimeForm::kUtc}},
    {"timestamp-nanos", Kind::kLong, {absl::Nanoseconds(1), TimeForm::kUtc}},
    {"local-timestamp-millis", Kind::kLong, {absl::Milliseconds(1), TimeForm::kLocal}},
    {"local-timestamp-micros", Kind::kLong, {absl::Microseconds(1), TimeForm::kLocal}},
    {"local-timestamp-nanos", Kind::kLong, {absl::Nanoseconds(1), TimeForm::kLocal}}};

std::string TextOf(const Json& of, const char* name) {
  const auto found = of.find(name);
  return found != of.end() && found->is_string() ? found->get<std::string>() : "";
}

// The specification requires readers to ignore a logical type that is unknown or invalid.
void SetLogicalType(const Json& schema, AvroType& type) {
  const std::string name = TextOf(schema, "logicalType");
  for (const AvroTimeType& known : kAvroTimeTypes) {
    if (known.name == name && known.kind == type.kind) type.time = known.time;
  }
  type.is_uuid = name == "uuid" && type.kind == Kind::kFixed && type.size == 16;
  if (name != "decimal") return;
  const Json scale = schema.value("scale", Json(0U));
  const Json precision = schema.value("precision", scale);
  if (scale.is_number_unsigned() && precision.is_number_unsigned() && scale <= precision) {
    type.scale = scale.get<uint64_t>();
    if (schema.contains("precision")) type.precision = precision.get<uint64_t>();
  }
}

// Returns null for a missing member. A copy at each level would take quadratic time.
const Json& AvroMember(const Json& of, const char* name) {
  static const Json kMissing;
  const auto found = of.find(name);
  return found != of.end() ? *found : kMissing;
}

std::vector<std::string> AvroAliases(const Json& of) {
  std::vector<std::string> aliases;
  for (const Json& alias : AvroMember(of, "aliases")) {
    if (alias.is_string()) aliases.push_back(alias.get<std::string>());
  }
  return aliases;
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
      type.name = "union";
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
      type.name = name;
      type.kind = name == "map" ? Kind::kMap : Kind::kArray;
      CAIRN_RETURN_IF_ERROR(
          Add(AvroMember(schema, name == "map" ? "values" : "items"), space, depth, type));
      return &type;
    }
    const auto primitive = kPrimitives.find(name);
    if (primitive != kPrimitives.end()) {
      type.kind = primitive->second;
      type.name = name;
    } else if (name == "record" || name == "error" || name == "enum" || name == "fixed") {
      CAIRN_RETURN_IF_ERROR(ParseNamed(schema, name, space, depth, type));
    } else {
      return Named(name, space);
    }
    SetLogicalType(schema, type);
    return &type;
  }

 private:
  // A primitive type, or one that has been defined before.
  absl::StatusOr<const AvroType*> Named(const std::string& name, const std::string& space) {
    if (const auto primitive = kPrimitives.find(name); primitive != kPrimitives.end()) {
      types_.push_back({.kind = primitive->second, .name = name});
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
    type.name = full;
    named_[full] = &type;  // its fields may refer to it
    const std::string within = full.substr(0, full.rfind('.') == full.npos ? 0 : full.rfind('.'));
    type.aliases = AvroAliases(schema);
    if (what == "fixed") {
      type.kind = Kind::kFixed;
      const Json size = schema.value("size", Json());
      if (!size.is_number_unsigned())
        return absl::InvalidArgumentError(base::StrCat("\"", name, "\" has no size"));
      type.size = size.get<size_t>();
      return absl::OkStatus();
    }
    const Json& parts = AvroMember(schema, what == "enum" ? "symbols" : "fields");
    if (!parts.is_array())
      return absl::InvalidArgumentError(
          base::StrCat("\"", name, "\" has no ", what == "enum" ? "symbols" : "fields"));
    type.kind = what == "enum" ? Kind::kEnum : Kind::kRecord;
    type.has_default = AvroMember(schema, "default").is_string();
    for (const Json& part : parts) {
      type.names.push_back(part.is_string() ? part.get<std::string>() : TextOf(part, "name"));
      if (type.kind == Kind::kEnum) continue;
      type.fields.push_back(
          {.aliases = AvroAliases(part),
           .default_json = part.contains("default") ? base::DumpJson(part["default"]) : ""});
      CAIRN_RETURN_IF_ERROR(Add(AvroMember(part, "type"), within, depth, type));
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

absl::Status WriteBytes(std::string_view bytes, const AvroType& type, JsonText& out) {
  if (type.is_uuid) {
    std::string text = absl::BytesToHexString(base::AbslView(bytes));
    for (const size_t at : {20U, 16U, 12U, 8U}) text.insert(at, 1, '-');
    return out.Text(text);
  }
  if (!type.scale) return out.Bytes(bytes);
  CAIRN_ASSIGN_OR_RETURN(const std::string decimal, DecimalText(bytes, *type.scale));
  return out.Text(decimal);
}

// The first character of a value's JSON, for the kinds whose values can be mistaken for another's.
char AvroJsonShape(const AvroType& type) {
  switch (type.kind) {
    case Kind::kRecord:
    case Kind::kMap:
      return '{';
    case Kind::kBytes:
    case Kind::kString:
    case Kind::kFixed:
    case Kind::kEnum:
      return '"';
    default:
      return type.time ? '"' : '\0';
  }
}

void AppendCanonicalForm(const AvroType& type, std::set<const AvroType*>& defined,
                         std::string& out) {
  const bool named =
      type.kind == Kind::kRecord || type.kind == Kind::kEnum || type.kind == Kind::kFixed;
  const auto append_each = [&out](size_t count, const auto& append) {
    out += '[';
    for (size_t i = 0; i < count; ++i) {
      if (i > 0) out += ',';
      append(i);
    }
    out += ']';
  };
  if (type.kind == Kind::kUnion) {
    return append_each(type.of.size(),
                       [&](size_t i) { AppendCanonicalForm(*type.of[i], defined, out); });
  }
  if (named ? !defined.insert(&type).second : type.of.empty()) {
    out += base::StrCat("\"", type.name, "\"");
    return;
  }
  if (named) out += base::StrCat(R"({"name":")", type.name, R"(","type":)");
  if (type.kind == Kind::kFixed) {
    out += base::StrCat(R"("fixed","size":)", type.size);
  } else if (type.kind == Kind::kEnum) {
    out += R"("enum","symbols":)";
    append_each(type.names.size(),
                [&](size_t i) { out += base::StrCat("\"", type.names[i], "\""); });
  } else if (type.kind == Kind::kRecord) {
    out += R"("record","fields":)";
    append_each(type.of.size(), [&](size_t i) {
      out += base::StrCat(R"({"name":")", type.names[i], R"(","type":)");
      AppendCanonicalForm(*type.of[i], defined, out);
      out += '}';
    });
  } else {
    out += type.kind == Kind::kMap ? R"({"type":"map","values":)" : R"({"type":"array","items":)";
    AppendCanonicalForm(*type.of.front(), defined, out);
  }
  out += '}';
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
absl::StatusOr<Real> TakeReal(ByteReader& bytes) {
  CAIRN_ASSIGN_OR_RETURN(const std::string_view bits, bytes.Take(sizeof(Real)));
  Real value = 0;
  bits.copy(reinterpret_cast<char*>(&value), sizeof(value));
  return value;
}

template <typename Real, typename Printed = Real>
absl::Status WriteReal(ByteReader& bytes, JsonText& out) {
  CAIRN_ASSIGN_OR_RETURN(const Real value, TakeReal<Real>(bytes));
  return out.Real(static_cast<Printed>(value));
}

bool IsAvroReal(const AvroType* type) {
  return type->kind == Kind::kFloat || type->kind == Kind::kDouble;
}

bool IsAvroNumber(const AvroType* type) {
  return IsAvroReal(type) || type->kind == Kind::kInt || type->kind == Kind::kLong;
}

bool IsNumberUnion(const AvroType& type) {
  return type.kind == Kind::kUnion && std::ranges::count_if(type.of, IsAvroNumber) > 1;
}

// Whether the value that `bytes` begins with is an object whose first member could be taken for a
// wrapped branch of the union.
bool LooksWrapped(const AvroType& object, const AvroType& of_union, ByteReader bytes) {
  std::string_view name;
  if (object.kind == Kind::kRecord && object.names.size() == 1) name = object.names.front();
  if (object.kind == Kind::kMap) {
    const int64_t count = bytes.ZigZag().value_or(0);
    if (count != 1 && (count != -1 || !bytes.ZigZag().ok())) return false;
    name = TakeSized(bytes).value_or("");
  }
  const auto named = std::ranges::find(of_union.of, name, &AvroType::name);
  if (named == of_union.of.end() || !MayBeWrapped(**named, of_union)) return false;

  const auto shape_of = [](const AvroType* type) {
    return IsAvroReal(type) ? '"' : AvroJsonShape(*type);
  };
  const AvroType* const member = object.of.front();
  return member->kind == Kind::kUnion || shape_of(member) == shape_of(*named);
}

// Whether the value that `bytes` begins with is printed as {"TYPE":VALUE}.
bool NeedsWrapping(const AvroType& branch, const AvroType& of_union, ByteReader bytes) {
  if (IsWrappedBranch(branch, of_union)) return true;
  if (branch.kind == Kind::kMap || branch.kind == Kind::kRecord)
    return LooksWrapped(branch, of_union, bytes);
  if (!IsAvroReal(&branch) || !MayBeWrapped(branch, of_union)) return false;
  return branch.kind == Kind::kFloat ? !std::isfinite(TakeReal<float>(bytes).value_or(0))
                                     : !std::isfinite(TakeReal<double>(bytes).value_or(0));
}

// Writes one record as JSON.
class AvroReader {
 public:
  // Without `branches`, it does not track its position.
  AvroReader(ByteReader& bytes, JsonText& out, AvroBranches* branches)
      : bytes_(bytes), out_(out), branches_(branches) {}

  absl::Status Read(const AvroType& type);

 private:
  absl::Status ReadItems(const AvroType& type);
  absl::Status ReadUnion(const AvroType& type);
  // `name` is the value's step in a JSON pointer.
  absl::Status ReadMember(std::string_view name, const AvroType& type);
  void NoteBranch(const AvroType& branch);

  ByteReader& bytes_;
  JsonText& out_;
  AvroBranches* const branches_;
  std::string pointer_;  // of the current value (RFC 6901)
};

absl::Status AvroReader::Read(const AvroType& type) {
  switch (type.kind) {
    case Kind::kNull:
      return out_.Null();
    case Kind::kBoolean: {
      CAIRN_ASSIGN_OR_RETURN(const uint64_t value, bytes_.BigEndian(1));
      if (value > 1)
        return absl::InvalidArgumentError("it contains a boolean that is neither 0 nor 1");
      return out_.Bool(value == 1);
    }
    case Kind::kInt:
    case Kind::kLong: {
      CAIRN_ASSIGN_OR_RETURN(const int64_t value, bytes_.ZigZag());
      if (type.kind == Kind::kInt && value != static_cast<int32_t>(value)) {
        return absl::InvalidArgumentError("it contains an int of more than 32 bits");
      }
      const auto time =
          type.time ? TimeText(type.time->unit * value, type.time->form) : std::nullopt;
      return time ? out_.Text(*time) : out_.Integer(value);
    }
    case Kind::kFloat:
      return WriteReal<float>(bytes_, out_);
    case Kind::kDouble:
      return WriteReal<double>(bytes_, out_);
    case Kind::kBytes: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view value, TakeSized(bytes_));
      return WriteBytes(value, type, out_);
    }
    case Kind::kFixed: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view value, bytes_.Take(type.size));
      return WriteBytes(value, type, out_);
    }
    case Kind::kString: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view value, TakeSized(bytes_));
      return out_.Text(value);
    }
    case Kind::kEnum: {
      CAIRN_ASSIGN_OR_RETURN(const size_t index, ReadIndex(bytes_, type.names.size(), "symbol"));
      return out_.Text(type.names[index]);
    }
    case Kind::kUnion:
      return ReadUnion(type);
    case Kind::kArray:
    case Kind::kMap:
      return ReadItems(type);
    case Kind::kRecord:
      break;
  }
  CAIRN_RETURN_IF_ERROR(out_.Begin('{'));
  for (size_t i = 0; i < type.of.size(); ++i) {
    CAIRN_RETURN_IF_ERROR(out_.Key(type.names[i]));
    CAIRN_RETURN_IF_ERROR(ReadMember(type.names[i], *type.of[i]));
  }
  out_.End();
  return absl::OkStatus();
}

// Items come in blocks, each preceded by its count, up to an empty block. A negative count is
// followed by the size of the block.
absl::Status AvroReader::ReadItems(const AvroType& type) {
  CAIRN_RETURN_IF_ERROR(out_.Begin(type.kind == Kind::kMap ? '{' : '['));
  size_t index = 0;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const int64_t said, bytes_.ZigZag());
    if (said == 0) break;
    if (said < 0) CAIRN_RETURN_IF_ERROR(bytes_.ZigZag().status());
    const uint64_t count =
        said < 0 ? ~static_cast<uint64_t>(said) + 1 : static_cast<uint64_t>(said);
    for (uint64_t i = 0; i < count; ++i) {
      if (type.kind == Kind::kMap) {
        CAIRN_ASSIGN_OR_RETURN(const std::string_view key, TakeSized(bytes_));
        CAIRN_RETURN_IF_ERROR(out_.Key(key));
        CAIRN_RETURN_IF_ERROR(ReadMember(key, *type.of.front()));
      } else {
        CAIRN_RETURN_IF_ERROR(
            ReadMember(branches_ == nullptr ? "" : base::StrCat(index), *type.of.front()));
        ++index;
      }
    }
  }
  out_.End();
  return absl::OkStatus();
}

absl::Status AvroReader::ReadUnion(const AvroType& type) {
  CAIRN_ASSIGN_OR_RETURN(const size_t index, ReadIndex(bytes_, type.of.size(), "branch"));
  const AvroType& branch = *type.of[index];
  if (NeedsWrapping(branch, type, bytes_))
    return out_.Wrap(branch.name, [&] { return ReadMember(branch.name, branch); });
  if (!IsAvroNumber(&branch) || !IsNumberUnion(type)) return Read(branch);

  NoteBranch(branch);
  // A bare number is read as a double, for which the shortest form of a float is another number.
  const bool widens =
      branch.kind == Kind::kFloat && std::ranges::contains(type.of, Kind::kDouble, &AvroType::kind);
  return widens ? WriteReal<float, double>(bytes_, out_) : Read(branch);
}

absl::Status AvroReader::ReadMember(std::string_view name, const AvroType& type) {
  if (branches_ == nullptr) return Read(type);
  const size_t before = pointer_.size();
  pointer_ += '/';
  pointer_ += absl::StrReplaceAll(base::AbslView(name), {{"~", "~0"}, {"/", "~1"}});
  absl::Status status = Read(type);
  pointer_.resize(before);
  return status;
}

void AvroReader::NoteBranch(const AvroType& branch) {
  if (branches_ == nullptr) return;
  std::string& json = branches_->json;
  if (json.size() + pointer_.size() > kMaxDecodedBytes) {
    branches_->is_complete = false;
    return;
  }

  json += json.empty() ? '{' : ',';
  // Its steps were written as keys, so they are UTF-8.
  if (!base::AppendJsonText(pointer_, json)) branches_->is_complete = false;
  json += base::StrCat(":\"", branch.name, "\"");
}

}  // namespace

bool IsWrappedBranch(const AvroType& branch, const AvroType& of_union) {
  const char shape = AvroJsonShape(branch);
  const auto same_shape = [shape](const AvroType* other) { return AvroJsonShape(*other) == shape; };
  return shape != '\0' && std::ranges::count_if(of_union.of, same_shape) > 1;
}

bool MayBeWrapped(const AvroType& branch, const AvroType& of_union) {
  if (IsWrappedBranch(branch, of_union)) return true;
  const auto texts = std::ranges::count_if(
      of_union.of, [](const AvroType* other) { return AvroJsonShape(*other) == '"'; });
  if (IsAvroReal(&branch)) return texts > 0;
  const bool wraps_others =
      texts > 1 || (texts > 0 && std::ranges::any_of(of_union.of, IsAvroReal));
  return AvroJsonShape(branch) == '{' && wraps_others;
}

absl::StatusOr<AvroSchema> AvroSchema::Parse(std::string_view json,
                                             const std::vector<std::string>& references) {
  AvroSchema schema;
  SchemaParser parser(schema.types_);
  const auto parse = [&parser](std::string_view text) -> absl::StatusOr<const AvroType*> {
    const std::string plain = WithoutJsonComments(text);
    CAIRN_RETURN_IF_ERROR(CheckSchemaJson(plain));
    return parser.Parse(base::ParseJson(plain), "", 0);
  };
  for (const std::string& reference : references) CAIRN_RETURN_IF_ERROR(parse(reference).status());
  CAIRN_ASSIGN_OR_RETURN(schema.root_, parse(json));
  schema.has_number_unions_ = std::ranges::any_of(schema.types_, IsNumberUnion);
  return schema;
}

// See "Schema Fingerprints" in the specification.
uint64_t AvroSchema::Fingerprint() const {
  constexpr uint64_t kPolynomial = 0xc15d213aa4d7a795;
  std::set<const AvroType*> defined;
  std::string form;
  AppendCanonicalForm(*root_, defined, form);
  uint64_t crc = kPolynomial;
  for (const char byte : form) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kPolynomial : 0);
  }
  return crc;
}

absl::Status AvroSchema::Decode(ByteReader& bytes, JsonText& out, AvroBranches* branches) const {
  AvroReader reader(bytes, out, has_number_unions_ ? branches : nullptr);
  CAIRN_RETURN_IF_ERROR(reader.Read(*root_));
  if (branches != nullptr && !branches->json.empty()) branches->json += '}';
  return absl::OkStatus();
}

}  // namespace cairn::decoding
