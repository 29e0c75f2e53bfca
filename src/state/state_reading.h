// What a command wants to read of a cluster's state, and what it got. Values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/strings.h"
#include "state/cluster_state.h"

namespace cairn::state {

struct StateRequest {
  Sections sections = AllSections();
  bool with_verifiers = false;
};

struct StateReading {
  ClusterState state;
  std::vector<std::string> warnings;  // each names something that is left out
  bool was_denied = false;            // a request, for lack of a permission
  bool lacks_entries = false;         // a section is incomplete

  void LeaveOut(std::string_view what, std::string_view why) {
    lacks_entries = true;
    warnings.push_back(base::StrCat("left out ", what, ": ", why));
  }
  // Turns a missing permission or an unsupported request into a warning, and returns other errors.
  absl::Status Tolerate(std::string_view what, const absl::Status& status) {
    if (!absl::IsPermissionDenied(status) && !absl::IsUnimplemented(status)) return status;
    was_denied = was_denied || absl::IsPermissionDenied(status);
    LeaveOut(what, base::StdView(status.message()));
    return absl::OkStatus();
  }
};

}  // namespace cairn::state
