#include "console/search_endpoint.h"

#include <string>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "console/json_answer.h"
#include "console/read_quota.h"
#include "console/record_search.h"

namespace cairn::console {
namespace {

constexpr int64_t kSearchNs = 900'000'000;

}  // namespace

struct SearchEndpoint::Search {
  http::Request request;
  int64_t start_ns = 0;
  std::unique_ptr<SearchQuery> query;  // null: the request was refused before parsing
  base::SharedPool::Lease lease;
  std::atomic<bool> abandoned{false};
};

void SearchEndpoint::AddTo(const monitoring::GuardedRoutes& routes) {
  routes.AddWaiting(
      "/search.json", operations::kConsume,
      [self = shared_from_this()](const http::Request& request, http::RouteTable::Respond respond) {
        return self->Ask(request, std::move(respond));
      });
}

http::RouteTable::Abandon SearchEndpoint::Ask(const http::Request& request,
                                              http::RouteTable::Respond respond) {
  auto search = std::make_shared<Search>();
  search->request = request;
  search->start_ns = dependencies_.clock->MonotonicNs();
  absl::Status admitted = Admit(request, search->query);
  if (admitted.ok()) {
    auto lease = pool_->Take(dependencies_.pools->UserOf(request.subject, request.principals));
    admitted = lease.status();
    if (lease.ok()) search->lease = *std::move(lease);
  }
  if (!admitted.ok()) {
    Report(*search, admitted);
    respond(JsonError(admitted));
    return [] {};
  }
  dependencies_.executor->PostAfter(
      ChargeRequest(*dependencies_.quotas, request),
      [self = shared_from_this(), search, respond = std::move(respond)]() mutable {
        if (!search->abandoned) respond(self->Run(*search));
        search->lease.reset();
      });
  return [search] { search->abandoned = true; };
}

absl::Status SearchEndpoint::Admit(const http::Request& request,
                                   std::unique_ptr<SearchQuery>& query) const {
  CAIRN_RETURN_IF_ERROR(dependencies_.guard.CheckIdentity(request));
  if (dependencies_.own_hosts != nullptr) {
    CAIRN_RETURN_IF_ERROR(dependencies_.own_hosts->Check(request.host));
  }
  CAIRN_ASSIGN_OR_RETURN(SearchQuery parsed, SearchQuery::Parse(request.query));
  query = std::make_unique<SearchQuery>(std::move(parsed));
  return dependencies_.guard.Check(request, operations::kConsume, query->topic);
}

http::Response SearchEndpoint::Run(const Search& search) const {
  const SearchQuery& query = *search.query;
  const auto refuse = [&](const absl::Status& status) {
    Report(search, status);
    return JsonError(status);
  };
  if (stopped_) return refuse(ShuttingDown());
  const auto topic = dependencies_.broker->DescribeTopic(query.topic);
  if (!topic.ok()) return refuse(topic.status());
  if (!query.partition && query.at.empty() && topic->partition_count > kMaxSearchedPartitions) {
    return refuse(absl::InvalidArgumentError(base::StrCat(
        "the topic has ", topic->partition_count, " partitions, but a search reads at most ",
        kMaxSearchedPartitions, "; select one")));
  }
  const decoding::RecordDecoder decoder(dependencies_.record_schemas(search.request), query.topic);
  RecordSearch found(query, decoder, *dependencies_.clock,
                     dependencies_.clock->MonotonicNs() + kSearchNs);
  for (int32_t i = 0; i < topic->partition_count; ++i) {
    const PartitionId number(i);
    const bool wanted =
        query.at.empty() ? query.partition.value_or(number) == number : query.at.contains(number);
    if (!wanted) continue;
    auto partition =
        dependencies_.broker->FindPartition(query.topic, number, broker::Isolation::kCommitted);
    if (!partition.ok()) return refuse(partition.status());
    found.Add(number, *std::move(partition));
  }
  if (query.partition && query.partition->value() >= topic->partition_count) {
    return refuse(dependencies_.broker->FindPartition(query.topic, *query.partition).status());
  }
  found.Run();
  std::string json = found.Json();
  const absl::Status charged = ChargeRecords(*dependencies_.quotas, search.request, json.size());
  if (!charged.ok()) return refuse(charged);
  Report(search, absl::OkStatus());
  return JsonAnswer(std::move(json));
}

void SearchEndpoint::Report(const Search& search, const absl::Status& status) const {
  rpc::RpcObserver& observer = *dependencies_.observer;
  if (!observer.WantsRpc(status.code())) return;
  observer.OnRpc({.method = "GET /search.json",
                  .peer = search.request.address,
                  .subject = search.request.subject,
                  .topic = search.query == nullptr ? "" : search.query->topic,
                  .partition = search.query == nullptr
                                   ? 0
                                   : search.query->partition.value_or(PartitionId(0)).value(),
                  .status = status,
                  .duration_ns = dependencies_.clock->MonotonicNs() - search.start_ns,
                  .requests = 1,
                  .responses = status.ok() ? 1u : 0u});
}

void SearchEndpoint::Stop(absl::AnyInvocable<void()> done) {
  stopped_ = true;
  dependencies_.executor->Post(std::move(done));
}

}  // namespace cairn::console
