// What members of consumer groups ask: where their coordinator is, and to join, share, stay and
// leave.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/commands/features.h"
#include "env/host_port.h"
#include "groups/limits.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/limits.h"

namespace cairn::kafka_rpc {
namespace {

using groups::Coordinator;
using groups::MemberRef;
using kafka::ErrorCode;
using kafka::FindCoordinatorRequest;
using kafka::FindCoordinatorResponse;

// The types of coordinators.
constexpr int8_t kGroups = 0;
constexpr int8_t kTransactions = 1;

// librdkafka's transactional producer asks for a group's coordinator three times, and then waits
// indefinitely unless a connection changes. But it keeps retrying when the named node is the wrong
// one.
bool NamesThisNodeDuringElections(const Services& services, Call& call, int8_t type) {
  const auto view = services.node.metadata();
  return type == kGroups && call.broker_view() == BrokerView::kOneBroker &&
         cluster::UsesTransactions(view->metadata);
}

void FindCoordinator(const Services& services, const Reply<FindCoordinatorResponse>& reply,
                     int8_t type, FindCoordinatorResponse::Coordinator& row) {
  const auto fill = [&row, &node = services.node, gateway = services.gateway,
                     names_this_node = NamesThisNodeDuringElections(services, *reply->call, type),
                     one_broker = SeesOneBroker(services, *reply->call)](
                        auto& draft, groups::CoordinatorAddress found) {
    if (found.error == ErrorCode::kCoordinatorNotAvailable && names_this_node) {
      found = {.node = node.id(), .address = node.AddressOf(node.id())};
    }
    row.error = Code(found.error);
    if (found.error != ErrorCode::kNone) return;
    auto address = gateway != nullptr ? gateway->advertised : env::ParseHostPort(found.address);
    if (!address.ok()) {
      row.error = Code(ErrorCode::kCoordinatorNotAvailable);
      return;
    }
    row.id = one_broker ? Gateway::kNodeId : found.node.value();
    row.host = draft.Keep(address->host);
    row.port = address->port;
  };
  if (type == kTransactions) return services.transactions.Locate(row.key, reply.Part(fill));
  services.groups.Locate(row.key, reply.Part(fill));
}

// Before version 4, a request has one key, and its answer is at the top of the response.
void FlattenCoordinator(Draft<FindCoordinatorResponse>& draft) {
  if (draft.call->header().version >= 4) return;
  FindCoordinatorResponse& response = draft.response;
  const FindCoordinatorResponse::Coordinator& only = response.coordinators.front();
  response.error = only.error;
  response.error_text = only.error_text;
  response.id = only.id;
  response.host = only.host;
  response.port = only.port;
}

template <typename Request>
MemberRef RefOf(const Request& request) {
  return {.member = std::string(request.member),
          .instance = std::string(request.instance.value_or("")),
          .generation = request.generation};
}

// Clients show few words for these, or none: the node's log has them.
void NoteRefused(const Call& call, std::string_view group, ErrorCode error) {
  if (error == ErrorCode::kGroupFull) {
    call.NoteRefused(group,
                     {error, "the group has reached the limit on members or member metadata"});
  } else if (error == ErrorCode::kInvalidRequest) {
    call.NoteRefused(group, {error, base::StrCat("member metadata is limited to ",
                                                 kMaxMemberMetadataBytes, " bytes")});
  }
}

void AnswerJoin(const CallPtr& call, std::string_view group, const groups::JoinAnswer& answer) {
  NoteRefused(*call, group, answer.error);
  kafka::JoinGroupResponse response;
  response.error = Code(answer.error);
  response.generation = answer.generation;
  if (answer.error == ErrorCode::kNone) {
    response.protocol_type = answer.protocol_type;
    response.protocol = answer.protocol;
  }
  response.leader = answer.leader;
  response.member = answer.member;
  response.skip_assignment = answer.skip_assigning;
  for (const groups::JoinAnswer::Member& member : answer.members) {
    auto& result = response.members.emplace_back();
    result.member = member.id;
    if (!member.instance.empty()) result.instance = member.instance;
    result.metadata = {member.metadata};
  }
  call->Answer(response);
}

ErrorCode CheckJoin(const groups::CoordinatorOptions& options, const CallPtr& call,
                    const kafka::JoinGroupRequest& request) {
  if (request.group.empty()) return ErrorCode::kInvalidGroupId;
  if (!call->Permits(request.group)) return ErrorCode::kGroupNotPermitted;
  if (request.session_ms < options.min_session_ms || request.session_ms > options.max_session_ms) {
    return ErrorCode::kInvalidSessionTimeout;
  }
  size_t metadata_bytes = 0;
  for (const auto& protocol : request.protocols) metadata_bytes += protocol.metadata.view.size();
  return metadata_bytes > kMaxMemberMetadataBytes ? ErrorCode::kInvalidRequest : ErrorCode::kNone;
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, FindCoordinatorRequest request) {
  if (call->header().version < 4) request.keys = {request.key};
  const Reply<FindCoordinatorResponse> reply(call, FlattenCoordinator);
  for (const std::string_view key : request.keys)
    reply->response.coordinators.emplace_back().key = key;
  for (auto& row : reply->response.coordinators) {
    if (request.type == kTransactions && !row.key.empty()) {
      if (!call->Permits(operations::kFindTransaction, row.key)) {
        row.error = Code(ErrorCode::kTransactionNotPermitted);
      } else {
        FindCoordinator(services, reply, kTransactions, row);
      }
    } else if (request.type != kGroups) {
      row.error = Code(ErrorCode::kInvalidRequest);
    } else if (row.key.empty()) {
      row.error = Code(ErrorCode::kInvalidGroupId);
    } else if (!call->Permits(row.key)) {
      row.error = Code(ErrorCode::kGroupNotPermitted);
    } else {
      FindCoordinator(services, reply, kGroups, row);
    }
  }
}

void Handle(const Services& services, const CallPtr& call, const kafka::JoinGroupRequest& request) {
  if (const ErrorCode error = CheckJoin(services.groups.options(), call, request);
      error != ErrorCode::kNone) {
    return AnswerJoin(call, request.group, {.error = error, .member = std::string(request.member)});
  }
  const int16_t version = call->header().version;
  const std::string& address = call->client().address();
  groups::JoinRequest join{.who = {.member = std::string(request.member),
                                   .instance = std::string(request.instance.value_or("")),
                                   .user = call->client().pool_user()},
                           .client_id = std::string(call->header().client_id.value_or("")),
                           .client_host = "/" + address.substr(0, address.rfind(':')),
                           .protocol_type = std::string(request.protocol_type),
                           .session_ms = request.session_ms,
                           .rebalance_ms = version >= 1 ? request.rebalance_ms : request.session_ms,
                           .joins_twice = version >= 4,
                           .may_skip_assigning = version >= 9};
  for (const auto& protocol : request.protocols) {
    join.protocols.push_back({std::string(protocol.name), std::string(protocol.metadata.view)});
  }
  const std::string group(request.group);
  services.groups.With(group, [call, group, join = std::move(join)](Coordinator* coordinator,
                                                                    ErrorCode error) mutable {
    if (coordinator == nullptr)
      return AnswerJoin(call, group, {.error = error, .member = join.who.member});
    coordinator->Join(group, std::move(join), [call, group](const groups::JoinAnswer& answer) {
      if (call->May(group)) return AnswerJoin(call, group, answer);
      AnswerJoin(call, group, {.error = ErrorCode::kGroupNotPermitted, .member = answer.member});
    });
  });
}

void Handle(const Services& services, const CallPtr& call, const kafka::SyncGroupRequest& request) {
  const auto answer = [call, group = request.group](const groups::SyncAnswer& given) {
    NoteRefused(*call, group, given.error);
    kafka::SyncGroupResponse response;
    response.error = Code(given.error);
    if (given.error == ErrorCode::kNone) {
      response.protocol_type = given.protocol_type;
      response.protocol = given.protocol;
    }
    response.assignment = {given.assignment};
    call->Answer(response);
  };
  if (!call->Permits(request.group)) {
    return answer({.error = ErrorCode::kGroupNotPermitted});
  }
  if (request.group.empty()) return answer({.error = ErrorCode::kInvalidGroupId});
  groups::SyncRequest sync{.who = RefOf(request),
                           .protocol_type = std::string(request.protocol_type.value_or("")),
                           .protocol = std::string(request.protocol.value_or(""))};
  for (const auto& one : request.assignments) {
    sync.assignments.emplace_back(one.member, one.assignment.view);
  }
  const std::string group(request.group);
  services.groups.With(group, [call, answer, group, sync = std::move(sync)](
                                  Coordinator* coordinator, ErrorCode error) mutable {
    if (coordinator == nullptr) return answer({.error = error});
    coordinator->Sync(group, sync, [call, answer, group](const groups::SyncAnswer& given) {
      if (call->May(group)) return answer(given);
      answer({.error = ErrorCode::kGroupNotPermitted});
    });
  });
}

void Handle(const Services& services, const CallPtr& call, kafka::HeartbeatRequest request) {
  if (!call->Permits(request.group)) {
    return call->Answer(kafka::HeartbeatResponse{.error = Code(ErrorCode::kGroupNotPermitted)});
  }
  if (request.group.empty()) {
    return call->Answer(kafka::HeartbeatResponse{.error = Code(ErrorCode::kInvalidGroupId)});
  }
  const std::string group(request.group);
  services.groups.With(
      group, [call, group, who = RefOf(request)](Coordinator* coordinator, ErrorCode error) {
        if (coordinator != nullptr) error = coordinator->Heartbeat(group, who);
        call->Answer(kafka::HeartbeatResponse{.error = Code(error)});
      });
}

void Handle(const Services& services, const CallPtr& call, kafka::LeaveGroupRequest request) {
  if (!call->Permits(request.group)) {
    return call->Answer(kafka::LeaveGroupResponse{.error = Code(ErrorCode::kGroupNotPermitted)});
  }
  if (request.group.empty()) {
    return call->Answer(kafka::LeaveGroupResponse{.error = Code(ErrorCode::kInvalidGroupId)});
  }
  if (call->header().version < 3) request.members = {{.member = request.member}};
  const std::string group(request.group);
  services.groups.With(group, [call, group, members = std::move(request.members)](
                                  Coordinator* coordinator, ErrorCode error) {
    kafka::LeaveGroupResponse response;
    response.error = Code(error);
    if (coordinator == nullptr) return call->Answer(response);

    bool has_left = false;
    for (const auto& member : members) {
      const ErrorCode left =
          coordinator->Leave(group, {.member = std::string(member.member),
                                     .instance = std::string(member.instance.value_or(""))});
      response.members.push_back(
          {.member = member.member, .instance = member.instance, .error = Code(left)});
      has_left = has_left || left == ErrorCode::kNone;
    }
    if (call->header().version < 3) response.error = response.members.front().error;
    if (!has_left) return call->Answer(response);

    coordinator->AwaitMembersStored(group, [call, response](ErrorCode stored) {
      const bool is_stored = stored == ErrorCode::kNone;
      call->Answer(is_stored ? response : kafka::LeaveGroupResponse{.error = Code(stored)});
    });
  });
}

}  // namespace cairn::kafka_rpc
