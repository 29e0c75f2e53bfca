#include "rpc/call_guard.h"

#include "absl/strings/str_replace.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/topic.h"
#include "security/identity_error.h"

namespace cairn::rpc {
namespace {

security::Object ObjectOf(std::string_view topic) {
  if (topic.empty()) return {.topic = broker::kDefaultTopic, .unnamed = true};
  return {.topic = topic};
}

// "host:port", as all protocols have it in the audit log, of a peer as gRPC names it.
std::string AddressOf(std::string peer) {
  if (peer.starts_with("ipv4:")) return peer.substr(5);
  if (!peer.starts_with("ipv6:")) return peer;
  return absl::StrReplaceAll(peer.substr(5), {{"%5B", "["}, {"%5D", "]"}});
}

}  // namespace

CallGuard::CallGuard(const Security& security, const ServerCall& call)
    : security_(security), operation_(call.method().substr(call.method().rfind('/') + 1)) {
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
                                   security::Action action, const security::Object& object) const {
  if (!caller.ok() && security_.access != nullptr) {
    const absl::Status& why = caller.status();
    security_.access->NoteRefused({.subject = security::RefusedSubject(why), .address = address_},
                                  ToString(action), object, base::StdView(why.message()));
  }
  return caller.status();
}

// Lists leave out what the caller may not describe.
absl::Status CallGuard::CheckIdentity() const {
  CAIRN_RETURN_IF_ERROR(Identified(Identify(), security::Action::kDescribe, {}));
  // The list would be empty.
  if (security_.access != nullptr && security_.access->awaits_acls()) {
    return Ask(security::Action::kDescribe, {});
  }
  return absl::OkStatus();
}

absl::Status CallGuard::Ask(security::Action action, const security::Object& object) const {
  const auto caller = Identify();
  CAIRN_RETURN_IF_ERROR(Identified(caller, action, object));
  if (security_.access == nullptr) return absl::OkStatus();
  return security_.access->Check(*caller, action, object);
}

absl::Status CallGuard::Check(security::Action action, std::string_view topic,
                              security::AclOperation acl) const {
  security::Object object = ObjectOf(topic);
  object.acl = acl;
  // The actions `consume` and `delete` alone would not identify these changes in the audit log.
  if (operation_ == "ResetOffsets" || operation_ == "DeleteRecords") object.operation = operation_;
  return Ask(action, object);
}

absl::Status CallGuard::CheckNoTopic(security::Action action, std::string_view user) const {
  if (action != security::Action::kCluster) return Ask(action, {});
  return Ask(action, {.operation = operation_, .user = user});
}

absl::Status CallGuard::CheckAnyRight() const {
  const auto caller = Identify();
  CAIRN_RETURN_IF_ERROR(Identified(caller, security::Action::kDescribe, {}));
  return security_.access == nullptr ? absl::OkStatus() : security_.access->CheckAnyRight(*caller);
}

bool CallGuard::May(security::Action action, std::string_view topic) const {
  const auto caller = Identify();
  if (!caller.ok()) return false;
  return security_.access == nullptr || security_.access->May(*caller, action, ObjectOf(topic));
}

bool CallGuard::WouldPass(const security::Access& policy, security::Action action) const {
  if (caller_ == nullptr) return true;
  const auto caller = Identify();
  return caller.ok() && policy.May(*caller, action, {});
}

std::string CallGuard::Subject() const {
  const auto caller = Identify();
  return caller.ok() ? caller->subject : security::RefusedSubject(caller.status());
}

}  // namespace cairn::rpc
