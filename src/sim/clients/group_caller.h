// GroupCaller: a client that asks the coordinator of a consumer group.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "broker/internal_topic.h"
#include "groups/coordinators.h"
#include "sim/client.h"
#include "sim/workload.h"

namespace cairn::sim {

// Asks the coordinator, and gives up after a while.
class GroupCaller : public Client {
 protected:
  static constexpr char kTopic[] = "orders";
  static constexpr int64_t kAnswerMs = 6'000;

  // `group` has to live in partition 0 of the topic of groups, the only one here.
  GroupCaller(SimCluster& cluster, Workload& workload, std::string name, std::string group)
      : Client(cluster, workload, std::move(name)), group_(std::move(group)) {}

  // Of the group's topic; it gets more.
  int32_t CountPartitions() const {
    const auto view = cluster_.Metadata();
    const cluster::Topic* const topic =
        view == nullptr ? nullptr : view->metadata.FindTopic(kTopic);
    return topic == nullptr ? 1 : static_cast<int32_t>(topic->partitions.size());
  }

  // A coordinator removes offsets whose topic ID it does not know.
  base::Uuid TopicId() const {
    const auto view = cluster_.Metadata();
    const cluster::Topic* const topic =
        view == nullptr ? nullptr : view->metadata.FindTopic(kTopic);
    if (topic != nullptr) topic_id_ = topic->id;
    return topic_id_;
  }

  // `call` gets the coordinator and what to call with its answer. `done` is called once: without an
  // answer when there was no coordinator, or not in time.
  template <typename Answer, typename Call>
  void Ask(int64_t timeout_ms, const Call& call,
           absl::AnyInvocable<void(std::optional<Answer>)> done) {
    const auto access = FindPartition(std::string(broker::kGroupsTopic.name), 0, false);
    struct Pending {
      absl::AnyInvocable<void(std::optional<Answer>)> done;
      void Finish(std::optional<Answer> answer) {
        if (auto taken = std::exchange(done, nullptr)) taken(std::move(answer));
      }
    };
    // Shared by the answer and the timeout: the first one takes it.
    const auto pending = std::make_shared<Pending>(Pending{std::move(done)});
    if (!access) return world_.After(200, [pending] { pending->Finish(std::nullopt); });
    world_.After(timeout_ms, [pending] { pending->Finish(std::nullopt); });
    const auto answer = [self = shared_from_this(), this, number = access->machine,
                         boot = access->boot, pending](std::optional<Answer> given) {
      world_.fabric.Post([self, this, number, boot, pending, given = std::move(given)] {
        // What a machine says with the power gone reaches nobody.
        const Machine& asked = cluster_.machine(number);
        if (asked.boot_number() == boot && asked.up()) pending->Finish(given);
      });
    };
    cluster_.machine(access->machine)
        .groups()
        .With(group_,
              [call, answer](groups::Coordinator* coordinator, groups::ErrorCode /*error*/) {
                if (coordinator == nullptr) return answer(std::nullopt);
                call(*coordinator, [answer](const Answer& given) { answer(given); });
              });
  }

  // Where the group stands in a partition; -1: nowhere.
  static int64_t OffsetIn(const groups::GroupTable::Entry* entry, int32_t partition) {
    if (entry == nullptr) return -1;
    const auto offset = entry->offsets.find({kTopic, partition});
    return offset == entry->offsets.end() ? -1 : offset->second.offset;
  }

  const std::string group_;
  mutable base::Uuid topic_id_;  // as it was last seen
};

}  // namespace cairn::sim
