#include "apps/mirror/standby_view.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "apps/report.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// A running mirror reports several times within this time.
constexpr int64_t kStaleLagMs = 30'000;

std::string MirrorLagText(const std::optional<broker::MirrorLag>& lag) {
  if (!lag) return "unknown: `cairn mirror run` has not reported to this node";
  const auto time = [](int64_t ms) { return HumanSeconds(static_cast<double>(ms) / 1000); };
  return base::StrCat(WithCommas(lag->offsets), " offsets (", time(lag->ms), "), reported ",
                      time(lag->age_ms), " ago",
                      lag->stopped ? "; STOPPED, see `cairn mirror status`" : "",
                      lag->age_ms > kStaleLagMs ? "; STALE, check that the mirror is running" : "");
}

}  // namespace

std::string ScopeText(const client::MirrorScope& scope) {
  return base::StrCat(scope.access ? "--access" : "--no-access",
                      scope.with_verifiers ? " --password-verifiers" : "",
                      scope.deletes ? " --delete-access" : "");
}

std::string MirrorLines(const client::MirrorState& mirror) {
  std::string text =
      base::StrCat("  mirror            ", mirror.promoted ? "promoted and writable" : "READ-ONLY",
                   ", source ", OneLine(mirror.source_address), "\n");
  if (!mirror.promoted) text += "  mirror lag        " + MirrorLagText(mirror.lag) + "\n";
  if (mirror.scope) text += "  mirror scope      " + ScopeText(*mirror.scope) + "\n";
  return text;
}

std::string StandbyLines(const client::Mirrors& mirrors) {
  struct Total {
    size_t topics = 0;
    size_t unknown = 0;
    broker::MirrorLag lag;
  };
  std::map<std::string, Total> by_source;
  for (const auto& [name, mirror] : mirrors.topics) {
    if (mirror.promoted) continue;
    Total& total = by_source[mirror.source_address];
    const broker::MirrorLag lag = mirror.lag.value_or(broker::MirrorLag());
    ++total.topics;
    if (!mirror.lag) ++total.unknown;
    total.lag = {total.lag.offsets + lag.offsets, std::max(total.lag.ms, lag.ms),
                 total.lag.stopped || lag.stopped, std::max(total.lag.age_ms, lag.age_ms)};
  }
  std::string text;
  for (const auto& [source, total] : by_source) {
    const bool is_known = total.unknown < total.topics;
    text += base::StrCat("standby of ", OneLine(source), ": ", WithCommas(total.topics),
                         " read-only mirror topic", total.topics == 1 ? "" : "s", ", lag ",
                         is_known ? MirrorLagText(total.lag) : MirrorLagText({}),
                         is_known && total.unknown > 0
                             ? base::StrCat("; unknown for ", total.unknown, " of them")
                             : "",
                         "\n");
  }
  return text;
}

nlohmann::ordered_json MirrorStateJson(const client::MirrorState& mirror) {
  nlohmann::ordered_json json = {{"source_address", mirror.source_address},
                                 {"source_cluster_id", mirror.source_cluster_id},
                                 {"promoted", mirror.promoted},
                                 {"scope", nullptr},
                                 {"lag", nullptr}};
  if (const auto& scope = mirror.scope) {
    json["scope"] = {{"access", scope->access},
                     {"password_verifiers", scope->with_verifiers},
                     {"delete_access", scope->deletes}};
  }
  if (const auto& lag = mirror.lag) {
    json["lag"] = {{"offsets", lag->offsets},
                   {"ms", lag->ms},
                   {"stopped", lag->stopped},
                   {"age_ms", lag->age_ms}};
  }
  return json;
}

}  // namespace cairn::apps
