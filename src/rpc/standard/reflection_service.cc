#include "rpc/standard/reflection_service.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <array>
#include <set>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cairn/status/details.pb.h"
#include "grpc/reflection/v1/reflection.pb.h"
#include "grpc/reflection/v1alpha/reflection.pb.h"
#include "operations/catalog.h"
#include "rpc/stream_call.h"

namespace cairn::rpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;

constexpr std::array kServices = {"cairn.v1.Admin",
                                  "cairn.v1.Groups",
                                  "cairn.v1.Mirrors",
                                  "cairn.v1.Queues",
                                  "cairn.v1.Transactions",
                                  "grpc.health.v1.Health",
                                  "grpc.reflection.v1.ServerReflection",
                                  "grpc.reflection.v1alpha.ServerReflection",
                                  "log.v1.Log"};

// The messages that the details of a status hold. They are linked under a name of ours, for which
// api/cairn/status/details.proto has the reason; clients know them by google.rpc's.
google::protobuf::FileDescriptorProto DescribeDetails() {
  constexpr std::string_view kOurs = ".cairn.status.";
  constexpr std::string_view kTheirs = ".google.rpc.";
  google::protobuf::FileDescriptorProto file;
  file.set_name("google/rpc/error_details.proto");
  file.set_package("google.rpc");
  file.set_syntax("proto3");
  for (const auto* type :
       {status::ErrorInfo::descriptor(), status::LocalizedMessage::descriptor()}) {
    type->CopyTo(file.add_message_type());
  }
  for (auto& type : *file.mutable_message_type()) {
    for (auto& field : *type.mutable_field()) {
      if (!field.type_name().starts_with(kOurs)) continue;
      field.mutable_type_name()->replace(0, kOurs.size(), kTheirs);
    }
  }
  return file;
}

// What is linked, and the details of a status.
const DescriptorPool& KnownTypes() {
  static const DescriptorPool* const known = [] {
    auto* pool = new DescriptorPool(DescriptorPool::generated_pool());
    const google::protobuf::FileDescriptorProto details = DescribeDetails();
    // A library of this process may have brought google.rpc's own.
    if (pool->FindFileByName(details.name()) == nullptr) pool->BuildFile(details);
    return pool;
  }();
  return *known;
}

// A file and all it imports, each once, the file first.
template <typename Response>
void AddFiles(const FileDescriptor& file, std::set<const FileDescriptor*>& added, Response& to) {
  if (!added.insert(&file).second) return;
  google::protobuf::FileDescriptorProto proto;
  file.CopyTo(&proto);
  to.add_file_descriptor_proto(proto.SerializeAsString());
  for (int i = 0; i < file.dependency_count(); ++i) AddFiles(*file.dependency(i), added, to);
}

template <typename Request, typename Response>
void AnswerQuestion(const Request& request, Response& response) {
  const DescriptorPool& pool = KnownTypes();
  const auto refuse = [&](absl::StatusCode code, std::string why) {
    response.mutable_error_response()->set_error_code(static_cast<int>(code));
    response.mutable_error_response()->set_error_message(std::move(why));
  };
  const auto give = [&](const FileDescriptor* file, std::string_view what) {
    if (file == nullptr) {
      return refuse(absl::StatusCode::kNotFound, base::StrCat("there is no ", what));
    }
    std::set<const FileDescriptor*> added;
    AddFiles(*file, added, *response.mutable_file_descriptor_response());
  };
  switch (request.message_request_case()) {
    case Request::kFileByFilename:
      return give(pool.FindFileByName(request.file_by_filename()), request.file_by_filename());
    case Request::kFileContainingSymbol:
      return give(pool.FindFileContainingSymbol(request.file_containing_symbol()),
                  request.file_containing_symbol());
    case Request::kListServices:
      for (const char* service : kServices) {
        response.mutable_list_services_response()->add_service()->set_name(service);
      }
      return;
    case Request::kAllExtensionNumbersOfType: {
      const std::string& name = request.all_extension_numbers_of_type();
      if (pool.FindMessageTypeByName(name) == nullptr) {
        return refuse(absl::StatusCode::kNotFound, base::StrCat("there is no ", name));
      }
      response.mutable_all_extension_numbers_response()->set_base_type_name(name);
      return;
    }
    case Request::kFileContainingExtension:
      return refuse(absl::StatusCode::kNotFound, "the API has no extensions");
    default:
      return refuse(absl::StatusCode::kInvalidArgument, "the request is empty");
  }
}

// Reads a question, writes its answer, and again.
template <typename Request, typename Response>
class ReflectionCall final : public StreamCall<Request, Response> {
 public:
  ReflectionCall(const Security& security, Readers& workers, ServerCall& call)
      : StreamCall<Request, Response>(call), guard_(security, call) {
    const bool queued = workers.For(call).Submit([this] {
      const absl::Status may = guard_.CheckAnyRight();
      if (!may.ok()) return this->Finish(may);
      this->StartRead(&request_);
    });
    if (!queued) this->Finish(absl::ResourceExhaustedError("too many pending calls"));
  }

  void OnReadDone(bool ok) override {
    if (!ok) return this->Finish(absl::OkStatus());
    Response response;
    response.set_valid_host(request_.host());
    *response.mutable_original_request() = request_;
    AnswerQuestion(request_, response);
    this->StartWrite(response);
  }
  void OnWritten(bool ok) override {
    if (!ok) return this->Finish(absl::CancelledError("the client disconnected"));
    this->StartRead(&request_);
  }
  void OnCancel() override {}  // the operation that is pending fails
  void OnDone() override { delete this; }

 private:
  const CallGuard guard_;
  Request request_;
};

}  // namespace

void AddReflection(Methods& methods, const Security& security, Readers& workers) {
  methods.Add("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", operations::kReflect,
              {.many_requests = true, .start = [&](ServerCall& call, std::string_view) {
                 namespace wire = grpc::reflection::v1;
                 new ReflectionCall<wire::ServerReflectionRequest, wire::ServerReflectionResponse>(
                     security, workers, call);
               }});
  methods.Add("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
              operations::kReflect,
              {.many_requests = true, .start = [&](ServerCall& call, std::string_view) {
                 namespace wire = grpc::reflection::v1alpha;
                 new ReflectionCall<wire::ServerReflectionRequest, wire::ServerReflectionResponse>(
                     security, workers, call);
               }});
}

}  // namespace cairn::rpc
