// Carries out a plan on a cairn cluster. Blocking.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "cairn/client.h"
#include "cairn/tenants.h"
#include "state/plan.h"

namespace cairn::apps {

// Returns the result of each change. A rejected change does not stop the others, but an unreachable
// cluster does. All ACL changes are one request, so they apply together or not at all.
std::vector<absl::Status> ApplyPlan(const std::shared_ptr<Client>& client, const state::Plan& plan,
                                    Unenforced unenforced = Unenforced::kReject);

}  // namespace cairn::apps
