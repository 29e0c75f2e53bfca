// RouteTable: which handler answers which path.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "http/http_message.h"

namespace cairn::http {

// Filled before the server starts; then used from the server's loop only.
class RouteTable {
 public:
  // Runs on the loop and must not block.
  using Handler = absl::AnyInvocable<Response(const Request&)>;

  // Called once, on any thread, at any time: a late answer is dropped with its connection.
  using Respond = absl::AnyInvocable<void(Response)>;
  // For answers that take a while. Runs on the loop and must not block.
  using SlowHandler = absl::AnyInvocable<void(const Request&, Respond)>;

  // For answers that wait until something happens. As a SlowHandler; what it returns is called on
  // the loop when nobody waits for the answer any more: the client has gone, its time is over, or
  // the server stops.
  using Abandon = absl::AnyInvocable<void()>;
  using WaitingHandler = absl::AnyInvocable<Abandon(const Request&, Respond)>;

  // `method` is "GET" or "POST"; a GET route also answers HEAD.
  void Add(std::string_view method, std::string_view path, Handler handler);
  void AddSlow(std::string_view method, std::string_view path, SlowHandler handler);
  void AddWaiting(std::string_view method, std::string_view path, WaitingHandler handler);

  // For all methods of `root`, such as "/subjects", and of the paths below it.
  void AddTree(std::string_view root, WaitingHandler handler);

  // For what is no path of the table's.
  void AddOthers(std::function<bool(const Request&)> serves, SlowHandler handler);
  // As AddOthers, and asked before it. These count toward HttpLimits::long_polls.
  void AddWaitingOthers(std::function<bool(const Request&)> serves, WaitingHandler handler);

  struct Outcome {
    Response response;
    // One of them has the answer, instead of `response`.
    SlowHandler* slow = nullptr;
    WaitingHandler* waiting = nullptr;
    bool is_long_poll = false;  // of AddWaitingOthers
  };

  // The handler's answer, or the handler that has it; 404 for an unknown path, 405 for another
  // method than the path has, 501 for one that HTTP does not define. OPTIONS is answered with the
  // methods of the path, or for "*" of the server (RFC 9110, section 9.3.7).
  Outcome Dispatch(const Request& request);

 private:
  struct Route {
    Handler handler;
    SlowHandler slow;
    WaitingHandler waiting;
  };
  std::map<std::string, std::map<std::string, Route, std::less<>>, std::less<>> routes_;
  std::map<std::string, WaitingHandler, std::less<>> trees_;
  std::function<bool(const Request&)> serves_others_;
  SlowHandler others_;
  std::function<bool(const Request&)> serves_waiting_others_;
  WaitingHandler waiting_others_;
};

}  // namespace cairn::http
