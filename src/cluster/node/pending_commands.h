// PendingCommands: takes commands to the controller across changes of the controller, and commits
// each at most once.
//
// An attempt without an answer may have been committed. This node applies every command, so it can
// find out: it commits an empty command, the barrier, and applies the log up to there. If the
// request id has not appeared by then, the attempt is lost and is repeated. A controller before 0.5
// stores no request id; there an equal command counts as the attempt.
//
// Belongs to the controller's loop. Commands limits the number of requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "cluster/node/node_core.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {

class PendingCommands {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<CommandResult>)>;

  explicit PendingCommands(NodeCore& core) : core_(core) {}

  // `deadline_ns` is on the monotonic clock. Errors: as Commands::Run.
  void Add(Command command, int64_t deadline_ns, Done done);

  // Calls `done` once this node has the cluster's metadata. Errors: as Add.
  void WhenInformed(int64_t deadline_ns, absl::AnyInvocable<void(absl::Status)> done);

  // As in Controller::Listener.
  void OnApplied(std::string_view request_id, const Command& command,
                 const absl::StatusOr<CommandResult>& result);
  void OnSkipped();

  // From now on, no request waits for a controller. Attempts that are under way continue.
  void StopWaiting();
  // Answers all requests.
  void Stop();

 private:
  enum class Phase : uint8_t {
    kUnsent,     // no attempt has been committed
    kAttempt,    // an attempt is under way
    kInDoubt,    // an attempt may have been committed
    kBarrier,    // the barrier is under way
    kCommitted,  // the controller has confirmed it, and this node has yet to apply it
  };
  struct Request {
    Command command;
    Done done;
    int64_t deadline_ns = 0;
    Phase phase = Phase::kUnsent;
    // The last call. Answers to earlier ones are ignored.
    int32_t calls = 0;
    GroupLeadership called = {};
    int64_t call_deadline_ns = 0;
    int64_t next_call_ns = 0;
    absl::Status failure = {};  // of the last call that failed
    // Set while a barrier checks that the rejection was not caused by an earlier, late attempt.
    absl::Status rejection = {};
    bool sent_without_id = false;
    bool log_has_gap = false;                                   // since the first attempt
    std::optional<absl::StatusOr<CommandResult>> applied = {};  // as seen in the log
  };

  struct Waiter {
    int64_t deadline_ns = 0;
    absl::AnyInvocable<void(absl::Status)> done;
  };

  bool IsInformed() const { return core_.CheckMember().ok() && core_.gate->caught_up(); }
  bool IsExpired(int64_t deadline_ns) const {
    return !waits_ || core_.ended || NowNs() >= deadline_ns;
  }
  void Poll();
  void AdvanceAll();
  void Advance(const std::string& id);
  void Send(const std::string& id, Request& request, const GroupLeadership& controller);
  void OnAnswer(const std::string& id, int32_t call, const absl::StatusOr<CommandResponse>& answer);
  void OnBarrier(const std::string& id, int32_t call);
  void NoteFailure(Request& request, absl::Status failure) const;
  // Why no controller has taken the request. `failure` is that of the last call, or OK.
  absl::Status Unavailable(const absl::Status& failure) const;
  absl::Status GiveUp(const Request& request) const;
  void Finish(const std::string& id, absl::StatusOr<CommandResult> result);
  Request* FindCall(const std::string& id, int32_t call);
  GroupLeadership KnownController() const;
  int64_t NowNs() const { return core_.dependencies.clock->MonotonicNs(); }

  NodeCore& core_;
  std::map<std::string, Request, std::less<>> requests_;  // by request id, the oldest first
  std::vector<Waiter> waiters_;
  uint64_t added_ = 0;
  bool polls_ = false;
  bool waits_ = true;
};

}  // namespace cairn::cluster
