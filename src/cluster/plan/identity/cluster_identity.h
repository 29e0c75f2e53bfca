// A cluster's identity: a text that its nodes know before the cluster has an ID (docs/adr/0090).
// Pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "absl/status/status.h"

namespace cairn::cluster {

inline constexpr size_t kMaxClusterIdentityBytes = 255;

// Errors: INVALID_ARGUMENT.
inline absl::Status ValidateClusterIdentity(std::string_view identity) {
  const bool is_visible = std::ranges::all_of(identity, [](char c) { return c > ' ' && c <= '~'; });
  if (is_visible && !identity.empty() && identity.size() <= kMaxClusterIdentityBytes) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "a cluster identity has 1 to 255 printable ASCII characters, without spaces");
}

enum class IdentityMatch { kUnknown, kSame, kDifferent };

// An empty identity proves nothing.
constexpr IdentityMatch MatchIdentities(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty()) return IdentityMatch::kUnknown;
  return a == b ? IdentityMatch::kSame : IdentityMatch::kDifferent;
}

}  // namespace cairn::cluster
