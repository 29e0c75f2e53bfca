// AnsweringNodes: the nodes that this node hears, itself or through a peer. Clients are sent only
// to them.
//
// Clients call every listed node, and wait for dead ones. So silent nodes are left out, and so are
// those that cannot catch up with the metadata. If this node hears no majority, it may be cut off
// itself, and lists the silent nodes, too. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "cluster/peers/contacts.h"

namespace cairn::cluster {

class AnsweringNodes {
 public:
  // How long a node counts as recently lost.
  static constexpr int64_t kRecentlyLostMs = 30'000;

  struct Observation {
    size_t members = 0;               // this node included
    std::set<NodeId> heard;           // the nodes that answer
    std::map<NodeId, NodeId> relays;  // for silent nodes that a peer hears: that peer
    std::vector<NodeId> missing_voters;
    std::shared_ptr<const Contacts> contacts = std::make_shared<Contacts>();
    std::set<NodeId> lacking_metadata = {};  // they run, but serve no Kafka client
  };
  // `now_ms` is monotonic.
  void Update(Observation observation, int64_t now_ms) {
    const base::MutexLock lock(mutex_);
    seen_ = std::move(observation);
    for (const NodeId node : seen_.heard) answered_ms_[node] = now_ms;
    for (const auto& [node, relay] : seen_.relays) answered_ms_[node] = now_ms;
    for (const NodeId node : seen_.lacking_metadata) answered_ms_.erase(node);
    std::erase_if(answered_ms_,
                  [now_ms](const auto& last) { return now_ms - last.second > kRecentlyLostMs; });
  }

  bool Has(NodeId node) const {
    const base::MutexLock lock(mutex_);
    if (seen_.lacking_metadata.contains(node)) return false;
    const bool hears_majority = seen_.heard.size() > seen_.members / 2;
    return !hears_majority || seen_.heard.contains(node) || seen_.relays.contains(node);
  }
  // True if the node has answered within kRecentlyLostMs.
  bool HadRecently(NodeId node) const {
    const base::MutexLock lock(mutex_);
    return answered_ms_.contains(node);
  }
  // True if the node answers this one now, even while this node hears no majority.
  bool Hears(NodeId node) const {
    const base::MutexLock lock(mutex_);
    return seen_.heard.contains(node);
  }
  // The peer through which a silent node can be called; 0 if the node answers, or no peer hears it.
  NodeId RelayFor(NodeId node) const {
    const base::MutexLock lock(mutex_);
    const auto found = seen_.relays.find(node);
    return found == seen_.relays.end() ? NodeId() : found->second;
  }
  std::set<NodeId> heard() const {
    const base::MutexLock lock(mutex_);
    return seen_.heard;
  }
  // The controller's silent voters, if the others are no majority. Otherwise empty.
  std::vector<NodeId> missing_voters() const {
    const base::MutexLock lock(mutex_);
    return seen_.missing_voters;
  }
  std::shared_ptr<const Contacts> contacts() const {
    const base::MutexLock lock(mutex_);
    return seen_.contacts;
  }

 private:
  mutable base::Mutex mutex_;
  Observation seen_ CAIRN_GUARDED_BY(mutex_);
  std::map<NodeId, int64_t> answered_ms_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
