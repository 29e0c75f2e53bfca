// FloodGuard: tells a busy connection from one that sends frames without doing work
// (docs/adr/0084).
//
// No rate of frames is too high while calls are answered. Belongs to the connection's loop.
#pragma once

#include <algorithm>

#include "http2/limits.h"

namespace cairn::http2 {

class FloodGuard {
 public:
  // Clients measure their bandwidth with a ping after any frame of a response, and some follow the
  // cancellation of a request with one.
  void NoteRequest() { EarnPing(); }
  void NoteResponseFrame() {
    EarnPing();
    NoteWork();
  }
  // A call was carried out, even if its client no longer waits for it.
  void NoteWork() { rapid_resets_ = 0; }

  // Each counts one frame, and returns false if it is one too many. SETTINGS count as pings,
  // because they are also acknowledged.
  bool AllowPing() {
    if (earned_pings_ == 0) return ++unearned_pings_ <= kMaxUnearnedPings;
    --earned_pings_;
    return true;
  }
  bool AllowRapidReset() { return ++rapid_resets_ <= kMaxRapidResets; }

  // Call it every kLookNs.
  void Poll() {
    unearned_pings_ = 0;
    rapid_resets_ = std::max(0, rapid_resets_ - kForgivenRapidResets);
  }

 private:
  void EarnPing() { earned_pings_ = std::min(earned_pings_ + 1, kMaxEarnedPings); }

  int earned_pings_ = 0;
  int unearned_pings_ = 0;  // since the last poll
  int rapid_resets_ = 0;    // since the last work
};

}  // namespace cairn::http2
