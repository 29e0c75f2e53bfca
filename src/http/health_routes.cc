#include "http/health_routes.h"

#include <string>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/strings.h"

namespace cairn::http {
namespace {

bool HasParameter(std::string_view query, std::string_view name) {
  for (const absl::string_view part : absl::StrSplit(base::AbslView(query), '&')) {
    if (base::StdView(part.substr(0, part.find('='))) == name) return true;
  }
  return false;
}

std::string Line(const HealthCheck& check) {
  if (check.status.ok()) return base::StrCat("[+]", check.name, " ok\n");
  return base::StrCat(
      check.tolerated ? "[!]" : "[-]", check.name,
      check.tolerated ? " tolerated: " : " failed: ", base::StdView(check.status.message()), "\n");
}

}  // namespace

absl::Status Readiness(const std::vector<HealthCheck>& checks) {
  for (const HealthCheck& check : checks) {
    if (!check.status.ok() && !check.tolerated) return check.status;
  }
  return absl::OkStatus();
}

void AddHealthRoutes(RouteTable& routes, absl::AnyInvocable<std::vector<HealthCheck>()> checks,
                     std::function<bool(const Request&)> may_see_why,
                     std::function<void(std::vector<HealthCheck>&)> for_rollout) {
  routes.Add("GET", "/livez", [](const Request&) { return Response{.body = "ok\n"}; });
  routes.Add("GET", "/readyz",
             [checks = std::move(checks), for_rollout = std::move(for_rollout),
              may_see_why = std::move(may_see_why)](const Request& request) mutable {
               std::vector<HealthCheck> results = checks();
               if (for_rollout && HasParameter(request.query, "rollout")) for_rollout(results);
               const absl::Status status = Readiness(results);
               Response response{.status = status.ok() ? 200 : 503};
               if (!may_see_why(request)) {
                 response.body = status.ok() ? "ok\n" : "not ready\n";
                 return response;
               }
               if (HasParameter(request.query, "verbose")) {
                 for (const HealthCheck& check : results) response.body += Line(check);
               }
               response.body +=
                   status.ok() ? "ok\n"
                               : base::StrCat("not ready: ", base::StdView(status.message()), "\n");
               return response;
             });
}

}  // namespace cairn::http
