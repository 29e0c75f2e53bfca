#include "http/route_table.h"

#include <algorithm>
#include <array>
#include <utility>

namespace cairn::http {
namespace {

// RFC 9110, section 9.1, and RFC 5789.
constexpr std::array<std::string_view, 9> kMethods = {
    "GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"};

// The value of the header Allow.
template <typename Methods>
std::string AllowedOf(const Methods& methods) {
  std::string allow;
  for (const auto& [name, unused] : methods) allow += name == "GET" ? "GET, HEAD, " : name + ", ";
  return allow + "OPTIONS";
}

}  // namespace

void RouteTable::Add(std::string_view method, std::string_view path, Handler handler) {
  routes_[std::string(path)][std::string(method)].handler = std::move(handler);
}

void RouteTable::AddSlow(std::string_view method, std::string_view path, SlowHandler handler) {
  routes_[std::string(path)][std::string(method)].slow = std::move(handler);
}

void RouteTable::AddWaiting(std::string_view method, std::string_view path,
                            WaitingHandler handler) {
  routes_[std::string(path)][std::string(method)].waiting = std::move(handler);
}

void RouteTable::AddTree(std::string_view root, WaitingHandler handler) {
  trees_[std::string(root)] = std::move(handler);
}

void RouteTable::AddOthers(std::function<bool(const Request&)> serves, SlowHandler handler) {
  serves_others_ = std::move(serves);
  others_ = std::move(handler);
}

void RouteTable::AddWaitingOthers(std::function<bool(const Request&)> serves,
                                  WaitingHandler handler) {
  serves_waiting_others_ = std::move(serves);
  waiting_others_ = std::move(handler);
}

RouteTable::Outcome RouteTable::Dispatch(const Request& request) {
  if (std::find(kMethods.begin(), kMethods.end(), request.method) == kMethods.end()) {
    return {.response = {.status = 501, .body = "Unknown HTTP method.\n"}};
  }
  if (request.method == "OPTIONS" && request.path == "*") {
    return {.response = {.body = "", .headers = {{"Allow", "GET, HEAD, POST, OPTIONS"}}}};
  }
  const auto tree =
      trees_.find(std::string_view(request.path).substr(0, request.path.find('/', 1)));
  if (tree != trees_.end()) return {.response = {}, .waiting = &tree->second};
  const auto route = routes_.find(request.path);
  if (route == routes_.end() && serves_waiting_others_ && serves_waiting_others_(request)) {
    return {.response = {}, .waiting = &waiting_others_, .is_long_poll = true};
  }
  if (route == routes_.end() && serves_others_ && serves_others_(request)) {
    return {.response = {}, .slow = &others_};
  }
  if (route == routes_.end()) {
    std::string known = "Not found. Available paths:\n";
    for (const auto& [path, methods] : routes_) known += path + "\n";
    for (const auto& [root, handler] : trees_) known += root + "\n";
    return {.response = {.status = 404, .body = std::move(known)}};
  }
  const std::string allow = AllowedOf(route->second);
  if (request.method == "OPTIONS") return {.response = {.body = "", .headers = {{"Allow", allow}}}};
  const std::string_view method =
      request.method == "HEAD" ? "GET" : std::string_view(request.method);
  const auto found = route->second.find(method);
  if (found != route->second.end()) {
    auto& [handler, slow, waiting] = found->second;
    if (slow) return {.response = {}, .slow = &slow};
    if (waiting) return {.response = {}, .waiting = &waiting};
    return {.response = handler(request)};
  }
  return {.response = {.status = 405,
                       .body = "Method not allowed. Use " + allow + ".\n",
                       .headers = {{"Allow", allow}}}};
}

}  // namespace cairn::http
