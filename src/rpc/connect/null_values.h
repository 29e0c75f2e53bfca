// Reads `"value": null` in the JSON of a ProduceRequest as a tombstone. Protobuf's JSON mapping
// takes null for an omitted field, which is an empty value (docs/adr/0099). Any thread.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "log/v1/log.pb.h"

namespace cairn::rpc {

// `request` was parsed from `json`. Errors: INVALID_ARGUMENT if such a record also has
// `"tombstone": false`, or if it is unclear to which record a null belongs.
absl::Status MarkNullValues(const std::string& json, logapi::v1::ProduceRequest& request);

}  // namespace cairn::rpc
