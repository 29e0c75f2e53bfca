// DescribeAcls, CreateAcls and DeleteAcls. Rights are a policy of Casbin here, which can say more
// than a list of Kafka's rules. A list that shows a part of them would mislead, so all three are
// refused.
#include <string>
#include <string_view>

#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

constexpr int16_t kError = static_cast<int16_t>(kafka::ErrorCode::kSecurityDisabled);
constexpr std::string_view kWhy =
    "cairn uses a policy instead of Kafka ACLs: see `cairn acl --help`; `cairn acl from-kafka` "
    "converts the output of kafka-acls --list";

void Note(const CallPtr& call) {
  call->NoteRefused("*", {kafka::ErrorCode::kSecurityDisabled, std::string(kWhy)});
}

}  // namespace

void Handle(const Services& /*services*/, const CallPtr& call,
            const kafka::DescribeAclsRequest& /*request*/) {
  Note(call);
  kafka::DescribeAclsResponse response;
  response.error = kError;
  response.error_text = kWhy;
  call->Answer(response);
}

void Handle(const Services& /*services*/, const CallPtr& call,
            const kafka::CreateAclsRequest& request) {
  Note(call);
  kafka::CreateAclsResponse response;
  response.results.assign(request.creations.size(), {.error = kError, .error_text = kWhy});
  call->Answer(response);
}

void Handle(const Services& /*services*/, const CallPtr& call,
            const kafka::DeleteAclsRequest& request) {
  Note(call);
  kafka::DeleteAclsResponse response;
  response.results.assign(request.filters.size(), {.error = kError, .error_text = kWhy});
  call->Answer(response);
}

}  // namespace cairn::kafka_rpc
