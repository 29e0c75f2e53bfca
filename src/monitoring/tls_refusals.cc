#include "monitoring/tls_refusals.h"

#include "base/strings.h"

namespace cairn::monitoring {

void TlsRefusals::Tell(const std::string& peer, const absl::Status& why) {
  counter_.Add();
  rpc_log_.OnConnectionRejected(peer, base::StdView(why.message()));
  log_.Tell(peer, base::StdView(why.message()));
}

}  // namespace cairn::monitoring
