#include "cluster/peers/peers.h"

#include <algorithm>

#include "base/check.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/peers/relayed_call.h"
#include "cluster/plan/group_id.h"

namespace cairn::cluster {
namespace {

absl::Status OnlyForMembers() {
  return absl::UnavailableError("only members of the cluster may make this request");
}

}  // namespace

void Peers::Add(RowKey key, Row row) {
  const base::MutexLock lock(mutex_);
  const bool added = rows_.emplace(key, std::move(row)).second;
  CAIRN_CHECK(added, "one component answers a method");
}

const Peers::Row* Peers::Find(RowKey key) const {
  const base::MutexLock lock(mutex_);
  const auto found = rows_.find(key);
  return found == rows_.end() ? nullptr : &found->second;
}

absl::Status Peers::NotAMember() {
  return absl::UnavailableError("this node is not a member of a cluster yet");
}

// Clients then know that the node they called is alive, and may try it again.
absl::Status Peers::AsNoLeader(GroupId group, const absl::Status& unanswered) {
  if (!absl::IsUnavailable(unanswered) || base::GetErrorInfo(unanswered)) return unanswered;
  return base::MakeError(absl::StatusCode::kUnavailable,
                         base::StrCat(group == kControllerGroup ? "the controller" : "the leader",
                                      " became unavailable: ", base::StdView(unanswered.message())),
                         base::reason::kNotLeader);
}

void Peers::CallThrough(NodeId relay, NodeId to, uint16_t method, const std::string& payload,
                        int64_t timeout_ns, consensus::PeerTransport::CallDone done) const {
  const auto timeout_ms = std::clamp<int64_t>(timeout_ns / 1'000'000, 1, UINT32_MAX);
  const RelayedCall call{.origin = directory_.self(),
                         .destination = to,
                         .method = method,
                         .timeout_ms = static_cast<uint32_t>(timeout_ms),
                         .payload = payload};
  transport_->Call(relay, RelayedCall::kMethod, call.Encode(), timeout_ns, std::move(done));
}

void Peers::AnswerRelayed(NodeId from, std::string payload,
                          consensus::PeerResponder responder) const {
  const absl::StatusOr<RelayedCall> call = RelayedCall::Decode(payload);
  if (!call.ok()) return responder.Respond(call.status());

  const bool has_arrived = call->destination == directory_.self();
  // A call takes one detour at most, so it cannot circle.
  const bool is_allowed = has_arrived ? directory_.admits(call->origin) : call->origin == from;
  if (!is_allowed) {
    return responder.Respond(
        absl::UnavailableError("this node accepts no relayed call from the caller"));
  }
  if (has_arrived) {
    return Answer(call->method, call->origin, std::string(call->payload), std::move(responder),
                  /*is_member=*/true);
  }
  transport_->Call(call->destination, RelayedCall::kMethod, std::move(payload),
                   int64_t{call->timeout_ms} * 1'000'000,
                   [back = std::move(responder)](absl::StatusOr<std::string> answer) mutable {
                     back.Respond(std::move(answer));
                   });
}

void Peers::Answer(uint16_t method, NodeId from, std::string payload,
                   consensus::PeerResponder responder, bool is_member) const {
  if (method == RelayedCall::kMethod && is_member) {
    if (from == NodeId()) return responder.Respond(OnlyForMembers());
    return AnswerRelayed(from, std::move(payload), std::move(responder));
  }

  const Row* row = Find({method, 0});
  if (row == nullptr && !payload.empty()) row = Find({method, static_cast<uint8_t>(payload[0])});

  // Some components add their handlers only when this node becomes a member.
  const bool is_for_anyone = row != nullptr && row->callers == PeerCallers::kAnyone;
  if (!is_member && !is_for_anyone) {
    return responder.Respond(NotAMember());
  }
  if (row == nullptr) {
    return responder.Respond(
        absl::UnimplementedError(base::StrCat("this node does not support peer method ", method)));
  }
  // A node that was just let in calls again, with its id.
  if (from.value() == 0 && row->callers == PeerCallers::kMembers) {
    return responder.Respond(OnlyForMembers());
  }
  row->remote(from, std::move(payload), std::move(responder));
}

}  // namespace cairn::cluster
