// A chain of many small objects in a store that counts requests.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {

class LongChain final : public env::ObjectStore {
 public:
  static constexpr int64_t kRoundTripNs = 30'000'000;
  static constexpr uint64_t kObjectRecords = 2;

  explicit LongChain(uint64_t objects) {
    for (uint64_t i = 0; i < objects; ++i) {
      log::BatchBuilder records;
      for (uint64_t j = 0; j < kObjectRecords; ++j) records.Add("k", "v", TimeOf(end.offset + j));
      ObjectBuilder builder(TestChain(), end, end.index, end.term, {NodeId(1), 5},
                            std::make_unique<CountingTrail>(""));
      builder.Add(log::MakeBatchEntry(records.Take(), end.index, Term(1), end.offset));
      BuiltObject object = builder.Finish();
      end = object.summary.end;
      Set(NameOf(i), std::move(object.content));
    }
    executor.RunFor(kSecondNs);
    store.SetDelay(kRoundTripNs);
  }

  // The write rate falls steadily, so that a search cannot simply compute an offset.
  static int64_t TimeOf(Offset offset) {
    return static_cast<int64_t>(offset.value() * (offset.value() + 1));
  }
  std::string NameOf(uint64_t object) const {
    return ObjectName(folder, Offset(object * kObjectRecords));
  }
  void Set(std::string name, std::vector<env::Slice> content = {}) {
    store.Put(std::move(name), std::move(content), env::PutMode::kReplace, [](const auto&) {});
  }

  // Starts an operation, and runs the executor until it has a result.
  template <typename Result>
  Result Run(const auto& start) {
    constexpr int kMaxRoundTrips = 10'000;
    Result result = absl::DeadlineExceededError("no result");
    bool is_done = false;
    start([&](Result given) {
      result = std::move(given);
      is_done = true;
    });
    executor.RunUntilIdle();
    for (int i = 0; !is_done && i < kMaxRoundTrips; ++i, ++round_trips)
      executor.RunFor(kRoundTripNs);
    return result;
  }

  void Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
           Done<env::PutResult> done) override {
    store.Put(std::move(name), std::move(content), mode, std::move(done));
  }
  void Get(std::string name, env::ByteRange range, Done<std::string> done) override {
    ++gets;
    store.Get(std::move(name), range, std::move(done));
  }
  void List(std::string prefix, std::string after, size_t limit,
            Done<std::vector<env::ObjectInfo>> done) override {
    ++lists;
    store.List(std::move(prefix), std::move(after), limit, std::move(done));
  }
  void Delete(std::string name, DeleteDone done) override {
    store.Delete(std::move(name), std::move(done));
  }

  env::SimClock clock;
  env::SimExecutor executor{clock};
  env::SimObjectStore store{executor};
  const std::string folder = ChainFolder(TestChain().cluster, "orders~1", PartitionId(0));
  ChainEnd end;
  size_t gets = 0;
  size_t lists = 0;
  size_t round_trips = 0;  // that Run has waited for
};

}  // namespace cairn::archive
