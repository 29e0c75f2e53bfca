// StoreMeter: counts and times the requests to a store.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "env/object_store.h"
#include "telemetry/instruments.h"
#include "telemetry/samples.h"

namespace cairn::archive {

// Thread-safe, as the store is. A request that the store's client tries again counts once.
class StoreMeter final : public env::ObjectStore {
 public:
  // Both outlive the meter. `clock` also outlives the pending requests.
  StoreMeter(env::ObjectStore& store, env::Clock& clock);

  void Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
           Done<env::PutResult> done) override;
  void Get(std::string name, env::ByteRange range, Done<std::string> done) override;
  void List(std::string prefix, std::string after, size_t limit,
            Done<std::vector<env::ObjectInfo>> done) override;
  void Delete(std::string name, DeleteDone done) override;

  void AddTo(telemetry::Samples& samples) const;

 private:
  enum Operation : uint8_t { kPut, kGet, kList, kDelete, kOperations };
  struct Counts;
  template <typename Result, typename Callback>
  absl::AnyInvocable<void(Result)> Measure(Operation operation, Callback done);

  env::ObjectStore& store_;
  env::Clock& clock_;
  const std::shared_ptr<Counts> counts_;  // shared with pending requests
};

}  // namespace cairn::archive
