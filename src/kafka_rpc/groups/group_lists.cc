// What tools ask about consumer groups: which there are, who is in them, and to delete them.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "base/strings.h"
#include "kafka_rpc/handlers.h"
#include "operations/authorized_operations.h"

namespace cairn::kafka_rpc {
namespace {

using groups::Coordinator;
using kafka::DescribeGroupsResponse;
using kafka::ErrorCode;
using kafka::ListGroupsRequest;
using kafka::ListGroupsResponse;

DescribeGroupsResponse::Group Show(const Coordinator::Description& of) {
  DescribeGroupsResponse::Group result{.group = of.group.id,
                                       .state = of.state,
                                       .protocol_type = of.group.protocol_type,
                                       .protocol = of.group.protocol};
  for (const groups::GroupMember& member : of.group.members) {
    auto& shown = result.members.emplace_back();
    shown.member = member.id;
    if (!member.instance.empty()) shown.instance = member.instance;
    shown.client_id = member.client_id;
    shown.host = member.client_host;
    for (const groups::GroupProtocol& protocol : member.protocols) {
      if (protocol.name == of.group.protocol) shown.metadata = {protocol.metadata};
    }
    shown.assignment = {member.assignment};
  }
  return result;
}

// Whether somebody who asked for these wants this one; for none: all. In any letter case.
bool IsAmong(std::string_view one, const std::vector<std::string_view>& asked) {
  return asked.empty() || std::any_of(asked.begin(), asked.end(), [&](std::string_view wanted) {
           return absl::EqualsIgnoreCase(base::AbslView(one), base::AbslView(wanted));
         });
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeGroupsRequest& request) {
  const Reply<DescribeGroupsResponse> reply(call);
  reply->response.groups.resize(request.groups.size());
  for (size_t i = 0; i < request.groups.size(); ++i) {
    const std::string_view group = request.groups[i];
    services.groups.With(
        group, reply.Part([i, group, with_operations = request.with_operations](
                              auto& draft, Coordinator* coordinator, ErrorCode error) {
          if (!draft.call->Permits(group)) error = ErrorCode::kGroupNotPermitted;
          auto& row = draft.response.groups[i];
          if (coordinator == nullptr || error != ErrorCode::kNone) {
            row = {.error = Code(error), .group = group};
            return;
          }
          const bool is_share_group = coordinator->FindShareGroup(std::string(group)) != nullptr;
          row = {.group = group, .state = "Dead"};
          if (!is_share_group) row = Show(draft.Keep(coordinator->Describe(std::string(group))));
          // Before version 6, the state Dead says it alone.
          if (draft.call->header().version >= 6 &&
              (is_share_group || !coordinator->Has(std::string(group)))) {
            row.error = Code(ErrorCode::kUnknownGroup);
            row.error_text = draft.Keep(
                base::StrCat("there is no ", is_share_group ? "consumer group " : "group ", group));
          } else if (with_operations) {
            row.operations =
                AuthorizedOperations(draft.call->client(), security::AclResource::kGroup, group);
          }
        }));
  }
}

void Handle(const Services& services, const CallPtr& call, ListGroupsRequest request) {
  const Reply<ListGroupsResponse> reply(call);
  const auto add = [&filter = reply->Keep(std::move(request))](Draft<ListGroupsResponse>& draft,
                                                               Coordinator* coordinator,
                                                               ErrorCode error) {
    if (coordinator == nullptr) return void(draft.response.error = Code(error));
    for (const Coordinator::Description& one : draft.Keep(coordinator->List())) {
      if (!IsAmong(one.state, filter.states) || !IsAmong(one.type, filter.types) ||
          !draft.call->May(one.group.id)) {
        continue;
      }
      draft.response.groups.push_back({.group = one.group.id,
                                       .protocol_type = one.group.protocol_type,
                                       .state = one.state,
                                       .type = one.type});
    }
  };
  for (const int32_t partition : services.groups.LedPartitions()) {
    services.groups.WithPartition(partition, reply.Part(add));
  }
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteGroupsRequest& request) {
  const Reply<kafka::DeleteGroupsResponse> reply(call);
  reply->response.results.resize(request.groups.size());
  for (size_t i = 0; i < request.groups.size(); ++i) {
    const std::string_view group = request.groups[i];
    const auto done = reply.Part([i, group](auto& draft, ErrorCode error) {
      auto& row = draft.response.results[i] = {.group = group, .error = Code(error)};
      if (error == ErrorCode::kNonEmptyGroup) {
        row.error_text = "the group has members or an open transaction";
      }
    });
    services.groups.With(group, [done, group, is_permitted = call->Permits(group)](
                                    Coordinator* coordinator, ErrorCode error) {
      if (!is_permitted) error = ErrorCode::kGroupNotPermitted;
      if (coordinator == nullptr || error != ErrorCode::kNone) return done(error);
      coordinator->Forget(std::string(group), {}, done);
    });
  }
}

}  // namespace cairn::kafka_rpc
