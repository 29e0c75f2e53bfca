#include "monitoring/rpc_metrics.h"

#include <google/protobuf/descriptor.h>

#include "base/strings.h"
#include "cairn/v1/admin.pb.h"
#include "cairn/v1/groups.pb.h"
#include "cairn/v1/transactions.pb.h"
#include "log/v1/log.pb.h"

namespace cairn::monitoring {

using telemetry::Metric;

RpcMetrics::RpcMetrics(rpc::RpcObserver& next) : next_(next) {
  // One message of each file leads to the file's service, without the large headers of gRPC.
  for (const auto* message :
       {logapi::v1::Record::descriptor(), cairn::v1::TopicSettings::descriptor(),
        cairn::v1::GroupOffset::descriptor(), cairn::v1::Transaction::descriptor()}) {
    const google::protobuf::ServiceDescriptor& service = *message->file()->service(0);
    for (int i = 0; i < service.method_count(); ++i) {
      methods_.emplace_back(base::StrCat("/", service.full_name(), "/", service.method(i)->name()));
      by_name_.emplace(methods_.back().name, &methods_.back());
    }
  }
}

void RpcMetrics::OnRpcEnd(std::string_view method, absl::StatusCode code, int64_t duration_ns) {
  const auto found = by_name_.find(method);
  const auto index = static_cast<size_t>(code);
  if (found == by_name_.end() || index >= kCodes) return;
  found->second->codes[index].Add();
  found->second->duration_ns.Observe(duration_ns);
}

void RpcMetrics::AddTo(telemetry::Samples& samples) const {
  for (const Method& method : methods_) {
    for (size_t i = 0; i < kCodes; ++i) {
      const uint64_t count = method.codes[i].value();
      if (count == 0 && i != 0) continue;
      samples.Add(Metric::kRpcRequests, count,
                  {method.name, absl::StatusCodeToString(static_cast<absl::StatusCode>(i))});
    }
    samples.Add(Metric::kRpcDuration, method.duration_ns, {method.name});
  }
}

}  // namespace cairn::monitoring
