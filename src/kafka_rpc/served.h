// Which APIs are served, in which versions: what ApiVersions tells clients, and what Dispatch lets
// through.
#pragma once

#include <cstdint>
#include <span>

#include "kafka/api_table.h"
#include "operations/operation.h"

namespace cairn::kafka_rpc {

struct ServedApi {
  kafka::ApiKey key;
  int16_t min_version;
  int16_t max_version;
  // What clients are told instead of min_version.
  int16_t advertised_min_version;
};

// In the order of the keys.
std::span<const ServedApi> ServedApis();

// The operation that an API is served with. An unknown API requires an authenticated client.
const operations::Operation& OperationOf(int16_t api);

// Whether gateways pass requests of this API on to the nodes that can answer them.
bool IsPassedOn(int16_t api);

}  // namespace cairn::kafka_rpc
