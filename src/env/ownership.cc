#include "env/ownership.h"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace cairn::env {
namespace {

// A prime, so that aligned addresses spread. A shard's round uses at most 512 logs at once.
constexpr size_t kExclusiveUseSlots = 4093;

thread_local const TaskMark* innermost_task_mark = nullptr;

// Differs between threads, and between nested tasks of one thread.
const void* IdentifyCallingTask() {
  if (innermost_task_mark != nullptr) return innermost_task_mark;
  return static_cast<const void*>(&innermost_task_mark);
}

}  // namespace

TaskMark::TaskMark() : outer_(std::exchange(innermost_task_mark, this)) {}

TaskMark::TaskMark(const Executor& executor) : TaskMark() { executor_ = &executor; }

TaskMark::~TaskMark() { innermost_task_mark = outer_; }

bool MayActFor(const Executor& owner) {
  const TaskMark* const mark = innermost_task_mark;
  return mark == nullptr || mark->executor_ == &owner || owner.IsCurrent();
}

struct ExclusiveUse::Slot {
  std::atomic<const void*> object{nullptr};
  std::atomic<const void*> task{nullptr};
};

void ExclusiveUse::Begin(const void* object) {
  static std::array<Slot, kExclusiveUseSlots> slots;
  Slot& slot = slots[reinterpret_cast<uintptr_t>(object) % slots.size()];

  const void* used = nullptr;
  if (slot.object.compare_exchange_strong(used, object, std::memory_order_relaxed)) {
    slot.task.store(IdentifyCallingTask(), std::memory_order_relaxed);
    slot_ = &slot;
    return;
  }

  const bool is_nested = slot.task.load(std::memory_order_relaxed) == IdentifyCallingTask();
  CAIRN_CHECK(used != object || is_nested, "one task at a time uses the object");
}

void ExclusiveUse::End() { slot_->object.store(nullptr, std::memory_order_relaxed); }

}  // namespace cairn::env
