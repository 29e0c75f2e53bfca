#include "console/console.h"

#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "console/json_answer.h"
#include "console/page_files.h"
#include "console/permissions_endpoint.h"

namespace cairn::console {
namespace {

constexpr std::string_view kIndex = "index.html";

std::string TypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  if (name.ends_with(".md")) return "text/markdown; charset=utf-8";
  CAIRN_CHECK(name.ends_with(".js"), "a file of the page has a type");
  return "text/javascript; charset=utf-8";
}

// Browsers must revalidate, because a newer program serves other files under the same names.
http::Response Answer(const PageFile& file) {
  http::Response response{.content_type = TypeOf(file.name),
                          .body = std::string(file.content),
                          .headers = ConsoleHeaders()};
  response.headers.emplace_back("Cache-Control", "no-cache");
  return response;
}

}  // namespace

Console::Console(Options options)
    : guard_(options.guard), own_hosts_(std::move(options.own_hosts)) {
  const monitoring::OwnHosts* own_hosts = own_hosts_ ? &*own_hosts_ : nullptr;
  status_ = std::make_shared<StatusEndpoint>(
      StatusEndpoint::Dependencies{.node = options.node,
                                   .executor = options.executor,
                                   .clock = options.clock,
                                   .checks = std::move(options.checks),
                                   .guard = options.guard,
                                   .own_hosts = own_hosts,
                                   .node_name = std::move(options.node_name)});
  records_ = std::make_shared<RecordsEndpoint>(
      RecordsEndpoint::Dependencies{.broker = options.node,
                                    .executor = options.executor,
                                    .clock = options.clock,
                                    .observer = options.observer,
                                    .guard = options.guard,
                                    .own_hosts = own_hosts,
                                    .record_schemas = options.record_schemas});
  search_ = std::make_shared<SearchEndpoint>(
      SearchEndpoint::Dependencies{.broker = options.node,
                                   .executor = options.searcher,
                                   .clock = options.clock,
                                   .observer = options.observer,
                                   .guard = options.guard,
                                   .own_hosts = own_hosts,
                                   .record_schemas = options.record_schemas});
  groups_ = std::make_shared<GroupsEndpoint>(GroupsEndpoint::Dependencies{.node = options.node,
                                                                          .groups = options.groups,
                                                                          .guard = options.guard,
                                                                          .own_hosts = own_hosts});
}

void Console::AddTo(http::RouteTable& routes) {
  status_->AddTo(routes);
  records_->AddTo(routes);
  search_->AddTo(routes);
  groups_->AddTo(routes);
  AddPermissionsRoute(routes, guard_, own_hosts_ ? &*own_hosts_ : nullptr);
  for (const PageFile& file : PageFiles()) {
    routes.Add("GET", file.name == kIndex ? "/" : base::StrCat("/console/", file.name),
               [this, &file](const http::Request& request) {
                 const absl::Status known = guard_.CheckIdentity(request);
                 if (known.ok()) return Answer(file);
                 return http::Response{.status = 401,
                                       .body = base::StrCat(base::StdView(known.message()), "\n"),
                                       .headers = ConsoleHeaders()};
               });
  }
}

void Console::Stop(absl::AnyInvocable<void()> done) {
  groups_->Stop();
  status_->Stop([records = records_, search = search_, done = std::move(done)]() mutable {
    records->Stop([search, done = std::move(done)]() mutable { search->Stop(std::move(done)); });
  });
}

}  // namespace cairn::console
