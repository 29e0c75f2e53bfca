#include "schemas/formats/json_schema.h"

#include <algorithm>
#include <deque>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/schema_json.h"
#include "http/query.h"
#include "schemas/formats/json_validator.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

constexpr size_t kMaxUriBytes = 1024;  // each $ref stores its base
constexpr size_t kJsonTypes = 7;

// Returns what the value should be, or "" if it is that. Subschemas are checked later.
std::string_view Expectation(KeywordValue kind, const Json& value) {
  const auto all = [&value](auto holds) { return std::all_of(value.begin(), value.end(), holds); };
  const auto is_name = [](const Json& name) { return name.is_string(); };
  const auto is_type = [](const Json& name) {
    return name == "string" || name == "object" || name == "integer" || name == "number" ||
           name == "array" || name == "boolean" || name == "null";
  };
  const auto expect = [](bool holds, std::string_view what) { return holds ? "" : what; };
  switch (kind) {
    case KeywordValue::kSchemaList:
    case KeywordValue::kList:
      return expect(value.is_array(), "an array");
    case KeywordValue::kSchemaMap:
    case KeywordValue::kDependencies:
      return expect(value.is_object(), "an object");
    case KeywordValue::kTypes:
      return expect(value.is_array() ? value.size() <= kJsonTypes && all(is_type) : is_type(value),
                    "null, boolean, integer, number, string, array or object, or a list of them");
    case KeywordValue::kNames:
      return expect(value.is_array() && all(is_name), "an array of strings");
    case KeywordValue::kString:
      return expect(value.is_string(), "a string");
    case KeywordValue::kBoolean:
      return expect(value.is_boolean(), "true or false");
    case KeywordValue::kCount:
      return expect(value.is_number() && value.get<double>() >= 0, "a number that is not negative");
    case KeywordValue::kPositive:
      return expect(value.is_number() && value.get<double>() > 0, "a number above 0");
    case KeywordValue::kNumber:
      return expect(value.is_number(), "a number");
    case KeywordValue::kNumberOrBoolean:
      return expect(value.is_number() || value.is_boolean(), "a number");
    default:
      return "";
  }
}

// RFC 3986, section 5.2, for URIs without fragments.
std::string ResolveUri(std::string_view base, std::string_view uri) {
  if (uri.empty()) return std::string(base);
  if (uri.find(':') < uri.find('/')) return std::string(uri);
  const size_t host = base.find("://");
  const size_t root = host == base.npos ? 0 : std::min(base.find('/', host + 3), base.size());
  const std::string_view path = base.substr(root);
  const std::string joined =
      base::StrCat(uri.starts_with('/') ? "" : path.substr(0, path.rfind('/') + 1), uri);
  std::vector<std::string_view> segments;
  for (const std::string_view segment : base::ItemsOf(joined, "/")) {
    if (segment == ".." && !segments.empty()) segments.pop_back();
    if (segment != ".." && segment != ".") segments.push_back(segment);
  }
  return base::StrCat(base.substr(0, root), root > 0 ? "/" : "", base::JoinItems(segments, "/"));
}

// RFC 6901. Returns null if there is no such value.
const Json* FollowPointer(const Json* at, const std::string& pointer) {
  for (const auto escaped : absl::StrSplit(base::AbslView(pointer).substr(1), '/')) {
    const std::string step = absl::StrReplaceAll(escaped, {{"~1", "/"}, {"~0", "~"}});
    size_t index = 0;
    if (at->contains(step)) {
      at = &(*at)[step];
    } else if (at->is_array() && absl::SimpleAtoi(step, &index) && index < at->size()) {
      at = &(*at)[index];
    } else {
      return nullptr;
    }
  }
  return at;
}

// "04", "06", "07", "2019" or "2020", if the schema declares its draft.
std::string DraftOf(const Json& schema, const std::string& otherwise) {
  const auto uri = schema.find("$schema");
  if (uri == schema.end() || !uri->is_string()) return otherwise;
  for (const std::string_view name :
       {"draft-04", "draft-06", "draft-07", "draft/2019", "draft/2020"}) {
    if (uri->get_ref<const std::string&>().find(name) != std::string::npos)
      return std::string(name.substr(std::size("draft")));
  }
  return otherwise;
}

// Whether the validators of a draft ignore an assertion.
bool IsIgnoredIn(std::string_view draft, const Json& schema, std::string_view keyword) {
  constexpr std::pair<std::string_view, std::string_view> kFirstDrafts[] = {
      {"const", "06"},
      {"contains", "06"},
      {"propertyNames", "06"},
      {"if", "07"},
      {"dependentRequired", "2019"},
      {"dependentSchemas", "2019"},
      {"minContains", "2019"},
      {"maxContains", "2019"},
      {"unevaluatedItems", "2019"},
      {"unevaluatedProperties", "2019"},
      {"prefixItems", "2020"}};
  if (draft.empty() || ValueOfKeyword(keyword) == KeywordValue::kAnnotation) return false;
  if (draft < "2019" ? keyword != "$ref" && schema.contains("$ref") : keyword == "dependencies")
    return true;
  return std::ranges::any_of(kFirstDrafts, [&](const auto& first) {
    return keyword == first.first && draft < first.second;
  });
}

// Checks the keywords of documents, and resolves their $ref.
class JsonLinker {
 public:
  absl::Status Add(const std::string& name, const Json& document) {
    const std::string uri = ResolveUri("", name.substr(0, name.find('#')));
    resources_[uri] = &document;
    return Visit(document, {.pointer = name + "#", .base = uri, .document = uri});
  }

  absl::Status Link(JsonSchemaGraph& graph, absl::Status& flaw) {
    for (; !open_.empty(); open_.pop_front()) {
      const auto& [schema, place] = open_.front();
      const auto& written = (*schema)["$ref"].get_ref<const std::string&>();
      Place there{.pointer = written.substr(0, kMaxUriBytes)};
      if (const Json* const target = Find(written, place, there)) {
        graph.targets[schema] = target;
        CAIRN_RETURN_IF_ERROR(Visit(*target, there));
      } else if (written.find("://json-schema.org/") == written.npos) {
        flaw.Update(place.At("$ref").Fault(Quoted(written) +
                                           " is neither in this schema nor among its references"));
      }
    }
    return absl::OkStatus();
  }

  // Removes the assertions that mean nothing in the declared draft. Their values keep their
  // addresses in `hidden`, because a $ref may point into them.
  void HideIgnoredKeywords(Json& part, const std::string& outer_draft,
                           std::vector<Json::object_t::node_type>& hidden) const {
    if (!part.is_structured()) return;
    const bool is_schema = visited_.contains(&part);
    const std::string draft = is_schema ? DraftOf(part, outer_draft) : outer_draft;
    for (Json& inner : part) HideIgnoredKeywords(inner, draft, hidden);
    if (!is_schema) return;
    auto& members = part.get_ref<Json::object_t&>();
    for (auto next = members.begin(); next != members.end();) {
      if (const auto member = next++; IsIgnoredIn(draft, part, member->first))
        hidden.push_back(members.extract(member));
    }
  }

 private:
  struct Place {
    std::string pointer;
    std::string base = {};      // the nearest $id
    std::string document = {};  // the name of the reference
    size_t level = 0;

    Place At(std::string_view step) const {
      Place next = *this;
      if (pointer.size() < kMaxUriBytes) {
        next.pointer += base::StrCat("/", step.substr(0, kMaxUriBytes));
      }
      return next;
    }
    absl::Status Fault(std::string_view why) const {
      return absl::InvalidArgumentError(base::StrCat("at ", pointer, ": ", why));
    }
  };

  const Json* Find(const std::string& written, const Place& from, Place& there) const {
    const size_t hash = std::min(written.find('#'), written.size());
    const std::string escaped = written.substr(std::min(hash + 1, written.size()));
    const std::string fragment = http::DecodePathSegment(escaped).value_or(escaped);
    // The name of a reference is usually the $ref as it is written.
    for (const std::string& base : {from.base, from.document, std::string()}) {
      there.base = there.document = ResolveUri(base, written.substr(0, hash));
      const auto resource = resources_.find(there.base);
      if (resource == resources_.end() ||
          (hash == 0 && base != from.base && base != from.document)) {
        continue;
      }
      const Json* found = fragment.empty() ? resource->second : nullptr;
      if (fragment.starts_with('/')) found = FollowPointer(resource->second, fragment);
      const auto anchor = anchors_.find({resource->second, fragment});
      if (found == nullptr && anchor != anchors_.end()) found = anchor->second;
      if (found != nullptr) return found;
    }
    return nullptr;
  }

  absl::Status Identify(const Json& schema, Place& place) {
    for (const std::string keyword : {"id", "$id", "$anchor"}) {
      const auto id = schema.find(keyword);
      if (id == schema.end() || !id->is_string()) continue;
      const std::string uri = (keyword == "$anchor" ? "#" : "") + id->get<std::string>();
      const size_t hash = uri.find('#');
      place.base = ResolveUri(place.base, uri.substr(0, hash));
      if (place.base.size() > kMaxUriBytes) {
        return place.At(keyword).Fault(base::StrCat("a URI has at most ", kMaxUriBytes, " bytes"));
      }
      if (hash != 0 && !uri.empty()) resources_[place.base] = &schema;
      if (hash != uri.npos) anchors_[{resources_.at(place.base), uri.substr(hash + 1)}] = &schema;
    }
    return absl::OkStatus();
  }

  absl::Status Visit(const Json& schema, Place place) {
    if (schema.is_boolean() || !visited_.insert(&schema).second) return absl::OkStatus();
    if (!schema.is_object()) return place.Fault("expected a schema: an object, true or false");
    if (place.level++ > kMaxSchemaLevels) {
      return place.Fault(base::StrCat("its subschemas are nested too deeply; the limit is ",
                                      kMaxSchemaLevels, " levels"));
    }
    CAIRN_RETURN_IF_ERROR(Identify(schema, place));
    for (const auto& member : schema.items()) {
      const KeywordValue kind = ValueOfKeyword(member.key());
      if (kind == KeywordValue::kAnnotation) continue;
      CAIRN_RETURN_IF_ERROR(VisitKeyword(kind, member.value(), place.At(member.key())));
    }
    if (schema.contains("$ref")) open_.emplace_back(&schema, std::move(place));
    return absl::OkStatus();
  }

  absl::Status VisitKeyword(KeywordValue kind, const Json& value, const Place& place) {
    if (const std::string_view expected = Expectation(kind, value); !expected.empty()) {
      return place.Fault(base::StrCat("expected ", expected));
    }
    if (kind < KeywordValue::kSchema || kind > KeywordValue::kDependencies) return absl::OkStatus();
    if (kind == KeywordValue::kSchema ||
        (kind == KeywordValue::kSchemaOrList && !value.is_array())) {
      return Visit(value, place);
    }
    for (const auto& item : value.items()) {
      if (kind == KeywordValue::kDependencies && item.value().is_array()) continue;
      CAIRN_RETURN_IF_ERROR(Visit(item.value(), place.At(item.key())));
    }
    return absl::OkStatus();
  }

  std::map<std::string, const Json*> resources_;                        // by URI
  std::map<std::pair<const Json*, std::string>, const Json*> anchors_;  // by resource and name
  std::set<const Json*> visited_;
  std::deque<std::pair<const Json*, Place>> open_;  // their $ref is not resolved yet
};

class ParsedJsonSchema final : public ParsedSchema {
 public:
  absl::Status Parse(const std::string& source, const std::vector<NamedSchema>& references) {
    JsonLinker linker;
    const auto add = [&](const std::string& name, const std::string& json) -> absl::Status {
      CAIRN_RETURN_IF_ERROR(decoding::CheckSchemaJson(json));
      graph_.root = &documents_.emplace_back(base::ParseJson(json));
      return linker.Add(name, *graph_.root);
    };
    for (const NamedSchema& reference : references) {
      if (const absl::Status added = add(reference.name, reference.text); !added.ok()) {
        return absl::InvalidArgumentError(
            base::StrCat(Quoted(reference.name), ": ", added.message()));
      }
    }
    CAIRN_RETURN_IF_ERROR(add("", source));
    text = decoding::MinifyJson(source);
    CAIRN_RETURN_IF_ERROR(linker.Link(graph_, flaw));
    const std::string draft = DraftOf(*graph_.root, "");
    for (Json& document : documents_) linker.HideIgnoredKeywords(document, draft, ignored_);
    return absl::OkStatus();
  }

  absl::Status Accepts(const ParsedSchema& writer, Budget& budget) const override {
    return JsonSchemaAccepts(graph_, static_cast<const ParsedJsonSchema&>(writer).graph_, budget);
  }
  std::string Identity() const override { return base::DumpJson(base::ParseJson(text)); }
  absl::Status Encode(const Value& value, Budget& budget, std::string& out) const override {
    out += decoding::MinifyJson(value.text);
    return ValidateJson(graph_, patterns_, value.json, budget);
  }
  std::string NormalizedText() const override {
    std::string sorted = Identity();
    return sorted.size() <= kMaxSchemaTextBytes ? sorted : text;
  }
  std::vector<std::string> RecordNames() const override {
    const auto title = graph_.root->find("title");
    if (title == graph_.root->end() || !title->is_string()) return {};
    return {title->get<std::string>()};
  }

 private:
  std::deque<Json> documents_;
  std::vector<Json::object_t::node_type> ignored_;
  JsonSchemaGraph graph_;
  mutable JsonPatterns patterns_;
};

}  // namespace

KeywordValue ValueOfKeyword(std::string_view keyword) {
  static const auto* const keywords = [] {
    constexpr std::pair<KeywordValue, std::string_view> kRows[] = {
        {KeywordValue::kAny, "const $dynamicRef $recursiveRef"},
        {KeywordValue::kSchema,
         "additionalItems additionalProperties contains else if not propertyNames then "
         "unevaluatedItems unevaluatedProperties"},
        {KeywordValue::kSchemaList, "allOf anyOf oneOf prefixItems"},
        {KeywordValue::kSchemaOrList, "items"},
        {KeywordValue::kSchemaMap,
         "$defs definitions dependentSchemas patternProperties properties"},
        {KeywordValue::kDependencies, "dependencies dependentRequired"},
        {KeywordValue::kTypes, "type"},
        {KeywordValue::kNames, "required"},
        {KeywordValue::kList, "enum"},
        {KeywordValue::kString, "$ref pattern"},
        {KeywordValue::kBoolean, "uniqueItems"},
        {KeywordValue::kCount,
         "maxContains maxItems maxLength maxProperties minContains minItems minLength "
         "minProperties"},
        {KeywordValue::kNumber, "maximum minimum"},
        {KeywordValue::kPositive, "multipleOf"},
        {KeywordValue::kNumberOrBoolean, "exclusiveMaximum exclusiveMinimum"}};
    auto* const all = new std::map<std::string_view, KeywordValue>();
    for (const auto& [kind, names] : kRows) {
      for (const std::string_view name : base::ItemsOf(names, " ")) all->emplace(name, kind);
    }
    return all;
  }();
  const auto found = keywords->find(keyword);
  return found == keywords->end() ? KeywordValue::kAnnotation : found->second;
}

Parsed ParseJsonSchema(const std::string& text, const std::vector<NamedSchema>& references) {
  auto parsed = std::make_unique<ParsedJsonSchema>();
  CAIRN_RETURN_IF_ERROR(parsed->Parse(text, references));
  return parsed;
}

}  // namespace cairn::schemas
