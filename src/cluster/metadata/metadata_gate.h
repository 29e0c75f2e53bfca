// MetadataGate: keeps a node from acting on outdated metadata (docs/adr/0062). It has two rules:
//
//   1. A node that starts describes topics, serves Kafka clients, and uses passwords, policies, ACLs
//      and queue settings only after it has caught up once.
//   2. An irreversible action first chooses what to delete, and then confirms its settings.
//
// A barrier that finds the local replica behind fetches the metadata, and makes it the node's view.
//
// The gate writes nothing to disk. Thread-safe, except the marked functions.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cluster/metadata/controller.h"
#include "env/scope.h"

namespace cairn::cluster {

class Peers;

class MetadataGate {
 public:
  // All dependencies outlive the gate.
  struct Dependencies {
    const env::Clock* clock;
    env::Executor* loop;  // the controller's
    Controller* controller;
    Peers* peers;
    std::function<NodeId()> self;
    std::function<NodeId()> find_controller;  // as NodeCore::ControllerToCall
  };
  using View = std::shared_ptr<const MetadataView>;

  explicit MetadataGate(Dependencies dependencies);

  // ---- rule 1. Ask before reading the metadata: the answer says nothing about an earlier read.
  // ----

  // Stays true when the node loses the controller.
  bool caught_up() const { return dependencies_.controller->informed(); }
  // Errors: UNAVAILABLE with NOT_LEADER, which clients retry.
  absl::Status CheckCaughtUp() const;
  // The time since the node has opened its data directory.
  int64_t running_ms() const { return NowMs() - created_ms_; }

  // Notes the topics that the node's own log has changed since its snapshot. Call it at the start.
  void NoteChanges(const Metadata& snapshot, const Metadata& with_log);
  // True for such a topic. The node does not serve it before it has caught up.
  bool ChangedSinceSnapshot(TopicNumber topic) const;

  // ---- rule 2 ----

  // True while the local replica of the metadata is closed, for example on a full disk.
  bool frozen() const;
  // True while only a barrier tells the node of changes: it is frozen, reaches the controller
  // only through a peer, or its replica has not reached the fetched metadata.
  bool misses_changes() const;

  // Calls `done`, on the controller's loop, with metadata that includes every change committed
  // before this call. Concurrent calls share a read barrier. Waits for a controller without a
  // limit, so each caller must bound its own outstanding calls.
  using Done = absl::AnyInvocable<void(View confirmed)>;
  void Confirm(Done done);

  // How long the oldest call of Confirm has waited; 0 if none waits.
  int64_t waiting_ms() const;

  // ---- on the controller's loop ----

  // Begins a barrier, unless one is under way.
  void Refresh();
  // A line for `cairn cluster why`, or "".
  std::string Trouble() const;
  // Drops the waiting calls, and all later ones.
  void Stop();

 private:
  static constexpr int64_t kNoWait = INT64_MAX;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void Enqueue(Done done);
  void BeginBarrier();
  bool IsCurrentAlone(const MetadataView& view) const;
  NodeId NodeToAsk(const Metadata& metadata) const;
  // False while the local replica gets no entries from the controller that was asked.
  bool Follows() const;
  void AwaitApplied(Offset end);
  // Replays the controller's log into `copy`, from index `from` until it reaches `end`.
  void Fetch(const std::shared_ptr<MetadataView>& copy, Index from, Offset end);
  void Retry(const absl::Status& why);
  void Finish();

  const Dependencies dependencies_;
  const int64_t created_ms_ = NowMs();
  env::Scope scope_;
  std::vector<Done> covered_;  // by the barrier that is under way
  std::vector<Done> queued_;   // came after it began
  NodeId asked_;
  absl::Status failure_;  // of the last barrier
  std::atomic<int64_t> waiting_since_ms_{kNoWait};

  mutable base::Mutex mutex_;
  std::set<TopicNumber> changed_topics_ CAIRN_GUARDED_BY(mutex_);
};

// Whether the group's topic exists in both, with equal settings.
bool HasSameSettings(const MetadataView& chosen, const MetadataView& confirmed, GroupId group);

}  // namespace cairn::cluster
