// For coroutines of C++20: waits for a record to be stored without a thread.
//
//   const cairn::Record record{.value = "x"};
//   const absl::StatusOr<cairn::Delivery> stored = co_await cairn::Store(*producer, record);
#pragma once

#include <coroutine>
#include <utility>

#include "cairn/producer.h"
#include "cairn/status.h"

namespace cairn {

// What Store returns; to be awaited once.
class Storing {
 public:
  Storing(Producer& producer, const Record& record) : producer_(producer), record_(record) {}

  bool await_ready() const noexcept { return false; }
  bool await_suspend(std::coroutine_handle<> caller) {
    // The answer may come, and end this object, before Produce returns.
    const absl::Status taken =
        producer_.Produce(record_, [this, caller](const absl::StatusOr<Delivery>& answer) {
          answer_ = answer;
          caller.resume();
        });
    if (taken.ok()) return true;
    answer_ = taken;
    return false;
  }
  absl::StatusOr<Delivery> await_resume() { return std::move(answer_); }

 private:
  Producer& producer_;
  const Record record_;
  absl::StatusOr<Delivery> answer_ = absl::UnknownError("not answered yet");
};

// The coroutine goes on in a callback of the producer, on a thread of the library: what holds for
// callbacks holds for it until it waits for something else. The views of `record` have to live
// until the co_await begins. Errors: as Producer::Produce and its callbacks.
inline Storing Store(Producer& producer, const Record& record) { return {producer, record}; }

}  // namespace cairn
