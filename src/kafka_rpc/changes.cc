#include "kafka_rpc/changes.h"

#include "base/error_info.h"
#include "kafka_rpc/throttling.h"
#include "operations/rates.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {

operations::Context ContextOf(const Services& services, const Call& call,
                              const ChangeOptions& options) {
  operations::Context context{
      .node = services.node,
      .guard = call.client(),
      .user = call.client().subject(),
      .client_id = std::string(call.header().client_id.value_or("")),
      .principals = call.client().principals(),
      .in_debt = call.header().version >= options.rejects_debt_since ? operations::InDebt::kRejected
                                                                     : operations::InDebt::kPaused,
      .commit = operations::CommitWithin(options.timeout_ms * int64_t{1'000'000},
                                         call.client().pool_user())};
  context.commit.dry_run = options.validate_only;
  return context;
}

void PauseAfterMutation(const Services& services, Call& call, int16_t rejects_debt_since,
                        const absl::Status& outcome) {
  const bool pauses = call.header().version < rejects_debt_since
                          ? outcome.ok()
                          : base::HasReason(outcome, operations::kThrottled);
  if (!pauses) return;
  call.Throttle(
      operations::MutationPauseNs(services.node.tenants().client_quotas(), QuotaClientOf(call)),
      services.clock.MonotonicNs());
}

}  // namespace cairn::kafka_rpc
