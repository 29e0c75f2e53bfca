// Reports: tells operators the state of the cluster and its nodes. Any node answers, by asking the
// controller or the node in question.
//
// Thread-safe. Callbacks run on some thread.
#pragma once

#include <string>
#include <vector>

#include "cluster/node/node_core.h"
#include "cluster/node/registration.h"
#include "cluster/plan/cluster_report.h"

namespace cairn::cluster {

// The metrics of 1,000 partitions take 2 MB. A frame between nodes holds more than this limit; a
// client's call usually does not.
inline constexpr size_t kMaxInquiryAnswerBytes = 32u << 20;

// A node gathers its metrics in milliseconds. After five seconds it counts as silent.
inline constexpr int64_t kInquiryTimeoutNs = 5'000'000'000;

// A node of the cluster, as Proglog's clients see it.
struct ServerView {
  std::string name;
  std::string rpc_address;
  bool leads_default = false;  // leads partition 0 of the topic `default`
};

class Reports {
 public:
  Reports(NodeCore& core, const Registration& standing);

  std::vector<ServerView> Servers() const;
  // The cluster as the controller sees it. Errors: UNAVAILABLE with NOT_LEADER when there is no
  // controller; those of the call to the controller.
  using ReportDone = absl::AnyInvocable<void(absl::StatusOr<ClusterReport>)>;
  void Report(ReportDone done);
  // Asks a node about itself; 0 means this node. The caller checks the client's rights; the other
  // node does not check again. Errors: INVALID_ARGUMENT as CheckInquiry; NOT_FOUND (UNKNOWN_NODE)
  // naming the members; UNAVAILABLE with NODE_UNREACHABLE; RESOURCE_EXHAUSTED for an answer over
  // kMaxInquiryAnswerBytes.
  void Ask(NodeId node, Inquiry inquiry, InquiryDone done, int64_t timeout_ns = kInquiryTimeoutNs);

 private:
  absl::StatusOr<ClusterReport> ReportHere() const;  // on the controller's loop
  void AnswerInquiry(Inquiry inquiry, InquiryDone done);

  NodeCore& core_;
  const Registration& registration_;
};

}  // namespace cairn::cluster
