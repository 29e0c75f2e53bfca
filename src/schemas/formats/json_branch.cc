#include "schemas/formats/json_branch.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "schemas/formats/comparison.h"
#include "schemas/formats/json_values.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

constexpr std::array<std::string_view, 7> kJsonTypeNames = {
    "null", "boolean", "integer", "number", "string", "array", "object"};

JsonType TypeOfValue(const Json& value) {
  if (value.is_number()) {
    const auto number = value.get<double>();
    return number == std::floor(number) ? JsonType::kInteger : JsonType::kFraction;
  }
  if (value.is_null()) return JsonType::kNull;
  if (value.is_boolean()) return JsonType::kBoolean;
  if (value.is_string()) return JsonType::kString;
  return value.is_array() ? JsonType::kArray : JsonType::kObject;
}

bool AllowsType(const Json& schema, JsonType type) {
  const Json* const types = FindKeyword(schema, "type");
  // A string iterates over itself.
  return types == nullptr || std::any_of(types->begin(), types->end(), [type](const Json& one) {
           const auto& name = one.get_ref<const std::string&>();
           return name == kJsonTypeNames.at(static_cast<size_t>(type)) ||
                  (name == "number" && type == JsonType::kInteger);
         });
}

absl::Status VisitTypes(const Conjunction& schemas, Budget& budget,
                        absl::FunctionRef<absl::Status(const JsonBranch&)> visit) {
  const auto offer = [&](JsonType type, const Json* value) -> absl::Status {
    const auto allows = [type](const Json* schema) { return AllowsType(*schema, type); };
    if (value != nullptr) CAIRN_RETURN_IF_ERROR(budget.Spend(schemas.size()));
    return std::ranges::all_of(schemas, allows) ? visit({schemas, type, value}) : absl::OkStatus();
  };
  const Json* values = nullptr;
  for (const Json* schema : schemas) {
    if (const Json* only = FindKeyword(*schema, "const")) return offer(TypeOfValue(*only), only);
    const Json* const listed = FindKeyword(*schema, "enum");
    if (listed != nullptr && (values == nullptr || listed->size() < values->size()))
      values = listed;
  }
  for (size_t i = 0; i < (values != nullptr ? values->size() : kJsonTypeNames.size()); ++i) {
    CAIRN_RETURN_IF_ERROR(values != nullptr ? offer(TypeOfValue((*values)[i]), &(*values)[i])
                                            : offer(static_cast<JsonType>(i), nullptr));
  }
  return absl::OkStatus();
}

// A lower bound; an upper one is negated. Of two bounds, the larger pair is the stricter.
using Bound = std::pair<long double, bool /*exclusive*/>;
constexpr Bound kUnbounded = {-std::numeric_limits<long double>::infinity(), false};

struct BoundKeyword {
  JsonType type;
  int sign;
  const char* inclusive;
  const char* exclusive = nullptr;
};
constexpr BoundKeyword kBoundKeywords[] = {{JsonType::kInteger, 1, "minimum", "exclusiveMinimum"},
                                           {JsonType::kInteger, -1, "maximum", "exclusiveMaximum"},
                                           {JsonType::kFraction, 1, "minimum", "exclusiveMinimum"},
                                           {JsonType::kFraction, -1, "maximum", "exclusiveMaximum"},
                                           {JsonType::kString, 1, "minLength"},
                                           {JsonType::kString, -1, "maxLength"},
                                           {JsonType::kArray, 1, "minItems"},
                                           {JsonType::kArray, -1, "maxItems"},
                                           {JsonType::kObject, 1, "minProperties"},
                                           {JsonType::kObject, -1, "maxProperties"}};

Bound BoundOf(const Json& schema, const BoundKeyword& keyword) {
  const bool is_size = keyword.exclusive == nullptr;
  Bound bound = kUnbounded;
  const Json* const open = is_size ? nullptr : FindKeyword(schema, keyword.exclusive);
  if (const Json* const closed = FindKeyword(schema, keyword.inclusive)) {
    // In draft 4, the exclusive keyword is a flag.
    bound = {keyword.sign * closed->get<long double>(), open != nullptr && *open == true};
  }
  if (open != nullptr && open->is_number()) {
    bound = std::max(bound, {keyword.sign * open->get<long double>(), true});
  }
  if (is_size && keyword.sign > 0 && bound.first <= 0) return kUnbounded;
  if (keyword.type != JsonType::kInteger) return bound;
  return {bound.second ? std::floor(bound.first) + 1 : std::ceil(bound.first), false};
}

bool Divides(double divisor, double number) {
  // Decimal fractions are not exact in binary.
  const double quotient = number / divisor;
  return std::abs(quotient - std::round(quotient)) <= 1e-14 * std::abs(quotient);
}

// The number that the bounds of a value's type apply to.
long double MeasureOf(const Json& value) {
  if (value.is_number()) return value.get<long double>();
  if (!value.is_string()) return value.size();
  return std::ranges::count_if(value.get_ref<const std::string&>(),
                               [](char byte) { return (byte & 0xc0) != 0x80; });
}

bool IsMultipleOf(const JsonBranch& writer, double divisor) {
  return (writer.type == JsonType::kInteger && Divides(divisor, 1)) ||
         std::ranges::any_of(writer.schemas, [&](const Json* schema) {
           const Json* const step = FindKeyword(*schema, "multipleOf");
           return step != nullptr && Divides(divisor, step->get<double>());
         });
}

}  // namespace

const Json* FindKeyword(const Json& schema, const char* keyword) {
  const auto found = schema.find(keyword);
  return found == schema.end() ? nullptr : &*found;
}

const Json& KeywordOrEmpty(const Json& schema, const char* keyword) {
  static const Json kEmpty = Json::object();
  const Json* const found = FindKeyword(schema, keyword);
  return found != nullptr ? *found : kEmpty;
}

const Json& TupleOf(const Json& schema) {
  const Json& items = KeywordOrEmpty(schema, "items");
  return items.is_array() ? items : KeywordOrEmpty(schema, "prefixItems");
}

const Json* DeclaredItem(const Json& schema, size_t index) {
  if (index < TupleOf(schema).size()) return &TupleOf(schema)[index];
  const Json* const rest = FindKeyword(schema, "items");
  return rest != nullptr && rest->is_array() ? FindKeyword(schema, "additionalItems") : rest;
}

absl::Status ForEachBranch(const JsonSchemaGraph& graph, const Conjunction& schemas, Budget& budget,
                           absl::FunctionRef<absl::Status(const JsonBranch&)> visit) {
  struct Partial {
    Conjunction taken;
    Conjunction open;  // subschemas, and arrays of alternatives
  };
  std::vector<Partial> partials = {{.taken = {}, .open = schemas}};
  while (!partials.empty()) {
    Partial partial = std::move(partials.back());
    partials.pop_back();
    if (partial.open.empty()) {
      CAIRN_RETURN_IF_ERROR(VisitTypes(partial.taken, budget, visit));
      continue;
    }
    const Json& next = *partial.open.back();
    partial.open.pop_back();
    const size_t size = partial.taken.size() + partial.open.size() + 1;
    CAIRN_RETURN_IF_ERROR(budget.Spend(next.is_array() ? size * next.size() : size));
    for (size_t i = 0; next.is_array() && i < next.size(); ++i) {
      partials.emplace_back(partial).open.push_back(&next[i]);
    }
    if (next.is_array() || next == false) continue;
    if (next.is_object() && !std::ranges::contains(partial.taken, &next)) {
      partial.taken.push_back(&next);
      if (graph.targets.contains(&next)) partial.open.push_back(graph.targets.at(&next));
      if (const Json* const parts = FindKeyword(next, "allOf")) {
        for (const Json& part : *parts) partial.open.push_back(&part);
      }
      for (const char* keyword : {"anyOf", "oneOf"}) {
        if (const Json* const choices = FindKeyword(next, keyword)) partial.open.push_back(choices);
      }
    }
    partials.push_back(std::move(partial));
  }
  return absl::OkStatus();
}

absl::Status CheckTypeAndBounds(const Json& reader, const JsonBranch& writer) {
  if (!AllowsType(reader, writer.type)) {
    return Incompatible("the writer allows the type ",
                        kJsonTypeNames.at(static_cast<size_t>(writer.type)),
                        ", and the reader does not");
  }
  for (const BoundKeyword& keyword : kBoundKeywords) {
    const Bound needed = keyword.type == writer.type ? BoundOf(reader, keyword) : kUnbounded;
    if (needed == kUnbounded) continue;
    Bound given = kUnbounded;
    for (const Json* schema : writer.schemas) given = std::max(given, BoundOf(*schema, keyword));
    if (given < needed) return Incompatible("the reader has a stricter ", keyword.inclusive);
  }
  const Json* const step = FindKeyword(reader, "multipleOf");
  const bool is_number = writer.type == JsonType::kInteger || writer.type == JsonType::kFraction;
  if (is_number && step != nullptr && !IsMultipleOf(writer, step->get<double>())) {
    return Incompatible("the reader has a stricter multipleOf");
  }
  const auto is_unique = [](const Json* schema) { return schema->value("uniqueItems", false); };
  if (writer.type == JsonType::kArray && is_unique(&reader) &&
      std::ranges::none_of(writer.schemas, is_unique)) {
    return Incompatible("only the reader requires uniqueItems");
  }
  return absl::OkStatus();
}

bool RejectsAllValues(const Json& reader, const JsonBranch& writer, Budget& budget) {
  if (!AllowsType(reader, writer.type)) return true;
  if (writer.value != nullptr)
    return absl::IsFailedPrecondition(CheckValue(reader, *writer.value, budget));
  const auto is_never_written = [&](const Json& value) {
    return budget.Spend(1).ok() &&
           (TypeOfValue(value) != writer.type ||
            std::ranges::any_of(writer.schemas, [&](const Json* schema) {
              return absl::IsFailedPrecondition(CheckValue(*schema, value, budget));
            }));
  };
  if (reader.contains("const") && is_never_written(reader["const"])) return true;
  if (reader.contains("enum") &&
      std::all_of(reader["enum"].begin(), reader["enum"].end(), is_never_written))
    return true;
  Bound lower = kUnbounded;
  Bound upper = kUnbounded;
  for (const BoundKeyword& keyword : kBoundKeywords) {
    if (keyword.type != writer.type) continue;
    Bound& bound = keyword.sign > 0 ? lower : upper;
    bound = BoundOf(reader, keyword);
    for (const Json* schema : writer.schemas) bound = std::max(bound, BoundOf(*schema, keyword));
  }
  return lower.first > -upper.first ||
         (lower.first == -upper.first && (lower.second || upper.second));
}

absl::Status CheckValue(const Json& schema, const Json& value, Budget& budget) {
  constexpr size_t kBytesPerStep = 64;
  constexpr size_t kValuesPerStep = 8;
  const Json& listed = KeywordOrEmpty(schema, "enum");
  const size_t bytes = value.is_string() ? value.get_ref<const std::string&>().size() : 0;
  CAIRN_RETURN_IF_ERROR(budget.Spend(1 + listed.size() / kValuesPerStep + bytes / kBytesPerStep));
  const JsonType type = TypeOfValue(value);
  if (!AllowsType(schema, type))
    return Expected("the type " + base::DumpJson(schema["type"]), value);
  if (schema.contains("const") && schema["const"] != value)
    return Expected("the value of \"const\"", value);
  if (listed.is_array() && std::find(listed.begin(), listed.end(), value) == listed.end())
    return Expected("a value of the enum", value);
  for (const BoundKeyword& keyword : kBoundKeywords) {
    const Bound needed = keyword.type == type ? BoundOf(schema, keyword) : kUnbounded;
    if (needed == kUnbounded || Bound(keyword.sign * MeasureOf(value), false) >= needed) continue;
    return Incompatible("it violates the ", needed.second ? "exclusive " : "", keyword.inclusive,
                        " of ", static_cast<double>(keyword.sign * needed.first));
  }
  const Json* const step = FindKeyword(schema, "multipleOf");
  if (step == nullptr || !value.is_number() || Divides(step->get<double>(), value.get<double>()))
    return absl::OkStatus();
  return Expected("a multiple of " + base::DumpJson(*step), value);
}

}  // namespace cairn::schemas
