#include "rpc/groups/groups_service.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/escaped_name.h"
#include "groups/group_client.h"
#include "groups/group_errors.h"
#include "rpc/groups/describe_group.h"
#include "rpc/groups/group_codec.h"
#include "rpc/groups/join_stream.h"
#include "rpc/groups/reset_offsets.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Whether the caller may do this with the group, whose name has to be one; ends the call when not.
bool MayUseGroup(UnaryCall& call, security::Action action, const std::string& group) {
  if (!call.MayUse(action, GroupObject(base::UnescapeName(group)))) return false;
  absl::Status named = CheckGroupName(group);
  if (named.ok()) return true;
  call.End(std::move(named));
  return false;
}

}  // namespace

void GroupsService::AddTo(MethodTable& methods) {
  const auto add = [&](std::string_view path, auto run) {
    AddUnary(methods, context_, path, this, run);
  };
  add("/cairn.v1.Groups/CommitOffsets", &GroupsService::CommitOffsets);
  add("/cairn.v1.Groups/FetchOffsets", &GroupsService::FetchOffsets);
  add("/cairn.v1.Groups/ListGroups", &GroupsService::ListGroups);
  add("/cairn.v1.Groups/DescribeGroup", &GroupsService::DescribeGroup);
  add("/cairn.v1.Groups/ResetOffsets", &GroupsService::ResetOffsets);
  add("/cairn.v1.Groups/DeleteGroup", &GroupsService::DeleteGroup);
  methods.Add("/cairn.v1.Groups/Join",
              {.many_requests = true, .start = [this](ServerCall& call, std::string_view) {
                 StartJoinStream(context_, call);
               }});
}

void GroupsService::CommitOffsets(UnaryCall* call, const v1::CommitOffsetsRequest* request,
                                  v1::CommitOffsetsResponse* /*response*/) {
  if (!MayUseGroup(*call, security::Action::kConsume, request->group())) return;
  auto offsets = ReadGroupOffsets(context_, call->report(), request->offsets());
  if (!offsets.ok()) {
    call->End(offsets.status());
    return;
  }
  StoreOffsets(context_.groups, base::UnescapeName(request->group()), *std::move(offsets),
               [call](absl::Status status) { call->End(std::move(status)); });
}

void GroupsService::FetchOffsets(UnaryCall* call, const v1::FetchOffsetsRequest* request,
                                 v1::FetchOffsetsResponse* response) {
  if (!MayUseGroup(*call, security::Action::kDescribe, request->group())) return;
  ReadVisibleOffsets(context_, call->report(), base::UnescapeName(request->group()),
                     [call, response](auto offsets) {
                       if (!offsets.ok()) return call->End(offsets.status());
                       for (const auto& one : *offsets)
                         WriteGroupOffset(one, *response->add_offsets());
                       call->End(absl::OkStatus());
                     });
}

void GroupsService::ListGroups(UnaryCall* call, const v1::ListGroupsRequest* /*request*/,
                               v1::ListGroupsResponse* response) {
  if (!call->IsKnown()) return;
  context_.groups.List([call, response](auto groups) {
    if (!groups.ok()) return call->End(groups.status());
    for (const auto& [name, group] : *groups) {
      const CallGuard& guard = call->report().guard();
      if (!guard.May(security::Action::kDescribe, GroupObject(name))) continue;
      auto& row = *response->add_groups();
      row.set_group(base::EscapeName(name));
      row.set_state(group.state);
      row.set_protocol_type(AsText(group.protocol_type));
      row.set_members(group.members);
    }
    call->End(absl::OkStatus());
  });
}

void GroupsService::DescribeGroup(UnaryCall* call, const v1::DescribeGroupRequest* request,
                                  v1::DescribeGroupResponse* response) {
  if (!MayUseGroup(*call, security::Action::kDescribe, request->group())) return;
  StartDescribeGroup(context_, call->report(), base::UnescapeName(request->group()), *response,
                     [call](absl::Status status) { call->End(std::move(status)); });
}

void GroupsService::ResetOffsets(UnaryCall* call, const v1::ResetOffsetsRequest* request,
                                 v1::ResetOffsetsResponse* response) {
  // A permitted dry run must not appear in the audit log as a change.
  const CallGuard& guard = call->report().guard();
  const bool previews =
      request->dry_run() && CheckGroupName(request->group()).ok() &&
      guard.May(security::Action::kConsume, GroupObject(base::UnescapeName(request->group()))) &&
      guard.May(security::Action::kConsume, request->topic());
  if (!previews && (!MayUseGroup(*call, security::Action::kConsume, request->group()) ||
                    !call->MayUse(security::Action::kConsume, request->topic()))) {
    return;
  }
  StartResetOffsets(context_, *request, *response,
                    [call](absl::Status status) { call->End(std::move(status)); });
}

void GroupsService::DeleteGroup(UnaryCall* call, const v1::DeleteGroupRequest* request,
                                v1::DeleteGroupResponse* /*response*/) {
  if (!MayUseGroup(*call, security::Action::kDelete, request->group())) return;
  const std::string group = base::UnescapeName(request->group());
  groups::Ask<groups::DeleteCall>(
      context_.groups, {.group = group}, groups::kCallNs,
      [call, group](const absl::StatusOr<groups::Outcome>& answer) {
        call->End(answer.ok() ? groups::StatusOf(answer->error, group) : answer.status());
      });
}

}  // namespace cairn::rpc
