#include "rpc/admin/list_clients.h"

#include <map>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "base/printable.h"
#include "base/strings.h"
#include "cluster/plan/commands/features.h"
#include "rpc/admin/client_rows.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

using ClientAnswers = std::map<NodeId, absl::StatusOr<std::string>>;

absl::StatusOr<v1::ListClientsResponse> ParseClients(const absl::StatusOr<std::string>& answer) {
  if (!answer.ok()) return answer.status();
  v1::ListClientsResponse part;
  if (!part.ParseFromString(*answer)) return absl::DataLossError("its answer cannot be parsed");
  return part;
}

v1::ListClientsResponse CombineClients(const cluster::Metadata& metadata,
                                       const v1::ListClientsRequest& request,
                                       const ClientAnswers& answers) {
  std::vector<v1::ListClientsResponse> parts;
  std::map<NodeId, absl::Status> failures;
  for (const auto& [node, answer] : answers) {
    auto part = ParseClients(answer);
    if (part.ok()) {
      parts.push_back(*std::move(part));
    } else {
      failures[node] = part.status();
    }
  }

  v1::ListClientsResponse response = MergeClients(request, std::move(parts));
  for (const auto& [node, why] : failures) {
    v1::ListClientsResponse::SilentNode& silent = *response.add_silent_nodes();
    silent.set_node(node.value());
    if (const auto* const info = metadata.FindNode(node)) silent.set_name(info->description.name);
    silent.set_error(base::EscapeControlCharacters(base::StdView(why.message())));
  }
  return response;
}

absl::Status ValidateListing(const cluster::Metadata& metadata,
                             const v1::ListClientsRequest& request) {
  const std::string& protocol = request.protocol();
  if (!protocol.empty() && protocol != "kafka" && protocol != "grpc" && protocol != "http") {
    return absl::InvalidArgumentError("the protocol must be kafka, grpc or http");
  }
  const cluster::NodeInfo* const node = metadata.FindNode(NodeId(request.node()));
  if (request.node() != 0 && (node == nullptr || node->state == cluster::NodeState::kRemoved)) {
    return absl::NotFoundError(base::StrCat("the cluster has no node ", request.node()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ListOwnClients(const cluster::Node& node,
                                           const port::ClientTable& table,
                                           const std::string& payload) {
  v1::ListClientsRequest request;
  if (!request.ParseFromString(payload)) {
    return absl::InvalidArgumentError("the request for clients cannot be parsed");
  }
  const auto view = node.metadata();
  const cluster::NodeInfo* const own = view->metadata.FindNode(node.id());
  const ListingNode listing{node.id().value(), own == nullptr ? "" : own->description.rack};
  return SelectClients(request, listing, table.List()).SerializeAsString();
}

void StartListClients(const ServiceContext& context, UnaryCall* call,
                      const v1::ListClientsRequest* asked, v1::ListClientsResponse* response) {
  const v1::ListClientsRequest& request = *asked;
  if (!call->HasCaughtUp(context.node)) return;
  if (context.clients == nullptr) return call->End(absl::UnimplementedError("no client is listed"));
  const auto view = context.node.metadata();
  if (absl::Status valid = ValidateListing(view->metadata, request); !valid.ok()) {
    return call->End(std::move(valid));
  }

  v1::ListClientsRequest permitted = request;
  const bool sees_only_own = !call->report().May(operations::kListClients, "");
  if (sees_only_own) {
    const std::string user = call->report().guard().Subject();
    response->set_only_own(true);
    if (request.has_user() && request.user() != user) return call->End(absl::OkStatus());
    permitted.set_user(user);
  }

  const std::string payload = permitted.SerializeAsString();
  const NodeId self = context.node.id();
  const auto is_asked = [only = request.node()](NodeId node) {
    return only == 0 || only == node.value();
  };
  const base::Gather<ClientAnswers> gathered([=, &context](ClientAnswers answers) {
    auto finish = [=, &context, all = std::move(answers)]() mutable {
      if (is_asked(self)) all[self] = ListOwnClients(context.node, *context.clients, payload);
      *response = CombineClients(view->metadata, permitted, all);
      response->set_only_own(sees_only_own);
      call->End(absl::OkStatus());
    };
    if (!call->report().readers().Submit(std::move(finish))) {
      call->End(absl::ResourceExhaustedError("too many pending calls"));
    }
  });

  for (const auto& [id, node] : view->metadata.nodes) {
    if (id == self || node.state == cluster::NodeState::kRemoved || !is_asked(id)) continue;
    const auto take =
        gathered.Part([id = id](ClientAnswers& all, absl::StatusOr<std::string> answer) {
          all[id] = std::move(answer);
        });
    if (Supports(view->metadata, id, cluster::feature::kClientLists)) {
      context.node.peers().CallOrRelay<ListClientsCall>(id, payload, take);
    } else {
      take(absl::UnimplementedError("it runs a release before 0.8"));
    }
  }
}

}  // namespace cairn::rpc
