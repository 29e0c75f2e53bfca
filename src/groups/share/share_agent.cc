#include "groups/share/share_agent.h"

#include <algorithm>

#include "base/error_info.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/coordinators.h"

namespace cairn::groups {
namespace {

// As many as the coordinator's log appends at a time. Further requests join the next exchange.
constexpr int kMaxExchanges = 2;
// How long acknowledgements are retried, which covers a change of the coordinator.
constexpr int64_t kAckPatienceNs = 10'000 * kNsPerMs;
// A fetch with a shorter wait gets this long to find out whether there are records.
constexpr int64_t kUndecidedFetchNs = 3'000 * kNsPerMs;
constexpr int64_t kWatchRetryNs = 100 * kNsPerMs;
constexpr int64_t kWatchTimeoutNs = 2 * kShareWatchMs * kNsPerMs;
// How long an agent without requests keeps unsent notes, and remembers that it has sessions.
constexpr int64_t kAgentMemoryNs = 120'000 * kNsPerMs;

}  // namespace

ShareAgent::ShareAgent(const Dependencies& dependencies, std::string group)
    : dependencies_(dependencies),
      node_(dependencies.coordinators.node()),
      group_(std::move(group)),
      watch_{.group = group_} {}

int64_t ShareAgent::now_ns() const { return node_.clock().MonotonicNs(); }

void ShareAgent::RefreshSettings() {
  const auto view = node_.metadata();
  const auto version = static_cast<int64_t>(view->applied.value());
  if (settings_version_ == version) return;
  settings_version_ = version;

  const auto settings =
      cluster::WithQueueDefaults(cluster::SettingsOfGroup(view->metadata.group_settings, group_));
  is_managed_ = Has(view->metadata, cluster::feature::kManagedQueues);
  fails_by_time_ = Has(view->metadata, cluster::feature::kTimeFailures);
  const bool has_letters = !TextOf(settings, cluster::kDeadLetterTopic).empty();
  copies_failed_ = has_letters && TextOf(settings, cluster::kDeadLetterCopies) == "true";
  awaits_letters_ = !has_letters && cluster::DiscardsOf(settings) != cluster::Discards::kAll;
  isolation_ =
      IsSet(settings, cluster::kShareIsolation) ? TextOf(settings, cluster::kShareIsolation) : "";
  lock_ms_ = ValueOf(settings, cluster::kShareLockDuration);
}

// ---- requests ----

void ShareAgent::Submit(int64_t id, ShareRequest request, ShareDone done) {
  // A node that has just started may not know the group's isolation level.
  const bool is_informed = node_.gate().caught_up();
  RefreshSettings();

  Request& added = requests_[id];
  added.asked = std::move(request);
  added.done = std::move(done);
  const ShareRequest& asked = added.asked;
  used_ns_ = now_ns();
  added.arrival_ns = used_ns_;
  added.result.lock_ms = lock_ms_;
  added.fetches = asked.max_records > 0;
  added.acknowledges = !asked.acks.empty() || asked.close != ShareClose::kNothing;
  added.sources.resize(asked.partitions.size());
  if (!added.fetches || !is_informed) added.asked.fetched.clear();

  const bool committed = isolation_.empty() ? asked.session == 0 : isolation_ == "read_committed";
  const auto isolation =
      committed ? broker::Isolation::kCommitted : broker::Isolation::kUncommitted;
  for (const int32_t index : asked.fetched) {
    const SharePartition& named = asked.partitions[static_cast<size_t>(index)];
    Source& entry = sources_[{{named.topic_id, named.partition}, isolation}];
    if (entry.source == nullptr) {
      entry.source = std::make_unique<ShareSource>(
          ShareSource::Dependencies{node_, dependencies_.executor, dependencies_.reader,
                                    [this] { AdvanceSoon(); }},
          named, isolation);
      entry.source->LowerOffer(ShareSource::kUnknownOffer, dependencies_.last_ticket);
    }

    ++entry.requests;
    entry.was_used = true;
    added.sources[static_cast<size_t>(index)] = &entry;
  }

  if (added.fetches && !is_informed) added.result.error = ErrorCode::kRequestTimedOut;
  AdvanceSoon();
}

void ShareAgent::StopFetching(int64_t id) {
  const auto request = requests_.find(id);
  if (request == requests_.end()) return;
  request->second.fetches = false;
  AdvanceSoon();
}

int64_t ShareAgent::DeadlineOf(const Request& request, int64_t now) const {
  if (request.acknowledges) return request.arrival_ns + kAckPatienceNs;
  if (!request.fetches) return now;
  const int64_t wanted_ns = request.arrival_ns + request.asked.wait_ms * kNsPerMs;
  if (now < wanted_ns || request.paused_until_ns > now) return wanted_ns;
  return IsUndecided(request) ? request.arrival_ns + kUndecidedFetchNs : now;
}

bool ShareAgent::IsUndecided(const Request& request) const {
  // A note may return jobs, or make room for more.
  if (!notes_.empty() || flights_with_notes_ > 0) return true;
  return std::ranges::any_of(request.sources, [](const Source* entry) {
    return entry != nullptr && entry->source->is_undecided();
  });
}

void ShareAgent::EndWithoutRecords(int64_t id) {
  Request& request = requests_.at(id);
  ShareResult& result = request.result;
  result.may_have_more = request.fetches && IsUndecided(request);
  if (request.acknowledges || (request.fetches && is_failing_)) {
    result.error = ErrorCode::kRequestTimedOut;
  }

  for (const int32_t index : request.asked.fetched) {
    const ShareSource& source = *request.sources[static_cast<size_t>(index)]->source;
    if (!source.status().ok()) result.partitions[index].status = source.status();
    // An empty response would tell a worker without a session that the queue is drained.
    const bool is_native_fetch = request.fetches && request.asked.session == 0;
    if (source.is_loading() && is_native_fetch) {
      result.partitions[index].status =
          base::MakeError(absl::StatusCode::kUnavailable,
                          "the records are still being read from a slow archive or disk",
                          base::reason::kArchiveUnreachable);
    }

    if (!request.fetches || source.start_error() == ErrorCode::kNone) continue;
    const bool is_full = source.start_error() == ErrorCode::kGroupFull;
    result.error = is_full ? ErrorCode::kGroupFull : ErrorCode::kRequestTimedOut;
  }
  Finish(id);
}

void ShareAgent::Finish(int64_t id) {
  Request request = std::move(requests_.extract(id).mapped());
  for (Source* const source : request.sources) {
    if (source != nullptr) --source->requests;
  }
  if (request.acknowledges) {
    request.result.ack_errors.assign(request.asked.acks.size(), request.result.error);
  }
  request.done(std::move(request.result));
}

// ---- scheduling ----

void ShareAgent::AdvanceSoon() {
  if (advances_soon_) return;
  advances_soon_ = true;
  scope_.Post([this] {
    advances_soon_ = false;
    Advance();
  });
}

void ShareAgent::AdvanceAt(int64_t time_ns) {
  if (time_ns >= timer_ns_) return;
  dependencies_.executor.Cancel(timer_);
  timer_ns_ = time_ns;
  timer_ = scope_.After(time_ns - now_ns(), [this] {
    timer_ns_ = kNever;
    Advance();
  });
}

void ShareAgent::Advance() {
  const auto poll = [this] {
    for (const auto& [key, entry] : sources_) {
      if (entry.requests > 0) entry.source->Poll();
    }
  };

  poll();
  const int64_t now = now_ns();
  std::vector<int64_t> ended;
  for (const auto& [id, request] : requests_) {
    if (!request.is_busy && DeadlineOf(request, now) <= now) ended.push_back(id);
  }
  for (const int64_t id : ended) EndWithoutRecords(id);

  while (flights_ < (is_failing_ ? 1 : kMaxExchanges) && now >= retry_ns_) {
    const bool has_sent = SendExchange();
    if (!has_sent) break;
    poll();
  }

  int64_t next_ns = now < retry_ns_ ? retry_ns_ : kNever;
  for (const auto& [id, request] : requests_) {
    if (request.is_busy) continue;
    next_ns = std::min(next_ns, DeadlineOf(request, now));
    if (request.paused_until_ns > now) next_ns = std::min(next_ns, request.paused_until_ns);
  }
  AdvanceAt(next_ns);
  Watch();
}

// ---- offers that fall ----

void ShareAgent::Watch() {
  bool has_fetches = false;
  bool has_idle_workers = false;
  for (const auto& [id, request] : requests_) {
    if (request.fetches && !request.asked.fetched.empty()) has_fetches = true;
    // Busy requests do not change the state, which saves calls under load.
    const bool is_idle = watch_.has_idle_workers || (!request.is_busy && flights_ == 0);
    if (request.fetches && request.asked.session == 0 && is_idle) has_idle_workers = true;
  }

  const bool has_changed = has_idle_workers != watch_.has_idle_workers;
  const bool needs_watch = has_fetches && !is_watching_;
  if (!has_changed && !needs_watch) return;
  if (now_ns() < next_watch_ns_) return AdvanceAt(next_watch_ns_);

  is_watching_ = true;
  watch_.node = node_.id();
  watch_.has_idle_workers = has_idle_workers;
  ++watches_;
  dependencies_.coordinators.Call<GroupMethod<ShareWatchCall>>(
      watch_,
      scope_.Bind([this, number = watches_](const absl::StatusOr<ShareWatchAnswer>& answer) {
        if (number == watches_) OnWatched(answer);
      }),
      kWatchTimeoutNs);
}

void ShareAgent::OnWatched(const absl::StatusOr<ShareWatchAnswer>& answer) {
  is_watching_ = false;
  AdvanceSoon();

  const bool has_failed = !answer.ok() || answer->error != ErrorCode::kNone;
  if (has_failed || answer->incarnation != watch_.incarnation) {
    for (const auto& [key, entry] : sources_) {
      entry.source->LowerOffer(ShareSource::kUnknownOffer, dependencies_.last_ticket);
    }
  }
  if (has_failed) {
    next_watch_ns_ = now_ns() + kWatchRetryNs;
    return;
  }

  watch_.incarnation = answer->incarnation;
  watch_.version = answer->version;
  for (const ShareWatchAnswer::Offer& lowered : answer->lowered) {
    ForEachSourceOf(lowered.id, [&](ShareSource& source) {
      source.LowerOffer(lowered.offer, dependencies_.last_ticket);
    });
  }
}

// ---- the end ----

bool ShareAgent::is_idle() const {
  return requests_.empty() && flights_ == 0 && notes_.empty() && lost_tickets_.empty() &&
         !ends_sessions_;
}

bool ShareAgent::Sweep() {
  for (auto at = sources_.begin(); at != sources_.end();) {
    Source& entry = at->second;
    const bool stays = entry.was_used || entry.requests > 0;
    entry.was_used = false;
    // A wait that began before a change of leader may be on a replica that lags now.
    entry.source->Stop();
    at = stays ? std::next(at) : sources_.erase(at);
  }

  if (!requests_.empty() || !sources_.empty()) return false;
  const bool has_nothing_to_remember = is_idle() && !has_served_sessions_;
  return has_nothing_to_remember || now_ns() - used_ns_ > kAgentMemoryNs;
}

void ShareAgent::Drain() {
  for (auto& [id, request] : requests_) {
    if (request.fetches) request.result.error = ErrorCode::kRequestTimedOut;
    request.fetches = false;
  }
  ends_sessions_ = has_served_sessions_;
  AdvanceSoon();
}

void ShareAgent::Abort() {
  while (!requests_.empty()) EndWithoutRecords(requests_.begin()->first);
  for (const auto& [key, entry] : sources_) entry.source->Stop();
}

}  // namespace cairn::groups
