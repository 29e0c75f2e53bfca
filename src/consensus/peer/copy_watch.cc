#include "consensus/peer/copy_watch.h"

#include <algorithm>

namespace cairn::consensus {
namespace {

// Of one data directory there are few.
constexpr size_t kMaxSuspects = 64;

}  // namespace

const PeerIdentity* CopyWatch::OriginalOf(const PeerIdentity& peer) const {
  const auto at = suspects_.find(peer.run);
  return at != suspects_.end() && at->second.is_copy ? &at->second.original : nullptr;
}

bool CopyWatch::IsCopy(const PeerIdentity& peer, const PeerIdentity& original) {
  if (!suspects_.contains(peer.run) && suspects_.size() >= kMaxSuspects) ForgetOldest();
  Suspect& suspect = suspects_[peer.run];
  suspect.called_ns = context_->deps.clock->MonotonicNs();
  if (suspect.is_copy || suspect.question != nullptr) return suspect.is_copy;
  suspect.original = original;
  // The link is closed before this ends, and calls nothing afterwards.
  suspect.question = std::make_shared<PeerOutgoing>(
      context_, PeerOutgoing::Target{.address = original.address, .purpose = PeerPurpose::kCalls},
      PeerOutgoing::Events{
          .up =
              [this, run = peer.run](const PeerIdentity& there) {
                Suspect& asked = suspects_.at(run);
                asked.is_copy = there.run == asked.original.run;
                std::exchange(asked.question, nullptr)->Close(absl::CancelledError("answered"));
              },
          // Without an answer, the peer stays a suspect and is asked again.
          .down = [this, run = peer.run](const absl::Status&,
                                         bool) { suspects_.at(run).question = nullptr; },
          .drained = {}});
  suspect.question->Start();
  return false;
}

void CopyWatch::ForgetOldest() {
  const auto oldest = std::min_element(
      suspects_.begin(), suspects_.end(),
      [](const auto& a, const auto& b) { return a.second.called_ns < b.second.called_ns; });
  if (oldest->second.question) oldest->second.question->Close(absl::CancelledError("forgotten"));
  suspects_.erase(oldest);
}

void CopyWatch::Stop() {
  for (const auto& [run, suspect] : std::exchange(suspects_, {})) {
    if (suspect.question)
      suspect.question->Close(absl::CancelledError("the transport has stopped"));
  }
}

}  // namespace cairn::consensus
