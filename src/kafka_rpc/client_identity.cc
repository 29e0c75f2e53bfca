#include "kafka_rpc/client_identity.h"

namespace cairn::kafka_rpc {

ClientIdentity::ClientIdentity(Guards guards, const security::TlsConnection& connection)
    : guards_(std::move(guards)),
      caller_{.subject = connection.peer() ? guards_.tls->Get()->SubjectOf(*connection.peer()) : "",
              .address = connection.peer_address(),
              .principals = connection.peer() ? connection.peer()->principals() : nullptr} {}

}  // namespace cairn::kafka_rpc
