#include "state/written_state.h"

#include <set>
#include <utility>

#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::state {
namespace {

class OffsetFitter {
 public:
  OffsetFitter(const std::map<std::string, TargetTopic>& topics,
               const std::map<std::string, std::string>& exported_ids, OffsetChoice choice)
      : topics_(topics), exported_ids_(exported_ids), choice_(choice) {}

  absl::Status Fit(const std::string& group, const GroupOffsets& present, GroupOffsets& wanted) {
    std::set<std::string> unset;
    std::set<std::string> rewound;
    for (auto& [place, committed] : std::exchange(wanted, {})) {
      const auto old = present.find(place);
      const bool is_kept = old != present.end() && (!choice_.resets || old->second == committed);
      const LogSpan* const log = LogOf(place);
      if (is_kept || log == nullptr) {
        wanted[place] = committed;
        continue;
      }

      const bool is_exported = IsExported(place, committed.offset);
      const bool is_empty = log->start == log->end && !topics_.at(place.first).is_mirroring;
      if (is_exported && !choice_.resets) {
        unset.insert(place.first);
      } else if (is_exported || (choice_.trusts && committed.offset <= log->end)) {
        // Before the log's start, a Kafka consumer would skip to the end.
        if (committed.offset < log->start) rewound.insert(place.first);
        wanted[place] = committed;
        wanted[place].offset = std::max(committed.offset, log->start);
      } else if (is_empty) {
        wanted[place] = {.offset = log->start, .of_queue = committed.of_queue};
        if (committed.offset != log->start) rewound.insert(place.first);
      } else {
        return Refusal(group, place.first, committed.offset > log->end);
      }
    }

    if (!unset.empty()) {
      notes_.push_back(base::StrCat(GroupSubject(group), " has no offsets on ",
                                    base::JoinItems(unset, ", "),
                                    ", and keeps none; --reset-offsets sets those of the file"));
    }
    if (!rewound.empty()) {
      notes_.push_back(base::StrCat(GroupSubject(group), " starts at the first record of ",
                                    base::JoinItems(rewound, ", "),
                                    ", because the exported records are not there"));
    }
    return absl::OkStatus();
  }

  std::vector<std::string> TakeNotes() { return std::move(notes_); }

 private:
  using Place = GroupOffsets::key_type;

  const LogSpan* LogOf(const Place& place) const {
    const auto topic = topics_.find(place.first);
    if (topic == topics_.end() || place.second >= std::ssize(topic->second.partitions)) {
      return nullptr;
    }
    return &topic->second.partitions[static_cast<size_t>(place.second)];
  }

  // Whether the records before `offset` are those of the exported topic.
  bool IsExported(const Place& place, uint64_t offset) const {
    const auto id = exported_ids_.find(place.first);
    if (id == exported_ids_.end() || id->second.empty()) return false;
    const TargetTopic& topic = topics_.at(place.first);
    if (id->second == topic.id) return true;
    if (id->second != topic.source_id) return false;

    const auto partition = static_cast<size_t>(place.second);
    return topic.is_mirroring ||
           (partition < topic.promoted_ends.size() && offset <= topic.promoted_ends[partition]);
  }

  absl::Status Refusal(const std::string& group, const std::string& topic, bool is_past_end) const {
    std::string_view cause = "the file does not say which topic of that name they belong to";
    if (exported_ids_.contains(topic)) cause = "they were exported from another topic of that name";
    if (is_past_end) cause = "they lie past its end, so it has other records";
    return absl::FailedPreconditionError(base::StrCat(
        "the offsets of ", GroupSubject(group), " could skip records of ", topic, ": ", cause,
        "; apply the other sections with --only topics,users,acls,quotas,groups",
        is_past_end ? "" : ", or add --trust-offsets if the topic has the exported records"));
  }

  const std::map<std::string, TargetTopic>& topics_;
  const std::map<std::string, std::string>& exported_ids_;
  const OffsetChoice choice_;
  std::vector<std::string> notes_;
};

}  // namespace

absl::Status ResolveQuotaPatterns(const ClusterState& current, Document& document) {
  if (!current.quotas || !document.state.quotas) return absl::OkStatus();
  const std::map<std::string, int> lines = document.lines;
  for (const auto& [written, limits] : std::exchange(*document.state.quotas, {})) {
    cluster::QuotaEntity entity = written;
    for (auto* const prefix : {&entity.topics, &entity.groups}) {
      if (*prefix && (*prefix)->ends_with('*') && !current.quotas->contains(written))
        (*prefix)->pop_back();
    }
    const int line = lines.at(QuotaSubject(written));
    document.lines[QuotaSubject(entity)] = line;
    if (!document.state.quotas->emplace(entity, limits).second) {
      return absl::InvalidArgumentError(
          base::StrCat("line ", line, ": the ", QuotaSubject(entity), " appears twice"));
    }
  }
  return absl::OkStatus();
}

void EscapeQuotaPatterns(ClusterState& state) {
  if (!state.quotas) return;
  for (const auto& [stored, limits] : std::exchange(*state.quotas, {})) {
    cluster::QuotaEntity entity = stored;
    for (auto* const prefix : {&entity.topics, &entity.groups}) {
      if (*prefix && (*prefix)->ends_with('*')) **prefix += '*';
    }
    state.quotas->emplace(entity, limits);
  }
}

absl::Status CheckLiteralPatterns(const ClusterState& current, const Document& document) {
  const auto refusal = [&document](const std::string& subject, std::string_view remedy) {
    return absl::InvalidArgumentError(base::StrCat("line ", document.lines.at(subject), ": ",
                                                   subject, ": this * is not a wildcard; ",
                                                   remedy));
  };

  if (current.acls && document.state.acls) {
    for (const security::AclRule& rule : *document.state.acls) {
      if (!rule.HasLiteralStar() || current.acls->contains(rule)) continue;
      return refusal(AclSubject(rule), "for a prefix, write `prefix:` without the *");
    }
  }
  if (current.quotas && document.state.quotas) {
    for (const auto& [entity, limits] : *document.state.quotas) {
      if (!HasLiteralStar(entity) || current.quotas->contains(entity)) continue;
      return refusal(QuotaSubject(entity),
                     "omit it from a prefix, and write \"\" for each user or client id");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckBareNumbers(const ClusterState& current, const Document& document) {
  if (!current.topics || !document.state.topics) return absl::OkStatus();
  for (const BareNumber& bare : document.bare_numbers) {
    const auto topic = current.topics->find(bare.topic);
    if (topic == current.topics->end()) continue;

    const Configs& present = topic->second.configs;
    const auto old = present.find(bare.config);
    const std::string& wanted = document.state.topics->at(bare.topic).configs.at(bare.config);
    if (old == present.end() || old->second != wanted) return bare.error;
  }
  return absl::OkStatus();
}

absl::Status CheckIsComplete(const Document& document, const Sections& pruned) {
  // This format does not say whether it is partial. A backup may have only some topics and their
  // groups, and so may the export of a user who could not read the ACLs.
  const bool is_snapshot = !document.topic_ids.empty();
  const bool is_unproven =
      document.format == kSnapshotFormat && (is_snapshot || !document.state.acls);
  Sections unsafe = is_unproven ? Sections{Section::kTopics, Section::kGroups} : document.partial;
  std::erase_if(unsafe, [&](Section section) { return !pruned.contains(section); });
  if (unsafe.empty()) return absl::OkStatus();

  std::string_view cause = "it is marked as partial";
  std::string_view remedy = "complete it and remove its line `partial`";
  if (is_unproven) {
    cause = is_snapshot ? "it is a snapshot" : "format 1 does not say whether it is partial";
    remedy = "change it to `format: 2` if it is complete";
  }
  return absl::FailedPreconditionError(base::StrCat(
      "the file may lack some ", NamesOf(unsafe), ", which would be deleted, because ", cause,
      "; apply it without deleting, or select other sections with --only, or ", remedy));
}

absl::StatusOr<std::vector<std::string>> FitOffsets(
    const ClusterState& current, const std::map<std::string, TargetTopic>& topics,
    OffsetChoice choice, Document& document) {
  if (!current.offsets || !document.state.offsets) return std::vector<std::string>();

  OffsetFitter fitter(topics, document.topic_ids, choice);
  const GroupOffsets none;
  for (auto& [group, offsets] : *document.state.offsets) {
    const auto present = current.offsets->find(group);
    const bool exists = present != current.offsets->end();
    CAIRN_RETURN_IF_ERROR(fitter.Fit(group, exists ? present->second : none, offsets));
  }
  return fitter.TakeNotes();
}

}  // namespace cairn::state
