#include "otel/export_failure.h"

#include <google/protobuf/any.pb.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/unknown_field_set.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/client_interceptor.h>

#include <charconv>
#include <mutex>

#include "absl/strings/ascii.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "otel/sdk_log.h"

namespace cairn::otel {
namespace {

thread_local std::optional<ExportFailure> grpc_failure;
thread_local bool any_error = false;

// How HTTP requests failed is logged by a thread of the SDK's HTTP client, while the exporting
// thread waits. Traces and metrics may fail at the same moment, and one be taken for the other:
// then a request is sent once too often, or too seldom.
struct HttpFailures {
  base::Mutex mutex;
  uint64_t count CAIRN_GUARDED_BY(mutex) = 0;
  ExportFailure last CAIRN_GUARDED_BY(mutex);
};
// Of the process: an export that outlives its stop may still fail at the very end.
HttpFailures& TheHttpFailures() {
  static auto* const failures = new HttpFailures;
  return *failures;
}

// The field `number` of a message whose definition we do not have: all of its values.
std::vector<std::string> FieldsOf(const std::string& message, int number) {
  google::protobuf::Empty any_message;
  std::vector<std::string> values;
  if (!any_message.ParseFromString(message)) return values;
  const auto& fields = any_message.GetReflection()->GetUnknownFields(any_message);
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == number &&
        field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED) {
      values.push_back(field.length_delimited());
    }
  }
  return values;
}

// google.rpc.Status has its details in field 3, google.rpc.RetryInfo its delay in field 1.
std::optional<int64_t> RetryInfoOf(const std::string& details) {
  for (const std::string& detail : FieldsOf(details, 3)) {
    google::protobuf::Any any;
    if (!any.ParseFromString(detail) || !any.type_url().ends_with("/google.rpc.RetryInfo")) {
      continue;
    }
    google::protobuf::Duration delay;
    for (const std::string& value : FieldsOf(any.value(), 1)) (void)delay.ParseFromString(value);
    return delay.seconds() * 1000 + delay.nanos() / 1'000'000;
  }
  return std::nullopt;
}

std::optional<int64_t> NumberAfter(std::string_view text, std::string_view label) {
  const size_t at = text.find(label);
  if (at == std::string_view::npos) return std::nullopt;
  text.remove_prefix(at + label.size());
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() ? std::optional(number) : std::nullopt;
}

// Notes how exports end. All other calls of the process pass by.
class StatusInterceptor final : public grpc::experimental::Interceptor {
 public:
  explicit StatusInterceptor(bool exports) : exports_(exports) {}

  void Intercept(grpc::experimental::InterceptorBatchMethods* methods) override {
    using grpc::experimental::InterceptionHookPoints;
    if (exports_ && methods->QueryInterceptionHookPoint(InterceptionHookPoints::POST_RECV_STATUS)) {
      const grpc::Status* status = methods->GetRecvStatus();
      if (!status->ok()) {
        grpc_failure = FailureOfGrpc(status->error_code(), status->error_details());
      }
    }
    methods->Proceed();
  }

 private:
  const bool exports_;
};

class InterceptorFactory final : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* info) override {
    return new StatusInterceptor(
        std::string_view(info->method()).starts_with("/opentelemetry.proto.collector."));
  }
};

}  // namespace

ExportFailure FailureOfGrpc(int code, const std::string& details) {
  const std::optional<int64_t> delay = RetryInfoOf(details);
  switch (code) {
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::DEADLINE_EXCEEDED:
    case grpc::StatusCode::ABORTED:
    case grpc::StatusCode::OUT_OF_RANGE:
    case grpc::StatusCode::UNAVAILABLE:
    case grpc::StatusCode::DATA_LOSS:
      return {.temporary = true, .retry_after_ms = delay};
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      // Only a collector that says when will have room again.
      return {.temporary = delay.has_value(), .retry_after_ms = delay};
    default:
      return {};
  }
}

std::optional<ExportFailure> FailureOfHttp(std::string_view logged) {
  // No connection, or one that broke or fell silent.
  if (logged.contains("Session state:")) return ExportFailure{true, {}};
  const auto status = NumberAfter(logged, "Status:");
  if (!status) return std::nullopt;
  ExportFailure failure{.temporary =
                            *status == 429 || *status == 502 || *status == 503 || *status == 504};
  if (failure.temporary) {
    const std::string lower = absl::AsciiStrToLower(base::AbslView(logged));
    // A date instead of seconds is not read: the usual delay will do.
    if (const auto seconds = NumberAfter(lower, "\tretry-after: "); seconds && *seconds >= 0) {
      failure.retry_after_ms = *seconds * 1000;
    }
  }
  return failure;
}

ExportWatch::ExportWatch() {
  static std::once_flag once;
  std::call_once(once, [] {
    static auto* const factory = new InterceptorFactory;  // gRPC keeps it for ever
    grpc::experimental::RegisterGlobalClientInterceptorFactory(factory);
  });
  InstallSdkLog();
  grpc_failure.reset();
  any_error = false;
  HttpFailures& http = TheHttpFailures();
  base::MutexLock lock(http.mutex);
  http_failures_before_ = http.count;
}

std::optional<ExportFailure> ExportWatch::failure() const {
  if (grpc_failure) return grpc_failure;
  if (!any_error) return std::nullopt;
  HttpFailures& http = TheHttpFailures();
  base::MutexLock lock(http.mutex);
  return http.count > http_failures_before_ ? http.last : ExportFailure{};
}

void NoteSdkError(std::string_view message) {
  any_error = true;
  const std::optional<ExportFailure> failure = FailureOfHttp(message);
  if (!failure) return;
  HttpFailures& http = TheHttpFailures();
  base::MutexLock lock(http.mutex);
  ++http.count;
  http.last = *failure;
}

}  // namespace cairn::otel
