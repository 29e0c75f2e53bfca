// Compares a running node with its files in the cluster's directory. Blocking; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "apps/setup/cluster_directory.h"
#include "cairn/admin.h"

namespace cairn::apps {

struct DeployedState {
  enum class Kind : uint8_t {
    kSilent,        // it is new or down, or has a certificate of this directory that has expired
    kUnverified,    // it answers, but this directory may not be the one that it was set up from
    kOutdated,      // its machine has other files
    kLoading,       // it has not noticed its new files yet
    kNeedsRestart,  // it has settings that only a start applies
    kBlocked,       // an operator has to look at it
    kCurrent,
  };
  Kind kind = Kind::kSilent;
  std::string step = {};     // what is left to do, for the operator
  bool has_new_key = false;  // its old certificate may be revoked
  bool would_lose = false;   // blocked, because the files would cost it data or revocations
  std::string dropped_settings = {};  // those that it runs with, and that the files lack
  bool is_verified = false;           // it has reported its files
  bool accepts_login = false;
  bool is_member = false;  // by its own report
};

// Errors: those of the directory's files.
absl::StatusOr<DeployedState> InspectNode(const ClusterDirectory& directory,
                                          const DefinedNode& node);

// Asks only this node, as the directory's admin. Errors: those of the directory's files.
absl::StatusOr<Admin> AdminOfNode(const ClusterDirectory& directory, const DefinedNode& node);

}  // namespace cairn::apps
