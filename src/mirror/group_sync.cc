#include "mirror/group_sync.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "absl/strings/match.h"
#include "base/escaped_name.h"
#include "base/offset_spans.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

using GroupOffset = client::MirrorTarget::GroupOffset;
using GroupState = GroupDifference::State;

// Unchanged offsets are committed again, because groups without members expire after a week.
constexpr int64_t kGroupRefreshMs = int64_t{24} * 3600 * 1000;

// The origin of an offset in the mirror's cluster.
enum class Origin : uint8_t {
  kUnknown,    // the topic has no mirror epoch
  kInherited,  // anybody, before this direction of copying began
  kMirror,
  kClient,
};

Origin OriginOf(const Place& place, const GroupOffset& offset, const MirrorEpochs& epochs) {
  const auto epoch = epochs.find(place.first);
  if (epoch == epochs.end() || epoch->second == 0) return Origin::kUnknown;
  if (offset.mirror_epoch < epoch->second) return Origin::kInherited;
  return offset.copied ? Origin::kMirror : Origin::kClient;
}

bool HasMoved(const GroupOffsets& offsets, const MirrorEpochs& epochs) {
  return std::ranges::any_of(offsets, [&epochs](const auto& entry) {
    return OriginOf(entry.first, entry.second, epochs) == Origin::kClient;
  });
}

GroupStore::PartitionFilter Within(const MirrorEpochs& epochs) {
  return [&epochs](const std::string& topic, int32_t) { return epochs.contains(topic); };
}

std::string GroupSubject(const std::string& group) { return "group " + base::EscapeName(group); }

// One offset of a group that both clusters have, with different values.
struct Disagreement {
  Origin origin;
  uint64_t wanted;
  uint64_t present;
  std::optional<uint64_t> advanced;  // where the group has gone since the snapshot
};

// Another process may have stored a newer snapshot, which must not be undone.
bool MirrorShouldFollow(const Disagreement& offset) {
  if (offset.wanted > offset.present) return true;
  if (offset.origin == Origin::kMirror) return offset.present > offset.advanced.value_or(0);
  return offset.origin != Origin::kUnknown;
}

// An offset that was equal in both clusters differs because the group has committed at the source.
bool SourceShouldFollow(const Disagreement& offset) {
  if (offset.origin == Origin::kMirror) return false;
  return offset.wanted > offset.present || (offset.origin == Origin::kClient && !offset.advanced);
}

std::set<std::string> QueuesOf(const GroupSnapshot& snapshot) {
  std::set<std::string> queues;
  for (const auto& [group, offsets] : snapshot.groups) {
    if (offsets.begin()->second.of_queue) queues.insert(group);
  }
  return queues;
}

// Malformed ranges only cause jobs to be repeated.
base::OffsetSpans FinishedOf(const GroupOffset& offset) {
  return base::ParseSpans(offset.finished.value_or("")).value_or(base::OffsetSpans());
}

// The finished jobs, including those before the start offset.
base::OffsetSpans AllFinishedOf(const GroupOffset& offset) {
  base::OffsetSpans all = {{0, static_cast<int64_t>(offset.offset)}};
  for (const base::OffsetSpan span : FinishedOf(offset)) AppendSpan(span, all);
  return all;
}

// A copy only leaves offsets out. So where a distance is equal in both logs, the spans just shift.
absl::StatusOr<base::OffsetSpans> LocateSpans(const Place& place,
                                              std::span<const base::OffsetSpan> rest,
                                              const GroupSync::Locate& locate) {
  // Each may read a log. The jobs of the remaining spans are repeated.
  constexpr int kMaxSpanLookups = 1'000;
  base::OffsetSpans located;
  size_t count = rest.size();
  for (int i = 0; i < kMaxSpanLookups && !rest.empty(); ++i) {
    const auto some = rest.first(std::min(count, rest.size()));
    CAIRN_ASSIGN_OR_RETURN(const uint64_t first,
                           locate(place, static_cast<uint64_t>(some.front().first)));
    CAIRN_ASSIGN_OR_RETURN(const uint64_t end,
                           locate(place, static_cast<uint64_t>(some.back().end)));
    const int64_t shift = static_cast<int64_t>(first) - some.front().first;
    if (std::cmp_equal(some.back().end + shift, end)) {
      for (const base::OffsetSpan span : some)
        base::AppendSpan({span.first + shift, span.end + shift}, located);
    } else if (some.size() == 1 || first == end) {
      base::AppendSpan({static_cast<int64_t>(first), static_cast<int64_t>(end)}, located);
    } else {
      count = some.size() / 2;
      continue;
    }
    rest = rest.subspan(some.size());
    count = 2 * some.size();
  }
  return located;
}

// cairn stores keywords in lower case, and Kafka as they were written.
bool IsSameSetting(const std::string& name, const std::optional<std::string>& a,
                   const std::optional<std::string>& b) {
  if (!a || !b || name == cluster::kDeadLetterTopic.name || name == cluster::kQueueTopics.name)
    return a == b;
  return absl::EqualsIgnoreCase(*a, *b);
}

// The edits that make `present` a copy of `wanted`. Each one names the author of the dead letters,
// or else the mirror's user could become it.
QueueSettings SettingEdits(QueueSettings wanted, QueueSettings present, bool renews_authors) {
  const std::string author(cluster::kDeadLetterAuthor.name);
  const std::optional<std::string> authors = wanted[author];
  wanted.erase(author);
  std::erase_if(wanted, [&present](const auto& one) {
    return IsSameSetting(one.first, one.second, present[one.first]);
  });

  if (!authors) return wanted;
  const bool has_authors = renews_authors
                               ? present[author] == authors
                               : cluster::IsCopyOfAuthors(present[author].value_or(""), *authors);
  if (!wanted.empty() || !has_authors) wanted[author] = authors;
  return wanted;
}

}  // namespace

MirrorEpochs EpochsOf(const std::vector<broker::TopicInfo>& topics) {
  MirrorEpochs epochs;
  for (const broker::TopicInfo& topic : topics) epochs[topic.name] = topic.settings.mirror->epoch;
  return epochs;
}

GroupSync::Locate UpTo(std::map<Place, uint64_t> ends) {
  return [all = std::move(ends)](const Place& place, uint64_t offset) -> absl::StatusOr<uint64_t> {
    if (const auto end = all.find(place); end != all.end()) return std::min(offset, end->second);
    return Waiting(base::StrCat(place.first, "/", place.second, " is not copied"));
  };
}

GroupSnapshot GroupSync::Take(MirrorEpochs epochs) {
  GroupSnapshot snapshot{.epochs = std::move(epochs)};
  if (snapshot.epochs.empty()) return snapshot;
  std::set<std::string> names;
  snapshot.status = from_.List(names);
  std::vector<std::string> denied;
  for (auto& [group, offsets] : from_.ReadAll(names, Within(snapshot.epochs))) {
    // Kafka lists all groups to a user who may describe the cluster.
    if (!goes_back_ && absl::IsPermissionDenied(offsets.status())) {
      denied.push_back(group);
      continue;
    }
    snapshot.status.Update(About(GroupSubject(group), offsets.status()));
    if (!offsets.ok()) continue;
    std::erase_if(*offsets,
                  [&](const auto& entry) { return !snapshot.epochs.contains(entry.first.first); });
    if (!offsets->empty()) snapshot.groups[group] = *std::move(offsets);
  }
  if (!denied.empty()) {
    snapshot.warnings.push_back(base::StrCat(
        "the offsets of ", GroupSubject(denied.front()), denied.size() > 1 ? " and others" : "",
        " are not copied, because this user may not describe them at the source"));
  }
  if (!goes_back_) {
    TakeSettings(snapshot);
    ResetInherited(snapshot);
  }
  std::erase_if(refreshed_ms_,
                [&](const auto& one) { return !snapshot.groups.contains(one.first); });
  return snapshot;
}

void GroupSync::TakeSettings(GroupSnapshot& snapshot) {
  const std::set<std::string> queues = QueuesOf(snapshot);
  auto settings = from_.ReadSettings(queues);
  snapshot.status.Update(settings.status());
  if (!settings.ok()) return;
  snapshot.settings = *std::move(settings);
  for (const std::string& group : queues) {
    if (snapshot.settings.contains(group)) continue;
    snapshot.warnings.push_back(
        base::StrCat(GroupSubject(group),
                     ": its settings are not copied, because this user may not describe them"));
  }
}

absl::Status GroupSync::PlanSettings(const GroupSnapshot& snapshot,
                                     std::map<std::string, Plan>& plans) {
  std::set<std::string> queues;
  for (const auto& [group, plan] : plans) {
    if (!plan.has_moved && snapshot.settings.contains(group)) queues.insert(group);
  }
  if (queues.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(auto present, to_.ReadSettings(queues));
  // The snapshot's settings may be older than those that another process has stored.
  CAIRN_ASSIGN_OR_RETURN(auto latest, from_.ReadSettings(queues));
  for (const std::string& group : queues) {
    plans[group].settings = SettingEdits(latest[group], present[group], renews_authors_);
  }
  return absl::OkStatus();
}

// Like topic configs, settings are never changed at the old source.
void GroupSync::CompareSettingsBack(const GroupSnapshot& snapshot,
                                    std::vector<std::string>& warnings) {
  const std::set<std::string> queues = QueuesOf(snapshot);
  if (queues.empty()) return;
  auto here = from_.ReadSettings(queues);
  auto there = here.ok() ? to_.ReadSettings(queues) : here.status();
  for (const std::string& group : queues) {
    if (!there.ok() || !there->contains(group)) {
      warnings.push_back(
          base::StrCat(GroupSubject(group), ": its settings were not compared: ",
                       there.ok() ? "this user may not describe them" : there.status().message()));
      continue;
    }
    QueueSettings& wanted = (*here)[group];
    QueueSettings& present = (*there)[group];
    for (const auto& [name, value] : present) wanted.try_emplace(name);
    for (const auto& [name, value] : wanted) {
      const bool is_author = name == cluster::kDeadLetterAuthor.name;
      if (is_author || IsSameSetting(name, value, present[name])) continue;
      warnings.push_back(base::StrCat(GroupSubject(group), ": ", name, " is ",
                                      base::Printable(value.value_or("the default")),
                                      " here, but not at the source"));
    }
  }
}

// An adopted topic has the offsets of its time as the active site. Where the source has none, the
// results for them may be lost, so the group begins again.
void GroupSync::ResetInherited(GroupSnapshot& snapshot) {
  MirrorEpochs adopted = snapshot.epochs;
  std::erase_if(adopted,
                [](const auto& one) { return one.second <= broker::TopicMirror::kFirstEpoch; });
  if (adopted.empty() || adopted == without_inherited_) return;
  std::set<std::string> names;
  snapshot.status.Update(to_.List(names));
  bool has_any = false;
  for (auto& [group, offsets] : to_.ReadAll(names, Within(adopted))) {
    snapshot.status.Update(About(GroupSubject(group), offsets.status()));
    if (!offsets.ok() || HasMoved(*offsets, snapshot.epochs)) continue;
    const auto taken = snapshot.groups.find(group);
    std::erase_if(*offsets, [&](const auto& entry) {
      return OriginOf(entry.first, entry.second, adopted) != Origin::kInherited ||
             (taken != snapshot.groups.end() && taken->second.contains(entry.first));
    });
    if (offsets->empty()) continue;
    // A list omits the groups that the user may not describe, so it proves nothing.
    auto there = from_.ReadAll({group}, Within(adopted)).at(group);
    if (absl::IsPermissionDenied(there.status())) {
      snapshot.warnings.push_back(
          base::StrCat(GroupSubject(group),
                       ": keeps its offsets from before the adoption: ", there.status().message()));
      continue;
    }
    snapshot.status.Update(About(GroupSubject(group), there.status()));
    if (!there.ok()) continue;
    for (const auto& [place, offset] : *offsets) {
      snapshot.groups[group][place] =
          there->try_emplace(place, GroupOffset{.of_queue = offset.of_queue}).first->second;
    }
    has_any = true;
  }
  if (!has_any && snapshot.status.ok()) without_inherited_ = std::move(adopted);
}

bool GroupSync::IsRefreshDue(const std::string& group) const {
  const auto last = refreshed_ms_.find(group);
  return last == refreshed_ms_.end() ||
         clock_.MonotonicNs() / 1'000'000 - last->second >= kGroupRefreshMs;
}

// Adds a queue's finished jobs above its start offset, in one partition.
absl::Status GroupSync::PlanFinished(const std::string& group, const Place& place,
                                     const Readings& readings, const MirrorEpochs& epochs,
                                     const Locate& locate, Plan& plan) const {
  const GroupOffset& taken = readings.taken.at(place);
  const GroupOffset& latest = readings.latest.contains(place) ? readings.latest.at(place) : taken;
  const GroupOffset* const present =
      readings.present.contains(place) ? &readings.present.at(place) : nullptr;
  if (plan.marks.contains(place)) plan.marks[place].finished.reset();
  if (!taken.finished || (present != nullptr && !present->finished)) return absl::OkStatus();
  if (latest.finished != taken.finished) plan.marks.erase(place);
  if (latest.offset < taken.offset) return absl::OkStatus();

  // Only the snapshot's jobs have their results copied. A reset may have undone them since.
  const base::OffsetSpans still = AllFinishedOf(latest);
  base::OffsetSpans finished = FinishedOf(taken);
  if (!Covers(still, finished)) finished.clear();
  const Origin origin =
      OriginOf(place, goes_back_ || present == nullptr ? taken : *present, epochs);
  if (goes_back_ && origin != Origin::kClient && !plan.commits.contains(place))
    return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const uint64_t start, locate(place, taken.offset));
  CAIRN_ASSIGN_OR_RETURN(finished, LocateSpans(place, finished, locate));
  if (plan.has_moved) {
    // A start offset that is behind is a difference already.
    if (present != nullptr && present->offset >= start &&
        !Covers(AllFinishedOf(*present), finished))
      plan.differences.push_back({group, place, start, start, GroupState::kMoved, true});
    return absl::OkStatus();
  }
  if (present != nullptr && present->offset == start) {
    const base::OffsetSpans there = FinishedOf(*present);
    const bool is_replaced = origin == Origin::kMirror || origin == Origin::kInherited;
    const bool was_reset = !goes_back_ && is_replaced && !Covers(still, there);
    const bool differs = was_reset || !Covers(there, finished);
    const bool restarts = !goes_back_ && origin == Origin::kInherited;
    if (!differs && !restarts) return absl::OkStatus();
    if (differs) plan.differences.push_back({group, place, start, start});
    plan.commits[place] = {
        .offset = start, .replaces = static_cast<int64_t>(start), .of_queue = true};
  }
  if (plan.commits.contains(place)) plan.commits[place].finished = SpansText(finished);
  return absl::OkStatus();
}

absl::StatusOr<GroupSync::Plan> GroupSync::PlanGroup(const std::string& group,
                                                     const Readings& readings,
                                                     const MirrorEpochs& epochs,
                                                     const Locate& locate) const {
  const bool has_moved = !goes_back_ && HasMoved(readings.present, epochs);
  Plan plan{.has_moved = has_moved};
  const bool refresh = IsRefreshDue(group);
  for (const auto& [place, taken] : readings.taken) {
    const auto found = readings.latest.find(place);
    const GroupOffset& latest = found == readings.latest.end() ? taken : found->second;
    const bool has_advanced = latest.offset > taken.offset;
    const GroupOffset& original = has_advanced ? taken : latest;
    const auto old = readings.present.find(place);
    const bool has_old = old != readings.present.end();
    const Origin origin = OriginOf(place, goes_back_ || !has_old ? original : old->second, epochs);
    if (goes_back_ && origin == Origin::kMirror && has_old && !refresh) continue;
    CAIRN_ASSIGN_OR_RETURN(const uint64_t wanted, locate(place, original.offset));
    const auto present = has_old ? std::optional(old->second.offset) : std::nullopt;
    if (present != wanted) {
      const auto follows = goes_back_ ? SourceShouldFollow : MirrorShouldFollow;
      const auto advanced = has_advanced ? std::optional(latest.offset) : std::nullopt;
      if (present && !follows({origin, wanted, *present, advanced})) continue;
      plan.differences.push_back(
          {group, place, wanted, present, has_moved ? GroupState::kMoved : GroupState::kNotCopied});
    }
    if (has_moved) continue;
    // An adopted queue may have finished jobs above its start offset, whose results are lost.
    const bool restarts = !goes_back_ && original.of_queue && origin == Origin::kInherited;
    if (present != wanted || refresh || restarts || old->second.metadata != original.metadata) {
      plan.commits[place] = {.offset = wanted,
                             .metadata = original.metadata,
                             .replaces = present ? static_cast<int64_t>(*present) : -1,
                             .of_queue = original.of_queue};
    }
    if (goes_back_ && origin == Origin::kClient) {
      (plan.marks[place] = original).replaces = static_cast<int64_t>(original.offset);
    }
  }
  return plan;
}

std::map<std::string, GroupSync::Plan> GroupSync::PlanAll(const GroupSnapshot& snapshot,
                                                          const Locate& locate,
                                                          absl::Status& status) {
  std::set<std::string> names;
  for (const auto& [group, offsets] : snapshot.groups) names.insert(group);
  const auto present = to_.ReadAll(names, Within(snapshot.epochs));
  const auto latest = from_.ReadAll(names, Within(snapshot.epochs));
  std::map<std::string, Plan> plans;
  for (const auto& [group, taken] : snapshot.groups) {
    absl::Status read = present.at(group).status();
    read.Update(latest.at(group).status());
    auto plan = read.ok() ? PlanGroup(group, {taken, *present.at(group), *latest.at(group)},
                                      snapshot.epochs, locate)
                          : read;
    for (auto at = taken.begin(); at != taken.end() && plan.ok(); ++at) {
      const absl::Status added =
          PlanFinished(group, at->first, {taken, *present.at(group), *latest.at(group)},
                       snapshot.epochs, locate, *plan);
      if (!added.ok()) plan = added;
    }
    status.Update(About(GroupSubject(group), plan.status()));
    if (plan.ok()) plans[group] = *std::move(plan);
  }
  status.Update(PlanSettings(snapshot, plans));
  return plans;
}

absl::Status GroupSync::CarryOut(const std::string& group, Plan& plan) {
  if (!plan.commits.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const bool is_accepted, to_.Commit(group, plan.commits));
    for (GroupDifference& difference : plan.differences) {
      difference.state = is_accepted ? GroupState::kSent : GroupState::kHasMembers;
    }
    if (!is_accepted && !plan.differences.empty()) return absl::OkStatus();
  }
  if (IsRefreshDue(group)) refreshed_ms_[group] = clock_.MonotonicNs() / 1'000'000;
  return plan.marks.empty() ? absl::OkStatus() : from_.Commit(group, plan.marks).status();
}

GroupReport GroupSync::StoreFinally(const GroupSnapshot& snapshot, const Locate& locate) {
  renews_authors_ = true;
  GroupReport report = Store(snapshot, locate);
  renews_authors_ = false;
  return report;
}

GroupReport GroupSync::Store(const GroupSnapshot& snapshot, const Locate& locate) {
  GroupReport report{.status = snapshot.status};
  for (auto& [group, plan] : PlanAll(snapshot, locate, report.status)) {
    const absl::Status configured =
        plan.settings.empty() ? absl::OkStatus() : to_.Configure(group, plan.settings);
    if (absl::IsPermissionDenied(configured) || absl::IsInvalidArgument(configured)) {
      report.warnings.push_back(base::StrCat(
          GroupSubject(group), ": its settings are not copied: ", configured.message()));
    } else {
      report.status.Update(About(GroupSubject(group), configured));
    }
    report.status.Update(About(GroupSubject(group), CarryOut(group, plan)));
    std::ranges::move(plan.differences, std::back_inserter(report.differences));
  }
  return report;
}

GroupReport GroupSync::Compare(const GroupSnapshot& snapshot, const Locate& locate) {
  GroupReport report{.status = snapshot.status};
  if (goes_back_) CompareSettingsBack(snapshot, report.warnings);
  for (auto& [group, plan] : PlanAll(snapshot, locate, report.status)) {
    // The author accompanies every other edit.
    if (plan.settings.size() > 1) plan.settings.erase(std::string(cluster::kDeadLetterAuthor.name));
    for (const auto& [name, value] : plan.settings) {
      report.other_settings.push_back(base::StrCat(GroupSubject(group), ": ", name, " is ",
                                                   base::Printable(value.value_or("the default")),
                                                   " at the source, but not here"));
    }
    std::ranges::move(plan.differences, std::back_inserter(report.differences));
  }
  return report;
}

std::string GroupSync::Describe(const GroupDifference& difference) const {
  const std::string_view destination = goes_back_ ? "at the source" : "here";
  std::string line = base::StrCat(
      GroupSubject(difference.group), ": has reached offset ", difference.wanted, " of ",
      difference.place.first, "/", difference.place.second, goes_back_ ? " here" : " at the source",
      ", but ", difference.present ? base::StrCat(*difference.present) : "none", " ", destination);
  if (difference.present == difference.wanted) {
    line = base::StrCat(GroupSubject(difference.group), ": has other finished jobs of ",
                        difference.place.first, "/", difference.place.second, " ", destination);
  }
  if (difference.state == GroupState::kHasMembers) {
    line += ", where it has members; stop them, or wait until their sessions expire";
  } else if (difference.state == GroupState::kMoved) {
    line +=
        ", where it has committed, too; set its offsets with `cairn group reset`, or delete its "
        "offsets of this topic at the source";
  }
  return line;
}

absl::Status GroupSync::CheckNoConflict(const GroupReport& report,
                                        const client::MirrorTarget& mirror) const {
  std::set<std::string> running;
  for (const GroupDifference& one : report.differences) {
    if (!one.is_conflict() || running.contains(one.group)) continue;
    CAIRN_ASSIGN_OR_RETURN(const GroupInfo group,
                           mirror.groups().DescribeGroup(base::EscapeName(one.group)));
    if (group.members.empty()) return Stopped(Describe(one));
    running.insert(one.group);
  }
  return absl::OkStatus();
}

std::set<std::string> GroupSync::Remarks(const GroupReport& report) const {
  const std::string_view destination = goes_back_ ? "at the source" : "here";
  std::set<std::string> lines(report.warnings.begin(), report.warnings.end());
  for (const GroupDifference& one : report.differences) {
    const std::string group = GroupSubject(one.group);
    if (one.state == GroupState::kHasMembers || one.state == GroupState::kMoved) {
      lines.insert(base::StrCat(
          group, one.state == GroupState::kMoved ? ": has committed " : ": has members ",
          destination, ", so its offsets are not copied"));
    } else if (one.state == GroupState::kSent && one.present > one.wanted) {
      lines.insert(base::StrCat(group, ": lowered its offset of ", one.place.first, "/",
                                one.place.second, " ", destination, " from ",
                                one.present.value_or(0), " to ", one.wanted));
    }
  }
  return lines;
}

}  // namespace cairn::mirror
