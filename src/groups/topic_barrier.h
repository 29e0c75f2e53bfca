// TopicBarrier: lets a coordinator's requests wait, for a limited time, until the catalog has
// confirmed its topics with the controller (docs/adr/0088).
//
// One confirmation is under way at a time, and requests share it. Belongs to the executor.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "env/executor.h"
#include "env/scope.h"
#include "groups/topic_catalog.h"

namespace cairn::groups {

class TopicBarrier {
 public:
  // A barrier takes a few round trips. Longer waits mean that there is no controller.
  static constexpr int64_t kWaitMs = 1'000;

  using Done = absl::AnyInvocable<void(bool is_confirmed)>;

  // Both outlive the barrier.
  TopicBarrier(env::Executor& executor, const TopicCatalog& topics)
      : topics_(topics), scope_(executor) {}

  // `done` gets true when the catalog includes every change before this call. It gets
  // false once a confirmation has taken kWaitMs, and at once until that one has arrived.
  void Await(Done done);
  // Answers the waiting calls, and all later ones, with false.
  void Stop();

 private:
  void Begin();
  void Finish();
  void Watch(int64_t waited_ms);
  void GiveUp();

  const TopicCatalog& topics_;
  env::Scope scope_;
  std::vector<Done> covered_;  // by the confirmation that is under way
  std::vector<Done> queued_;   // came after it began
  bool is_under_way_ = false;
  bool is_overdue_ = false;
  env::Executor::TimerId timer_ = 0;
};

}  // namespace cairn::groups
