#include "cluster/plan/reconcile/wait_list.h"

#include <utility>

#include "base/strings.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/reconcile.h"

namespace cairn::cluster {

void WaitList::Note(std::string about, std::string why) {
  if (waits_.size() >= kMaxWaits) {
    ++omitted_;
  } else {
    waits_.push_back({std::move(about), std::move(why)});
  }
}

void WaitList::NoteGroup(GroupId group, std::string why, std::string cause) {
  if (cause.empty()) cause = why;
  const auto [place, is_new] = places_.emplace(std::move(cause), causes_.size());
  if (is_new) causes_.push_back({.first = group, .why = std::move(why)});
  ++causes_[place->second].groups;
}

std::vector<Wait> WaitList::Take() {
  for (Cause& cause : causes_) {
    std::string about = metadata_.GroupText(cause.first);
    if (cause.groups > 1) about += base::StrCat(" and ", Plural(cause.groups - 1, "other"));
    Note(std::move(about), std::move(cause.why));
  }
  if (omitted_ > 0) waits_.push_back({"cluster", Plural(omitted_, "more wait")});
  return std::move(waits_);
}

}  // namespace cairn::cluster
