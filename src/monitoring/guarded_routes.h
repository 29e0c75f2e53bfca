// GuardedRoutes: adds the GET routes of a node, each with its operation.
//
// The operation's admission is checked before the handler runs. The handler of an operation on
// named resources checks each name itself, once it has read the query.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "http/route_table.h"
#include "monitoring/http_guard.h"
#include "operations/operation.h"

namespace cairn::monitoring {

// Used before the server starts. `routes` outlives it.
class GuardedRoutes {
 public:
  // Formats the error for a request that is not admitted.
  using Refuse = http::Response (*)(const absl::Status& why);

  GuardedRoutes(http::RouteTable& routes, HttpGuard guard, Refuse refuse)
      : routes_(&routes), guard_(guard), refuse_(refuse) {}

  // The same routes, with another format for errors.
  GuardedRoutes RefusingWith(Refuse refuse) const { return {*routes_, guard_, refuse}; }

  // `operation` is one of operations/catalog.h. The handlers are those of http::RouteTable.
  void Add(std::string_view path, const operations::Operation& operation,
           http::RouteTable::Handler handler) const {
    routes_->Add("GET", path,
                 [guard = guard_, refuse = refuse_, &operation,
                  run = std::move(handler)](const http::Request& request) mutable {
                   const absl::Status admitted = guard.Admit(request, operation);
                   return admitted.ok() ? run(request) : refuse(admitted);
                 });
  }
  void AddSlow(std::string_view path, const operations::Operation& operation,
               http::RouteTable::SlowHandler handler) const {
    routes_->AddSlow("GET", path,
                     [guard = guard_, refuse = refuse_, &operation, run = std::move(handler)](
                         const http::Request& request, http::RouteTable::Respond respond) mutable {
                       const absl::Status admitted = guard.Admit(request, operation);
                       if (!admitted.ok()) return respond(refuse(admitted));
                       run(request, std::move(respond));
                     });
  }
  void AddWaiting(std::string_view path, const operations::Operation& operation,
                  http::RouteTable::WaitingHandler handler) const {
    routes_->AddWaiting(
        "GET", path,
        [guard = guard_, refuse = refuse_, &operation, run = std::move(handler)](
            const http::Request& request,
            http::RouteTable::Respond respond) mutable -> http::RouteTable::Abandon {
          const absl::Status admitted = guard.Admit(request, operation);
          if (admitted.ok()) return run(request, std::move(respond));
          respond(refuse(admitted));
          return [] {};
        });
  }

 private:
  http::RouteTable* routes_;
  HttpGuard guard_;
  Refuse refuse_;
};

// 401 or 403, with the message as plain text.
inline http::Response RefuseAsText(const absl::Status& why) {
  return {.status = absl::IsUnauthenticated(why) ? 401 : 403,
          .body = std::string(why.message()) + "\n"};
}

}  // namespace cairn::monitoring
