// The part of AdminService for the access policy.
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/admin_service.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Checks that the texts are a model and a policy, and that the caller could still set another
// policy under them. A policy that locks out all callers could not be undone. Errors:
// INVALID_ARGUMENT with the line; FAILED_PRECONDITION.
absl::Status CheckPolicy(const CallGuard& guard, const v1::SetAccessPolicyRequest& request) {
  security::Access candidate;
  CAIRN_RETURN_IF_ERROR(candidate.Load(request.model(), "model", request.policy(), "policy"));
  if (guard.WouldPass(candidate, operations::kSetAccessPolicy)) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      "this policy would prevent \"", guard.Subject(),
      "\" from changing the policy again: add a rule that allows it \"cluster\" on \"*\""));
}

}  // namespace

void AdminService::GetAccessPolicy(UnaryCall* call, const v1::GetAccessPolicyRequest* /*request*/,
                                   v1::GetAccessPolicyResponse* response) {
  if (!call->HasCaughtUp(context_.node)) return;
  const auto view = context_.node.metadata();
  const cluster::AccessPolicy& policy = view->metadata.access_policy;
  response->set_version(policy.version);
  response->set_model(policy.model);
  response->set_policy(policy.policy);
  response->set_set_ms(policy.set_ms);
  response->set_in_use(context_.security.from_cluster);
  call->End(absl::OkStatus());
}

void AdminService::SetAccessPolicy(UnaryCall* call, const v1::SetAccessPolicyRequest* request,
                                   v1::SetAccessPolicyResponse* response) {
  if (absl::Status fit = CheckPolicy(call->report().guard(), *request); !fit.ok()) {
    call->End(std::move(fit));
    return;
  }
  const auto view = context_.node.metadata();
  const NodeId self = context_.node.id();
  const NodeId other =
      context_.security.from_cluster
          ? FindNodeLacking(view->metadata, cluster::protection::kAclFromCluster, self)
          : self;
  if (other != NodeId() && !request->stage()) {
    return call->End(absl::FailedPreconditionError(base::StrCat(
        view->metadata.NodeText(other),
        " does not use the cluster's policy, so it would have no effect there; start all nodes "
        "with acl_from_cluster, or store the policy in advance with `cairn acl set --stage`")));
  }
  cluster::SetAccessPolicy command{.model = request->model(), .policy = request->policy()};
  if (request->has_expected_version()) command.expected_version = request->expected_version();
  context_.node.commands().Run(std::move(command), call->report().commit_options(),
                               [call, response, this](absl::StatusOr<cluster::CommandResult> done) {
                                 if (done.ok()) response->set_version(done->policy_version);
                                 response->set_in_use(context_.security.from_cluster);
                                 call->End(done.status());
                               });
}

}  // namespace cairn::rpc
