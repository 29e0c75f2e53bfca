// The part of Admin for gossip: members, keys and events.
#include <grpcpp/channel.h>

#include <string>
#include <vector>

#include "base/status_macros.h"
#include "cairn/admin.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn {

using client::AskAnyNode;
using AdminStub = v1::Admin::Stub;

absl::StatusOr<std::vector<MemberInfo>> Admin::ListMembers() {
  CAIRN_ASSIGN_OR_RETURN(const auto response, AskAnyNode(client_->impl(), &AdminStub::ListMembers,
                                                         v1::ListMembersRequest()));
  std::vector<MemberInfo> members;
  for (const v1::Member& member : response.members()) {
    members.push_back({.name = member.name(),
                       .address = member.address(),
                       .status = member.status(),
                       .kind = member.kind(),
                       .tags = {member.tags().begin(), member.tags().end()}});
  }
  return members;
}

absl::StatusOr<KeysInfo> Admin::ChangeKeys(KeyOperation operation, const std::string& key) {
  v1::ChangeKeysRequest request;
  switch (operation) {
    case KeyOperation::kList:
      request.set_operation(v1::KEY_OPERATION_LIST);
      break;
    case KeyOperation::kInstall:
      request.set_operation(v1::KEY_OPERATION_INSTALL);
      break;
    case KeyOperation::kUse:
      request.set_operation(v1::KEY_OPERATION_USE);
      break;
    case KeyOperation::kRemove:
      request.set_operation(v1::KEY_OPERATION_REMOVE);
      break;
  }
  request.set_key(key);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::ChangeKeys, request));
  return KeysInfo{.members = response.members(),
                  .answers = response.answers(),
                  .errors = response.errors(),
                  .messages = {response.messages().begin(), response.messages().end()},
                  .keys = {response.keys().begin(), response.keys().end()},
                  .primary_keys = {response.primary_keys().begin(), response.primary_keys().end()}};
}

absl::Status Admin::SendEvent(const std::string& name, const std::string& payload) {
  v1::SendEventRequest request;
  request.set_name(name);
  request.set_payload(payload);
  return AskAnyNode(client_->impl(), &AdminStub::SendEvent, request).status();
}

}  // namespace cairn
