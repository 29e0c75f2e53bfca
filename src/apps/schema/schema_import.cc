#include "apps/schema/schema_import.h"

#include <nlohmann/json.hpp>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

absl::StatusOr<schemas::Bundle> ReadImportSource(decoding::RegistryOptions source,
                                                 const ClientOptions& target) {
  const auto get = [&](const std::string& path) {
    return ParseRegistryJson(decoding::GetFromRegistry(source, path, target.timeout_ms));
  };
  if (source.cert_file.empty() && !target.tls.cert_file.empty() && !get("/subjects?limit=1").ok()) {
    source.cert_file = target.tls.cert_file;
    source.key_file = target.tls.key_file;
  }
  auto bundle = schemas::FetchRegistry(get);
  if (bundle.ok()) return bundle;
  return absl::FailedPreconditionError(base::StrCat("the source: ", bundle.status().message()));
}

}  // namespace

absl::StatusOr<SchemaImportResult> ImportSchemas(const SchemaImportOptions& options,
                                                 RegistryClient& target) {
  using Mode = schemas::TransferOptions::Mode;
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json mode, target.Call("GET", "/mode", nullptr));
  CAIRN_ASSIGN_OR_RETURN(const schemas::Bundle bundle,
                         ReadImportSource(options.source, target.options()));
  schemas::Transfer transfer(
      target.Poster(), {.mode = options.conflict_suffix.empty() ? Mode::kReplace : Mode::kSaveIds,
                        .suffix = options.conflict_suffix});
  CAIRN_ASSIGN_OR_RETURN(const schemas::TransferFailures failures,
                         transfer.Run(bundle, bundle.All()));
  CAIRN_RETURN_IF_ERROR(transfer.refusal());
  // An interrupted import of release 0.5 has left that mode.
  if (schemas::Member(mode, "mode") == "IMPORT")
    CAIRN_RETURN_IF_ERROR(target.Call("PUT", "/mode", {{"mode", "READWRITE"}}).status());
  SchemaImportResult result{.versions = bundle.versions.size()};
  for (const auto& [key, why] : failures) {
    result.versions -= bundle.versions.count(key);
    result.findings.emplace_back(why.message());
  }
  for (const auto& [subject, why] : bundle.left_out)
    result.findings.push_back(base::StrCat(subject, ": ", why));
  for (const auto& [subject, why] : bundle.ignored_settings)
    result.findings.push_back(base::StrCat(subject.empty() ? "the registry" : subject, ": ", why));
  return result;
}

}  // namespace cairn::apps
