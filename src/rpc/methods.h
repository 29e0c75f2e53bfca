// Methods: the gRPC methods, each with its operation.
#pragma once

#include <string_view>
#include <unordered_map>
#include <utility>

#include "operations/operation.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

// Filled before the server starts; then thread-safe.
class Methods {
 public:
  // `path` is a literal, and `operation` is one of operations/catalog.h.
  void Add(std::string_view path, const operations::Operation& operation, Method method) {
    table_.Add(path, std::move(method));
    operations_.emplace(path, &operation);
  }

  const MethodTable& table() const { return table_; }
  // Requires a path that was added.
  const operations::Operation& OperationOf(std::string_view path) const {
    return *operations_.at(path);
  }

 private:
  MethodTable table_;
  std::unordered_map<std::string_view, const operations::Operation*> operations_;
};

}  // namespace cairn::rpc
