#include "schemas/registry.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "operations/rates.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

constexpr size_t kLeastRequestBytes = 32 << 10;  // limits the number of open requests
constexpr int64_t kMaxQuotaPauseNs = 5'000'000'000;
constexpr int64_t kTroubleIntervalNs = 1'000'000'000;

}  // namespace

Registry::Registry(cluster::Node& node, env::Executor& executor, env::Random& random)
    : node_(node),
      random_(random),
      scope_(executor),
      follower_(node, executor),
      listed_pool_(node.tenants().pools().Add("schema_requests", pool_)) {}

std::shared_ptr<Registry> Registry::Start(cluster::Node& node, env::Executor& executor,
                                          env::Random& random) {
  std::shared_ptr<Registry> registry(new Registry(node, executor, random));
  registry->follower_.Start();
  registry->scope_.Every(kTroubleIntervalNs, [self = registry.get()] {
    self->UpdateTrouble();
    return true;
  });
  node.host().schemas().Set(registry);
  return registry;
}

void Registry::Stop() {
  node_.host().schemas().Set({});
  scope_.Stop();
  follower_.Stop();
  while (!writes_.empty()) EndWrite(cluster::ShuttingDown());
}

void Registry::Serve(const http::Request& request, std::unique_ptr<const operations::Guard> guard,
                     Respond respond) {
  auto admitted = AdmitRequest(request, *guard);
  if (!admitted.ok()) return respond(ToResponse(admitted.status()));
  auto job = std::make_unique<Job>(Job{*std::move(admitted), std::move(guard), std::move(respond)});
  if (scope_.stopped()) return Finish(*job, cluster::ShuttingDown());
  job->user = node_.tenants().pools().UserOf(request.subject, request.principals);
  const auto charge = [&](size_t requests) {
    return ChargeTraffic(node_.tenants().client_quotas(),
                         {.user = request.subject, .principals = request.principals},
                         job->request.route->operation, {.requests = requests});
  };
  if (charge(0) > kMaxQuotaPauseNs) {
    return Finish(*job,
                  ApiError(ApiCode::kTooManyRequests, "The user has exceeded its request quota"));
  }
  const int64_t pause_ns = std::min(charge(1), kMaxQuotaPauseNs);
  // A serialized form takes a parser.
  if (pause_ns == 0 && job->request.route->is_immutable &&
      job->request.Parameter("format") != "serialized") {
    Reply reply = follower_.View([&](const SchemaTable& table) { return FromMemory(*job, table); });
    if (reply.ok()) return Finish(*job, std::move(reply));
  }
  auto lease = pool_->Take(job->user, kLeastRequestBytes + request.body.size());
  if (!lease.ok()) return Finish(*job, lease.status());
  job->lease = *std::move(lease);
  job->deadline_ns = NowNs() + pause_ns + kRequestTimeoutNs;
  auto begin = [this, started = std::move(job)]() mutable { Begin(std::move(started)); };
  if (pause_ns == 0) return scope_.Post(std::move(begin));
  scope_.After(pause_ns, std::move(begin));
}

Reply Registry::FromMemory(const Job& job, const SchemaTable& table) const {
  const auto view = node_.metadata();
  Call call{.request = job.request,
            .guard = *job.guard,
            .table = table,
            .quotas = view->metadata.quotas,
            .may_be_stale = true};
  return job.request.route->handle(call);
}

bool Registry::AnswerFromMemory(Job& job) {
  Reply reply = FromMemory(job, follower_.table());
  if (!reply.ok()) return false;
  Finish(job, std::move(reply));
  return true;
}

void Registry::Begin(JobPtr job) {
  const ApiRequest& request = job->request;
  // A version that others refer to cannot change, and their readers need it without a quorum, too.
  int32_t number = 0;
  const bool is_referenced = request.route->handle == GetVersion &&
                             absl::SimpleAtoi(request.item, &number) &&
                             !follower_.table().Referrers(request.subject, number).empty();
  if ((request.route->is_immutable || (is_referenced && !follower_.FailureFor(0).ok())) &&
      AnswerFromMemory(*job)) {
    return;
  }
  const int64_t deadline_ns = job->deadline_ns;
  follower_.CatchUp(
      Follower::Needs::kRecords, deadline_ns,
      [this, is_referenced, waiting = std::move(job)](const absl::Status& current) mutable {
        if (!current.ok()) {
          if (is_referenced && AnswerFromMemory(*waiting)) return;
          return Finish(*waiting, current);
        }
        std::vector<Record> records;
        Reply reply = Decide(*waiting, records);
        if (records.empty()) return Finish(*waiting, std::move(reply));
        writes_.push_back(std::move(waiting));
        if (writes_.size() == 1) Write();
      });
}

Reply Registry::Decide(Job& job, std::vector<Record>& records) {
  if (NowNs() > job.deadline_ns) return absl::UnavailableError("the request has timed out");
  const auto view = node_.metadata();
  Call call{job.request, *job.guard, follower_.table(), view->metadata.quotas};
  if (const auto& topic = follower_.topic()) {
    // A job whose handler fails ends.
    const std::pair now(topic->id, follower_.position());
    call.is_repeated = std::exchange(job.decided_at, now) == now;
  }
  const std::string gaps = follower_.IdGaps();
  call.gaps = gaps;
  Reply reply = job.request.route->handle(call);
  if (reply.ok()) records = std::move(call.records);
  if (base::HasReason(reply.status(), base::reason::kQuotaExceeded)) {
    node_.tenants().counters().AddRejection(cluster::QuotaKey::kSchemaBytes);
  }
  return reply;
}

void Registry::Finish(Job& job, Reply reply) {
  if (reply.ok() && reply->size() > kLeastRequestBytes &&
      (job.request.route->method == "GET" || job.request.route->handle == EncodeWithVersion)) {
    job.lease = nullptr;
    auto lease = pool_->Take(job.user, reply->size());
    if (!lease.ok()) return job.respond(ToResponse(lease.status()));
    job.lease = *std::move(lease);
  }
  http::Response response = ToResponse(std::move(reply));
  response.held = std::move(job.lease);
  job.respond(std::move(response));
}

void Registry::UpdateTrouble() {
  const SchemaTable& table = follower_.table();
  std::string trouble = table.Problem();
  if (const absl::Status failure = follower_.FailureFor(kRequestTimeoutNs); !failure.ok()) {
    trouble = std::string(failure.message());
  } else if (trouble.empty() && (table.versions() >= kMaxVersions ||
                                 table.bytes() + kMaxSchemaTextBytes > kMaxTableBytes)) {
    trouble = "it is full; delete versions permanently";
  } else if (const std::string* const mode = table.FindSetting(KeyType::kMode, "");
             trouble.empty() && mode != nullptr && *mode == "IMPORT") {
    trouble = "it is in IMPORT mode; after the import, run `cairn schema mode --reset`";
  }
  const auto view = node_.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(broker::kSchemasTopic);
  // The topic of another registry is that registry's concern.
  if (topic == nullptr || !broker::HasRegistryConfig(topic->settings)) trouble.clear();
  const base::MutexLock lock(mutex_);
  trouble_ = trouble.empty() ? "" : "its schema registry rejects new schemas: " + trouble;
}

std::string Registry::Trouble() const {
  const base::MutexLock lock(mutex_);
  return trouble_;
}

uint64_t Registry::QuotaBytes(std::string_view prefix) const {
  return follower_.View([prefix](const SchemaTable& table) { return table.QuotaBytes(prefix); });
}

RegistryStats Registry::stats() const {
  return follower_.View([this](const SchemaTable& table) {
    return RegistryStats{table.subjects().size(), table.versions(), table.bytes(),
                         rejected_batches_};
  });
}

}  // namespace cairn::schemas
