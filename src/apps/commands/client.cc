// cairn client list

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "apps/admin/client_list.h"
#include "apps/admin/node_names.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/output/interactive.h"
#include "apps/program.h"
#include "apps/report.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/client_list.h"

namespace cairn::apps {
namespace {

using ListRequest = v1::ListClientsRequest;

const std::map<std::string, ListRequest::Order>& ClientOrders() {
  static const std::map<std::string, ListRequest::Order> kOrders = {
      {"bytes", ListRequest::BYTES},
      {"received", ListRequest::RECEIVED},
      {"sent", ListRequest::SENT},
      {"requests", ListRequest::REQUESTS},
      {"cross-zone", ListRequest::CROSS_ZONE},
      {"age", ListRequest::AGE},
      {"idle", ListRequest::IDLE}};
  return kOrders;
}

struct ClientListFlags {
  ClientFlags client;
  std::string node;
  std::optional<std::string> user;
  std::string client_id;
  std::string software;
  std::string address;
  std::string protocol;
  std::string topic;
  std::string group;
  bool cross_zone = false;
  bool by_application = false;
  std::string sort = "bytes";
  uint32_t limit = 100;
};

ListRequest ToListRequest(const ClientListFlags& flags) {
  ListRequest request;
  if (flags.user) request.set_user(*flags.user);
  request.set_client_id(flags.client_id);
  request.set_software(flags.software);
  request.set_address(flags.address);
  request.set_protocol(flags.protocol);
  request.set_topic(flags.topic);
  request.set_group(flags.group);
  request.set_cross_zone(flags.cross_zone);
  request.set_by_application(flags.by_application);
  request.set_order(ClientOrders().at(flags.sort));
  request.set_limit(flags.limit == 0 ? UINT32_MAX : flags.limit);
  return request;
}

std::string UsesText(const ListedClient& client) {
  std::string text;
  const auto add = [&text](std::string_view verb, const auto& names) {
    if (names.empty()) return;
    text += base::StrCat(text.empty() ? "" : "; ", verb, " ");
    for (const std::string& name : names) text += (&name == &*names.begin() ? "" : ",") + name;
  };
  add("writes", client.produces_to());
  add("reads", client.consumes_from());
  add("group", client.groups());
  return client.has_more_names() ? text + " and more" : text;
}

// One client's long text must not widen the whole table. JSON has all of it.
std::string Shortened(std::string text) {
  constexpr size_t kMaxCellBytes = 80;
  if (text.size() <= kMaxCellBytes) return text;
  size_t end = kMaxCellBytes;
  while ((static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;  // within a character
  return text.substr(0, end) + "...";
}

std::string AgeText(int64_t ms) {
  const int64_t seconds = ms / 1000;
  if (seconds < 120) return base::StrCat(seconds, "s");
  if (seconds < 7'200) return base::StrCat(seconds / 60, "m");
  return seconds < 172'800 ? base::StrCat(seconds / 3'600, "h")
                           : base::StrCat(seconds / 86'400, "d");
}

std::string ClientTableText(const v1::ListClientsResponse& response, const NodeNames& nodes,
                            bool by_application) {
  TextRows rows;
  rows.push_back(by_application ? std::vector<std::string>{"CONNECTIONS"}
                                : std::vector<std::string>{"NODE", "ADDRESS", "ZONE"});
  rows[0].insert(rows[0].end(), {"USER", "CLIENT ID", "PROTOCOL", "SOFTWARE", "AGE", "IDLE",
                                 "REQ/s", "IN/s", "OUT/s", "CROSS-ZONE/s", "THROTTLED", "USES"});
  for (const ListedClient& client : response.clients()) {
    std::vector<std::string>& row = rows.emplace_back();
    if (by_application) {
      row = {base::StrCat(client.connections())};
    } else {
      const bool names_other_rack = !client.rack().empty() && client.rack() != client.zone();
      row = {
          nodes.Short(client.node()), client.address(),
          names_other_rack ? base::StrCat(client.zone(), " (", client.rack(), ")") : client.zone()};
    }
    row.insert(row.end(), {client.user(), client.client_id(), client.protocol(),
                           SoftwareText(client), AgeText(client.age_ms()),
                           AgeText(client.idle_ms()), HumanCount(client.requests_per_second()),
                           HumanBytes(client.received_bytes_per_second()),
                           HumanBytes(client.sent_bytes_per_second()),
                           HumanBytes(client.cross_zone_bytes_per_second()), ThrottledText(client),
                           UsesText(client)});
    for (std::string& cell : row) {
      if (&cell != &row.back()) cell = Shortened(cell);
      cell = cell.empty() ? "-" : OneLine(cell);
    }
  }
  return AlignedTable(rows);
}

absl::Status ListClients(const ClientListFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto connected, Connect(flags.client));
  Admin admin(connected);
  const NodeNames nodes = NodeNames::Ask(admin);
  ListRequest request = ToListRequest(flags);
  if (!flags.node.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const int32_t node, nodes.Find(flags.node));
    request.set_node(node);
  }
  CAIRN_ASSIGN_OR_RETURN(const auto response, client::ListClients(connected->impl(), request));

  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(ClientListJson(response, flags.by_application)) << '\n';
  } else {
    std::cout << ClientTableText(response, nodes, flags.by_application);
  }
  if (!flags.group.empty()) {
    std::cerr << "Kafka consumers fetch over other connections. --client-id lists those, too.\n";
  }
  if (response.only_own()) {
    std::cerr << "Only your own connections are listed. Others require describe on the cluster.\n";
  }
  if (response.omitted_connections() > 0) {
    std::cerr << WithCommas(response.omitted_connections()) << " more connections match. "
              << (flags.limit == 0 ? "Add a filter.\n" : "Raise --limit, or add a filter.\n");
  }
  if (response.silent_nodes().empty()) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kUnavailable,
                         "the list is incomplete: " + SilentNodesText(response),
                         base::reason::kNodeUnreachable);
}

}  // namespace

void AddClientCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* const client = app.add_subcommand("client", "Inspect the connections of clients");
  client->require_subcommand(1);
  auto flags = std::make_shared<ClientListFlags>();
  CLI::App* const list = client->add_subcommand("list",
                                                "List the connections of all nodes, with their "
                                                "recent rates. Fails if a node does not answer");
  const auto add_filter = [list](const char* name, auto& value, const char* type,
                                 const char* what) {
    return list->add_option(name, value, what)->type_name(type);
  };
  add_filter("--node", flags->node, "NODE", "Only connections to this node, by its name or ID");
  add_filter("--of-user", flags->user, "NAME", "Only connections of this user");
  add_filter("--client-id", flags->client_id, "TEXT", "Only client IDs that contain this text");
  add_filter("--software", flags->software, "TEXT",
             "Only software whose NAME/VERSION contains this text");
  add_filter("--from", flags->address, "TEXT", "Only client addresses that contain this text");
  add_filter("--protocol", flags->protocol, "NAME", "Only kafka, grpc or http")
      ->transform(CLI::IsMember({"kafka", "grpc", "http"}, CLI::ignore_case));
  add_filter("--topic", flags->topic, "NAME",
             "Only connections that have written or read this topic");
  add_filter("--group", flags->group, "NAME", "Only connections that have used this group");
  list->add_flag("--cross-zone", flags->cross_zone, "Only clients in another zone than their node");
  list->add_flag("--by-application", flags->by_application,
                 "Sum the connections with the same user, software and client ID, apart from an "
                 "instance's number");

  std::vector<std::string> orders;
  for (const auto& [name, order] : ClientOrders()) orders.push_back(name);
  list->add_option(
          "--sort", flags->sort,
          "Sort by bytes, received, sent, requests, cross-zone, age or idle, the largest first")
      ->transform(CLI::IsMember(orders, CLI::ignore_case))
      ->type_name("KEY")
      ->capture_default_str();
  AddNumber(*list, "--limit", flags->limit,
            "Most rows to print; 0 means as many as fit into a response")
      ->type_name("N")
      ->capture_default_str();
  AddClientFlags(*list, flags->client);
  OnChosen(*list, chosen, flags->client.output, [&chosen, flags] {
    const absl::Status status = ListClients(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace cairn::apps
