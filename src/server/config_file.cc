#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "base/nearest_name.h"
#include "base/strings.h"
#include "server/server_config.h"

namespace cairn::server {
namespace {

absl::Status At(std::string_view file, const YAML::Mark& mark, std::string_view message) {
  // A null mark has line -1.
  return absl::InvalidArgumentError(base::StrCat(file, ":", mark.line + 1, ": ", message));
}

std::string Quoted(const std::string& text) {
  return "\"" + absl::CHexEscape(text.substr(0, 64)) + "\"";
}

absl::Status UnknownKey(const std::string& name, const YAML::Mark& mark, std::string_view file) {
  std::vector<std::string_view> names;
  for (const ConfigKey& key : ConfigKeys()) names.push_back(key.name);
  std::string wanted = name;
  std::replace(wanted.begin(), wanted.end(), '-', '_');
  std::replace(wanted.begin(), wanted.end(), '.', '_');
  // The defaults of topic settings, which Kafka names log.retention.ms and so on.
  const std::string as_default =
      "default_" + wanted.substr(wanted.starts_with("log_") || wanted.starts_with("num_") ? 4 : 0);
  if (FindConfigKey(as_default) != nullptr) wanted = as_default;
  const std::string_view nearest = base::NearestName(wanted, names);
  const bool is_near =
      base::EditDistance(wanted, nearest) <= std::max<size_t>(2, wanted.size() / 3) ||
      nearest.starts_with(wanted);
  return At(file, mark,
            base::StrCat("there is no key ", Quoted(name), "; ",
                         is_near ? base::StrCat("did you mean \"", nearest, "\"?")
                                 : "`cairn docs config` lists the keys"));
}

absl::StatusOr<std::string> ValueText(const YAML::Node& value, std::string_view file,
                                      std::string_view key, char separator) {
  if (value.IsNull()) return std::string();
  if (value.IsScalar()) return value.Scalar();
  if (value.IsSequence()) {
    std::string joined;
    for (const YAML::Node& element : value) {
      if (!element.IsScalar())
        return At(file, element.Mark(), base::StrCat(key, " requires a list of strings"));
      if (!joined.empty()) joined += separator;
      joined += element.Scalar();
    }
    return joined;
  }
  return At(file, value.Mark(), base::StrCat(key, " requires a value, not a mapping"));
}

absl::Status ApplyDocument(ServerConfig& config, const YAML::Node& document, std::string_view file,
                           std::set<std::string_view>& seen) {
  if (document.IsNull()) return absl::OkStatus();  // an empty file
  if (!document.IsMap())
    return At(file, document.Mark(), "the file must consist of \"key: value\" lines");
  for (const auto& entry : document) {
    const YAML::Mark mark = entry.first.Mark();
    if (!entry.first.IsScalar()) return At(file, mark, "a key must be a name");
    const ConfigKey* key = FindConfigKey(entry.first.Scalar());
    if (key == nullptr) return UnknownKey(entry.first.Scalar(), mark, file);
    if (!seen.insert(key->name).second)
      return At(file, mark, base::StrCat(key->name, " is set twice"));
    const auto text = ValueText(entry.second, file, key->name, key->list_separator);
    if (!text.ok()) return text.status();
    if (absl::Status set = key->Set(config, *text); !set.ok()) {
      return At(file, mark, base::StrCat(key->name, ": ", base::StdView(set.message())));
    }
  }
  return absl::OkStatus();
}

// Ignores everything but the position at which a document starts.
struct DocumentStart final : YAML::EventHandler {
  void OnDocumentStart(const YAML::Mark& at) override { mark = at; }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnScalar(const YAML::Mark&, const std::string&, YAML::anchor_t,
                const std::string&) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {}
  void OnMapEnd() override {}

  YAML::Mark mark;
};

// At a stray token such as a comma, yaml-cpp 0.7 yields empty documents forever, and YAML::LoadAll
// runs out of memory. A real document has at least one byte.
absl::Status CheckDocumentsEnd(std::string_view yaml, std::string_view file) {
  std::istringstream input{std::string(yaml)};
  YAML::Parser parser(input);
  DocumentStart start;
  for (size_t count = 0; parser.HandleNextDocument(start); ++count) {
    if (count > yaml.size()) return At(file, start.mark, "unexpected punctuation");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyConfigText(ServerConfig& config, std::string_view yaml, std::string_view file) {
  // yaml-cpp reports by exceptions, from parsing and from nearly every access.
  try {
    if (absl::Status ends = CheckDocumentsEnd(yaml, file); !ends.ok()) return ends;
    // A file that was joined from parts has several documents. They count as one.
    std::set<std::string_view> seen;
    for (const YAML::Node& document : YAML::LoadAll(std::string(yaml))) {
      if (absl::Status applied = ApplyDocument(config, document, file, seen); !applied.ok()) {
        return applied;
      }
    }
    return absl::OkStatus();
  } catch (const YAML::Exception& error) {
    return At(file, error.mark, error.msg);
  }
}

}  // namespace cairn::server
