#include "rpc/client_read_gate.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/mutex.h"
#include "base/response_room.h"
#include "base/strings.h"

namespace cairn::rpc {

// Ends once: by its timer, its memory, or its reader. Thread-safe.
class ClientReadGate::Wait {
 public:
  using Ready = absl::AnyInvocable<void(absl::Status)>;

  explicit Wait(Ready ready) : ready_(std::move(ready)) {}

  // Empty if the wait has ended. Otherwise the read, and so its gate, lives until the call.
  Ready Take() {
    const base::MutexLock lock(mutex_);
    return std::exchange(ready_, nullptr);
  }
  bool has_ended() {
    const base::MutexLock lock(mutex_);
    return !ready_;
  }
  void End(const absl::Status& status) {
    if (Ready ready = Take()) ready(status);
  }
  void Cancel(uint64_t /*id*/) { End(absl::CancelledError("the wait was cancelled")); }

 private:
  base::Mutex mutex_;
  Ready ready_ CAIRN_GUARDED_BY(mutex_);
};

ClientReadGate::ClientReadGate(Dependencies dependencies, const ServerCall& call)
    : dependencies_(dependencies), activity_(call.activity()) {
  if (const auto caller = call.caller()) {
    principals_ = caller->principals();
    // Without a subject, the call is rejected.
    user_ = dependencies_.pools.UserOf(caller->Subject().value_or(""), principals_);
  }
  if (call.admission_wait_ns() > 0) {
    deadline_ns_ = dependencies_.clock.MonotonicNs() + call.admission_wait_ns();
  }
}

std::optional<size_t> ClientReadGate::Admit(size_t max_bytes) {
  JudgeSpeed();
  if (std::exchange(is_from_reserve_, false)) reserved_.Release();
  base::MemoryPool::Share share = std::move(reserved_);
  wanted_bytes_ = 0;
  if (dependencies_.quotas.has_rates()) {
    const int64_t now_ns = dependencies_.clock.MonotonicNs();
    if (now_ns < paused_until_ns_) return std::nullopt;
    const auto allowance = dependencies_.quotas.AllowRead(client());
    paused_until_ns_ = now_ns + allowance.pause_ns;
    activity_.NotePause(allowance.pause_ns);
    if (allowance.pause_ns > 0) return std::nullopt;
    max_bytes = std::min(max_bytes, allowance.max_bytes);
  }
  if (max_bytes == 0) return 0;
  wanted_bytes_ = std::min(max_bytes, base::kAwaitedResponseBytes);
  base::ResponseRoom room = base::TakeResponseRoom(
      dependencies_.memory, user_,
      {.most_bytes = max_bytes, .speed = speed_, .has_missed_turn = has_missed_turn_},
      std::move(share));
  if (room.share.empty()) return std::nullopt;
  reserved_ = std::move(room.share);
  is_from_reserve_ = room.is_from_reserve;
  return std::min(max_bytes, reserved_.size_bytes());
}

void ClientReadGate::Release() {
  JudgeSpeed();
  // The records may be on their way from another node, and would not outlast a second wait.
  has_missed_turn_ = has_waited_;
  reserved_.Release();
}

void ClientReadGate::JudgeSpeed() {
  if (settled_bytes_ == 0) return;
  speed_ = base::SpeedOf(std::exchange(settled_bytes_, 0),
                         dependencies_.clock.MonotonicNs() - settled_ns_);
}

broker::RecordWait ClientReadGate::AwaitAdmission(absl::AnyInvocable<void(absl::Status)> ready) {
  const auto wait = std::make_shared<Wait>(std::move(ready));  // shared with what may end it
  env::Executor& timers = dependencies_.timers;
  const int64_t now_ns = dependencies_.clock.MonotonicNs();
  const int64_t deadline_ns = deadline_ns_;
  if (wanted_bytes_ == 0) {
    const int64_t pause_ns = std::max<int64_t>(paused_until_ns_ - now_ns, 0);
    if (paused_until_ns_ > deadline_ns) {
      wait->End(absl::ResourceExhaustedError(base::StrCat(
          "the client has exceeded a rate quota; try again in ", pause_ns / 1'000'000, " ms")));
    } else {
      timers.PostAfter(pause_ns, [wait] { wait->End(absl::OkStatus()); });
    }
    return {wait, 0};
  }
  reserved_.Release();
  is_from_reserve_ = false;
  has_waited_ = true;
  const auto grant = [this, wait](base::MemoryPool::Share share) {
    if (Wait::Ready admitted = wait->Take()) {
      reserved_ = std::move(share);
      admitted(absl::OkStatus());
    }
  };
  // Memory is returned on any thread, which may hold the lock of another stream.
  base::MemoryPool::Share share = dependencies_.memory.Take(
      wanted_bytes_,
      [wait, grant, &timers](base::MemoryPool::Share later) {
        if (wait->has_ended()) return;
        timers.Post([grant, granted = std::move(later)]() mutable { grant(std::move(granted)); });
      },
      user_);
  if (!share.empty()) {
    grant(std::move(share));
  } else if (deadline_ns != INT64_MAX) {
    timers.PostAfter(std::max<int64_t>(deadline_ns - now_ns, 0), [wait] {
      wait->End(base::MakeError(absl::StatusCode::kResourceExhausted,
                                "the node has no memory for more responses; try again later",
                                base::reason::kOverloaded));
    });
  }
  return {wait, 0};
}

std::shared_ptr<void> ClientReadGate::Settle(size_t sent_bytes, size_t held_bytes) {
  const auto charge =
      dependencies_.quotas.ChargeRead(client(), sent_bytes, cluster::ClientQuotas::InDebt::kCharge);
  activity_.NotePause(charge.pause_ns);
  if (charge.pause_ns > 0) paused_until_ns_ = dependencies_.clock.MonotonicNs() + charge.pause_ns;
  has_waited_ = has_missed_turn_ = false;
  if (held_bytes == 0) {
    Release();
    return nullptr;
  }
  if (sent_bytes > base::kSmallResponseBytes) {
    settled_bytes_ = sent_bytes;
    settled_ns_ = dependencies_.clock.MonotonicNs();
  }
  if (reserved_.empty()) {
    reserved_ = dependencies_.memory.Overdraw(held_bytes, user_);
  } else {
    reserved_.Resize(held_bytes);
  }
  return std::make_shared<base::MemoryPool::Share>(std::exchange(reserved_, {}));
}

}  // namespace cairn::rpc
