#include "schemas/transfer/review.h"

#include <set>

#include "base/printable.h"
#include "schemas/api/references.h"

namespace cairn::schemas {

Review ReviewTable(const SchemaTable& table) {
  std::set<std::string> warnings;
  const auto warn = [&warnings](const std::string& subject, std::string_view why) {
    warnings.insert(
        base::StrCat(subject.empty() ? "the registry" : "subject " + Quoted(subject), ": ", why));
  };
  for (const auto& [written, record] : table.unsupported()) warn(record.key.subject, record.why);
  for (const auto& [name, subject] : table.subjects()) {
    if (name.size() > kMaxSubjectBytes || !base::IsPlainLine(name)) {
      warn(name, "its name is not supported, so its schemas are served only by ID");
    }
    const auto latest = std::find_if(subject.versions.rbegin(), subject.versions.rend(),
                                     [](const Version& one) { return !one.deleted; });
    if (latest == subject.versions.rend()) continue;
    const Schema& schema = *table.Find(latest->id);
    if (!schema.extras.empty())
      warn(name, "its metadata and rules are served, but new versions cannot have any");
    Budget budget;
    if (const Parsed parsed = ParseWithReferences(table, schema, budget); !parsed.ok()) {
      warn(name, base::StrCat("version ", latest->number,
                              " is served, but cannot be compared with a new one: ",
                              parsed.status().message()));
    }
  }
  if (const std::string* const mode = table.FindSetting(KeyType::kMode, "");
      mode != nullptr && *mode != "READWRITE") {
    warn("", "its mode is " + Quoted(*mode) +
                 ", which rejects new schemas until `cairn schema mode --reset`");
  }
  Review review{table.Problem(), {warnings.begin(), warnings.end()}};
  if (review.problem.empty() &&
      (table.versions() >= kMaxVersions || table.bytes() >= kMaxTableBytes)) {
    review.problem = base::StrCat("_schemas has reached the limit of ", kMaxVersions,
                                  " versions or ", kMaxTableBytes >> 20, " MiB");
  }
  return review;
}

}  // namespace cairn::schemas
