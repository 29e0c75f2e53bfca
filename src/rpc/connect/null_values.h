// The nulls in a request's JSON, which Protobuf's parser drops without a trace. Any thread.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "log/v1/log.pb.h"

namespace cairn::rpc {

// A list without its nulls may be empty, which often means "all". Errors: INVALID_ARGUMENT.
absl::Status CheckNoNullItems(const std::string& json);

// Reads `"value": null` as a tombstone, not as an empty value (docs/adr/0099).
// `request` was parsed from `json`. Errors: INVALID_ARGUMENT if such a record also has
// `"tombstone": false`, or if it is unclear to which record a null belongs.
absl::Status MarkNullValues(const std::string& json, logapi::v1::ProduceRequest& request);

}  // namespace cairn::rpc
