#include "kafka_rpc/client_identity.h"

namespace cairn::kafka_rpc {

ClientIdentity::ClientIdentity(Guards guards, const security::TlsConnection& connection)
    : guards_(std::move(guards)),
      caller_{.subject = connection.peer() ? guards_.tls->Get()->SubjectOf(*connection.peer()) : "",
              .address = connection.peer_address(),
              .principals = connection.peer() ? connection.peer()->principals() : nullptr} {}

bool ClientIdentity::Check(security::Action action, std::string_view topic,
                           security::AclOperation acl) const {
  return guards_.access == nullptr ||
         guards_.access->Check(caller_, action, {.topic = topic, .acl = acl}).ok();
}

bool ClientIdentity::CheckCluster(std::string_view operation, std::string_view user) const {
  return guards_.access == nullptr ||
         guards_.access
             ->Check(caller_, security::Action::kCluster, {.operation = operation, .user = user})
             .ok();
}

bool ClientIdentity::May(security::Action action, std::string_view topic,
                         security::AclOperation acl) const {
  return guards_.access == nullptr ||
         guards_.access->May(caller_, action, {.topic = topic, .acl = acl});
}

bool ClientIdentity::MayProduceSomewhere() const {
  return guards_.access == nullptr ||
         guards_.access->CheckSomewhere(caller_, security::Action::kProduce).ok();
}

}  // namespace cairn::kafka_rpc
