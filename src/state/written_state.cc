#include "state/written_state.h"

#include <set>
#include <utility>

#include "base/items.h"
#include "base/strings.h"

namespace cairn::state {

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

std::vector<std::string> FindLiteralPatterns(const ClusterState& state) {
  std::vector<std::string> warnings;
  if (state.acls) {
    for (const security::AclRule& rule : *state.acls) {
      if (!rule.HasLiteralStar()) continue;
      warnings.push_back(AclSubject(rule) +
                         ": this * is not a wildcard; for a prefix, write `prefix:` without the *");
    }
  }
  if (state.quotas) {
    for (const auto& [entity, limits] : *state.quotas) {
      if (!HasLiteralStar(entity)) continue;
      warnings.push_back(QuotaSubject(entity) +
                         ": this * is not a wildcard; omit it from a prefix, and write \"\" for "
                         "each user or client id");
    }
  }
  return warnings;
}

std::vector<std::string> RewindForeignOffsets(
    const ClusterState& current, const std::map<std::string, std::vector<LogSpan>>& logs,
    ClusterState& wanted) {
  std::vector<std::string> warnings;
  if (!current.offsets || !wanted.offsets) return warnings;
  const auto find = [&logs](const GroupOffsets::key_type& place) -> const LogSpan* {
    const auto log = logs.find(place.first);
    if (log == logs.end() || place.second >= std::ssize(log->second)) return nullptr;
    return &log->second[static_cast<size_t>(place.second)];
  };
  for (auto& [group, offsets] : *wanted.offsets) {
    std::set<std::string> foreign;
    for (const auto& [place, committed] : offsets) {
      const LogSpan* const log = find(place);
      if (log != nullptr && committed.offset > log->end) foreign.insert(place.first);
    }
    const auto present = current.offsets->find(group);
    std::set<std::string> rewound;
    for (auto& [place, committed] : offsets) {
      const LogSpan* const log = find(place);
      const bool exists = present != current.offsets->end() && present->second.contains(place);
      if (log == nullptr || exists || !foreign.contains(place.first)) continue;
      committed = {.offset = log->start, .of_queue = committed.of_queue};
      rewound.insert(place.first);
    }
    if (rewound.empty()) continue;
    warnings.push_back(base::StrCat("offsets of ", GroupSubject(group), " lie past the end of ",
                                    base::JoinItems(rewound, ", "),
                                    ", so the group starts at the first record"));
  }
  return warnings;
}

}  // namespace cairn::state
