// PeerAddresses: the possible addresses of the other nodes, the most likely one first.
//
// A node is identified by its data directory, because containers and virtual machines come back
// under other addresses. The address that a node told itself comes first. The address in the
// metadata may be old and comes next. Dialling shows which one is right. Thread-safe.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"

namespace cairn::cluster {

class PeerAddresses {
 public:
  // The node has introduced itself, or the metadata describes it. Returns its addresses.
  std::vector<std::string> Introduced(NodeId node, const std::string& address) {
    base::MutexLock lock(mutex_);
    Known& known = nodes_[node];
    known.said = address;
    return Of(known);
  }
  std::vector<std::string> Described(NodeId node, const std::string& address) {
    base::MutexLock lock(mutex_);
    Known& known = nodes_[node];
    known.described = address;
    return Of(known);
  }

  // The addresses of the nodes that introduced themselves.
  std::vector<std::string> Met() const {
    base::MutexLock lock(mutex_);
    std::vector<std::string> addresses;
    for (const auto& [node, known] : nodes_) {
      if (!known.said.empty()) addresses.push_back(known.said);
    }
    return addresses;
  }

 private:
  struct Known {
    std::string said;
    std::string described;
  };
  static std::vector<std::string> Of(const Known& known) {
    std::vector<std::string> addresses;
    if (!known.said.empty()) addresses.push_back(known.said);
    if (!known.described.empty() && known.described != known.said) {
      addresses.push_back(known.described);
    }
    return addresses;
  }

  mutable base::Mutex mutex_;
  std::map<NodeId, Known> nodes_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
