#include "apps/schema/schema_import.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "schemas/api/references.h"

namespace cairn::apps {
namespace {

class SchemaImport {
 public:
  SchemaImport(const SchemaImportOptions& options, RegistryClient& target)
      : options_(options), target_(target) {}

  absl::StatusOr<SchemaImportResult> Run() {
    CAIRN_ASSIGN_OR_RETURN(const Value mode, target_.Call("GET", "/mode", nullptr));
    if (const absl::Status read = ReadSource(); !read.ok()) {
      return absl::FailedPreconditionError(base::StrCat("the source: ", read.message()));
    }
    CAIRN_RETURN_IF_ERROR(SetMode("IMPORT"));
    absl::Status status = Write();
    // An interrupted import has left that mode.
    const Value& before = schemas::Member(mode, "mode");
    status.Update(SetMode(before == "IMPORT" ? Value("READWRITE") : before));
    CAIRN_RETURN_IF_ERROR(status);
    return std::move(result_);
  }

 private:
  using Value = nlohmann::json;
  using Key = std::pair<std::string, int32_t>;  // subject and version
  struct SourceVersion {
    Value json;
    bool deleted = false;
    bool visited = false;
    std::string subject_here = {};  // "": it is not imported
  };

  static std::string VersionsPath(const std::string& subject) {
    return "/subjects/" + decoding::EscapeSubject(subject) + "/versions";
  }
  absl::Status SetMode(const Value& mode) {
    return target_.Call("PUT", "/mode?force=true", {{"mode", mode}}).status();
  }
  absl::StatusOr<Value> Fetch(const std::string& path) const {
    return ParseRegistryJson(decoding::GetFromRegistry(options_.source, path, options_.timeout_ms));
  }

  absl::Status ReadSource() {
    CAIRN_ASSIGN_OR_RETURN(const Value subjects, Fetch("/subjects?deleted=true"));
    for (const Value& subject : subjects) {
      if (!subject.is_string()) return absl::UnavailableError("/subjects is not a list of names");
      CAIRN_RETURN_IF_ERROR(ReadSubject(subject.get<std::string>()));
    }
    return ReadLevel("/config");
  }

  absl::Status ReadSubject(const std::string& subject) {
    const std::string path = VersionsPath(subject);
    CAIRN_ASSIGN_OR_RETURN(const Value all, Fetch(path + "?deleted=true"));
    const auto live = Fetch(path);
    if (!absl::IsNotFound(live.status())) CAIRN_RETURN_IF_ERROR(live.status());
    for (const Value& number : all) {
      const int32_t version = schemas::Int32Of(number).value_or(0);
      SourceVersion& read = versions_[{subject, version}];
      CAIRN_ASSIGN_OR_RETURN(read.json, Fetch(base::StrCat(path, "/", version, "?deleted=true")));
      read.deleted = !live.ok() || std::count(live->begin(), live->end(), number) == 0;
    }
    return ReadLevel("/config/" + decoding::EscapeSubject(subject));
  }

  absl::Status ReadLevel(const std::string& path) {
    const auto config = Fetch(path);
    if (absl::IsNotFound(config.status())) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(config.status());
    const Value& level = schemas::Member(*config, "compatibilityLevel");
    if (level.is_string()) levels_[path] = level;
    return absl::OkStatus();
  }

  absl::Status Write() {
    for (const auto& [key, version] : versions_) CAIRN_RETURN_IF_ERROR(Import(key, 0));
    // A schema is deleted before its references.
    std::ranges::reverse(deletions_);
    for (const std::string& path : deletions_) {
      const absl::Status deleted = target_.Send("DELETE", path).status();
      if (!absl::IsNotFound(deleted))
        CAIRN_RETURN_IF_ERROR(Note("the deletion of " + path, deleted));
    }
    for (const auto& [path, level] : levels_) {
      CAIRN_RETURN_IF_ERROR(
          Note(path, target_.Call("PUT", path, {{"compatibility", level}}).status()));
    }
    return absl::OkStatus();
  }

  // Turns the rejection of one item into a finding.
  absl::Status Note(const std::string& item, const absl::Status& status) {
    if (!absl::IsFailedPrecondition(status) && !absl::IsInvalidArgument(status)) return status;
    result_.findings.push_back(base::StrCat(item, ": ", status.message()));
    return absl::OkStatus();
  }

  absl::Status Import(const Key& key, size_t depth) {
    const auto found = versions_.find(key);
    if (found == versions_.end() || depth > schemas::kMaxReferences ||
        std::exchange(found->second.visited, true)) {
      return absl::OkStatus();
    }
    SourceVersion& version = found->second;
    const std::string item = base::StrCat(key.first, " version ", key.second);
    auto schema = schemas::ReadSchema(version.json);
    if (!schema.ok()) return Note(item, schema.status());
    for (schemas::Reference& reference : schema->references) {
      const Key needed(reference.subject, reference.version);
      CAIRN_RETURN_IF_ERROR(Import(needed, depth + 1));
      // This cluster may have another schema under that number.
      reference.subject = versions_.contains(needed) ? versions_.at(needed).subject_here : "";
      if (!reference.subject.empty()) continue;
      return Note(item,
                  absl::FailedPreconditionError("a schema that it refers to is not imported"));
    }
    Value body = schemas::WriteSchema(*schema);
    body["id"] = schemas::Member(version.json, "id");
    body["version"] = key.second;
    std::string subject = key.first;
    absl::Status stored = target_.Call("POST", VersionsPath(subject), body).status();
    if (!options_.conflict_suffix.empty() && IsVersionTaken(stored)) {
      subject += options_.conflict_suffix;
      stored = target_.Call("POST", VersionsPath(subject), body).status();
    }
    if (!stored.ok()) return Note(item, stored);
    if (version.deleted) deletions_.push_back(base::StrCat(VersionsPath(subject), "/", key.second));
    version.subject_here = std::move(subject);
    ++result_.versions;
    return absl::OkStatus();
  }

  static bool IsVersionTaken(const absl::Status& status) {
    auto info = base::GetErrorInfo(status);
    return info && info->metadata["error_code"] ==
                       base::StrCat(static_cast<int>(schemas::ApiCode::kInvalidVersion));
  }

  const SchemaImportOptions& options_;
  RegistryClient& target_;
  std::map<Key, SourceVersion> versions_;
  std::map<std::string, Value> levels_;  // by path
  std::vector<std::string> deletions_;
  SchemaImportResult result_;
};

}  // namespace

absl::StatusOr<SchemaImportResult> ImportSchemas(const SchemaImportOptions& options,
                                                 RegistryClient& target) {
  return SchemaImport(options, target).Run();
}

}  // namespace cairn::apps
