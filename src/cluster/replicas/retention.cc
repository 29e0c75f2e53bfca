#include "cluster/replicas/retention.h"

#include <utility>

#include "base/gather.h"
#include "env/ownership.h"

namespace cairn::cluster {

void Retention::Start() {
  core_.scope.Every(core_.options.broker.retention_interval_ms * 1'000'000, [this] {
    RunPass();
    return true;
  });
}

void Retention::RunPass() {
  CAIRN_DCHECK_ON(core_.scope.executor());
  if (std::exchange(is_choosing_, true)) return;
  const MetadataGate::View view = core_.gate->newest();
  const base::Gather<std::vector<Expired>> pass(
      core_.scope.Bind([this, view](std::vector<Expired> expired) {
        is_choosing_ = false;
        ConfirmAndRemove(view, std::move(expired));
      }));
  for (const auto& hosted : core_.host->All()) {
    const Topic* const topic = view->metadata.FindTopic(TopicOf(hosted->spec.group));
    if (hosted->partition == nullptr || topic == nullptr) continue;
    const log::RetentionPolicy policy = broker::RetentionOf(topic->settings);
    hosted->partition->ChooseExpired(
        policy,
        pass.Part([weak = std::weak_ptr(hosted), policy](std::vector<Expired>& all, Offset before) {
          if (before != Offset()) all.push_back({weak, policy, before});
        }));
  }
}

void Retention::ConfirmAndRemove(const MetadataGate::View& chosen_by,
                                 std::vector<Expired> expired) {
  if (expired.empty() || std::exchange(is_confirming_, true)) return;
  core_.gate->Confirm(
      [this, chosen_by, all = std::move(expired)](const MetadataGate::View& confirmed) {
        CAIRN_DCHECK_ON(core_.scope.executor());
        is_confirming_ = false;
        for (const Expired& one : all) {
          const auto hosted = one.hosted.lock();
          if (hosted != nullptr && HasSameSettings(*chosen_by, *confirmed, hosted->spec.group)) {
            hosted->partition->ApplyRetention(one.policy, one.before);
          }
        }
      });
}

}  // namespace cairn::cluster
