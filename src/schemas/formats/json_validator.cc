#include "schemas/formats/json_validator.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "base/status_macros.h"
#include "schemas/formats/comparison.h"
#include "schemas/formats/json_branch.h"
#include "schemas/formats/json_values.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

class JsonValidator {
 public:
  // The properties or items of a value that a subschema has evaluated.
  using Evaluated = std::set<const Json*>;
  struct Instance {
    const Json& value;
    size_t depth;
    Evaluated evaluated = {};
  };

  JsonValidator(const JsonSchemaGraph& graph, JsonPatterns& patterns, Budget& budget)
      : graph_(graph), patterns_(patterns), budget_(budget) {}

  absl::Status Check(const Json& schema, Instance& outer) {
    const Json& value = outer.value;
    CAIRN_RETURN_IF_ERROR(budget_.Spend(value.size() + 1, outer.depth));
    if (schema.is_boolean())
      return schema == true ? absl::OkStatus() : Incompatible("the schema does not allow it");
    Instance own{value, outer.depth + 1};
    CAIRN_RETURN_IF_ERROR(CheckValue(schema, value, budget_));
    if (value.is_string() && schema.contains("pattern")) {
      const auto& pattern = schema["pattern"].get_ref<const std::string&>();
      CAIRN_ASSIGN_OR_RETURN(const bool matches,
                             Matches(pattern, value.get_ref<const std::string&>()));
      if (!matches) return Expected("a string that matches " + Quoted(pattern), value);
    }
    CAIRN_RETURN_IF_ERROR(CheckComposition(schema, own));
    if (value.is_object()) CAIRN_RETURN_IF_ERROR(CheckObject(schema, own));
    if (value.is_array()) CAIRN_RETURN_IF_ERROR(CheckArray(schema, own));
    const Json* const rest =
        FindKeyword(schema, value.is_array() ? "unevaluatedItems" : "unevaluatedProperties");
    if (rest != nullptr && value.is_structured()) {
      for (const auto& item : value.items()) {
        if (!own.evaluated.contains(&item.value()))
          CAIRN_RETURN_IF_ERROR(CheckPart(rest, item.key(), item.value(), own));
      }
    }
    outer.evaluated.merge(own.evaluated);
    return absl::OkStatus();
  }

 private:
  static absl::StatusOr<bool> Holds(const absl::Status& verdict) {
    if (verdict.ok() || absl::IsFailedPrecondition(verdict)) return verdict.ok();
    return verdict;
  }

  absl::StatusOr<bool> Matches(const std::string& pattern, const std::string& text) {
    if (const auto matches = patterns_.Matches(pattern, text, budget_)) return *matches;
    return absl::UnimplementedError("cannot check the pattern " + Quoted(pattern) +
                                    ", which RE2 does not support");
  }

  // A null schema evaluates nothing.
  absl::Status CheckPart(const Json* schema, std::string_view name, const Json& value,
                         Instance& whole) {
    if (schema == nullptr) return absl::OkStatus();
    Instance part{value, whole.depth};
    CAIRN_RETURN_IF_ERROR(Within(name, Check(*schema, part)));
    whole.evaluated.insert(&value);
    return absl::OkStatus();
  }

  absl::Status CheckComposition(const Json& schema, Instance& instance) {
    if (graph_.targets.contains(&schema)) {
      CAIRN_RETURN_IF_ERROR(Check(*graph_.targets.at(&schema), instance));
    } else if (schema.contains("$ref") || schema.contains("$dynamicRef") ||
               schema.contains("$recursiveRef")) {
      return absl::UnimplementedError(
          "cannot check a dynamic or unresolved reference of the schema");
    }
    for (const Json& part : KeywordOrEmpty(schema, "allOf"))
      CAIRN_RETURN_IF_ERROR(Check(part, instance));
    for (const char* keyword : {"anyOf", "oneOf"}) {
      if (schema.contains(keyword))
        CAIRN_RETURN_IF_ERROR(CheckChoices(keyword, schema[keyword], instance));
    }
    if (schema.contains("not")) {
      CAIRN_ASSIGN_OR_RETURN(const bool holds, Holds(Check(schema["not"], instance)));
      if (holds) return Incompatible("it fits the schema of \"not\"");
    }
    if (!schema.contains("if")) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const bool holds, Holds(Check(schema["if"], instance)));
    return Check(KeywordOrEmpty(schema, holds ? "then" : "else"), instance);
  }

  absl::Status CheckChoices(std::string_view keyword, const Json& choices, Instance& instance) {
    absl::Status nearest =
        Expected(base::StrCat("a value that fits a branch of ", keyword), instance.value);
    size_t fitting = 0;
    for (const Json& choice : choices) {
      const absl::Status verdict = Check(choice, instance);
      CAIRN_ASSIGN_OR_RETURN(const bool holds, Holds(verdict));
      if (holds) ++fitting;
      if (base::StdView(verdict.message()).starts_with('/')) nearest = verdict;
    }
    if (fitting > 1 && keyword == "oneOf")
      return Incompatible("it fits ", fitting, " branches of oneOf");
    return fitting == 0 ? nearest : absl::OkStatus();
  }

  absl::Status CheckPresent(const Json& names, const Json& value) {
    CAIRN_RETURN_IF_ERROR(budget_.Spend(names.size()));
    for (const Json& name : names) {
      if (name.is_string() && !value.contains(name.get_ref<const std::string&>()))
        return Within(name.get<std::string>(), Incompatible("it is required"));
    }
    return absl::OkStatus();
  }

  absl::Status CheckObject(const Json& schema, Instance& object) {
    const Json& properties = KeywordOrEmpty(schema, "properties");
    for (const auto& member : object.value.items()) {
      const std::string& name = member.key();
      Conjunction parts;
      if (properties.contains(name)) parts.push_back(&properties[name]);
      for (const auto& pattern : KeywordOrEmpty(schema, "patternProperties").items()) {
        CAIRN_ASSIGN_OR_RETURN(const bool matches, Matches(pattern.key(), name));
        if (matches) parts.push_back(&pattern.value());
      }
      if (parts.empty()) parts.push_back(FindKeyword(schema, "additionalProperties"));
      for (const Json* part : parts)
        CAIRN_RETURN_IF_ERROR(CheckPart(part, name, member.value(), object));
      if (schema.contains("propertyNames")) {
        const Json text(name);
        Instance of_name{text, object.depth};
        CAIRN_RETURN_IF_ERROR(Within(name, Check(schema["propertyNames"], of_name)));
      }
      for (const char* keyword : {"dependencies", "dependentRequired", "dependentSchemas"}) {
        if (!KeywordOrEmpty(schema, keyword).contains(name)) continue;
        const Json& needed = schema[keyword][name];
        CAIRN_RETURN_IF_ERROR(needed.is_array() ? CheckPresent(needed, object.value)
                                                : Check(needed, object));
      }
    }
    return CheckPresent(KeywordOrEmpty(schema, "required"), object.value);
  }

  absl::Status CheckArray(const Json& schema, Instance& array) {
    const Json* const wanted = FindKeyword(schema, "contains");
    double found = 0;
    for (size_t i = 0; i < array.value.size(); ++i) {
      CAIRN_RETURN_IF_ERROR(
          CheckPart(DeclaredItem(schema, i), base::StrCat(i), array.value[i], array));
      CAIRN_ASSIGN_OR_RETURN(const bool holds, Holds(CheckPart(wanted, "", array.value[i], array)));
      if (holds) ++found;
    }
    if (wanted != nullptr &&
        (found < schema.value("minContains", 1.0) || found > schema.value("maxContains", found))) {
      return Incompatible(found, " of its items fit the schema of \"contains\"");
    }
    if (!schema.value("uniqueItems", false)) return absl::OkStatus();
    const auto less = [](const Json* a, const Json* b) { return *a < *b; };
    std::set<const Json*, decltype(less)> seen(less);
    for (const Json& item : array.value) {
      if (!seen.insert(&item).second)
        return Within(base::StrCat(seen.size()), Incompatible("the items must be unique"));
    }
    return absl::OkStatus();
  }

  const JsonSchemaGraph& graph_;
  JsonPatterns& patterns_;
  Budget& budget_;
};

}  // namespace

absl::Status ValidateJson(const JsonSchemaGraph& graph, JsonPatterns& patterns, const Json& value,
                          Budget& budget) {
  JsonValidator::Instance instance{value, 0};
  return JsonValidator(graph, patterns, budget).Check(*graph.root, instance);
}

}  // namespace cairn::schemas
