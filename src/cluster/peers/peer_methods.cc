#include "cluster/peers/peer_methods.h"

#include "base/check.h"
#include "base/strings.h"

namespace cairn::cluster {

void PeerMethods::Add(PeerMethod method, Callers callers, Handler handler) {
  const base::MutexLock lock(mutex_);
  const bool added = rows_
                         .emplace(static_cast<uint16_t>(method),
                                  std::make_shared<const Row>(Row{callers, std::move(handler)}))
                         .second;
  CAIRN_CHECK(added, "one component answers a method");
}

void PeerMethods::Answer(uint16_t method, PeerRequest request, bool is_member) const {
  std::shared_ptr<const Row> row;
  {
    const base::MutexLock lock(mutex_);
    if (const auto found = rows_.find(method); found != rows_.end()) row = found->second;
  }
  // Some components add their methods only when this node becomes a member.
  if (!is_member && (row == nullptr || row->callers != Callers::kWhoever)) {
    return request.responder.Respond(
        absl::UnavailableError("this node is not a member of a cluster yet"));
  }
  if (row == nullptr) {
    return request.responder.Respond(
        absl::UnimplementedError(base::StrCat("this node does not support peer method ", method)));
  }
  // A node that was just let in calls again, with its id.
  if (request.from.value() == 0 && row->callers == Callers::kMembers) {
    return request.responder.Respond(
        absl::UnavailableError("only members of the cluster may make this request"));
  }
  row->handler(std::move(request));
}

}  // namespace cairn::cluster
