#include "rpc/standard/health_service.h"

#include <optional>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "grpc/health/v1/health.pb.h"
#include "operations/catalog.h"
#include "rpc/message_codec.h"

namespace cairn::rpc {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

// One call of Check: it is answered at once.
class CheckCall final : public CallEvents {
 public:
  explicit CheckCall(ServerCall& call) { call.TellTo(*this); }
  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool /*ok*/) override {}
  void OnCancel() override {}
  void OnDone() override { delete this; }
};

HealthCheckResponse ResponseOf(int status) {
  HealthCheckResponse response;
  response.set_status(static_cast<HealthCheckResponse::ServingStatus>(status));
  return response;
}

}  // namespace

// One call of Watch. If the state changes while a message is being written, only the last state is
// sent afterwards.
class HealthService::Watch final : public CallEvents, public std::enable_shared_from_this<Watch> {
 public:
  Watch(HealthService& health, ServerCall& call, std::string service)
      : health_(health), call_(call), service_(std::move(service)) {
    call.TellTo(*this);
  }

  const std::string& service() const { return service_; }

  void Tell(int status) {
    Change([&]() CAIRN_REQUIRES(mutex_) { status_ = status; });
  }
  // A change may have overtaken the status that was read when the watch began.
  void Begin(int status) {
    Change([&]() CAIRN_REQUIRES(mutex_) { status_ = status_.value_or(status); });
  }
  void End(absl::Status why) {
    Change([&]() CAIRN_REQUIRES(mutex_) {
      if (!end_) end_ = std::move(why);
    });
  }

  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool ok) override {
    if (!ok) OnCancel();
    Change([&]() CAIRN_REQUIRES(mutex_) { writing_ = false; });
  }
  // Another thread may be about to write, so the call is finished only after OnWritten.
  void OnCancel() override { End(absl::CancelledError("the client disconnected")); }
  void OnDone() override {
    const std::shared_ptr<Watch> self = shared_from_this();
    const base::MutexLock lock(health_.mutex_);
    health_.watches_.erase(self);
  }

 private:
  template <typename Apply>
  void Change(Apply apply) {
    std::optional<int> tell;
    std::optional<absl::Status> finish;
    {
      const base::MutexLock lock(mutex_);
      apply();
      if (writing_ || finished_) return;
      if (end_) {
        finished_ = true;
        finish = end_;
      } else if (status_ != reported_) {
        writing_ = true;
        tell = reported_ = status_;
      }
    }
    if (finish) return call_.Finish(*finish);
    if (tell) call_.Write(ToMessage(ResponseOf(*tell)));
  }

  HealthService& health_;
  ServerCall& call_;
  const std::string service_;

  base::Mutex mutex_;
  std::optional<int> status_ CAIRN_GUARDED_BY(mutex_);
  std::optional<int> reported_ CAIRN_GUARDED_BY(mutex_);
  std::optional<absl::Status> end_ CAIRN_GUARDED_BY(mutex_);
  bool writing_ CAIRN_GUARDED_BY(mutex_) = false;
  bool finished_ CAIRN_GUARDED_BY(mutex_) = false;
};

void HealthService::AddTo(Methods& methods) {
  methods.Add(
      "/grpc.health.v1.Health/Check", operations::kCheckHealth,
      {.start = [this](ServerCall& call, std::string_view request) { StartCheck(call, request); }});
  methods.Add(
      "/grpc.health.v1.Health/Watch", operations::kCheckHealth,
      {.start = [this](ServerCall& call, std::string_view request) { StartWatch(call, request); }});
}

int HealthService::StatusOf(std::string_view service) const {
  const auto found = serving_.find(service);
  if (found == serving_.end()) return HealthCheckResponse::SERVICE_UNKNOWN;
  return found->second ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING;
}

void HealthService::StartCheck(ServerCall& call, std::string_view bytes) {
  new CheckCall(call);  // deletes itself
  HealthCheckRequest request;
  if (absl::Status parsed = ParseMessage(bytes, request); !parsed.ok()) return call.Finish(parsed);
  int status = 0;
  {
    const base::MutexLock lock(mutex_);
    status = StatusOf(request.service());
  }
  if (status == HealthCheckResponse::SERVICE_UNKNOWN) {
    return call.Finish(absl::NotFoundError(
        base::StrCat("the server has no service called \"", request.service(), "\"")));
  }
  call.Answer(ToMessage(ResponseOf(status)));
}

void HealthService::StartWatch(ServerCall& call, std::string_view bytes) {
  HealthCheckRequest request;
  const absl::Status parsed = ParseMessage(bytes, request);
  const auto watch = std::make_shared<Watch>(*this, call, request.service());
  int status = 0;
  bool ended = false;
  {
    const base::MutexLock lock(mutex_);
    watches_.insert(watch);
    status = StatusOf(request.service());
    ended = ended_;
  }
  if (!parsed.ok()) return watch->End(parsed);
  if (ended) return watch->End(absl::CancelledError("the server is stopping"));
  watch->Begin(status);
}

void HealthService::SetServing(std::string_view service, bool serving) {
  std::set<std::shared_ptr<Watch>> watches;
  int status = 0;
  {
    const base::MutexLock lock(mutex_);
    serving_.insert_or_assign(std::string(service), serving);
    status = StatusOf(service);
    watches = watches_;
  }
  for (const auto& watch : watches) {
    if (watch->service() == service) watch->Tell(status);
  }
}

void HealthService::EndWatches() {
  std::set<std::shared_ptr<Watch>> watches;
  {
    const base::MutexLock lock(mutex_);
    ended_ = true;
    watches = watches_;
  }
  for (const auto& watch : watches) watch->End(absl::CancelledError("the server is stopping"));
}

}  // namespace cairn::rpc
