// WaitList: collects what the controller waits for, as the lines of `cairn cluster why`.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "cluster/plan/health/network_faults.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

class WaitList {
 public:
  // `metadata` outlives the list.
  explicit WaitList(const Metadata& metadata) : metadata_(metadata) {}

  void Note(std::string about, std::string why);
  // Groups with the same cause share one line, with the text of the first. An empty `cause` is
  // `why`.
  void NoteGroup(GroupId group, std::string why, std::string cause = "");
  // The lines of groups come last. One more line counts those beyond kMaxWaits.
  std::vector<Wait> Take();

 private:
  struct Cause {
    GroupId first;
    std::string why;
    size_t groups = 0;
  };

  const Metadata& metadata_;
  std::vector<Wait> waits_;
  std::vector<Cause> causes_;             // in the order in which they were found
  std::map<std::string, size_t> places_;  // of each cause in `causes_`
  size_t omitted_ = 0;
};

}  // namespace cairn::cluster
