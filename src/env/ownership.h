// Debug checks of who uses an object: CAIRN_DCHECK_ON for one that belongs to an executor, and
// ExclusiveUse for one that is handed from executor to executor.
//
// An executor is not a thread: a loop may run on another loop's thread (docs/adr/0029), and the
// simulator runs all executors on one. So the checks ask whose task is running.
#pragma once

#include "base/debug_check.h"
#include "env/executor.h"

namespace cairn::env {

// While it lives, the calling thread runs tasks of an executor or a pool. Marks may nest.
class TaskMark {
 public:
  // For a pool, and for an executor that implements IsCurrent.
  TaskMark();
  explicit TaskMark(const Executor& executor);
  ~TaskMark();
  TaskMark(const TaskMark&) = delete;
  TaskMark& operator=(const TaskMark&) = delete;

 private:
  friend bool MayActFor(const Executor& owner);

  const Executor* executor_ = nullptr;
  const TaskMark* const outer_;
};

// False if the caller is a task of another executor or of a pool. A caller without a TaskMark is
// accepted: it starts or stops a node, or is a test that drives a SimExecutor. `owner` must run its
// tasks itself, and not pass them to another executor.
bool MayActFor(const Executor& owner);

// While debug checks are on, aborts if another thread or task has an ExclusiveUse of the same
// object. One task may nest them. It orders no memory, so it hides no race from ThreadSanitizer.
// If two objects in use share a slot of its table, the later one is not checked.
class ExclusiveUse {
 public:
  explicit ExclusiveUse(const void* object) {
    if (base::DebugChecksEnabled()) [[unlikely]]
      Begin(object);
  }
  ~ExclusiveUse() {
    if (slot_ != nullptr) [[unlikely]]
      End();
  }
  ExclusiveUse(const ExclusiveUse&) = delete;
  ExclusiveUse& operator=(const ExclusiveUse&) = delete;

 private:
  struct Slot;

  void Begin(const void* object);
  void End();

  Slot* slot_ = nullptr;  // null unless this use has taken it
};

}  // namespace cairn::env

#define CAIRN_DCHECK_ON(executor) \
  CAIRN_DCHECK(::cairn::env::MayActFor(executor), "the object belongs to this executor")
