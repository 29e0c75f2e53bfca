// `cairn schema import`: copies another registry over its REST API, with its IDs and versions.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "apps/schema/registry_client.h"
#include "decoding/registry_http.h"

namespace cairn::apps {

struct SchemaImportOptions {
  decoding::RegistryOptions source;
  int64_t timeout_ms = 0;  // of each request to the source
  // A version whose number is taken here goes to its subject with this suffix; "": it is a finding.
  std::string conflict_suffix;
};

struct SchemaImportResult {
  size_t versions = 0;                // that this cluster now has
  std::vector<std::string> findings;  // what was not imported
};

// The cluster is in IMPORT mode meanwhile. It can be repeated after an interruption. Blocking.
// Errors: those of either registry, unless they concern one version.
absl::StatusOr<SchemaImportResult> ImportSchemas(const SchemaImportOptions& options,
                                                 RegistryClient& target);

}  // namespace cairn::apps
