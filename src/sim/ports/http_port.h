// HttpPort: the HTTP/2 port of a machine's node. It serves log.v1.Log, by src/http2 and src/rpc.
//
// Belongs to the simulation's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "cluster/node/node.h"
#include "env/worker_pool.h"
#include "groups/coordinators.h"
#include "groups/group_client.h"
#include "http2/connections.h"
#include "rpc/log_service.h"
#include "rpc/service_context.h"
#include "sim/machine_executor.h"

namespace cairn::sim {

class HttpPort {
 public:
  // The referents outlive the port. `loop` is its own; blocking work runs on `reader`.
  struct Dependencies {
    cluster::Node& node;
    groups::Coordinators& groups;
    env::Clock& clock;
    MachineExecutor& loop;
    MachineExecutor& reader;
  };
  explicit HttpPort(const Dependencies& dependencies);

  // Serves a client from which `received` was read already.
  void Serve(std::unique_ptr<env::Connection> socket, const std::string& received);
  groups::GroupClient& group_client() { return groups_; }

  // The process is gone: its calls end silently. At this point the network has forgotten the
  // machine, its other threads stand still, and the node still exists.
  void Bury();

 private:
  class Call;

  class Observer final : public rpc::RpcObserver {
   public:
    bool WantsRpc(absl::StatusCode /*code*/) const override { return false; }
    void OnRpc(const rpc::RpcOutcome& /*outcome*/) override {}
    void OnConnectionRejected(std::string_view /*peer*/, std::string_view /*why*/) override {}
  };

  MachineExecutor& loop_;
  groups::GroupClient groups_;
  Observer observer_;
  env::ExecutorWorkers workers_;
  rpc::Readers readers_;
  rpc::StreamRegistry streams_;
  rpc::ConsumerPositions positions_;
  const rpc::Security security_;
  const rpc::ServiceContext context_;
  rpc::LogService log_;
  rpc::Methods services_;
  http2::MethodTable methods_;       // the same methods, while the power is on
  std::map<uint64_t, Call*> calls_;  // running calls, in the order of their starts
  uint64_t next_call_ = 1;
  const http2::Application application_;
  http2::Connections connections_;
};

}  // namespace cairn::sim
