// MethodTable: what there is to call, and who carries it out.
#pragma once

#include <functional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "http2/server_call.h"

namespace cairn::http2 {

struct Method {
  // Starts the service's part of `call`. `request` is the one message of a call with one request,
  // valid until this returns; "" of one with many.
  using Start = std::function<void(ServerCall& call, std::string_view request)>;

  bool many_requests = false;
  // The service holds each of many requests until it has answered, so each needs memory first.
  bool keeps_requests = false;
  // The open call tells others that its client is alive, so it ends soon when that is silent.
  bool needs_live_client = false;
  Start start;
};

// Filled before the server starts; then thread-safe.
class MethodTable {
 public:
  // `path`: "/log.v1.Log/Produce", a literal.
  void Add(std::string_view path, Method method) { methods_.emplace(path, std::move(method)); }

  // With its path. nullptr: there is none.
  const std::pair<const std::string_view, Method>* Find(std::string_view path) const {
    const auto found = methods_.find(path);
    return found == methods_.end() ? nullptr : &*found;
  }

 private:
  std::unordered_map<std::string_view, Method> methods_;
};

}  // namespace cairn::http2
