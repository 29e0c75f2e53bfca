#include "cluster/membership/joiner.h"

#include <algorithm>
#include <utility>

#include "cluster/peers/peer_methods.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kFirstJoinPauseMs = 100;
constexpr int64_t kLongestJoinPauseMs = 2'000;
constexpr int64_t kCallTimeoutNs = 10'000'000'000;
// Addresses that are greeted at once.
constexpr size_t kMaxGreeted = 32;
// Limits the members, so that forged ones cannot keep the joiner asking for ever.
constexpr size_t kMaxHeard = 16;

}  // namespace

void Joiner::Start() {
  dependencies_.executor->Post([self = shared_from_this()] {
    if (self->dependencies_.found) {
      self->Greet();
      self->dependencies_.executor->PostAfter(self->dependencies_.found_after_ns,
                                              [self] { self->Found(); });
    }
    self->AskNext();
  });
}

// Greets all addresses at once, because a silent address would delay the rest. A cluster member
// introduces itself in its answer.
void Joiner::Greet() {
  std::vector<std::string> addresses = dependencies_.addresses();
  if (addresses.size() > kMaxGreeted) addresses.resize(kMaxGreeted);
  for (const std::string& address : addresses) {
    dependencies_.transport->CallAddress(address, static_cast<uint16_t>(PeerMethod::kGreeting), "",
                                         kCallTimeoutNs, [](const absl::StatusOr<std::string>&) {});
  }
}

void Joiner::HeardMember(const base::Uuid& cluster, const std::string& address) {
  dependencies_.executor->Post([self = shared_from_this(), cluster, address] {
    self->dependencies_.heard(cluster);
    auto& heard = self->heard_;
    const auto known = std::find(heard.begin(), heard.end(), address);
    const bool first = heard.empty();
    if (known != heard.end()) heard.erase(known);
    heard.insert(heard.begin(), address);
    if (heard.size() > kMaxHeard) heard.pop_back();
    // Ask the member at once: it may be the only known one.
    if (!first || self->pause_ == 0) return;
    self->dependencies_.executor->Cancel(std::exchange(self->pause_, 0));
    self->AskNext();
  });
}

void Joiner::Found() {
  if (stopped_ || !heard_.empty()) return;
  stopped_ = dependencies_.found().ok();
  if (stopped_) return;
  dependencies_.executor->PostAfter(kLongestJoinPauseMs * 1'000'000,
                                    [self = shared_from_this()] { self->Found(); });
}

void Joiner::AskNext() {
  if (stopped_) return;
  if (round_.empty()) {
    round_ = dependencies_.addresses();
    for (const std::string& address : heard_) {
      if (std::find(round_.begin(), round_.end(), address) == round_.end()) {
        round_.push_back(address);
      }
    }
    std::reverse(round_.begin(), round_.end());
  }
  if (round_.empty()) return Pause();
  const std::string address = std::move(round_.back());
  round_.pop_back();
  dependencies_.transport->CallAddress(
      address, static_cast<uint16_t>(PeerMethod::kJoin), Encode(dependencies_.request),
      kCallTimeoutNs, [self = shared_from_this(), address](absl::StatusOr<std::string> answer) {
        self->dependencies_.executor->Post(
            [self, address, answer = std::move(answer)] { self->OnAnswer(address, answer); });
      });
}

void Joiner::OnAnswer(const std::string& address, const absl::StatusOr<std::string>& answer) {
  if (stopped_) return;
  const auto response =
      answer.ok() ? DecodeJoinResponse(*answer) : absl::StatusOr<JoinResponse>(answer.status());
  if (response.ok()) {
    stopped_ = dependencies_.joined(*response).ok();
    if (!stopped_) Pause();
    return;
  }
  dependencies_.refused(address, response.status());
  if (round_.empty()) return Pause();
  dependencies_.executor->PostAfter(0, [self = shared_from_this()] { self->AskNext(); });
}

void Joiner::Pause() {
  pause_ms_ = std::clamp(pause_ms_ * 2, kFirstJoinPauseMs, kLongestJoinPauseMs);
  const int64_t wait_ms = pause_ms_ / 2 + static_cast<int64_t>(dependencies_.random->Next() %
                                                               static_cast<uint64_t>(pause_ms_));
  pause_ = dependencies_.executor->PostAfter(wait_ms * 1'000'000, [self = shared_from_this()] {
    self->pause_ = 0;
    self->AskNext();
  });
}

}  // namespace cairn::cluster
