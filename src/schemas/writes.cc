// The part of Registry that commits the records of one request after the other.
#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "cluster/plan/commands/features.h"
#include "log/records.h"
#include "schemas/api/routes.h"
#include "schemas/registry.h"

namespace cairn::schemas {
namespace {

// An append to a silent leader would outlast the request. Its expected offset makes it harmless.
constexpr int64_t kAttemptTimeoutNs = 4'000'000'000;

// Returns a callback for any thread. `then` gets its result or a timeout, whichever comes first.
template <typename Result, typename Then>
auto WithTimeout(const env::Scope& scope, Then then) {
  const auto once = [pending = std::make_shared<std::optional<Then>>(std::move(then))](
                        const absl::Status& outcome) {
    if (!pending->has_value()) return;
    Then taken = std::move(**pending);
    pending->reset();
    taken(outcome);
  };
  scope.After(kAttemptTimeoutNs,
              [once] { once(absl::UnavailableError("the leader does not respond")); });
  return scope.Bind([once](const absl::StatusOr<Result>& result) { once(result.status()); });
}

}  // namespace

void Registry::Write() {
  follower_.CatchUp(Follower::Needs::kRecordsAndConfigs, writes_.front()->deadline_ns,
                    [this](const absl::Status& current) {
                      current.ok() ? DecideAndAppend() : EndWrite(current);
                    });
}

void Registry::DecideAndAppend() {
  Job& job = *writes_.front();
  std::vector<Record> records;
  Reply reply = Decide(job, records);
  // The deletion has found its own effect.
  if (job.unconfirmed && IsAlreadyDeleted(reply.status())) reply = *job.unconfirmed;
  if (records.empty()) return EndWrite(std::move(reply));
  if (absl::Status writable = CheckWritable(); !writable.ok()) return EndWrite(std::move(writable));
  constexpr int32_t kLevel = cluster::feature::kSchemaRegistry.level;
  if (node_.metadata()->metadata.feature_level < kLevel) {
    // A node of an earlier release would not protect the topic.
    return node_.commands().Run(cluster::SetFeatureLevel{kLevel},
                                WithTimeout<cluster::CommandResult>(
                                    scope_, [this](const absl::Status& set) { Retry(set); }));
  }
  if (!follower_.topic()) return CreateTopic();
  // Another attempt must not delete a second "latest" version.
  if (job.request.route->handle == DeleteVersion) job.request.item = *reply;
  Append(records, *std::move(reply));
}

absl::Status Registry::CheckWritable() const {
  const auto& topic = follower_.topic();
  if (topic && topic->settings.mirror.is_read_only()) {
    return ApiError(ApiCode::kNotPermitted,
                    "The registry is read-only, because _schemas is a mirror topic; use the "
                    "source's registry, or run `cairn mirror promote`");
  }
  if (topic && !broker::HasRegistryConfig(topic->settings)) {
    return ApiError(ApiCode::kNotPermitted,
                    "The registry is read-only, because another registry or a restore may write "
                    "_schemas; once that has stopped, set the topic config ",
                    broker::kSchemaRegistryConfig, "=true");
  }
  if (const std::string problem = follower_.table().Problem(); !problem.empty()) {
    return absl::UnavailableError("The registry is read-only, because " + problem);
  }
  return Require(node_.metadata()->metadata, cluster::feature::kSchemaRegistry);
}

void Registry::CreateTopic() {
  broker::TopicSettingsChange settings;
  settings.cleanup_policy = broker::kCleanupCompact;
  settings.max_record_bytes = 8 * kMaxSchemaTextBytes;     // JSON escapes a byte in up to six
  settings.max_batch_bytes = broker::kMaxTopicBatchBytes;  // the tombstones of a whole subject
  settings.kept[std::string(broker::kSchemaRegistryConfig)] = "true";
  // Mirrored records may have IDs of a registry that was not copied.
  const auto view = node_.metadata();
  for (const auto& [number, topic] : view->metadata.topics) {
    if (!topic.settings.mirror) continue;
    settings.kept[std::string(broker::kSchemaGapsConfig)] =
        broker::WithSchemaIdGap({}, node_.clock().WallMs());
    break;
  }
  node_.CreateTopic(std::string(broker::kSchemasTopic), 1, 0, std::move(settings),
                    WithTimeout<broker::TopicInfo>(
                        scope_, [this](const absl::Status& created) { Retry(created); }));
}

void Registry::Append(const std::vector<Record>& records, std::string response) {
  log::BatchBuilder builder;
  const int64_t now_ms = node_.clock().WallMs();
  for (const Record& record : records) builder.Add(record.key, record.value, now_ms);
  follower_.partition()->Produce(
      builder.Take(), follower_.position(),
      WithTimeout<broker::ProduceResult>(
          scope_, [this, body = std::move(response)](const absl::Status& stored) {
            if (stored.ok()) return EndWrite(body);
            if (!base::HasReason(stored, base::reason::kUnexpectedOffset)) {
              writes_.front()->unconfirmed = body;
            }
            Retry(stored);
          }));
}

void Registry::Retry(const absl::Status& why) {
  Job& job = *writes_.front();
  const int64_t pause_ns = base::WithJitter(job.backoff.Next(), random_.Next());
  const bool is_final = absl::IsInvalidArgument(why) || absl::IsResourceExhausted(why) ||
                        base::HasReason(why, base::reason::kMixedVersions);
  if (is_final || (!why.ok() && NowNs() + pause_ns >= job.deadline_ns)) {
    return EndWrite(absl::UnavailableError(base::StrCat("cannot write _schemas: ", why.message())));
  }
  scope_.After(pause_ns, [this] { Write(); });
}

void Registry::EndWrite(Reply reply) {
  const JobPtr job = std::move(writes_.front());
  writes_.pop_front();
  Finish(*job, std::move(reply));
  if (!writes_.empty()) scope_.Post([this] { Write(); });
}

}  // namespace cairn::schemas
