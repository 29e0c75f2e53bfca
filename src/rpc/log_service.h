// log.v1.Log: records in and out.
#pragma once

#include "log/v1/log.pb.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

class LogService final {
 public:
  // `context` outlives the service.
  explicit LogService(const ServiceContext& context) : context_(context) {}

  // What there is to call.
  void AddTo(Methods& methods);

 private:
  void GetServers(UnaryCall* call, const logapi::v1::GetServersRequest* request,
                  logapi::v1::GetServersResponse* response);

  const ServiceContext& context_;
};

}  // namespace cairn::rpc
