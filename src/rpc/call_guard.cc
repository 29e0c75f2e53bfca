#include "rpc/call_guard.h"

#include "absl/strings/str_replace.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/topic.h"
#include "operations/catalog.h"
#include "operations/client_use.h"
#include "security/identity_error.h"

namespace cairn::rpc {
namespace {

operations::Target WithDefaultTopic(const operations::Operation& operation,
                                    operations::Target target) {
  if (operation.permission.resource == security::AclResource::kTopic && target.name.empty()) {
    target.name = broker::kDefaultTopic;
    target.unnamed = true;
  }
  return target;
}

// "host:port", as all protocols have it in the audit log, of a peer as gRPC names it.
std::string AddressOf(std::string peer) {
  if (peer.starts_with("ipv4:")) return peer.substr(5);
  if (!peer.starts_with("ipv6:")) return peer;
  return absl::StrReplaceAll(peer.substr(5), {{"%5B", "["}, {"%5D", "]"}});
}

}  // namespace

CallGuard::CallGuard(const Security& security, const ServerCall& call)
    : security_(security), activity_(call.activity()) {
  const bool names = security_.tls != nullptr || security_.users != nullptr;
  if (!names && security_.access == nullptr) return;
  address_ = AddressOf(call.peer());
  if (names) caller_ = call.caller();
}

absl::StatusOr<security::Caller> CallGuard::Identify() const {
  security::Caller caller{.subject = {}, .address = address_};
  if (caller_ != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(caller.subject, caller_->Subject());
    if (security_.uses_acls()) caller.principals = caller_->principals();
  }
  return caller;
}

absl::Status CallGuard::Identified(const absl::StatusOr<security::Caller>& caller,
                                   const operations::Operation& operation,
                                   const operations::Target& target) const {
  if (!caller.ok() && security_.access != nullptr) {
    const absl::Status& why = caller.status();
    security_.access->NoteRefused({.subject = security::RefusedSubject(why), .address = address_},
                                  ToString(operation.permission.action),
                                  base::StdView(why.message()),
                                  PolicyObject(operation.permission.resource, target.name),
                                  ObjectOf(operation, target).operation);
  }
  if (caller.ok() && caller_ != nullptr) activity_.SetUser(caller->subject);
  return caller.status();
}

// Lists leave out what the caller may not describe.
absl::Status CallGuard::CheckIdentity() const {
  CAIRN_RETURN_IF_ERROR(Identified(Identify(), operations::kDiscover, {}));
  // The list would be empty.
  if (security_.access != nullptr && security_.access->awaits_rules()) {
    return Check(operations::kDescribeCluster, {});
  }
  return absl::OkStatus();
}

absl::Status CallGuard::Check(const operations::Operation& operation,
                              const operations::Target& target) const {
  const operations::Target named = WithDefaultTopic(operation, target);
  const auto caller = Identify();
  CAIRN_RETURN_IF_ERROR(Identified(caller, operation, named));
  CAIRN_RETURN_IF_ERROR(Authorize(security_.access, *caller, operation, named));
  NoteUse(activity_, caller->subject, operation, named.name);
  return absl::OkStatus();
}

absl::Status CallGuard::CheckAnyRight() const {
  const auto caller = Identify();
  CAIRN_RETURN_IF_ERROR(Identified(caller, operations::kReflect, {}));
  return security_.access == nullptr ? absl::OkStatus() : security_.access->CheckAnyRight(*caller);
}

bool CallGuard::May(const operations::Operation& operation, std::string_view name) const {
  const auto caller = Identify();
  return caller.ok() && IsPermitted(security_.access, *caller, operation,
                                    WithDefaultTopic(operation, {.name = name}));
}

bool CallGuard::WouldPass(const security::Access& policy,
                          const operations::Operation& operation) const {
  if (caller_ == nullptr) return true;
  const auto caller = Identify();
  return caller.ok() && IsPermitted(&policy, *caller, operation, {});
}

std::string CallGuard::Subject() const {
  const auto caller = Identify();
  return caller.ok() ? caller->subject : security::RefusedSubject(caller.status());
}

}  // namespace cairn::rpc
