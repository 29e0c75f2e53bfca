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
  // If it is set, existing subjects do not change: their missing IDs go to one with this suffix.
  std::string conflict_suffix;
};

struct SchemaImportResult {
  size_t versions = 0;                // that this cluster now has
  std::vector<std::string> findings;  // what was not imported
};

// A source that rejects the request is offered the target's client certificate. The import can be
// repeated after an interruption. Blocking. Errors: those of either registry, unless they concern
// one version.
absl::StatusOr<SchemaImportResult> ImportSchemas(const SchemaImportOptions& options,
                                                 RegistryClient& target);

}  // namespace cairn::apps
