// Reads a Bundle over a registry's REST API. The functions block in `get`, and return its errors.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "schemas/transfer/bundle.h"

namespace cairn::schemas {

// The response to a GET of a path with its query.
using RegistryGet = std::function<absl::StatusOr<nlohmann::json>(const std::string& target)>;

// All subjects of any registry, with a request for each version.
absl::StatusOr<Bundle> FetchRegistry(const RegistryGet& get);

// From cairn's registry: the schemas that these topics may use, as far as the user may read them.
absl::StatusOr<Bundle> FetchForTopics(const RegistryGet& get,
                                      const std::vector<std::string>& topics);

}  // namespace cairn::schemas
