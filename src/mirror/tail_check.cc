#include "mirror/tail_check.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/batches.h"
#include "mirror/record_cursor.h"
#include "security/users/password.h"

namespace cairn::mirror {
namespace {

// Most partitions need one batch. A larger batch still arrives, as the first one of a response.
constexpr FetchLimits kTailFetch{
    .wait_ms = 100, .partition_bytes = 64 << 10, .total_bytes = 8 << 20};
// How fast the search for the last record widens, when the log ends with a gap.
constexpr uint64_t kSearchGrowth = 16;

struct LastRecord {
  uint64_t offset = 0;
  int64_t timestamp_ms = 0;
  std::string digest;
};

std::string DigestOf(const log::RecordView& record, const TailQuery& query) {
  std::string bytes;
  EncodeRecord(record, query.ignores_timestamps ? 0 : record.timestamp_ms, 0, bytes);
  return security::Hash(security::ScramHash::kSha256, bytes);
}

absl::StatusOr<std::optional<LastRecord>> FindLastRecord(const Context& context,
                                                         const TailQuery& query) {
  std::optional<LastRecord> last;
  uint64_t end = query.range->end;
  for (uint64_t window = 1; !last && end > query.range->start; window *= kSearchGrowth) {
    const uint64_t from = end - std::min(window, end - query.range->start);
    RecordCursor cursor(TargetReader(context.target, *query.topic, query.route->partition),
                        {from, std::exchange(end, from)});
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const bool more, cursor.Next());
      if (!more) break;
      last = {cursor.offset(), cursor.record().timestamp_ms, DigestOf(cursor.record(), query)};
    }
  }
  return last;
}

// The comparison of one partition, which may take several fetches.
struct TailProbe {
  size_t index = 0;  // of the query
  uint64_t position = 0;
  std::optional<LastRecord> expected;  // until the source has shown it
  bool is_beyond_source = false;       // the source reports an end below the mirror's
  // Of a compacted topic: the offsets of the source's values after the mirror's last record, by
  // key.
  std::map<std::string, uint64_t> lacking = {};
};

absl::Status SourceDiffersAt(uint64_t offset) {
  return Diverged(base::StrCat("the source differs from the mirror at offset ", offset,
                               ", so it was truncated, or one side has another writer"));
}

// Compares a chunk at probe.position with the mirror, which has only `expected` from there on.
absl::Status Advance(const TailQuery& query, Chunk chunk, TailProbe& probe) {
  // In a compacted topic, either side may have removed records.
  const bool is_compacted = broker::IsCompacted(query.topic->settings);
  const Range range{probe.position, std::min(chunk.next, query.range->end)};
  RecordCursor cursor([&chunk](uint64_t) { return std::move(chunk); }, range);
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, cursor.Next());
    if (!more) break;
    if (probe.expected && probe.expected->offset == cursor.offset()) {
      if (probe.expected->digest != DigestOf(cursor.record(), query)) {
        return SourceDiffersAt(cursor.offset());
      }
      probe.expected.reset();
    } else if (!is_compacted) {
      return SourceDiffersAt(cursor.offset());
    } else if (const auto key = cursor.record().key; key && cursor.record().value) {
      probe.lacking[std::string(*key)] = cursor.offset();
    } else if (key) {
      probe.lacking.erase(std::string(*key));
    }
  }
  probe.position = range.end;
  // Only a later record of its key can have removed a value, and the mirror has none.
  if (probe.position >= query.range->end && !probe.lacking.empty() && !query.is_prefix) {
    return SourceDiffersAt(probe.lacking.begin()->second);
  }
  if (probe.expected && !is_compacted) return SourceDiffersAt(probe.expected->offset);
  return absl::OkStatus();
}

// A deposed leader may report an old end, so only a rejected fetch proves the truncation.
absl::Status JudgeShortSource(const Tail& tail, const absl::Status& fetch_at_mirror_end) {
  if (!absl::IsOutOfRange(fetch_at_mirror_end)) {
    return SourceError(absl::StatusCode::kUnavailable,
                       "the source's leader reports an end offset below the mirror's");
  }
  return Diverged(base::StrCat("the source ends at offset ", tail.source.end,
                               ", but the mirror at ", tail.mirror.end,
                               ", so the source was truncated or has lost records"));
}

// Fetches once for all probes, and removes those that have a result.
void FetchTails(KafkaClient& kafka, const std::vector<TailQuery>& queries,
                std::vector<TailProbe>& probes, std::vector<absl::StatusOr<Tail>>& tails) {
  std::vector<const Route*> routes;
  std::vector<uint64_t> offsets;
  for (const TailProbe& probe : probes) {
    routes.push_back(queries[probe.index].route);
    offsets.push_back(probe.position);
  }
  auto fetched = Fetch(kafka, routes, offsets, kTailFetch);
  std::vector<TailProbe> unfinished;
  for (size_t i = 0; i < probes.size(); ++i) {
    TailProbe& probe = probes[i];
    absl::StatusOr<Tail>& tail = tails[probe.index];
    absl::Status status = fetched[i].status();
    if (probe.is_beyond_source) {
      status = JudgeShortSource(*tail, status);
    } else if (absl::IsOutOfRange(status)) {
      status = SourceError(absl::StatusCode::kUnavailable, "the source's log start has moved");
    } else if (status.ok() && fetched[i]->chunk.next > probe.position) {
      status = Advance(queries[probe.index], std::move(fetched[i]->chunk), probe);
    }
    if (!status.ok()) {
      tail = status;
    } else if (probe.position < tail->mirror.end) {
      unfinished.push_back(std::move(probe));
    }
  }
  probes = std::move(unfinished);
}

// Fills in `tail`, and returns the probe for it; nullopt if the logs have nothing to compare.
absl::StatusOr<std::optional<TailProbe>> BeginProbe(const Context& context, const TailQuery& query,
                                                    size_t index, Tail& tail) {
  if (context.stop().is_set()) return absl::CancelledError("interrupted");
  if (tail.mirror.open_transaction && query.topic->settings.mirror.is_read_only()) {
    return Diverged(base::StrCat("a transaction was open at offset ", *tail.mirror.open_transaction,
                                 " when the topic was adopted"));
  }
  if (tail.source.end < tail.mirror.end) {
    return TailProbe{.index = index, .position = tail.mirror.end, .is_beyond_source = true};
  }
  CAIRN_ASSIGN_OR_RETURN(std::optional<LastRecord> last, FindLastRecord(context, query));
  const uint64_t first = last ? last->offset : tail.mirror.start;
  if (last) tail.last_timestamp_ms = last->timestamp_ms;
  const uint64_t position = std::max(first, tail.source.start);
  if (position >= tail.mirror.end) return std::nullopt;
  if (position > first) last.reset();
  return TailProbe{.index = index, .position = position, .expected = std::move(last)};
}

}  // namespace

std::vector<absl::StatusOr<Tail>> CheckTails(const Context& context, KafkaClient& kafka,
                                             const std::vector<TailQuery>& queries) {
  std::vector<const Route*> routes;
  routes.reserve(queries.size());
  for (const TailQuery& query : queries) routes.push_back(query.route);
  const auto sources = ReadSourceRanges(kafka, routes);
  std::vector<absl::StatusOr<Tail>> tails(queries.size());
  std::vector<TailProbe> probes;
  for (size_t i = 0; i < queries.size(); ++i) {
    if (!queries[i].range.ok() || !sources[i].ok()) {
      tails[i] = sources[i].ok() ? queries[i].range.status() : sources[i].status();
      continue;
    }
    tails[i] = Tail{.mirror = *queries[i].range, .source = *sources[i]};
    auto probe = BeginProbe(context, queries[i], i, *tails[i]);
    if (!probe.ok()) tails[i] = probe.status();
    if (probe.ok() && *probe) probes.push_back(**std::move(probe));
  }
  for (int64_t deadline_ms = context.NowMs() + context.source.timeout_ms; !probes.empty();) {
    const size_t before = probes.size();
    FetchTails(kafka, queries, probes, tails);
    if (probes.size() < before) deadline_ms = context.NowMs() + context.source.timeout_ms;
    if (context.NowMs() < deadline_ms) continue;
    for (const TailProbe& probe : std::exchange(probes, {})) {
      tails[probe.index] =
          SourceError(absl::StatusCode::kUnavailable,
                      base::StrCat("the source returns nothing at offset ", probe.position));
    }
  }
  return tails;
}

std::vector<absl::StatusOr<Tail>> CheckTails(const Context& context, KafkaClient& kafka,
                                             const SourceTopic& source,
                                             const broker::TopicInfo& topic) {
  const auto ranges = context.target.Ranges(topic);
  std::vector<TailQuery> queries;
  for (size_t i = 0; i < std::min(ranges.size(), source.partitions.size()); ++i) {
    queries.push_back({.route = &source.partitions[i], .topic = &topic, .range = ranges[i]});
  }
  return CheckTails(context, kafka, queries);
}

}  // namespace cairn::mirror
