// SoleWriter: wraps a store for a single writer, such as `cairn backup`. If the store lacks
// conditional writes, it emulates them by checking for the name first.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "env/object_store.h"

namespace cairn::archive {

// Thread-safe, as the store is.
class SoleWriter final : public env::ObjectStore {
 public:
  // `store` outlives the writer and its pending requests.
  explicit SoleWriter(env::ObjectStore& store) : store_(store) {}

  void Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
           Done<env::PutResult> done) override;
  void Get(std::string name, env::ByteRange range, Done<std::string> done) override {
    store_.Get(std::move(name), range, std::move(done));
  }
  void List(std::string prefix, std::string after, size_t limit,
            Done<std::vector<env::ObjectInfo>> done) override {
    store_.List(std::move(prefix), std::move(after), limit, std::move(done));
  }
  void Delete(std::string name, DeleteDone done) override {
    store_.Delete(std::move(name), std::move(done));
  }

 private:
  void CreateIfAbsent(std::string name, std::vector<env::Slice> content, Done<env::PutResult> done);

  env::ObjectStore& store_;
  std::atomic<bool> conditional_{true};  // until the store rejects a conditional write
};

}  // namespace cairn::archive
