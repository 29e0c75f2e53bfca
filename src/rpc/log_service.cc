#include "rpc/log_service.h"

#include "cluster/node/reports.h"
#include "rpc/consume_call.h"
#include "rpc/consume_stream.h"
#include "rpc/produce_call.h"
#include "rpc/produce_stream.h"

namespace cairn::rpc {

void LogService::AddTo(Methods& methods) {
  const auto add = [&](std::string_view path, const operations::Operation& operation, auto start) {
    methods.Add(path, operation,
                {.start = [this, start](ServerCall& call, std::string_view request) {
                  start(context_, call, request);
                }});
  };
  add("/log.v1.Log/Produce", operations::kProduce, StartProduce);
  add("/log.v1.Log/Consume", operations::kConsume, StartConsume);
  add("/log.v1.Log/ConsumeStream", operations::kConsume, StartConsumeStream);
  methods.Add("/log.v1.Log/ProduceStream", operations::kProduce,
              {.many_requests = true,
               .keeps_requests = true,
               .start = [this](ServerCall& call, std::string_view) {
                 StartProduceStream(context_, call);
               }});
  // Proglog's clients call this first, and Proglog's policies have no rule for it.
  AddUnary(methods, context_, "/log.v1.Log/GetServers", operations::kDiscover, this,
           &LogService::GetServers);
}

void LogService::GetServers(UnaryCall* call, const logapi::v1::GetServersRequest* /*request*/,
                            logapi::v1::GetServersResponse* response) {
  for (const cluster::ServerView& server : context_.node.reports().Servers()) {
    logapi::v1::Server* to = response->add_servers();
    to->set_id(server.name);
    to->set_rpc_addr(server.rpc_address);
    to->set_is_leader(server.leads_default);
  }
  call->End(absl::OkStatus());
}

}  // namespace cairn::rpc
