#include "rpc/groups/groups_service.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/group_client.h"
#include "groups/group_errors.h"
#include "operations/group_changes.h"
#include "rpc/groups/describe_group.h"
#include "rpc/groups/group_codec.h"
#include "rpc/groups/join_stream.h"
#include "rpc/groups/reset_offsets.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Ends the call if `group` is no valid name.
bool IsGroupName(UnaryCall& call, const std::string& group) {
  absl::Status named = CheckGroupName(group);
  if (named.ok()) return true;
  call.End(std::move(named));
  return false;
}

// Whether the caller may do the method's operation to the group; ends the call when not.
bool MayUseGroup(UnaryCall& call, const std::string& group) {
  return call.MayUse(base::UnescapeName(group)) && IsGroupName(call, group);
}

}  // namespace

void GroupsService::AddTo(Methods& methods) {
  const auto add = [&](std::string_view path, const operations::Operation& operation, auto run) {
    AddUnary(methods, context_, path, operation, this, run);
  };
  add("/cairn.v1.Groups/CommitOffsets", operations::kUseGroup, &GroupsService::CommitOffsets);
  add("/cairn.v1.Groups/FetchOffsets", operations::kDescribeGroup, &GroupsService::FetchOffsets);
  add("/cairn.v1.Groups/ListGroups", operations::kListGroups, &GroupsService::ListGroups);
  add("/cairn.v1.Groups/DescribeGroup", operations::kDescribeGroup, &GroupsService::DescribeGroup);
  add("/cairn.v1.Groups/ResetOffsets", operations::kResetOffsets, &GroupsService::ResetOffsets);
  add("/cairn.v1.Groups/DeleteGroup", operations::kDeleteGroup, &GroupsService::DeleteGroup);
  add("/cairn.v1.Groups/ListGroupSettings", operations::kListGroups,
      &GroupsService::ListGroupSettings);
  add("/cairn.v1.Groups/AlterGroupSettings", operations::kAlterGroupConfigs,
      &GroupsService::AlterGroupSettings);
  methods.Add(
      "/cairn.v1.Groups/Join", operations::kUseGroup,
      {.many_requests = true,
       .needs_live_client = true,
       .start = [this](ServerCall& call, std::string_view) { StartJoinStream(context_, call); }});
}

void GroupsService::CommitOffsets(UnaryCall* call, const v1::CommitOffsetsRequest* request,
                                  v1::CommitOffsetsResponse* /*response*/) {
  if (!MayUseGroup(*call, request->group())) return;
  ReadConfirmedGroupOffsets(context_, call->report(), request->offsets(),
                            [this, call, request](auto offsets) {
                              if (!offsets.ok()) return call->End(offsets.status());
                              StoreOffsets(context_.groups, call->report().pool_user(),
                                           base::UnescapeName(request->group()),
                                           *std::move(offsets), EndWithStatus(call));
                            });
}

void GroupsService::FetchOffsets(UnaryCall* call, const v1::FetchOffsetsRequest* request,
                                 v1::FetchOffsetsResponse* response) {
  if (!MayUseGroup(*call, request->group())) return;
  groups::ReadOffsetsCall asked{base::UnescapeName(request->group())};
  if (request->with_finished()) asked.with_finished.emplace(true);
  ReadVisibleOffsets(context_, call->report(), asked, [call, response](auto offsets) {
    if (!offsets.ok()) return call->End(offsets.status());
    for (const auto& one : *offsets) WriteGroupOffset(one, *response->add_offsets());
    call->End(absl::OkStatus());
  });
}

void GroupsService::ListGroups(UnaryCall* call, const v1::ListGroupsRequest* /*request*/,
                               v1::ListGroupsResponse* response) {
  context_.groups.List([call, response](auto groups) {
    if (!groups.ok()) return call->End(groups.status());
    for (const auto& [name, group] : *groups) {
      if (!call->report().May(operations::kListGroups, name)) {
        response->set_incomplete(true);
        continue;
      }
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
  if (!MayUseGroup(*call, request->group())) return;
  StartDescribeGroup(context_, call->report(), base::UnescapeName(request->group()), *response,
                     EndWithStatus(call));
}

void GroupsService::ResetOffsets(UnaryCall* call, const v1::ResetOffsetsRequest* request,
                                 v1::ResetOffsetsResponse* response) {
  const std::string group = base::UnescapeName(request->group());
  if (!call->May(operations::kResetOffsets, {.name = group, .dry_run = request->dry_run()}) ||
      !IsGroupName(*call, request->group()) ||
      !call->May(operations::kResetOffsetsOfTopic,
                 {.name = request->topic(), .dry_run = request->dry_run()})) {
    return;
  }
  StartResetOffsets(context_, call->report(), *request, *response, EndWithStatus(call));
}

void GroupsService::DeleteGroup(UnaryCall* call, const v1::DeleteGroupRequest* request,
                                v1::DeleteGroupResponse* /*response*/) {
  if (!MayUseGroup(*call, request->group())) return;
  const std::string group = base::UnescapeName(request->group());
  groups::Ask<groups::DeleteCall>(
      context_.groups, {.group = group}, groups::kCallNs,
      [call, group](const absl::StatusOr<groups::Outcome>& answer) {
        call->End(answer.ok() ? groups::StatusOf(answer->error, group) : answer.status());
      });
}

void GroupsService::ListGroupSettings(UnaryCall* call,
                                      const v1::ListGroupSettingsRequest* /*request*/,
                                      v1::ListGroupSettingsResponse* response) {
  if (!call->HasCaughtUp(context_.node)) return;
  const auto view = context_.node.metadata();
  for (const auto& [group, settings] : view->metadata.group_settings) {
    if (!call->report().May(operations::kDescribeGroupConfigs, base::UnescapeName(group))) {
      response->set_incomplete(true);
      continue;
    }
    auto& row = *response->add_groups();
    row.set_group(group);
    row.mutable_settings()->insert(settings.begin(), settings.end());
  }
  call->End(absl::OkStatus());
}

void GroupsService::AlterGroupSettings(UnaryCall* call,
                                       const v1::AlterGroupSettingsRequest* request,
                                       v1::AlterGroupSettingsResponse* /*response*/) {
  if (!MayUseGroup(*call, request->group())) return;
  cluster::ConfigureGroup command{.group = base::EscapeName(base::UnescapeName(request->group()))};
  // As in the Kafka protocol, resetting an unknown setting has no effect.
  for (const cluster::GroupSetting& setting : cluster::kGroupSettings) {
    const auto& names = request->use_default();
    if (std::count(names.begin(), names.end(), setting.name) > 0)
      command.settings[std::string(setting.name)].reset();
  }
  for (const auto& one : request->settings()) command.settings[one.first] = base::Trim(one.second);
  operations::ConfigureGroup(call->report().ForChange(), context_.groups.coordinators(),
                             std::move(command), EndWithStatus(call));
}

}  // namespace cairn::rpc
