#include "rpc/admin/client_rows.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/printable.h"

namespace cairn::rpc {
namespace {

using Client = v1::ListClientsResponse::Client;
using Request = v1::ListClientsRequest;
using Names = google::protobuf::RepeatedPtrField<std::string>;

bool BeginsWithUuid(std::string_view text) {
  constexpr std::string_view kForm = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
  const auto fits = [](char form, char one) {
    return form == '-' ? one == '-' : absl::ascii_isxdigit(static_cast<unsigned char>(one));
  };
  return std::ranges::equal(kForm, text.substr(0, kForm.size()), fits);
}

// A protobuf string must be UTF-8.
std::string ClientText(std::string_view text) {
  return base::IsPlainLine(text) ? std::string(text) : base::Printable(text);
}

std::string_view ProtocolName(port::ClientProtocol protocol) {
  if (protocol == port::ClientProtocol::kKafka) return "kafka";
  return protocol == port::ClientProtocol::kGrpc ? "grpc" : "http";
}

bool CrossesZones(const port::ClientRow& row, const ListingNode& node) {
  return row.zone != port::kOtherZone && !node.rack.empty() && row.zone != node.rack;
}

bool Matches(const Request& request, const ListingNode& node, const port::ClientRow& row) {
  const auto has_part = [](std::string_view text, std::string_view part) {
    const auto lower = [](char one) {
      return absl::ascii_tolower(static_cast<unsigned char>(one));
    };
    return part.empty() || !std::ranges::search(text, part, {}, lower, lower).empty();
  };
  const auto has_name = [](const std::vector<std::string>& names, const std::string& name) {
    return std::ranges::contains(names, name);
  };
  const bool has_topic = request.topic().empty() || has_name(row.produces_to, request.topic()) ||
                         has_name(row.consumes_from, request.topic());
  const bool has_group = request.group().empty() || has_name(row.groups, request.group());
  const bool has_user = !request.has_user() || row.user == request.user();
  const bool has_protocol =
      request.protocol().empty() || request.protocol() == ProtocolName(row.protocol);
  return has_topic && has_group && has_user && has_protocol &&
         has_part(row.client_id, request.client_id()) && has_part(row.address, request.address()) &&
         has_part(row.software + "/" + row.software_version, request.software()) &&
         (!request.cross_zone() || CrossesZones(row, node));
}

Client ToClient(const port::ClientRow& row, const ListingNode& node) {
  Client client;
  client.set_connections(1);
  client.set_node(node.id);
  client.set_protocol(std::string(ProtocolName(row.protocol)));
  client.set_address(row.address);
  client.set_user(ClientText(row.user));
  client.set_client_id(ClientText(row.client_id));
  client.set_software(ClientText(row.software));
  client.set_software_version(ClientText(row.software_version));
  client.set_rack(ClientText(row.rack));
  client.set_zone(ClientText(row.zone));
  for (const std::string& topic : row.produces_to) client.add_produces_to(ClientText(topic));
  for (const std::string& topic : row.consumes_from) client.add_consumes_from(ClientText(topic));
  for (const std::string& group : row.groups) client.add_groups(ClientText(group));
  client.set_has_more_names(row.has_more_names);

  client.set_age_ms(row.age_ns / 1'000'000);
  client.set_idle_ms(row.idle_ns / 1'000'000);
  client.set_requests_per_second(row.requests_per_s);
  client.set_received_bytes_per_second(row.received_bytes_per_s);
  client.set_sent_bytes_per_second(row.sent_bytes_per_s);
  client.set_throttled_share(row.throttled_share);
  if (CrossesZones(row, node)) {
    client.set_cross_zone_bytes_per_second(row.received_bytes_per_s + row.sent_bytes_per_s);
  }
  return client;
}

// Returns whether a name found no room.
bool AddNames(const Names& names, Names& to) {
  bool is_cut = false;
  for (const std::string& name : names) {
    if (std::find(to.begin(), to.end(), name) != to.end()) continue;
    const bool has_room = std::cmp_less(to.size(), port::kMaxNamesOfClient);
    if (has_room) *to.Add() = name;
    is_cut = is_cut || !has_room;
  }
  return is_cut;
}

void AddToSum(const Client& one, Client& sum) {
  sum.set_connections(sum.connections() + one.connections());
  sum.set_age_ms(std::max(sum.age_ms(), one.age_ms()));
  sum.set_idle_ms(std::min(sum.idle_ms(), one.idle_ms()));
  sum.set_requests_per_second(sum.requests_per_second() + one.requests_per_second());
  sum.set_received_bytes_per_second(sum.received_bytes_per_second() +
                                    one.received_bytes_per_second());
  sum.set_sent_bytes_per_second(sum.sent_bytes_per_second() + one.sent_bytes_per_second());
  sum.set_cross_zone_bytes_per_second(sum.cross_zone_bytes_per_second() +
                                      one.cross_zone_bytes_per_second());
  sum.set_throttled_share(std::max(sum.throttled_share(), one.throttled_share()));

  const bool cuts_produced = AddNames(one.produces_to(), *sum.mutable_produces_to());
  const bool cuts_consumed = AddNames(one.consumes_from(), *sum.mutable_consumes_from());
  const bool cuts_groups = AddNames(one.groups(), *sum.mutable_groups());
  if (cuts_produced || cuts_consumed || cuts_groups || one.has_more_names()) {
    sum.set_has_more_names(true);
  }
}

std::vector<Client> SumByApplication(std::vector<Client> clients) {
  std::map<std::tuple<std::string, std::string, std::string, std::string, std::string>, size_t>
      places;
  std::vector<Client> sums;
  for (Client& one : clients) {
    one.set_client_id(std::string(ApplicationOf(one.client_id())));
    const auto [place, is_new] = places.try_emplace(
        {one.user(), one.client_id(), one.protocol(), one.software(), one.software_version()},
        sums.size());
    if (!is_new) {
      AddToSum(one, sums[place->second]);
      continue;
    }
    one.clear_node();
    one.clear_address();
    one.clear_rack();
    one.clear_zone();
    sums.push_back(std::move(one));
  }
  return sums;
}

double SortValue(Request::Order order, const Client& client) {
  switch (order) {
    case Request::RECEIVED:
      return client.received_bytes_per_second();
    case Request::SENT:
      return client.sent_bytes_per_second();
    case Request::REQUESTS:
      return client.requests_per_second();
    case Request::CROSS_ZONE:
      return client.cross_zone_bytes_per_second();
    case Request::AGE:
      return static_cast<double>(client.age_ms());
    case Request::IDLE:
      return static_cast<double>(client.idle_ms());
    default:
      return client.received_bytes_per_second() + client.sent_bytes_per_second();
  }
}

// Adds the first rows in the requested order, and counts the others as left out.
void AddFirst(const Request& request, size_t limit, std::vector<Client> clients,
              v1::ListClientsResponse& response) {
  std::ranges::sort(clients, {}, [&request](const Client& one) {
    return std::tuple(-SortValue(request.order(), one), std::string_view(one.client_id()),
                      std::string_view(one.address()), one.node());
  });

  size_t size_bytes = 0;
  for (Client& one : clients) {
    size_bytes += one.ByteSizeLong();
    if (std::cmp_less(response.clients_size(), limit) && size_bytes <= kMaxClientListBytes) {
      *response.add_clients() = std::move(one);
    } else {
      response.set_omitted_connections(response.omitted_connections() + one.connections());
    }
  }
}

size_t LimitOf(const Request& request) {
  return request.limit() == 0 ? kDefaultListedClients : request.limit();
}

}  // namespace

std::string_view ApplicationOf(std::string_view client_id) {
  if (BeginsWithUuid(client_id)) return "";
  for (size_t dash = client_id.find('-'); dash != std::string_view::npos;
       dash = client_id.find('-', dash + 1)) {
    const std::string_view rest = client_id.substr(dash + 1);
    const bool is_number = !rest.empty() && rest.find_first_not_of("0123456789") == rest.npos;
    if (dash > 0 && (is_number || BeginsWithUuid(rest))) return client_id.substr(0, dash);
  }
  return client_id;
}

v1::ListClientsResponse SelectClients(const Request& request, const ListingNode& node,
                                      const std::vector<port::ClientRow>& rows) {
  std::vector<Client> clients;
  for (const port::ClientRow& row : rows) {
    if (Matches(request, node, row)) clients.push_back(ToClient(row, node));
  }
  if (request.by_application()) clients = SumByApplication(std::move(clients));

  v1::ListClientsResponse part;
  AddFirst(request, request.by_application() ? SIZE_MAX : LimitOf(request), std::move(clients),
           part);
  return part;
}

v1::ListClientsResponse MergeClients(const Request& request,
                                     std::vector<v1::ListClientsResponse> parts) {
  v1::ListClientsResponse response;
  std::vector<Client> clients;
  for (v1::ListClientsResponse& part : parts) {
    response.set_omitted_connections(response.omitted_connections() + part.omitted_connections());
    for (Client& one : *part.mutable_clients()) clients.push_back(std::move(one));
  }
  if (request.by_application()) clients = SumByApplication(std::move(clients));

  AddFirst(request, LimitOf(request), std::move(clients), response);
  return response;
}

}  // namespace cairn::rpc
