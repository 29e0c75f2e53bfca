// ClientReadGate: holds the reads of one call to its client's quota and to the node's memory.
//
// A client in debt reads nothing. Memory is reserved before the read, and stays taken until the
// response is sent. Thread-compatible: a call has one read at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/client_speed.h"
#include "base/memory_pool.h"
#include "broker/partition.h"
#include "cluster/quota/client_quotas.h"
#include "cluster/quota/shared_pools.h"
#include "env/clock.h"
#include "env/executor.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

class ClientReadGate final : public broker::ReadGate {
 public:
  // The referents outlive the gate and its waits.
  struct Dependencies {
    cluster::ClientQuotas& quotas;
    const cluster::SharedPools& pools;
    base::MemoryPool& memory;
    const env::Clock& clock;
    env::Executor& timers;
  };
  ClientReadGate(Dependencies dependencies, const ServerCall& call);

  std::optional<size_t> Admit(size_t max_bytes) override;
  size_t batch_limit() const override {
    return is_from_reserve_ ? reserved_.size_bytes() : SIZE_MAX;
  }
  // Errors: RESOURCE_EXHAUSTED with OVERLOADED after the call's admission_wait_ns.
  broker::RecordWait AwaitAdmission(absl::AnyInvocable<void(absl::Status)> ready) override;
  void Release() override;

  // Call it on the read's thread, as soon as the responses are built. Charges `sent_bytes` to the
  // quota, and exchanges the reservation for `held_bytes`, which the result keeps.
  std::shared_ptr<void> Settle(size_t sent_bytes, size_t held_bytes);

 private:
  class Wait;

  // A call reads again when a response has been sent, which shows the client's speed.
  void JudgeSpeed();
  cluster::QuotaClient client() const { return {.user = user_.name, .principals = principals_}; }

  const Dependencies dependencies_;
  const port::ClientActivity activity_;
  base::PoolUser user_;
  security::Principals principals_;
  int64_t deadline_ns_ = INT64_MAX;
  int64_t paused_until_ns_ = 0;
  size_t wanted_bytes_ = 0;  // 0: the last refusal was for the quota
  base::MemoryPool::Share reserved_;
  bool is_from_reserve_ = false;
  bool has_waited_ = false;  // for memory, since the last response
  bool has_missed_turn_ = false;
  base::ClientSpeed speed_ = base::ClientSpeed::kFast;
  // Of the last response, until it is judged.
  size_t settled_bytes_ = 0;
  int64_t settled_ns_ = 0;
};

}  // namespace cairn::rpc
