// WhyCheck: holds `cairn cluster why` to its word. It says what hinders the cluster, and that all
// is well only when nothing does.
//
// The simulation knows the truth: which nodes do not run, whose disks are full, which partitions
// have no leader, lack replicas or take no writes, and which do not reach each other. What has been
// so for longer than kGraceMs a node that is asked must not call well. While the network is cut,
// the cuts are all that is looked at.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/plan/cluster_report.h"
#include "sim/sim_cluster.h"
#include "sim/workload.h"

namespace cairn::sim {

class WhyCheck {
 public:
  static constexpr int64_t kGraceMs = 10'000;

  WhyCheck(SimCluster& cluster, const Workload& workload)
      : cluster_(cluster), world_(cluster.world()), workload_(workload) {}

  // Looks every second, and asks a node when something hinders the cluster. Until Stop.
  void Start();
  void Stop() { stopped_ = true; }

  // Asks all nodes, again and again: "" when each has said that all is well; otherwise who does
  // not, and what it says.
  std::string Complaints();

 private:
  using Answer = absl::StatusOr<cluster::ClusterReport>;
  template <typename Done>
  void Ask(size_t number, const Done& done);
  void Poll();
  void ForgetRestartedLeaders();
  void Judge(const std::string& key, int64_t since_ms, const std::string& asked,
             const Answer& answer);

  // What hinders the cluster now, each under a name of its own.
  std::set<std::string> Hindrances();
  // Nodes that run and do not reach each other.
  std::set<std::string> Cuts() const;
  bool HasLonelyClock(const cluster::Metadata& metadata, size_t number) const;
  void LookAtPartition(const cluster::Metadata& metadata, const cluster::Topic& topic, size_t index,
                       std::set<std::string>& found);
  bool FallsBehind(size_t number, GroupId group, Offset high_watermark);

  SimCluster& cluster_;
  World& world_;
  const Workload& workload_;
  bool stopped_ = false;
  std::map<std::string, int64_t> since_ms_;  // of each hindrance
  std::map<GroupId, int64_t> led_since_ms_;
  // Of each replica: what was committed when it last had all that was committed a moment before.
  struct Progress {
    Offset goal;
    int64_t set_ms;
  };
  std::map<std::pair<size_t, GroupId>, Progress> progress_;
  size_t next_ = 0;                   // who is asked next
  std::map<size_t, uint64_t> boots_;  // by machine, at the last look
  uint64_t pauses_ = 0;               // of all machines, at the last look

  struct Question {
    bool answered = false;
    int64_t asked_ms = 0;
    std::string complaint = "has not answered yet";
  };
  std::map<size_t, std::shared_ptr<Question>> questions_;
};

}  // namespace cairn::sim
