// Peers: the typed calls between nodes, beside Raft. peer_calls.h declares them.
//
//   peers.Serve<calls::Clean>(scope, [this](NodeId from, CleanReport report, auto respond) {...});
//   peers.CallLeader<calls::Clean>(group, report, scope.Bind([this](auto answer) {...}));
//
// A call to this node goes straight to the handler, without encoding or timeout.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/types.h"
#include "consensus/peer/peer_transport.h"
#include "env/scope.h"

namespace cairn::cluster {

enum class PeerCallers : uint8_t {
  kAnyone,    // also while this node is in no cluster
  kNewNodes,  // and members
  kMembers,
};

// The callback for a call's answer. A call without an answer payload gives a bare status.
template <typename Method>
using PeerDone = absl::AnyInvocable<void(typename Method::Result)>;

// Thread-safe. Callbacks run on any thread, possibly within the call.
class Peers {
 public:
  struct Directory {
    std::function<NodeId()> self;
    // Errors: UNAVAILABLE with NOT_LEADER while the Raft group has no known leader.
    std::function<absl::StatusOr<NodeId>(GroupId)> find_leader;
    // As AnsweringNodes::RelayFor.
    std::function<NodeId(NodeId)> find_relay = [](NodeId) { return NodeId(); };
    // False for a node whose own connections this node would reject.
    std::function<bool(NodeId)> admits = [](NodeId) { return true; };
  };
  explicit Peers(Directory directory) : directory_(std::move(directory)) {}

  // Call it before the first call to another node.
  void SetTransport(consensus::PeerTransport& transport) { transport_ = &transport; }
  consensus::PeerTransport& transport() const { return *transport_; }

  // ---- the receiving side: one handler for each call ----

  // `from` is 0 for a node that is no member yet.
  template <typename Method>
  using Handler =
      std::function<void(NodeId from, typename Method::Request, PeerDone<Method> respond)>;

  // The handler runs on the network's executor, or on a local caller's thread, and must not block.
  template <typename Method>
  void Serve(Handler<Method> handler) {
    const auto local = std::make_shared<const Handler<Method>>(std::move(handler));
    Add({Method::kMethod, Method::kKind},
        {.callers = Method::kCallers,
         .local = local,
         .remote = [local](NodeId from, std::string payload, consensus::PeerResponder responder) {
           auto request = Method::DecodeRequest(std::move(payload));
           if (!request.ok()) return responder.Respond(request.status());
           (*local)(from, *std::move(request),
                    [to = std::move(responder)](typename Method::Result result) mutable {
                      to.Respond(Method::EncodeResult(std::move(result)));
                    });
         }});
  }
  // The handler runs in `scope`. Once that is stopped, callers get UNAVAILABLE.
  template <typename Method>
  void Serve(const env::Scope& scope, const Handler<Method>& handler) {
    Serve<Method>([&executor = scope.executor(), stopped = scope.stop_flag(), handler](
                      NodeId from, typename Method::Request request, PeerDone<Method> respond) {
      executor.Post([stopped, handler, from, posted = std::move(request),
                     answer = std::move(respond)]() mutable {
        if (*stopped) return answer(absl::UnavailableError("the node is stopping"));
        handler(from, std::move(posted), std::move(answer));
      });
    });
  }
  // Serves a call without an answer payload: `take(from, request)` runs in `scope`.
  template <typename Method, typename Take>
  void Listen(const env::Scope& scope, const Take& take) {
    Serve<Method>(
        scope, [take](NodeId from, typename Method::Request&& request, PeerDone<Method> respond) {
          take(from, std::move(request));
          respond(absl::OkStatus());
        });
  }

  // Passes another node's request to its handler. `is_member`: whether this node is a member.
  void Answer(uint16_t method, NodeId from, std::string payload, consensus::PeerResponder responder,
              bool is_member) const;

  // ---- the calling side. Errors: the handler's, and those of PeerTransport::Call ----

  template <typename Method>
  void Call(NodeId to, typename Method::Request request, PeerDone<Method> done,
            int64_t timeout_ns = Method::kTimeoutNs) const {
    if (to != directory_.self()) {
      return transport_->Call(to, Method::kMethod, Method::EncodeRequest(std::move(request)),
                              timeout_ns, Decoding<Method>(std::move(done)));
    }
    const Row* const row = Find({Method::kMethod, Method::kKind});
    if (row == nullptr) return done(NotAMember());
    const auto& handler = *static_cast<const Handler<Method>*>(row->local.get());
    handler(to, std::move(request), std::move(done));
  }
  // As Call, but through a peer while only that peer hears `to`. Such calls can overtake each
  // other.
  template <typename Method>
  void CallOrRelay(NodeId to, typename Method::Request request, PeerDone<Method> done,
                   int64_t timeout_ns = Method::kTimeoutNs) const {
    const NodeId relay = directory_.find_relay(to);
    if (relay == NodeId()) return Call<Method>(to, std::move(request), std::move(done), timeout_ns);
    CallThrough(relay, to, Method::kMethod, Method::EncodeRequest(std::move(request)), timeout_ns,
                Decoding<Method>(std::move(done)));
  }
  bool NeedsRelay(NodeId to) const { return directory_.find_relay(to) != NodeId(); }
  // Calls the leader of a Raft group. If that is unknown or becomes unreachable, the error is
  // UNAVAILABLE with NOT_LEADER, which clients retry.
  template <typename Method>
  void CallLeader(GroupId group, typename Method::Request request, PeerDone<Method> done) const {
    const absl::StatusOr<NodeId> leader = directory_.find_leader(group);
    if (!leader.ok()) return done(leader.status());
    Call<Method>(*leader, std::move(request),
                 [group, then = std::move(done)](typename Method::Result result) mutable {
                   if (!result.ok()) return then(AsNoLeader(group, StatusOf(result)));
                   then(std::move(result));
                 });
  }
  // Sends a report that its sender repeats anyway, so a failure needs no handling.
  template <typename Method>
  void Notify(NodeId to, typename Method::Request request) const {
    Call<Method>(to, std::move(request), [](const typename Method::Result& /*result*/) {});
  }
  // As Notify, on the path of CallOrRelay.
  template <typename Method>
  void NotifyOrRelay(NodeId to, typename Method::Request request) const {
    CallOrRelay<Method>(to, std::move(request), [](const typename Method::Result& /*result*/) {});
  }
  // Calls whichever node is at `address`, over a connection of its own.
  template <typename Method>
  void CallAddress(const std::string& address, typename Method::Request request,
                   PeerDone<Method> done) const {
    transport_->CallAddress(address, Method::kMethod, Method::EncodeRequest(std::move(request)),
                            Method::kTimeoutNs, Decoding<Method>(std::move(done)));
  }

  // The error of CallLeader for a call that the group's leader did not answer.
  static absl::Status AsNoLeader(GroupId group, const absl::Status& unanswered);
  static absl::Status StatusOf(const absl::Status& status) { return status; }
  template <typename Value>
  static absl::Status StatusOf(const absl::StatusOr<Value>& result) {
    return result.status();
  }

 private:
  using RowKey = std::pair<uint16_t, uint8_t>;  // the method and its kind
  struct Row {
    PeerCallers callers;
    std::shared_ptr<const void> local;  // the Handler; shared with `remote`
    std::function<void(NodeId, std::string, consensus::PeerResponder)> remote;
  };

  template <typename Method>
  static consensus::PeerTransport::CallDone Decoding(PeerDone<Method> done) {
    return [then = std::move(done)](absl::StatusOr<std::string> answer) mutable {
      then(Method::DecodeResult(std::move(answer)));
    };
  }
  static absl::Status NotAMember();
  void CallThrough(NodeId relay, NodeId to, uint16_t method, const std::string& payload,
                   int64_t timeout_ns, consensus::PeerTransport::CallDone done) const;
  void AnswerRelayed(NodeId from, std::string payload, consensus::PeerResponder responder) const;
  void Add(RowKey key, Row row);
  const Row* Find(RowKey key) const;  // rows are never removed

  const Directory directory_;
  consensus::PeerTransport* transport_ = nullptr;
  mutable base::Mutex mutex_;
  std::map<RowKey, Row> rows_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
