// Parses a schema together with the versions that it refers to. Pure functions.
#pragma once

#include <cstddef>
#include <string>

#include "schemas/api/call.h"

namespace cairn::schemas {

// Including indirect ones. A client fetches each with a request of its own.
inline constexpr size_t kMaxReferences = 100;

// Charges the bytes to the budget. Errors: as ParseSchema; INVALID_ARGUMENT for a missing
// reference; those of the budget.
Parsed ParseWithReferences(const SchemaTable& table, const Schema& schema, Budget& budget);

// The text of a stored schema, in the request's `format`.
absl::StatusOr<std::string> FormattedText(Call& call, const Schema& schema);
// The response with one version of the request's subject.
Reply VersionReply(Call& call, const Version& version);

}  // namespace cairn::schemas
