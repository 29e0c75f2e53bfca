#include "schemas/formats/avro.h"

#include <algorithm>
#include <array>
#include <deque>
#include <initializer_list>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/schema_json.h"

namespace cairn::schemas {
namespace {

using AvroJson = nlohmann::ordered_json;

constexpr size_t kMaxAvroMembers = 1000;    // an ordered object is searched linearly
constexpr size_t kMaxAvroNameBytes = 1024;  // each type stores its full name

bool IsAvroPrimitive(std::string_view name) {
  constexpr std::array<std::string_view, 8> kNames = {"null",  "boolean", "int",   "long",
                                                      "float", "double",  "bytes", "string"};
  return std::ranges::contains(kNames, name);
}

// Avro's Java library also accepts letters beyond ASCII.
bool IsAvroName(std::string_view name) {
  const auto is_letter = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '_' || c >= 0x80;
  };
  return !name.empty() && (name[0] < '0' || name[0] > '9') && std::ranges::all_of(name, is_letter);
}

const AvroJson& Attribute(const AvroJson& of, std::string_view name) {
  static const AvroJson kMissing;
  const auto found = of.find(name);
  return found != of.end() ? *found : kMissing;
}

const std::string& StringOf(const AvroJson& json) {
  static const std::string kNone;
  return json.is_string() ? json.get_ref<const std::string&>() : kNone;
}

// Checks a schema, and prints it in the stored form.
class AvroPrinter {
 public:
  // The types of earlier calls stay defined.
  absl::StatusOr<std::string> Print(const std::string& text) {
    const std::string json = decoding::WithoutJsonComments(text);
    CAIRN_RETURN_IF_ERROR(decoding::CheckSchemaJson(json, kMaxAvroMembers));
    defined_here_.clear();
    flaw_ = absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(Type(documents_.emplace_back(base::ParseOrderedJson(json)), {}).status());
    return std::exchange(out_, {});
  }

  const absl::Status& flaw() const { return flaw_; }

 private:
  struct Place {
    std::string pointer;
    std::string space;  // the enclosing namespace
    size_t level = 0;

    template <typename... Steps>
    Place At(const Steps&... steps) const {
      return {base::StrCat(pointer, base::StrCat("/", steps)...), space, level};
    }
    template <typename... Parts>
    absl::Status Fault(const Parts&... parts) const {
      return absl::InvalidArgumentError(base::StrCat("at #", pointer, ": ", parts...));
    }
  };
  // What tells the branches of a union apart: the full name, or the kind of an unnamed type.
  using BranchName = absl::StatusOr<std::string>;

  BranchName Type(const AvroJson& type, Place place) {
    if (type.is_string()) return Reference(type, StringOf(type), place);
    if (type.is_array()) return Union(type, place);
    const std::string& kind = StringOf(Attribute(type, "type"));
    if (kind.empty()) {
      return place.Fault("expected a type name, a union, or an object whose \"type\" is a name");
    }
    const bool is_named = kind == "record" || kind == "error" || kind == "enum" || kind == "fixed";
    const bool has_items = kind == "array" || kind == "map";
    if (!is_named && !has_items && (type.size() == 1 || !IsAvroPrimitive(kind))) {
      return Reference(type, kind, place.At("type"));
    }
    if ((is_named || has_items) && ++place.level > kMaxSchemaLevels) {
      return place.Fault("its types are nested too deeply; the limit is ", kMaxSchemaLevels,
                         " levels");
    }
    out_ += base::StrCat(R"({"type":")", kind, "\"");
    if (is_named) return Named(type, kind, place);
    const std::string items = kind == "map" ? "values" : "items";
    if (has_items) {
      out_ += base::StrCat(",\"", items, "\":");
      CAIRN_RETURN_IF_ERROR(Type(Attribute(type, items), place.At(items)).status());
    }
    CopyOthers(type, {"type", has_items ? items : "type"});
    out_ += '}';
    return kind;
  }

  BranchName Reference(const AvroJson& type, const std::string& name, const Place& place) {
    if (IsAvroPrimitive(name)) {
      Append(name);
      return name;
    }
    auto found = named_.find(name.find('.') == name.npos ? place.space + "." + name : name);
    if (found == named_.end()) found = named_.find(name);
    if (found == named_.end()) return place.Fault("the type ", Quoted(name), " is not defined");
    definitions_[&type] = found->second;
    const std::string& full = found->first;
    const std::string simple = full.substr(full.rfind('.') + 1);
    Append(full == place.space + "." + simple ? simple : full);
    return full;
  }

  BranchName Union(const AvroJson& branches, const Place& place) {
    std::set<std::string> names;
    out_ += '[';
    for (size_t i = 0; i < branches.size(); ++i) {
      if (branches[i].is_array()) return place.At(i).Fault("a union cannot contain a union");
      if (i > 0) out_ += ',';
      CAIRN_ASSIGN_OR_RETURN(const std::string name, Type(branches[i], place.At(i)));
      if (!names.insert(name).second) {
        return place.At(i).Fault("the union contains ", Quoted(name), " twice");
      }
    }
    out_ += ']';
    return "union";
  }

  // Prints the name, and enters the type's namespace.
  BranchName Define(const AvroJson& type, Place& place) {
    const std::string& written = StringOf(Attribute(type, "name"));
    const size_t dot = written.rfind('.');
    const std::string name = written.substr(dot + 1);
    const AvroJson& given = Attribute(type, "namespace");
    std::string space = given.is_string() ? StringOf(given) : place.space;
    if (dot != written.npos) space = written.substr(0, dot);
    std::string full = space.empty() ? name : space + "." + name;
    if (name.empty()) return place.Fault("the type has no \"name\"");
    if (full.size() > kMaxAvroNameBytes) {
      return place.Fault("the full name is longer than ", kMaxAvroNameBytes, " bytes");
    }
    if (IsAvroPrimitive(name) || !defined_here_.insert(full).second) {
      return place.At("name").Fault("the type ", Quoted(full), " is already defined");
    }
    CheckName(name, place.At("name"));
    named_[full] = &type;
    AppendMember("name", name);
    if (space != place.space) AppendMember("namespace", space);
    place.space = std::move(space);
    return full;
  }

  BranchName Named(const AvroJson& type, const std::string& kind, Place place) {
    CAIRN_ASSIGN_OR_RETURN(std::string full, Define(type, place));
    Copy(type, "doc");
    const std::string content = kind == "enum" ? "symbols" : kind == "fixed" ? "size" : "fields";
    const AvroJson& parts = Attribute(type, content);
    if (kind == "fixed" ? !parts.is_number_unsigned() : !parts.is_array()) {
      return place.Fault("the ", kind, " ", Quoted(full), " has no valid \"", content, "\"");
    }
    if (kind == "enum") CAIRN_RETURN_IF_ERROR(CheckSymbols(type, parts, place));
    if (content == "fields") {
      CAIRN_RETURN_IF_ERROR(Fields(parts, place));
    } else {
      Copy(type, content);
    }
    Copy(type, "default");
    CopyOthers(type, {"type", "name", "namespace", "doc", content, "default", "aliases"});
    CAIRN_RETURN_IF_ERROR(Aliases(type, place.space, place));
    out_ += '}';
    return full;
  }

  absl::Status CheckSymbols(const AvroJson& type, const AvroJson& symbols, const Place& place) {
    std::set<std::string_view> seen;
    for (size_t i = 0; i < symbols.size(); ++i) {
      if (!symbols[i].is_string() || !seen.insert(StringOf(symbols[i])).second) {
        return place.At("symbols", i).Fault("symbols must be distinct strings");
      }
      CheckName(StringOf(symbols[i]), place.At("symbols", i));
    }
    const AvroJson& fallback = Attribute(type, "default");
    if (fallback.is_null() || seen.contains(StringOf(fallback))) return absl::OkStatus();
    return place.At("default").Fault("the default is not one of the symbols");
  }

  absl::Status Fields(const AvroJson& fields, const Place& record) {
    std::set<std::string_view> seen;
    out_ += R"(,"fields":[)";
    for (size_t i = 0; i < fields.size(); ++i) {
      const AvroJson& field = fields[i];
      const Place place = record.At("fields", i);
      const std::string& name = StringOf(Attribute(field, "name"));
      if (name.empty()) return place.Fault("the field has no \"name\"");
      if (!seen.insert(name).second) return place.Fault("a second field is named ", Quoted(name));
      CheckName(name, place.At("name"));
      out_ += i > 0 ? R"(,{"name":)" : R"({"name":)";
      Append(name);
      out_ += R"(,"type":)";
      CAIRN_RETURN_IF_ERROR(Type(Attribute(field, "type"), place.At("type")).status());
      Copy(field, "doc");
      if (field.contains("default")) Default(field, place);
      if (Attribute(field, "order") != "ascending") Copy(field, "order");
      CAIRN_RETURN_IF_ERROR(Aliases(field, "", place));
      CopyOthers(field, {"name", "type", "doc", "default", "order", "aliases"});
      out_ += '}';
    }
    out_ += ']';
    return absl::OkStatus();
  }

  void Default(const AvroJson& field, const Place& place) {
    const AvroJson& value = field["default"];
    if (flaw_.ok() && !IsValue(value, field["type"], 0)) {
      flaw_ = place.At("default").Fault("the default is not a value of the field's type");
    }
    AppendMember("default", value);
  }

  bool IsValue(const AvroJson& value, const AvroJson& written, size_t depth) {
    const auto defined = definitions_.find(&written);
    const AvroJson& type = defined != definitions_.end() ? *defined->second : written;
    if (!budget_.Spend(type.size() + value.size() + 1, ++depth).ok()) return false;
    if (type.is_array()) {
      return std::any_of(type.begin(), type.end(),
                         [&](const AvroJson& branch) { return IsValue(value, branch, depth); });
    }
    const std::string& kind = StringOf(type.is_string() ? type : Attribute(type, "type"));
    if (kind == "null") return value.is_null();
    if (kind == "boolean") return value.is_boolean();
    if (kind == "int") return value.is_number_integer() && value >= INT32_MIN && value <= INT32_MAX;
    if (kind == "long") return value.is_number_integer();
    if (kind == "float" || kind == "double") {
      return value.is_number() || value == "NaN" || value == "Infinity" || value == "-Infinity";
    }
    if (kind == "string" || kind == "bytes" || kind == "fixed") return value.is_string();
    if (kind == "array" || kind == "map") {
      const AvroJson& items = Attribute(type, kind == "map" ? "values" : "items");
      return (kind == "map" ? value.is_object() : value.is_array()) &&
             std::all_of(value.begin(), value.end(),
                         [&](const AvroJson& item) { return IsValue(item, items, depth); });
    }
    const AvroJson& parts = Attribute(type, kind == "enum" ? "symbols" : "fields");
    if (!budget_.Spend(parts.size()).ok()) return false;
    if (kind == "enum") return std::find(parts.begin(), parts.end(), value) != parts.end();
    return value.is_object() && std::all_of(parts.begin(), parts.end(), [&](const AvroJson& field) {
             const auto given = value.find(StringOf(Attribute(field, "name")));
             return given == value.end() ? field.contains("default")
                                         : IsValue(*given, Attribute(field, "type"), depth);
           });
  }

  absl::Status Aliases(const AvroJson& of, const std::string& space, const Place& place) {
    const AvroJson& given = Attribute(of, "aliases");
    AvroJson aliases;
    for (const AvroJson& alias : given) {
      if (!given.is_array() || !alias.is_string()) {
        return place.At("aliases").Fault("expected an array of names");
      }
      const std::string& name = StringOf(alias);
      const bool is_near = name.rfind('.') == space.size() && name.starts_with(space);
      aliases.push_back(is_near ? name.substr(space.size() + 1) : name);
    }
    if (!aliases.empty()) AppendMember("aliases", aliases);
    return absl::OkStatus();
  }

  void CheckName(const std::string& name, const Place& place) {
    if (!flaw_.ok() || IsAvroName(name)) return;
    flaw_ = place.Fault(Quoted(name),
                        " is not a valid name: use letters, digits and '_', and no digit first");
  }

  void Append(const AvroJson& value) { out_ += base::DumpJson(value); }
  void AppendMember(const std::string& name, const AvroJson& value) {
    out_ += ',';
    Append(name);
    out_ += ':';
    Append(value);
  }
  void Copy(const AvroJson& from, const std::string& name) {
    if (const AvroJson& value = Attribute(from, name); !value.is_null()) AppendMember(name, value);
  }
  void CopyOthers(const AvroJson& from, std::initializer_list<std::string_view> known) {
    for (const auto& member : from.items()) {
      if (!std::ranges::contains(known, member.key())) AppendMember(member.key(), member.value());
    }
  }

  std::deque<AvroJson> documents_;
  std::map<std::string, const AvroJson*> named_;
  std::set<std::string> defined_here_;  // a schema may repeat a type of its references
  std::map<const AvroJson*, const AvroJson*> definitions_;  // of each use of a name
  std::string out_;
  absl::Status flaw_;
  Budget budget_;  // for the defaults
};

class ParsedAvro final : public ParsedSchema {
 public:
  ParsedAvro(decoding::AvroSchema schema, std::vector<std::string> texts)
      : schema_(std::move(schema)), texts_(std::move(texts)) {}

  absl::Status Accepts(const ParsedSchema& writer, Budget& budget) const override {
    return AvroAccepts(schema_.root(), static_cast<const ParsedAvro&>(writer).schema_.root(),
                       budget);
  }
  std::string Identity() const override { return AvroIdentity(texts_); }
  std::vector<std::string> RecordNames() const override { return {schema_.root().name}; }
  absl::Status Encode(const Value& value, Budget& budget, std::string& out) const override {
    return EncodeAvro(schema_.root(), value, budget, out);
  }

 private:
  const decoding::AvroSchema schema_;
  const std::vector<std::string> texts_;  // of the references, and its own
};

}  // namespace

Parsed ParseAvro(const std::string& text, const std::vector<NamedSchema>& references) {
  AvroPrinter printer;
  std::vector<std::string> imported;
  for (const NamedSchema& reference : references) {
    auto printed = printer.Print(reference.text);
    if (!printed.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat(Quoted(reference.name), ": ", printed.status().message()));
    }
    imported.push_back(*std::move(printed));
  }
  CAIRN_ASSIGN_OR_RETURN(std::string stored, printer.Print(text));
  CAIRN_ASSIGN_OR_RETURN(auto schema, decoding::AvroSchema::Parse(stored, imported));
  imported.push_back(stored);
  auto parsed = std::make_unique<ParsedAvro>(std::move(schema), std::move(imported));
  parsed->text = std::move(stored);
  parsed->flaw = printer.flaw();
  return parsed;
}

}  // namespace cairn::schemas
