// What a command wants to read of a cluster's state, and what it got. Values.
#pragma once

#include <map>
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
  // A cluster silently omits the topics that the caller may not describe. Finding out whether it
  // has takes further requests.
  bool detects_hidden_topics = false;
};

struct StateReading {
  ClusterState state;
  std::vector<std::string> warnings;  // each names something that is left out
  bool was_denied = false;            // a request, for lack of a permission
  bool lacks_entries = false;         // a section is incomplete
  Sections partial;                   // of `state`: those that lack entries, or may
  std::string doubt;  // why it is unknown whether topics are hidden; "": it is known
  // By name. They were read before the offsets, so they are never those of a later topic.
  std::map<std::string, std::string> topic_ids;

  // Calls `read`, which fills `section` and returns a status, and tolerates its errors as below.
  template <typename Read>
  absl::Status Fill(Section section, std::string_view what, Read read) {
    const size_t known = warnings.size();
    absl::Status status = Tolerate(what, read());
    if (warnings.size() > known) MarkPartial({section});
    return status;
  }
  // An absent section is unknown anyway.
  void MarkPartial(const Sections& sections) {
    for (const Section section : SectionsOf(state)) {
      if (sections.contains(section)) partial.insert(section);
    }
  }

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
