// Answers another node's read of a partition (calls::Read).
#pragma once

#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/partition.h"
#include "cluster/reads/read_codec.h"
#include "env/executor.h"

namespace cairn::cluster {

// The executors outlive the answer.
struct ReadPlace {
  std::shared_ptr<broker::Partition> partition;  // reads only the local replica
  env::Executor* loop;
  env::Executor* reader;            // may block
  std::function<Offset()> log_end;  // includes uncommitted entries
};

// `done` runs once, on some thread.
void AnswerRead(ReadPlace place, const ReadRequest& request,
                absl::AnyInvocable<void(absl::StatusOr<ReadAnswer>)> done);

}  // namespace cairn::cluster
