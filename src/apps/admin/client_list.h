// The list of clients as text and JSON, for `cairn client list` and `cairn top`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cairn/v1/admin.pb.h"

namespace cairn::apps {

using ListedClient = v1::ListClientsResponse::Client;

// "librdkafka/2.6.0", or "".
std::string SoftwareText(const ListedClient& client);
// "40%" of the time, or "".
std::string ThrottledText(const ListedClient& client);
// Each node that has not answered, with the reason.
std::string SilentNodesText(const v1::ListClientsResponse& response);

nlohmann::ordered_json ClientListJson(const v1::ListClientsResponse& response, bool by_application);

}  // namespace cairn::apps
