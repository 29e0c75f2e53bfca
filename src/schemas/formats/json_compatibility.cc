#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "schemas/formats/comparison.h"
#include "schemas/formats/json_branch.h"
#include "schemas/formats/json_patterns.h"
#include "schemas/formats/json_schema.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

// Assertions that the writer must have unchanged, each with the keywords that modify it.
struct FixedAssertion {
  std::optional<JsonType> type;
  std::array<const char*, 3> keywords;
};
constexpr FixedAssertion kFixedAssertions[] = {
    {std::nullopt, {"not"}},
    {std::nullopt, {"if", "then", "else"}},
    {std::nullopt, {"$dynamicRef"}},
    {std::nullopt, {"$recursiveRef"}},
    {JsonType::kString, {"pattern"}},
    {JsonType::kArray, {"contains", "minContains", "maxContains"}},
    {JsonType::kObject, {"propertyNames"}},
    {JsonType::kObject, {"dependencies"}},
    {JsonType::kObject, {"dependentRequired"}},
    {JsonType::kObject, {"dependentSchemas"}}};

// Whether other subschemas decide what unevaluatedProperties and unevaluatedItems apply to.
bool IsComposed(const Json& schema) {
  return std::ranges::any_of(std::array{"$ref", "$dynamicRef", "$recursiveRef", "allOf", "anyOf",
                                        "oneOf", "if", "dependentSchemas", "contains"},
                             [&](const char* keyword) { return schema.contains(keyword); });
}

// The schema of undeclared properties; null: any value.
const Json* OtherProperties(const Json& schema) {
  if (const Json* const others = FindKeyword(schema, "additionalProperties")) return others;
  return IsComposed(schema) ? nullptr : FindKeyword(schema, "unevaluatedProperties");
}

// Null: any value.
const Json* ItemAt(const Json& schema, size_t index) {
  const Json* const rest = DeclaredItem(schema, index);
  return rest != nullptr || IsComposed(schema) ? rest : FindKeyword(schema, "unevaluatedItems");
}

class JsonComparison {
 public:
  JsonComparison(const JsonSchemaGraph& reader, const JsonSchemaGraph& writer, Budget& budget)
      : reader_(reader), writer_(writer), budget_(budget) {}

  // A null schema allows any value.
  absl::Status Accepts(const Json* reader, Conjunction writer, size_t depth) {
    CAIRN_RETURN_IF_ERROR(budget_.Spend(1 + writer.size(), depth));
    if (reader == nullptr) return absl::OkStatus();
    std::erase(writer, nullptr);
    return verdicts_.Decide({reader, writer}, [&] {
      // Unchanged parts are not expanded, because their branches multiply.
      if (writer.size() == 1 && IsSame(*reader, *writer[0], depth)) return absl::OkStatus();
      return ForEachBranch(writer_, writer, budget_,
                           [&](const JsonBranch& branch) { return Fits(*reader, branch, depth); });
    });
  }

 private:
  absl::Status Fits(const Json& reader, const JsonBranch& writer, size_t depth) {
    CAIRN_RETURN_IF_ERROR(budget_.Spend(1 + writer.schemas.size(), ++depth));
    if (reader.is_boolean()) {
      return reader == true ? absl::OkStatus() : Incompatible("the reader allows no value here");
    }
    if (std::ranges::any_of(writer.schemas,
                            [&](const Json* schema) { return IsSame(reader, *schema, depth); })) {
      return absl::OkStatus();
    }
    CAIRN_RETURN_IF_ERROR(CheckTypeAndBounds(reader, writer));
    CAIRN_RETURN_IF_ERROR(CheckValues(reader, writer));
    CAIRN_RETURN_IF_ERROR(CheckFixed(reader, writer, depth));
    if (reader_.targets.contains(&reader)) {
      CAIRN_RETURN_IF_ERROR(Fits(*reader_.targets.at(&reader), writer, depth));
    } else if (reader.contains("$ref")) {
      return Incompatible("a subschema with an unresolved $ref has changed");
    }
    for (const Json& part : KeywordOrEmpty(reader, "allOf")) {
      CAIRN_RETURN_IF_ERROR(Fits(part, writer, depth));
    }
    for (const char* keyword : {"anyOf", "oneOf"}) {
      if (reader.contains(keyword)) CAIRN_RETURN_IF_ERROR(FitsAny(reader[keyword], writer, depth));
    }
    if (reader.contains("oneOf")) CAIRN_RETURN_IF_ERROR(CheckExclusive(reader, writer, depth));
    if (writer.type == JsonType::kArray) return CheckItems(reader, writer, depth);
    if (writer.type != JsonType::kObject) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(CheckRequired(reader, writer));
    CAIRN_RETURN_IF_ERROR(CheckDeclared(reader, writer, depth));
    return CheckUndeclared(reader, writer, depth);
  }

  absl::Status FitsAny(const Json& choices, const JsonBranch& writer, size_t depth) {
    absl::Status nearest = Incompatible("a branch of the writer fits no branch of the reader");
    for (const Json& choice : choices) {
      absl::Status verdict = Fits(choice, writer, depth);
      if (!absl::IsFailedPrecondition(verdict)) return verdict;
      if (base::StdView(verdict.message()).starts_with('/')) nearest = std::move(verdict);
    }
    return nearest;
  }

  absl::Status CheckExclusive(const Json& reader, const JsonBranch& writer, size_t depth) {
    const auto has_it = [&](const Json* schema) {
      return IsSameKeyword("oneOf", reader, *schema, depth);
    };
    if (std::ranges::any_of(writer.schemas, has_it)) return absl::OkStatus();
    const Json& choices = reader["oneOf"];
    std::optional<size_t> first;
    for (size_t i = 0; i < choices.size(); ++i) {
      if (Excludes(choices[i], writer, depth) || IsOtherChoice(choices[i], writer, depth)) continue;
      if (first) {
        return Incompatible(
            "a value of the writer may fit both branches ", *first, " and ", i,
            " of the reader's oneOf; use anyOf, or tell them apart by a required const");
      }
      first = i;
    }
    return absl::OkStatus();
  }

  // Whether a oneOf of the writer has the same choice, and the branch has taken another.
  bool IsOtherChoice(const Json& reader, const JsonBranch& writer, size_t depth) {
    for (const Json* schema : writer.schemas) {
      const Json& choices = KeywordOrEmpty(*schema, "oneOf");
      if (!budget_.Spend(choices.size()).ok()) return false;
      const auto taken = std::find_if(choices.begin(), choices.end(), [&](const Json& choice) {
        return std::ranges::contains(writer.schemas, &choice);
      });
      for (auto other = choices.begin(); taken != choices.end() && other != choices.end();
           ++other) {
        if (other != taken && IsSame(reader, *other, depth)) return true;
      }
    }
    return false;
  }

  // Whether the reader provably rejects every value of the branch. It looks into `levels` of nested
  // objects, so that the search ends for recursive types.
  bool Excludes(const Json& reader, const JsonBranch& writer, size_t depth, int levels = 3) {
    if (!budget_.Spend(1 + writer.schemas.size(), ++depth).ok()) return false;
    if (reader.is_boolean()) return reader == false;
    if (RejectsAllValues(reader, writer, budget_)) return true;
    const auto excludes = [&](const Json& part) { return Excludes(part, writer, depth, levels); };
    if (reader_.targets.contains(&reader) && excludes(*reader_.targets.at(&reader))) return true;
    const Json& parts = KeywordOrEmpty(reader, "allOf");
    if (std::any_of(parts.begin(), parts.end(), excludes)) return true;
    for (const char* keyword : {"anyOf", "oneOf"}) {
      if (reader.contains(keyword) &&
          std::all_of(reader[keyword].begin(), reader[keyword].end(), excludes))
        return true;
    }
    if (writer.type != JsonType::kObject || levels == 0) return false;
    Conjunction all = writer.schemas;
    all.push_back(&reader);
    for (const Json* requiring : all) {
      for (const Json& name : KeywordOrEmpty(*requiring, "required")) {
        if (!budget_.Spend(all.size()).ok()) return false;
        if (ExcludesProperty(reader, writer, name.get<std::string>(), depth, levels - 1))
          return true;
      }
    }
    return false;
  }

  bool ExcludesProperty(const Json& reader, const JsonBranch& writer, const std::string& name,
                        size_t depth, int levels) {
    Conjunction read;
    Conjunction written;
    AddProperty(reader, name, Doubt::kAllowsMore, read);
    for (const Json* schema : writer.schemas)
      AddProperty(*schema, name, Doubt::kAllowsMore, written);
    return ForEachBranch(writer_, written, budget_,
                         [&](const JsonBranch& branch) {
                           const auto excludes = [&](const Json* schema) {
                             return Excludes(*schema, branch, depth, levels);
                           };
                           return std::ranges::any_of(read, excludes) ? absl::OkStatus()
                                                                      : Incompatible("");
                         })
        .ok();
  }

  absl::Status CheckValues(const Json& reader, const JsonBranch& writer) {
    const Json* const only = FindKeyword(reader, "const");
    const Json* const listed = FindKeyword(reader, "enum");
    if (only == nullptr && listed == nullptr) return absl::OkStatus();
    const auto allows = [&](const Json& value) {
      if (only != nullptr && *only != value) return false;
      return listed == nullptr || enums_.try_emplace(listed, listed->begin(), listed->end())
                                      .first->second.contains(value);
    };
    if (writer.value != nullptr) {
      if (allows(*writer.value)) return absl::OkStatus();
      const std::string shown = base::DumpJson(*writer.value);
      CAIRN_RETURN_IF_ERROR(budget_.Spend(shown.size() / kBytesPerStep));
      return Incompatible("the reader does not allow the value ", Quoted(shown));
    }
    if ((writer.type == JsonType::kNull && allows(nullptr)) ||
        (writer.type == JsonType::kBoolean && allows(true) && allows(false))) {
      return absl::OkStatus();
    }
    return Incompatible("only the reader has an enum or a const");
  }

  absl::Status CheckFixed(const Json& reader, const JsonBranch& writer, size_t depth) {
    for (const FixedAssertion& fixed : kFixedAssertions) {
      if (fixed.type.value_or(writer.type) != writer.type || !reader.contains(fixed.keywords[0])) {
        continue;
      }
      const auto has_it = [&](const Json* schema) {
        return std::ranges::all_of(fixed.keywords, [&](const char* keyword) {
          return keyword == nullptr || IsSameKeyword(keyword, reader, *schema, depth);
        });
      };
      if (std::ranges::any_of(writer.schemas, has_it)) continue;
      return Incompatible("the reader has a new or changed \"", fixed.keywords[0], "\"");
    }
    const char* const rest =
        writer.type == JsonType::kArray ? "unevaluatedItems" : "unevaluatedProperties";
    if (writer.type >= JsonType::kArray && reader.contains(rest) && reader[rest] != true &&
        IsComposed(reader)) {
      return Incompatible("a composed schema with \"", rest, "\" has changed");
    }
    return absl::OkStatus();
  }

  absl::Status CheckItems(const Json& reader, const JsonBranch& writer, size_t depth) {
    size_t tuple = TupleOf(reader).size();
    for (const Json* schema : writer.schemas) tuple = std::max(tuple, TupleOf(*schema).size());
    for (size_t i = 0; i <= tuple; ++i) {
      Conjunction written;
      for (const Json* schema : writer.schemas) written.push_back(ItemAt(*schema, i));
      CAIRN_RETURN_IF_ERROR(
          Within(i < tuple ? base::StrCat(i) : "*", Accepts(ItemAt(reader, i), written, depth)));
    }
    return absl::OkStatus();
  }

  absl::Status CheckRequired(const Json& reader, const JsonBranch& writer) {
    std::set<std::string_view> present;
    for (const Json* schema : writer.schemas) {
      const Json& names = KeywordOrEmpty(*schema, "required");
      CAIRN_RETURN_IF_ERROR(budget_.Spend(names.size()));
      for (const Json& name : names) present.insert(name.get_ref<const std::string&>());
    }
    const Json& properties = KeywordOrEmpty(reader, "properties");
    for (const Json& required : KeywordOrEmpty(reader, "required")) {
      CAIRN_RETURN_IF_ERROR(budget_.Spend(1));
      const auto& name = required.get_ref<const std::string&>();
      if (present.contains(name)) continue;
      if (properties.contains(name) && properties[name].contains("default")) continue;
      return Within(name,
                    Incompatible("only the reader requires this property, and it has no default"));
    }
    return absl::OkStatus();
  }

  // What to assume of a pattern that RE2 does not support.
  enum class Doubt : uint8_t { kAllowsMore, kAllowsLess };

  // Adds the subschemas that `schema` has for a property.
  void AddProperty(const Json& schema, const std::string& name, Doubt doubt, Conjunction& found) {
    const Json& properties = KeywordOrEmpty(schema, "properties");
    bool is_declared = properties.contains(name);
    if (is_declared) found.push_back(&properties[name]);
    for (const auto& pattern : KeywordOrEmpty(schema, "patternProperties").items()) {
      const std::optional<bool> matches = patterns_.Matches(pattern.key(), name, budget_);
      if (matches.value_or(doubt == Doubt::kAllowsLess)) found.push_back(&pattern.value());
      is_declared = is_declared || matches.value_or(doubt == Doubt::kAllowsMore);
    }
    if (!is_declared && OtherProperties(schema) != nullptr)
      found.push_back(OtherProperties(schema));
  }

  absl::Status CheckDeclared(const Json& reader, const JsonBranch& writer, size_t depth) {
    Conjunction all = writer.schemas;
    all.push_back(&reader);
    const bool keeps_patterns = std::ranges::any_of(writer.schemas, [&](const Json* schema) {
      return IsSameKeyword("patternProperties", reader, *schema, depth);
    });
    for (const Json* declaring : all) {
      for (const auto& property : KeywordOrEmpty(*declaring, "properties").items()) {
        Conjunction read;
        Conjunction written;
        // CheckUndeclared compares the patterns that both sides have.
        const bool is_settled =
            keeps_patterns && KeywordOrEmpty(reader, "properties").contains(property.key());
        AddProperty(reader, property.key(), is_settled ? Doubt::kAllowsMore : Doubt::kAllowsLess,
                    read);
        for (const Json* schema : writer.schemas)
          AddProperty(*schema, property.key(), Doubt::kAllowsMore, written);
        CAIRN_RETURN_IF_ERROR(budget_.Spend(writer.schemas.size()));
        const bool is_open =
            std::ranges::all_of(written, [](const Json* schema) { return *schema == true; });
        for (const Json* schema : read) {
          absl::Status verdict = Accepts(schema, written, depth);
          if (is_open && absl::IsFailedPrecondition(verdict)) {
            verdict = Incompatible(
                "the writer allows any value for this property; a new property "
                "requires a writer with \"additionalProperties\": false");
          }
          CAIRN_RETURN_IF_ERROR(Within(property.key(), verdict));
        }
      }
    }
    return absl::OkStatus();
  }

  // Different patterns may match the same names.
  absl::Status CheckUndeclared(const Json& reader, const JsonBranch& writer, size_t depth) {
    Conjunction others;
    std::map<std::string, Conjunction> by_pattern;
    for (const Json* schema : writer.schemas) {
      others.push_back(OtherProperties(*schema));
      for (const auto& pattern : KeywordOrEmpty(*schema, "patternProperties").items()) {
        CAIRN_RETURN_IF_ERROR(budget_.Spend(1 + pattern.key().size() / kBytesPerStep));
        by_pattern[pattern.key()].push_back(&pattern.value());
      }
    }
    const Json& patterns = KeywordOrEmpty(reader, "patternProperties");
    for (const auto& pattern : patterns.items()) {
      const auto same = by_pattern.find(pattern.key());
      const bool is_new = same == by_pattern.end();
      absl::Status verdict = Accepts(&pattern.value(), is_new ? others : same->second, depth);
      for (auto any = by_pattern.begin(); is_new && any != by_pattern.end(); ++any) {
        verdict.Update(Accepts(&pattern.value(), any->second, depth));
      }
      CAIRN_RETURN_IF_ERROR(Within(pattern.key(), verdict));
    }
    for (const auto& [pattern, written] : by_pattern) {
      if (patterns.contains(pattern)) continue;
      CAIRN_RETURN_IF_ERROR(Within(pattern, Accepts(OtherProperties(reader), written, depth)));
    }
    return Within("additionalProperties", Accepts(OtherProperties(reader), others, depth));
  }

  // Whether two subschemas have the same assertions, also behind their $ref. False once the budget
  // is spent.
  bool IsSame(const Json& reader, const Json& writer, size_t depth) {
    if (!reader.is_object() || !writer.is_object()) return reader == writer;
    const auto compare = [&]() -> absl::Status {
      CAIRN_RETURN_IF_ERROR(budget_.Spend(reader.size() + writer.size() + 1, depth));
      for (const Json* side : {&reader, &writer}) {
        for (const auto& member : side->items()) {
          if (side == &writer && reader.contains(member.key())) continue;
          if (!IsSameKeyword(member.key(), reader, writer, depth + 1)) return Incompatible("");
        }
      }
      return absl::OkStatus();
    };
    return same_.Decide({&reader, &writer}, compare).ok();
  }

  bool IsSameKeyword(const std::string& keyword, const Json& reader, const Json& writer,
                     size_t depth) {
    const KeywordValue kind = ValueOfKeyword(keyword);
    if (kind == KeywordValue::kAnnotation || keyword == "definitions" || keyword == "$defs") {
      return true;
    }
    const Json* const read = FindKeyword(reader, keyword.c_str());
    const Json* const written = FindKeyword(writer, keyword.c_str());
    if (read == nullptr || written == nullptr) return read == written;
    if (keyword == "$ref" && reader_.targets.contains(&reader)) {
      return writer_.targets.contains(&writer) &&
             IsSame(*reader_.targets.at(&reader), *writer_.targets.at(&writer), depth);
    }
    if (!budget_.Spend(read->size()).ok()) return false;
    if (kind < KeywordValue::kSchema || kind > KeywordValue::kDependencies)
      return *read == *written;
    if (kind <= KeywordValue::kSchemaOrList && !read->is_array()) {
      return IsSame(*read, *written, depth);
    }
    if (read->type() != written->type() || read->size() != written->size()) return false;
    for (auto a = read->begin(), b = written->begin(); a != read->end(); ++a, ++b) {
      if ((read->is_object() && a.key() != b.key()) || !IsSame(*a, *b, depth)) return false;
    }
    return true;
  }

  static constexpr size_t kBytesPerStep = 64;

  const JsonSchemaGraph& reader_;
  const JsonSchemaGraph& writer_;
  Budget& budget_;
  Verdicts<std::pair<const Json*, Conjunction>> verdicts_;
  Verdicts<std::pair<const Json*, const Json*>> same_;
  std::map<const Json*, std::set<Json>> enums_;
  JsonPatterns patterns_;
};

}  // namespace

absl::Status JsonSchemaAccepts(const JsonSchemaGraph& reader, const JsonSchemaGraph& writer,
                               Budget& budget) {
  absl::Status verdict =
      JsonComparison(reader, writer, budget).Accepts(reader.root, {writer.root}, 0);
  CAIRN_RETURN_IF_ERROR(budget.Spend(0));
  return verdict;
}

}  // namespace cairn::schemas
