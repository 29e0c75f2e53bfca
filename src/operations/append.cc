#include "operations/append.h"

#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/schema_topic.h"
#include "groups/groups_topic.h"
#include "operations/catalog.h"

namespace cairn::operations {
namespace {

constexpr int64_t kAppendPollNs = 20'000'000;
// Outlasts the clock check. It ends the polling on an executor that is drained at a stop.
constexpr int kMaxAppendPolls = 300;

void PollUntilReady(const cluster::Node& node, env::Executor& timers, int polls_left,
                    absl::AnyInvocable<void()> ready) {
  if (polls_left == 0 || IsReadyToAppend(node)) return ready();
  timers.PostAfter(kAppendPollNs, [&node, &timers, polls_left, then = std::move(ready)]() mutable {
    PollUntilReady(node, timers, polls_left - 1, std::move(then));
  });
}

absl::Status CheckSchemaTopicRule(const cluster::Node& node, const Guard& guard,
                                  const Append& append) {
  if (append.topic != broker::kSchemasTopic || append.appender == Appender::kMirror)
    return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo info, node.DescribeTopic(append.topic));
  if (!broker::IsWrittenByRegistry(append.topic, info.settings)) return absl::OkStatus();
  if (append.appender == Appender::kProducer) return broker::SchemaTopicHasWriter();
  // A restore and the mirror check where the log ends, so they cannot overwrite a registration.
  return guard.Check(kAdministerSchemas, {});
}

absl::Status CheckMirrorTopicRule(const cluster::Node& node, const Guard& guard,
                                  const Append& append) {
  // The leader of a read-only mirror topic rejects every batch without an expected offset itself.
  if (append.appender == Appender::kProducer || append.appender == Appender::kKafkaMirror)
    return absl::OkStatus();
  const auto view = node.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(append.topic);
  if (topic == nullptr) return absl::UnavailableError("the topic has just changed; try again");
  const bool read_only = topic->settings.mirror.is_read_only();
  if (append.appender != Appender::kMirror)
    return read_only ? broker::TopicIsMirror() : absl::OkStatus();
  // Only a denial belongs in the audit log: a mirror sends many requests.
  CAIRN_RETURN_IF_ERROR(guard.Require(kProduceAsMirror, {.name = append.topic}));
  if (read_only && append.mirror_topic_id == topic->id.ToString()) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("topic \"", append.topic, "\" ",
                   read_only ? "was deleted and created again" : "is not a read-only mirror topic"),
      base::reason::kNotAMirror);
}

}  // namespace

absl::Status AuthorizeAppend(const cluster::Node& node, const Guard& guard, const Append& append) {
  CAIRN_RETURN_IF_ERROR(groups::CheckMayWrite(node, append.topic));
  CAIRN_RETURN_IF_ERROR(CheckSchemaTopicRule(node, guard, append));
  return CheckMirrorTopicRule(node, guard, append);
}

void WhenReadyToAppend(const cluster::Node& node, env::Executor& timers,
                       absl::AnyInvocable<void()> ready) {
  PollUntilReady(node, timers, kMaxAppendPolls, std::move(ready));
}

}  // namespace cairn::operations
