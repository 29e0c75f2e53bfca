#include "client/state_calls.h"

#include <grpcpp/channel.h>

#include "cairn/v1/admin.grpc.pb.h"
#include "cairn/v1/groups.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn::client {

absl::StatusOr<Listing<std::vector<std::string>>> ListGroupIds(const Client::Impl& client) {
  CAIRN_ASSIGN_OR_RETURN(const auto response, AskAnyNode(client, &v1::Groups::Stub::ListGroups,
                                                         v1::ListGroupsRequest()));
  Listing<std::vector<std::string>> ids{.incomplete = response.incomplete()};
  for (const auto& row : response.groups()) ids.items.push_back(row.group());
  return ids;
}

absl::StatusOr<Listing<SettingsByGroup>> ListGroupSettings(const Client::Impl& client) {
  CAIRN_ASSIGN_OR_RETURN(
      const auto response,
      AskAnyNode(client, &v1::Groups::Stub::ListGroupSettings, v1::ListGroupSettingsRequest()));
  Listing<SettingsByGroup> groups{.incomplete = response.incomplete()};
  for (const auto& row : response.groups()) {
    for (const auto& one : row.settings()) groups.items[row.group()][one.first] = one.second;
  }
  return groups;
}

absl::StatusOr<UsersInfo> ExportVerifiers(const Client::Impl& client) {
  v1::ListUsersRequest request;
  request.set_with_keys(true);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client, &v1::Admin::Stub::ListUsers, request));
  UsersInfo info;
  for (const auto& row : response.users()) {
    if (row.salts().empty() || row.salts(0).stored_key().empty()) {
      return absl::UnimplementedError("exporting password verifiers requires cairn 0.5 or later");
    }
    info.users.push_back({.name = row.name()});
    for (const v1::PasswordRecord& one : row.salts()) {
      info.users.back().salts.push_back(
          {one.mechanism(), one.iterations(), one.salt(), one.stored_key(), one.server_key()});
    }
  }
  return info;
}

}  // namespace cairn::client
