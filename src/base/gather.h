// Gather: combines the replies to several asynchronous requests into one result.
//
//   base::Gather<Sizes> sizes([](Sizes all) { ... });
//   for (NodeId node : nodes) {
//     ask_size(node, sizes.Part([node](Sizes& all, uint64_t size) { all[node] = size; }));
//   }
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"

namespace cairn::base {

// `done` runs once the Gather is destroyed and each of its parts has been called, on the thread
// that does the last of these. It never runs if a part is dropped without a call.
template <typename Result>
class Gather {
 public:
  using Done = absl::AnyInvocable<void(Result&&)>;

  // The result is constructed from `arguments`.
  template <typename... Arguments>
  explicit Gather(Done done, Arguments&&... arguments)
      : state_(std::make_shared<State>(std::move(done), std::forward<Arguments>(arguments)...)) {}
  ~Gather() {
    state_->Arrive([](Result& /*result*/) {});
  }
  Gather(const Gather&) = delete;
  Gather& operator=(const Gather&) = delete;

  // The result, without a lock: touch only what no outstanding part touches.
  Result& operator*() const { return state_->result; }
  Result* operator->() const { return &state_->result; }

  // Returns a callback to be called once, on any thread. It runs `take(result, arguments...)`
  // under a lock that all parts share.
  template <typename Take>
  auto Part(Take take) const {
    const MutexLock lock(state_->mutex);
    ++state_->outstanding;
    return [state = state_, take = std::move(take)](auto&&... arguments) {
      state->Arrive(
          [&](Result& result) { take(result, std::forward<decltype(arguments)>(arguments)...); });
    };
  }

 private:
  struct State {
    template <typename... Arguments>
    explicit State(Done then, Arguments&&... arguments)
        : done(std::move(then)), result(std::forward<Arguments>(arguments)...) {}

    template <typename Update>
    void Arrive(const Update& update) {
      {
        const MutexLock lock(mutex);
        update(result);
        if (--outstanding > 0) return;
      }
      std::exchange(done, nullptr)(std::move(result));
    }

    Mutex mutex;
    size_t outstanding CAIRN_GUARDED_BY(mutex) = 1;  // the parts, and the Gather itself
    Done done;
    Result result;
  };
  const std::shared_ptr<State> state_;  // shared with the parts
};

}  // namespace cairn::base
