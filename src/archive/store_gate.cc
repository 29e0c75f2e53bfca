#include "archive/store_gate.h"

#include <utility>

namespace cairn::archive {

struct StoreGate::State {
  explicit State(env::Executor& e) : executor(e) {}
  env::Executor& executor;
  bool open = true;
  std::set<std::shared_ptr<void>> waiting;
};

StoreGate::StoreGate(env::ObjectStore& store, env::Executor& executor)
    : store_(store), state_(std::make_shared<State>(executor)) {}

void StoreGate::Close() {
  state_->open = false;
  // The destructors of callbacks may make requests.
  const auto waiting = std::exchange(state_->waiting, {});
}

template <typename Result, typename Callback>
absl::AnyInvocable<void(Result)> StoreGate::Keep(Callback done) {
  const auto kept = std::make_shared<Callback>(std::move(done));
  state_->waiting.insert(kept);
  return [state = std::weak_ptr(state_), kept = std::weak_ptr(kept)](Result result) {
    const auto here = state.lock();
    if (here == nullptr || !here->open) return;
    here->executor.Post([state, kept, result = std::move(result)]() mutable {
      const auto callback = kept.lock();
      const auto still = state.lock();
      if (callback == nullptr || still == nullptr) return;
      still->waiting.erase(callback);
      (*callback)(std::move(result));
    });
  };
}

void StoreGate::Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
                    Done<env::PutResult> done) {
  if (!state_->open) return;
  store_.Put(std::move(name), std::move(content), mode,
             Keep<absl::StatusOr<env::PutResult>>(std::move(done)));
}

void StoreGate::Get(std::string name, env::ByteRange range, Done<std::string> done) {
  if (!state_->open) return;
  store_.Get(std::move(name), range, Keep<absl::StatusOr<std::string>>(std::move(done)));
}

void StoreGate::List(std::string prefix, std::string after, size_t limit,
                     Done<std::vector<env::ObjectInfo>> done) {
  if (!state_->open) return;
  store_.List(std::move(prefix), std::move(after), limit,
              Keep<absl::StatusOr<std::vector<env::ObjectInfo>>>(std::move(done)));
}

void StoreGate::Delete(std::string name, DeleteDone done) {
  if (!state_->open) return;
  store_.Delete(std::move(name), Keep<absl::Status>(std::move(done)));
}

}  // namespace cairn::archive
