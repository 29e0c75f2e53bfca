#include "cluster/replicas/retention.h"

#include <utility>

#include "env/ownership.h"

namespace cairn::cluster {

Retention::Retention(NodeCore& core)
    : core_(core),
      pass_duty_(core.duties, telemetry::Duty::kRetention, "the pass over all partitions") {}

void Retention::Start() {
  const int64_t interval_ms = core_.options.broker.retention_interval_ms;
  core_.scope.Every(interval_ms * 1'000'000, [this] {
    RunPass();
    return true;
  });

  if (interval_ms <= kLowSpacePassMs) return;
  core_.scope.Every(kLowSpacePassMs * 1'000'000, [this] {
    if (core_.IsLowOnSpace()) RunPass();
    return true;
  });
}

void Retention::RunPass() {
  CAIRN_DCHECK_ON(core_.scope.executor());
  if (is_choosing_) return;
  is_choosing_ = true;
  pass_duty_.MarkDue();

  const MetadataGate::View view = core_.metadata();
  const base::Gather<Choices> pass(core_.scope.Bind([this](Choices choices) {
    is_choosing_ = false;
    pass_duty_.Report(absl::OkStatus());
    OnChosen(std::move(choices));
  }));
  for (const auto& hosted : core_.host->All()) Choose(hosted, view, pass);
}

void Retention::RequestPass(GroupId group) {
  core_.scope.Post([this, group] {
    const auto hosted = core_.host->Find(group);
    if (hosted == nullptr || requested_.contains(group)) return;
    requested_.insert(group);

    const base::Gather<Choices> pass(core_.scope.Bind([this, group](Choices choices) {
      requested_.erase(group);
      OnChosen(std::move(choices));
    }));
    Choose(hosted, core_.metadata(), pass);
  });
}

void Retention::Choose(const std::shared_ptr<const broker::HostedReplica>& hosted,
                       const MetadataGate::View& view, const base::Gather<Choices>& pass) {
  const GroupId group = hosted->spec.group;
  const Topic* const topic = view->metadata.FindTopic(TopicOf(group));
  if (hosted->partition == nullptr || topic == nullptr) return;

  log::RetentionPolicy policy = broker::RetentionOf(topic->settings);
  const bool may_be_trimmed =
      broker::HasLocalRetention(topic->settings) || topic->settings.was_trimmed;
  policy.follows_archive =
      !topic->restored_from.empty() || (may_be_trimmed && !view->metadata.archive_store.is_nil());
  auto note = [group, view, policy, weak = std::weak_ptr(hosted)](Choices& all, Offset before) {
    if (before == Offset()) return;
    all[group] = {.hosted = weak, .chosen_by = view, .policy = policy, .before = before};
  };
  hosted->partition->ChooseExpired(policy, pass.Part(std::move(note)));
}

void Retention::OnChosen(Choices choices) {
  for (auto& [group, expired] : choices) unconfirmed_.insert_or_assign(group, std::move(expired));
  ConfirmAndRemove();
}

// The gate reports a confirmation that takes long.
void Retention::ConfirmAndRemove() {
  if (unconfirmed_.empty() || is_confirming_) return;
  is_confirming_ = true;

  core_.gate->Confirm(
      [this, choices = std::exchange(unconfirmed_, {})](const MetadataGate::View& confirmed) {
        CAIRN_DCHECK_ON(core_.scope.executor());
        for (const auto& [group, expired] : choices) {
          const auto hosted = expired.hosted.lock();
          if (hosted != nullptr && HasSameSettings(*expired.chosen_by, *confirmed, group)) {
            hosted->partition->TrimBefore(expired.before, expired.policy);
          }
        }
        is_confirming_ = false;
        ConfirmAndRemove();
      });
}

}  // namespace cairn::cluster
