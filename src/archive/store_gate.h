// StoreGate: wraps a store for a user that may shut down while requests are pending.
//
// The gate holds the callbacks, and destroys them uncalled when it closes. The logs and replicas
// that they capture therefore never outlive their node.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "env/executor.h"
#include "env/object_store.h"

namespace cairn::archive {

// Belongs to `executor`, and runs callbacks there. The wrapped store must respond on the same
// thread.
class StoreGate final : public env::ObjectStore {
 public:
  // Both outlive the gate.
  StoreGate(env::ObjectStore& store, env::Executor& executor);
  ~StoreGate() override { Close(); }

  // Requests that come afterwards are dropped.
  void Close();

  void Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
           Done<env::PutResult> done) override;
  void Get(std::string name, env::ByteRange range, Done<std::string> done) override;
  void List(std::string prefix, std::string after, size_t limit,
            Done<std::vector<env::ObjectInfo>> done) override;
  void Delete(std::string name, DeleteDone done) override;

 private:
  struct State;
  // Holds `done`, and returns the callback for the wrapped store.
  template <typename Result, typename Callback>
  absl::AnyInvocable<void(Result)> Keep(Callback done);

  env::ObjectStore& store_;
  const std::shared_ptr<State> state_;  // pending requests hold weak references
};

}  // namespace cairn::archive
