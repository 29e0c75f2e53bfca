#include <cmath>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/json.h"
#include "base/strings.h"
#include "schemas/formats/avro.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

// Reduces valid schemas to what Avro's Java library keeps of them. A named type becomes its full
// name, and its definition is listed apart.
class JavaAvroModel {
 public:
  using Names = std::set<std::string>;

  // Adds the named types that the result mentions to `used`.
  Json Reduce(Json type, const std::string& space, Names& used) {
    if (type.is_string()) {
      std::string name = type.get<std::string>();
      if (name.find('.') == name.npos && named_.contains(space + "." + name))
        name = space + "." + name;
      if (named_.contains(name)) used.insert(name);
      return name;
    }
    if (type.is_array()) {
      for (Json& branch : type) branch = Reduce(std::move(branch), space, used);
      return type;
    }
    // The library reads these where they have a meaning, and drops them elsewhere.
    Json reserved;
    for (const char* name :
         {"name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"}) {
      reserved[name] = std::move(type[name]);
      type.erase(name);
    }
    const std::string kind = type["type"].get<std::string>();
    if (kind == "record" || kind == "error" || kind == "enum" || kind == "fixed") {
      return *used.insert(Define(std::move(type), reserved, space)).first;
    }
    if (kind == "array" || kind == "map") {
      type["items"] = Reduce(std::move(reserved[kind == "map" ? "values" : "items"]), space, used);
    }
    return type.size() == 1 ? Json(kind) : std::move(type);
  }

  // Those of `open`, and of the types that they mention.
  Json TakeDefinitions(Names open) {
    Json all = Json::object();
    while (!open.empty()) {
      const std::string name = open.extract(open.begin()).value();
      if (all.contains(name)) continue;
      all[name] = std::move(named_.at(name).first);
      open.merge(named_.at(name).second);
    }
    return all;
  }

 private:
  std::string Define(Json type, Json& reserved, std::string space) {
    if (reserved["namespace"].is_string()) space = reserved["namespace"].get<std::string>();
    std::string name = (space.empty() ? "" : space + ".") + reserved["name"].get<std::string>();
    named_.try_emplace(name);  // its fields may refer to it
    Names used;
    if (type["type"] == "enum" || type["type"] == "fixed") {
      const char* const content = type["type"] == "enum" ? "symbols" : "size";
      type[content] = std::move(reserved[content]);
    } else {
      for (Json& field : reserved["fields"]) ReduceField(field, space, used);
      type["fields"] = std::move(reserved["fields"]);
    }
    if (reserved["doc"].is_string()) type["doc"] = std::move(reserved["doc"]);
    type["aliases"] = AsSet(reserved["aliases"]);
    named_[name] = {std::move(type), std::move(used)};
    return name;
  }

  void ReduceField(Json& field, const std::string& space, Names& used) {
    const Json& type = field["type"] = Reduce(std::move(field["type"]), space, used);
    if (!field["doc"].is_string()) field.erase("doc");
    field["aliases"] = AsSet(field["aliases"]);
    Json& order = field["order"];
    order = order.is_string() ? absl::AsciiStrToLower(order.get<std::string>()) : "ascending";
    const Json& kind = type.is_object() ? type["type"] : type;
    if ((kind != "float" && kind != "double") || !field.contains("default")) return;
    Json& value = field["default"];
    if (double number = 0; value.is_string() &&
                           absl::SimpleAtod(value.get<std::string>(), &number) &&
                           std::isfinite(number)) {
      value = number;
    }
  }

  static Json AsSet(const Json& names) { return std::set<Json>(names.begin(), names.end()); }

  std::map<std::string, std::pair<Json, Names>> named_;  // each with the types that it mentions
};

}  // namespace

std::string AvroIdentity(const std::vector<std::string>& texts) {
  JavaAvroModel model;
  Json root;
  JavaAvroModel::Names used;
  for (const std::string& text : texts) {
    used.clear();
    root = model.Reduce(base::ParseJson(text), "", used);
  }
  return base::DumpJson(root) + base::DumpJson(model.TakeDefinitions(std::move(used)));
}

}  // namespace cairn::schemas
