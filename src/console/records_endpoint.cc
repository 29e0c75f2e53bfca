#include "console/records_endpoint.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "console/json_answer.h"
#include "console/read_quota.h"

namespace cairn::console {
namespace {

// Approximate limit of the bytes read for one answer: a few milliseconds of the disk.
constexpr size_t kMaxReadBytes = 4 << 20;
// How long a request waits for existing records, regardless of the query's wait.
constexpr int64_t kArchiveWaitNs = 20'000'000'000;

}  // namespace

struct RecordsEndpoint::Poll {
  http::Request request;
  http::RouteTable::Respond respond;
  int64_t start_ns = 0;
  // Set by Admit.
  RecordsQuery query;
  uint64_t guard_version = 0;
  std::shared_ptr<broker::Partition> partition;
  base::SharedPool::Lease lease;

  // Used on the executor.
  std::optional<decoding::RecordDecoder> decoder;
  std::optional<RecordsWriter> writer;  // set once the first read has found the start
  size_t read_bytes = 0;
  bool finished = false;
  broker::Reading reading;
  env::Executor::TimerId timer = 0;  // cancels it
};

RecordsEndpoint::RecordsEndpoint(Dependencies dependencies)
    : dependencies_(std::move(dependencies)), workers_(*dependencies_.executor) {}

RecordsEndpoint::~RecordsEndpoint() = default;

void RecordsEndpoint::AddTo(const monitoring::GuardedRoutes& routes) {
  routes.AddWaiting(
      "/records.json", operations::kConsume,
      [self = shared_from_this()](const http::Request& request, http::RouteTable::Respond respond) {
        return self->Ask(request, std::move(respond));
      });
}

http::RouteTable::Abandon RecordsEndpoint::Ask(const http::Request& request,
                                               http::RouteTable::Respond respond) {
  auto poll = std::make_shared<Poll>();
  poll->request = request;
  poll->respond = std::move(respond);
  poll->start_ns = dependencies_.clock->MonotonicNs();
  const absl::Status admitted = Admit(*poll);
  if (!admitted.ok()) {
    Report(*poll, admitted);
    poll->respond(JsonError(admitted));
    return [] {};
  }
  env::Executor& executor = *dependencies_.executor;
  executor.PostAfter(ChargeRequest(*dependencies_.quotas, request),
                     [self = shared_from_this(), poll] { self->Begin(poll); });
  return [self = shared_from_this(), poll] {
    self->dependencies_.executor->Post(
        [self, poll] { self->Release(poll, absl::CancelledError("the client disconnected")); });
  };
}

absl::Status RecordsEndpoint::Admit(Poll& poll) {
  CAIRN_RETURN_IF_ERROR(dependencies_.guard.CheckIdentity(poll.request));
  if (dependencies_.own_hosts != nullptr) {
    CAIRN_RETURN_IF_ERROR(dependencies_.own_hosts->Check(poll.request.host));
  }
  CAIRN_ASSIGN_OR_RETURN(poll.query, RecordsQuery::Parse(poll.request.query));
  poll.guard_version = dependencies_.guard.version();
  CAIRN_RETURN_IF_ERROR(
      dependencies_.guard.Check(poll.request, operations::kConsume, poll.query.topic));
  CAIRN_ASSIGN_OR_RETURN(poll.partition,
                         dependencies_.broker->FindPartition(poll.query.topic, poll.query.partition,
                                                             broker::Isolation::kCommitted));
  CAIRN_ASSIGN_OR_RETURN(poll.lease, pool_->Take(dependencies_.pools->UserOf(
                                         poll.request.subject, poll.request.principals)));
  return absl::OkStatus();
}

void RecordsEndpoint::Begin(const PollPtr& poll) {
  if (poll->finished) return;
  if (stopped_) return Finish(poll, ShuttingDown());
  polls_.insert(poll);
  const RecordsQuery& query = poll->query;
  auto where = broker::LogPlace::At(query.offset);
  if (query.from == RecordsFrom::kEarliest) where = broker::LogPlace::Start();
  if (query.from == RecordsFrom::kLatest) where = broker::LogPlace::End();
  // If another node has the records, it must tell where they end.
  const bool knows_ends = poll->partition->Find(broker::LogPlace::Start()).ok();
  const bool asks = !knows_ends && query.from != RecordsFrom::kEarliest;
  Read(poll, where, 0, {.end = asks ? broker::EndIs::kKnown : broker::EndIs::kAny});
}

void RecordsEndpoint::Read(const PollPtr& poll, broker::LogPlace where, size_t max_bytes,
                           broker::ReadUntil until) {
  env::Executor& executor = *dependencies_.executor;
  const bool follows = until.at_end == broker::ReadUntil::AtEnd::kWait;
  const int64_t wait_ns = std::max(poll->query.wait_ns, follows ? 0 : kArchiveWaitNs);
  poll->timer = executor.PostAfter(poll->start_ns + wait_ns - dependencies_.clock->MonotonicNs(),
                                   [poll] { poll->reading.Cancel(); });
  poll->reading = poll->partition->Read(
      where, max_bytes, std::move(until), workers_,
      [self = shared_from_this(), poll, &executor,
       kept = poll->partition](absl::StatusOr<broker::FetchResult> fetched) {
        executor.Post([self, poll, fetched = std::move(fetched)] { self->OnRead(poll, fetched); });
      });
}

void RecordsEndpoint::OnRead(const PollPtr& poll,
                             const absl::StatusOr<broker::FetchResult>& fetched) {
  if (poll->finished) return;
  dependencies_.executor->Cancel(poll->timer);
  if (absl::IsCancelled(fetched.status()) && poll->writer) return Answer(poll);  // the wait is over
  absl::Status status = fetched.ok() ? CheckAgain(*poll) : fetched.status();
  const bool is_first = !poll->writer;
  if (status.ok() && is_first) {
    poll->decoder.emplace(dependencies_.record_schemas(poll->request), poll->query.topic);
    poll->writer.emplace(poll->query, *poll->decoder, fetched->from);
  }
  if (status.ok()) status = poll->writer->Add(*fetched);
  if (!status.ok()) return Finish(poll, status);
  const RecordsWriter& writer = *poll->writer;
  for (const log::Entry& entry : fetched->entries) poll->read_bytes += entry.size_bytes();
  // Several reads may be needed, because values that are cut may be many times larger than the
  // answer.
  const bool has_more = !fetched->entries.empty() && !writer.full() &&
                        writer.next() < fetched->high_watermark && poll->read_bytes < kMaxReadBytes;
  const auto next = broker::LogPlace::At(writer.next());
  if (is_first && writer.next() > fetched->high_watermark) {
    return Read(poll, next, poll->query.max_bytes, {.at_end = broker::ReadUntil::AtEnd::kConfirm});
  }
  if (is_first || has_more) return Read(poll, next, poll->query.max_bytes, {});
  const int64_t waited_ns = dependencies_.clock->MonotonicNs() - poll->start_ns;
  if (writer.records() > 0 || waited_ns >= poll->query.wait_ns) return Answer(poll);
  Read(poll, next, poll->query.max_bytes, {.at_end = broker::ReadUntil::AtEnd::kWait});
}

absl::Status RecordsEndpoint::CheckAgain(Poll& poll) const {
  const monitoring::HttpGuard& guard = dependencies_.guard;
  if (guard.version() == poll.guard_version) return absl::OkStatus();
  poll.guard_version = guard.version();
  return guard.Check(poll.request, operations::kConsume, poll.query.topic);
}

void RecordsEndpoint::Answer(const PollPtr& poll) {
  const absl::Status charged =
      ChargeRecords(*dependencies_.quotas, poll->request, poll->writer->bytes());
  if (!charged.ok()) return Finish(poll, charged);
  poll->partition->CountConsumed(poll->writer->records(), poll->writer->bytes());
  Finish(poll, absl::OkStatus(), poll->writer->Json());
}

void RecordsEndpoint::Finish(const PollPtr& poll, const absl::Status& status, std::string json) {
  if (poll->finished) return;
  auto respond = std::move(poll->respond);
  Release(poll, status);
  respond(status.ok() ? JsonAnswer(std::move(json)) : JsonError(status));
}

void RecordsEndpoint::Release(const PollPtr& poll, const absl::Status& status) {
  if (std::exchange(poll->finished, true)) return;
  poll->lease.reset();
  poll->reading.Cancel();
  dependencies_.executor->Cancel(poll->timer);
  poll->partition = nullptr;
  polls_.erase(poll);
  Report(*poll, status);
}

void RecordsEndpoint::Report(const Poll& poll, const absl::Status& status) const {
  rpc::RpcObserver& observer = *dependencies_.observer;
  if (!observer.WantsRpc(status.code())) return;
  observer.OnRpc({.method = "GET /records.json",
                  .peer = poll.request.address,
                  .subject = poll.request.subject,
                  .topic = poll.query.topic,
                  .partition = poll.query.partition.value(),
                  .status = status,
                  .duration_ns = dependencies_.clock->MonotonicNs() - poll.start_ns,
                  .requests = 1,
                  .responses = status.ok() ? 1u : 0u});
}

void RecordsEndpoint::Stop(absl::AnyInvocable<void()> done) {
  dependencies_.executor->Post([self = shared_from_this(), done = std::move(done)]() mutable {
    self->stopped_ = true;
    while (!self->polls_.empty()) {
      const PollPtr poll = *self->polls_.begin();
      self->Finish(poll, ShuttingDown());
    }
    done();
  });
}

}  // namespace cairn::console
