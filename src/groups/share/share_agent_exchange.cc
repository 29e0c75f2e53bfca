// The part of ShareAgent that builds exchanges, and acts on their answers.
#include <algorithm>
#include <utility>

#include "base/response_room.h"
#include "groups/coordinators.h"
#include "groups/group_errors.h"
#include "groups/share/share_agent.h"

namespace cairn::groups {
namespace {

constexpr int64_t kExchangeTimeoutNs = 5'000 * kNsPerMs;
constexpr int64_t kExchangeRetryNs = 50 * kNsPerMs;
constexpr int64_t kMemoryRetryNs = 20 * kNsPerMs;
constexpr int64_t kHeldBackNs = 50 * kNsPerMs;
// A fetch waits for its records for a quarter of their lock, and at most this long.
constexpr int64_t kReadPatienceNs = 2'000 * kNsPerMs;
// An exchange takes no further request from this size on; see kMaxAckRanges.
constexpr size_t kExchangeElements = 30'000;
constexpr size_t kMaxStepSources = 32;
// Beyond this, the grants of failed calls come back when their locks expire.
constexpr size_t kMaxLostTickets = 1'000;

cluster::QuotaClient QuotaClientOfWorker(const ShareRequest& request) {
  return {request.subject, request.client_id, request.principals};
}

bool AnswersCall(const ShareExchangeAnswer& answer, const ShareExchangeCall& call) {
  const auto answers_step = [](const ShareExchangeAnswer::Step& result, const ShareStep& step) {
    return result.ack_errors.size() == step.acks.size() &&
           std::ranges::all_of(result.grants, [&step](const ShareGrant& grant) {
             return std::ranges::count(step.sources, grant.partition,
                                       &ShareStep::Source::partition) > 0;
           });
  };
  return answer.partitions.size() == call.partitions.size() &&
         std::equal(answer.steps.begin(), answer.steps.end(), call.steps.begin(), call.steps.end(),
                    answers_step);
}

}  // namespace

int32_t ShareAgent::Flight::IndexOf(const SharePartition& id) {
  const auto [index, is_new] =
      indexes.try_emplace({id.topic_id, id.partition}, static_cast<int32_t>(indexes.size()));
  if (is_new) call.partitions.push_back(id);
  ++elements;
  return index->second;
}

// ---- the call ----

bool ShareAgent::HasSpareRecords() const {
  return std::ranges::any_of(sources_, [](const auto& entry) {
    return entry.second.requests > 0 && entry.second.source->has_spare_records();
  });
}

bool ShareAgent::SendExchange() {
  Flight flight;
  ShareExchangeCall& call = flight.call;
  while (!notes_.empty() && flight.elements < kExchangeElements) {
    ReadNote& note = call.notes.emplace_back(notes_.front().note);
    note.partition = flight.IndexOf(notes_.front().id);
    if (note.due_ms) flight.elements += note.due_ms->size();
    notes_.pop_front();
  }

  bool has_spare_records = HasSpareRecords();
  for (auto& [id, request] : requests_) {
    if (flight.elements >= kExchangeElements) break;
    const bool has_work = request.acknowledges || has_spare_records;
    if (request.is_busy || !has_work) continue;
    AddStep(id, request, flight);
    if (request.is_busy && has_spare_records) has_spare_records = HasSpareRecords();
  }

  call.lost_tickets = std::exchange(lost_tickets_, {});
  if (requests_.empty()) {
    call.node_stops = ends_sessions_;
    ends_sessions_ = false;
  }
  if (flight.elements == 0 && call.lost_tickets.empty() && !call.node_stops) return false;

  call.group = group_;
  call.node = node_.id();
  call.run = dependencies_.run;
  ++dependencies_.last_ticket;
  call.ticket = dependencies_.last_ticket;
  ++flights_;
  if (!call.notes.empty()) ++flights_with_notes_;

  ShareExchangeCall copy = call;
  dependencies_.coordinators.Call<GroupMethod<ShareExchangeCall>>(
      std::move(copy),
      scope_.Bind(
          [this, sent = std::move(flight)](const absl::StatusOr<ShareExchangeAnswer>& answer) {
            OnExchanged(sent, answer);
          }),
      kExchangeTimeoutNs);
  return true;
}

void ShareAgent::AddStep(int64_t id, Request& request, Flight& flight) {
  const ShareRequest& asked = request.asked;
  if (asked.close != ShareClose::kNothing) {
    // The worker's earlier requests end first, so that they acquire nothing afterwards.
    bool waits = false;
    for (auto at = requests_.begin(); at->first != id; ++at) {
      Request& earlier = at->second;
      if (earlier.asked.worker != asked.worker) continue;
      const bool ends =
          asked.close != ShareClose::kSession || earlier.asked.session == asked.session;
      if (ends && earlier.fetches) {
        earlier.fetches = false;
        AdvanceSoon();
      }
      if (ends || earlier.acknowledges) waits = true;
    }
    if (waits) return;
  }

  std::vector<int32_t> chosen = ChooseSources(request);
  if (!chosen.empty() && !AdmitFetch(request)) chosen.clear();
  if (chosen.empty() && !request.acknowledges) return;

  request.is_busy = true;
  ++flight.elements;
  Flight::Step& sent = flight.steps.emplace_back(Flight::Step{.request = id});
  ShareStep& step = flight.call.steps.emplace_back(ShareStep{
      .worker = asked.worker, .session = asked.session, .max_records = asked.max_records});
  if (request.acknowledges) {
    step.acks = asked.acks;
    step.repeated = request.is_repeated;
    step.close = asked.close;
  }

  for (AckSet& acks : step.acks) {
    acks.partition = flight.IndexOf(asked.partitions[static_cast<size_t>(acks.partition)]);
    flight.elements += acks.ranges.size();
  }

  for (const int32_t own : chosen) {
    ShareSource& source = *request.sources[static_cast<size_t>(own)]->source;
    step.sources.push_back(source.Ask(flight.IndexOf(source.id()), asked.max_records));
    sent.fetched[step.sources.back().partition] = own;
  }
  if (!chosen.empty()) flight.call.user = asked.user;
}

std::vector<int32_t> ShareAgent::ChooseSources(const Request& request) {
  std::vector<int32_t> chosen;
  if (!request.fetches) return chosen;
  // An acknowledgement may make room in a partition that has no offer now.
  std::vector<bool> is_acknowledged(request.sources.size());
  for (const AckSet& acks : request.asked.acks) {
    is_acknowledged[static_cast<size_t>(acks.partition)] = request.acknowledges;
  }

  for (const int32_t own : request.asked.fetched) {
    const ShareSource& source = *request.sources[static_cast<size_t>(own)]->source;
    const bool may_gain_room = source.is_open() && is_acknowledged[static_cast<size_t>(own)];
    if (source.has_spare_records() || may_gain_room) chosen.push_back(own);
  }
  if (chosen.empty()) return chosen;

  // Steps of the golden ratio: a plain counter could keep time with the workers, so that one of
  // them always begins with the same partition.
  turn_ += 0x9e3779b97f4a7c15;
  std::rotate(chosen.begin(),
              chosen.begin() + static_cast<int64_t>((turn_ >> 32) * chosen.size() >> 32),
              chosen.end());
  chosen.resize(std::min(chosen.size(), kMaxStepSources));
  return chosen;
}

// A worker over its quota gets no records, but its acknowledgements are not delayed.
bool ShareAgent::AdmitFetch(Request& request) {
  const int64_t now = now_ns();
  if (now < request.paused_until_ns) return false;
  auto allowance = node_.tenants().client_quotas().AllowRead(QuotaClientOfWorker(request.asked));

  base::MemoryPool& memory = node_.response_memory();
  request.uses_reserve = memory.overdrawn(request.asked.user);
  const bool lacks_memory =
      request.uses_reserve &&
      (request.exceeds_reserve || memory.reserve().overdrawn(request.asked.user));
  if (lacks_memory) {
    allowance.pause_ns = std::max(allowance.pause_ns, kMemoryRetryNs);
    // Stalled clients lose their memory only while somebody waits for it.
    if (!memory.short_of_bytes(request.asked.user)) {
      memory.Take(
          1, [](base::MemoryPool::Share /*unused*/) {}, request.asked.user);
    }
  }

  request.allowed_bytes = std::min(request.asked.max_bytes, allowance.max_bytes);
  if (allowance.pause_ns > 0) request.paused_until_ns = now + allowance.pause_ns;
  return allowance.pause_ns == 0;
}

// ---- the answer ----

void ShareAgent::OnExchanged(const Flight& flight,
                             const absl::StatusOr<ShareExchangeAnswer>& answer) {
  --flights_;
  if (!flight.call.notes.empty()) --flights_with_notes_;
  AdvanceSoon();

  for (const Flight::Step& step : flight.steps) {
    Request& request = requests_.at(step.request);
    request.is_busy = false;
    for (const auto& [index, own] : step.fetched) {
      request.sources[static_cast<size_t>(own)]->source->EndAsking(request.asked.max_records);
    }
  }

  is_failing_ = !answer.ok() || IsPassing(answer->error) ||
                (answer->error == ErrorCode::kNone && !AnswersCall(*answer, flight.call));
  if (is_failing_) return Retry(flight);

  if (answer->error != ErrorCode::kNone) {
    for (const Flight::Step& step : flight.steps) {
      requests_.at(step.request).result.error = answer->error;
      Finish(step.request);
    }
    return;
  }

  for (size_t i = 0; i < answer->partitions.size(); ++i) {
    ForEachSourceOf(flight.call.partitions[i], [&](ShareSource& source) {
      source.OnAnswer(answer->partitions[i], flight.call.ticket);
    });
  }

  for (size_t i = 0; i < flight.steps.size(); ++i) {
    Request& request = requests_.at(flight.steps[i].request);
    const ShareExchangeAnswer::Step& result = answer->steps[i];
    if (answer->created) request.result.created = true;
    if (answer->lock_ms > 0) request.result.lock_ms = answer->lock_ms;
    if (request.acknowledges) request.result.ack_errors = result.ack_errors;
    request.acknowledges = false;
    if (result.held_back) request.paused_until_ns = now_ns() + kHeldBackNs;
    if (!result.grants.empty()) Read(flight.steps[i], result.grants, flight.call.ticket);
  }
}

// The call may have been committed or not.
void ShareAgent::Retry(const Flight& flight) {
  const ShareExchangeCall& call = flight.call;
  retry_ns_ = now_ns() + kExchangeRetryNs;
  bool has_fetched = false;
  for (const Flight::Step& step : flight.steps) {
    requests_.at(step.request).is_repeated = true;
    if (!step.fetched.empty()) has_fetched = true;
  }

  lost_tickets_.insert(lost_tickets_.end(), call.lost_tickets.begin(), call.lost_tickets.end());
  if (has_fetched && lost_tickets_.size() < kMaxLostTickets) lost_tickets_.push_back(call.ticket);
  for (const ReadNote& note : call.notes) {
    notes_.push_back({call.partitions[static_cast<size_t>(note.partition)], note});
  }
  if (call.node_stops) ends_sessions_ = true;
}

// ---- the records ----

void ShareAgent::Read(const Flight::Step& step, std::vector<ShareGrant> grants, int64_t ticket) {
  Request& request = requests_.at(step.request);
  request.is_busy = true;
  if (request.asked.session != 0) has_served_sessions_ = true;

  GrantsToRead wanted{
      .grants = std::move(grants),
      .ticket = ticket,
      .max_records = request.asked.max_records,
      .max_bytes = request.allowed_bytes,
      .only_acquired = request.asked.session == 0,
      .wall_ms = node_.clock().WallMs(),
      .schedules = is_managed_,
      .fails_by_time = fails_by_time_,
      .user = request.asked.user,
      .patience_ns = std::min(request.result.lock_ms * kNsPerMs / 4, kReadPatienceNs)};

  base::MemoryPool& pool = node_.response_memory();
  if (request.uses_reserve) {
    wanted.max_record_bytes = base::kSmallResponseBytes;
    wanted.max_bytes = std::min(wanted.max_bytes, base::kSmallResponseBytes);
    wanted.only_acquired = true;
  }

  // Without a copy in a dead letter, failing would not save a job from retention.
  // A native worker's first fetch precedes the dead-letter topic.
  const bool may_save = copies_failed_ || (awaits_letters_ && request.asked.session == 0);
  const auto view = may_save ? node_.metadata() : nullptr;
  for (ShareGrant& grant : wanted.grants) {
    grant.partition = step.fetched.at(grant.partition);
    const ShareSource& source = *request.sources[static_cast<size_t>(grant.partition)]->source;
    wanted.readers[grant.partition] = source.reader();
    wanted.unreachable_below[grant.partition] = source.unreachable_below();

    const cluster::Topic* const topic =
        view ? view->metadata.FindTopic(source.id().topic) : nullptr;
    if (topic != nullptr && DeletesByAge(topic->settings)) {
      wanted.retention_ms[grant.partition] = topic->settings.retention_ms;
    }
  }

  auto done = scope_.Bind(
      [this, id = step.request, ticket](ReadGrants read) { OnRead(id, ticket, std::move(read)); });
  dependencies_.reader.Post([&memory = request.uses_reserve ? pool.reserve() : pool,
                             granted = std::move(wanted), then = std::move(done)]() mutable {
    ReadGrantedRecords(std::move(granted), memory, std::move(then));
  });
}

void ShareAgent::OnRead(int64_t id, int64_t ticket, ReadGrants read) {
  AdvanceSoon();
  Request& request = requests_.at(id);
  const ShareRequest& asked = request.asked;
  request.is_busy = false;
  request.exceeds_reserve = read.too_large;

  std::map<int32_t, int64_t> gaps;
  for (const ReadNote& note : read.notes) {
    notes_.push_back({asked.partitions[static_cast<size_t>(note.partition)], note});
    if (note.type == ReadNote::Type::kNoRecords) gaps[note.partition] += note.end - note.first;
  }

  for (const auto& [own, partition] : read.partitions) {
    ShareSource& source = *request.sources[static_cast<size_t>(own)]->source;
    source.NoteDensity(read.records, gaps[own]);
    if (!partition.status.ok()) {
      source.Fail(partition.status);
      request.result.partitions[own].status = partition.status;
    }
    if (asked.may_read && !asked.may_read(source.id().topic)) {
      request.result.partitions[own].status =
          absl::PermissionDeniedError("the permission was revoked during the wait");
      request.fetches = false;
    }
  }

  for (const auto& [own, offset] : read.late) {
    request.sources[static_cast<size_t>(own)]->source->Preload(offset);
  }
  if (read.records == 0) return;

  // Other workers of the user may have used up the quota since the grant.
  bool delivers = request.fetches;
  if (delivers) {
    const auto charge = node_.tenants().client_quotas().ChargeRead(
        QuotaClientOfWorker(asked), read.bytes, cluster::ClientQuotas::InDebt::kRefuse);
    delivers = !charge.refused;
  }
  if (delivers) {
    request.result.partitions = std::move(read.partitions);
    request.result.memory = std::move(read.memory);
    return Finish(id);
  }

  for (const auto& [own, partition] : read.partitions) {
    for (const ShareGrant& grant : partition.acquired) {
      notes_.push_back({asked.partitions[static_cast<size_t>(own)],
                        {.ticket = ticket, .first = grant.first, .end = grant.end}});
    }
  }
}

}  // namespace cairn::groups
