#include "apps/admin/client_list.h"

#include <cmath>
#include <nlohmann/json.hpp>
#include <vector>

#include "base/node_text.h"
#include "base/strings.h"
#include "base/types.h"

namespace cairn::apps {
namespace {

nlohmann::ordered_json ListedClientJson(const ListedClient& client, bool by_application) {
  const auto names = [](const auto& all) {
    return std::vector<std::string>(all.begin(), all.end());
  };
  nlohmann::ordered_json json;
  if (by_application) {
    json = {{"connections", client.connections()}};
  } else {
    json = {{"node", client.node()},
            {"address", client.address()},
            {"rack", client.rack()},
            {"zone", client.zone()}};
  }
  json.update({{"user", client.user()},
               {"client_id", client.client_id()},
               {"protocol", client.protocol()},
               {"software", client.software()},
               {"software_version", client.software_version()},
               {"age_ms", client.age_ms()},
               {"idle_ms", client.idle_ms()},
               {"requests_per_second", client.requests_per_second()},
               {"received_bytes_per_second", client.received_bytes_per_second()},
               {"sent_bytes_per_second", client.sent_bytes_per_second()},
               {"cross_zone_bytes_per_second", client.cross_zone_bytes_per_second()},
               {"throttled_share", client.throttled_share()},
               {"produces_to", names(client.produces_to())},
               {"consumes_from", names(client.consumes_from())},
               {"groups", names(client.groups())},
               {"has_more_names", client.has_more_names()}});
  return json;
}

}  // namespace

std::string SoftwareText(const ListedClient& client) {
  if (client.software_version().empty()) return client.software();
  return base::StrCat(client.software(), "/", client.software_version());
}

std::string ThrottledText(const ListedClient& client) {
  if (client.throttled_share() <= 0) return "";
  return base::StrCat(static_cast<int>(std::ceil(client.throttled_share() * 100)), "%");
}

std::string SilentNodesText(const v1::ListClientsResponse& response) {
  std::string text;
  for (const auto& silent : response.silent_nodes()) {
    text +=
        base::StrCat(text.empty() ? "" : "; ", base::NodeText(NodeId(silent.node()), silent.name()),
                     " did not answer: ", silent.error());
  }
  return text;
}

nlohmann::ordered_json ClientListJson(const v1::ListClientsResponse& response,
                                      bool by_application) {
  auto clients = nlohmann::ordered_json::array();
  for (const ListedClient& client : response.clients()) {
    clients.push_back(ListedClientJson(client, by_application));
  }
  auto silent_nodes = nlohmann::ordered_json::array();
  for (const auto& silent : response.silent_nodes()) {
    silent_nodes.push_back(
        {{"node", silent.node()}, {"name", silent.name()}, {"error", silent.error()}});
  }
  return {{"clients", std::move(clients)},
          {"omitted_connections", response.omitted_connections()},
          {"only_own", response.only_own()},
          {"silent_nodes", std::move(silent_nodes)}};
}

}  // namespace cairn::apps
