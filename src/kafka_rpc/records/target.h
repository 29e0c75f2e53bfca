// The partitions that a request names, as far as the client may use them and this node serves them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "broker/partition.h"
#include "cluster/node/node.h"
#include "kafka/error_code.h"
#include "kafka/messages.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

struct Target {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::shared_ptr<broker::Partition>
      partition;  // null with an error of the topic; shared by readers
  GroupId group;
  bool append_time = false;  // the topic has LogAppendTime
  cluster::GroupLeadership leads;
  // These are set by RackReads.
  enum class Reads : uint8_t { kAsFound, kAsFollower, kThroughLeader };
  Reads reads = Reads::kAsFound;
  NodeId read_replica = {};  // the client is to read there; 0: here

  // Who leads now, for the answer to a client that came to the wrong node.
  kafka::Tagged<kafka::CurrentLeader> CurrentLeader() const;
};

// The isolation of a Fetch or ListOffsets request.
template <typename Request>
broker::Isolation IsolationOf(const Request& request) {
  if constexpr (requires { request.isolation; }) {
    if (request.isolation == 1) return broker::Isolation::kCommitted;
  }
  return broker::Isolation::kUncommitted;
}

// Looks at the partitions of one topic after the other, and asks for the right once for each.
class TargetFinder {
 public:
  // Both outlive it. The right is that for the call's operation.
  TargetFinder(const Services& services, const Call& call,
               broker::Isolation isolation = broker::Isolation::kUncommitted)
      : services_(services), call_(call), isolation_(isolation) {}

  void SetTopic(std::string_view name);
  // For a reader whose permission the caller has checked.
  void SetPermittedTopic(std::string_view name) {
    name_ = name;
    refusal_ = kafka::ErrorCode::kNone;
  }
  // For a topic that the request names by its id. `name` was found for the id; "": none was.
  void SetTopic(std::string_view name, const base::Uuid& id);
  // `epoch` is the leader's as the client knows it; -1 when it does not say.
  Target Find(int32_t partition, int32_t epoch = kafka::kNoEpoch) const;

 private:
  const Services& services_;
  const Call& call_;
  const broker::Isolation isolation_;

  std::string_view name_;
  base::Uuid id_;  // nil: any topic of that name
  kafka::ErrorCode refusal_ = kafka::ErrorCode::kTopicNotPermitted;
};

// Whether this node leads the partition and serves it, and the client's epoch is the leader's. For
// clients of a gateway, which know no epochs: whether some node leads. kNone: yes.
kafka::ErrorCode CheckLeads(const Services& services, const cluster::GroupLeadership& leads,
                            int32_t epoch);

// As kafka::CodeOf, for the result of reading a log. An I/O error becomes KAFKA_STORAGE_ERROR,
// which consumers retry.
kafka::ErrorCode CodeOfRead(const absl::Status& status);

}  // namespace cairn::kafka_rpc
