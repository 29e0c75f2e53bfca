// From a request's API and version to its handler.
#include <algorithm>
#include <array>
#include <utility>

#include "base/strings.h"
#include "kafka_rpc/gateway/pass_on.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/repeats.h"
#include "kafka_rpc/served.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ApiKey;

template <typename Request>
void DecodeAndHandle(const Services& services, const CallPtr& call) {
  Request request;
  const absl::Status read = kafka::Decode(call->body(), call->header().version, request);
  if (!read.ok()) {
    return call->Refuse(base::StrCat(kafka::FindApi(call->header().key)->name, " version ",
                                     call->header().version, ", field ",
                                     base::StdView(read.message())));
  }
  DropRepeats(request);
  if constexpr (kIsPassedOn<Request>) {
    if (services.gateway != nullptr) {
      Route route = RouteOf(services, request);
      return PassOn(services, call, std::move(route),
                    [&services, call, request = std::move(request)]() mutable {
                      Handle(services.gateway->here, call, std::move(request));
                    });
    }
  }
  Handle(services, call, std::move(request));
}

struct Row {
  ServedApi served;
  void (*handle)(const Services& services, const CallPtr& call);
  bool is_passed_on;
};

template <typename Request>
constexpr Row Serve(int16_t min_version, int16_t max_version, int16_t told_min_version) {
  return {{Request::kApi, min_version, max_version, told_min_version},
          DecodeAndHandle<Request>,
          kIsPassedOn<Request>};
}

constexpr std::array kRows = {
    // Without versions below 3 in the list, librdkafka before 2.11.1 does not compress.
    Serve<kafka::ProduceRequest>(3, 12, 0),
    Serve<kafka::FetchRequest>(4, 17, 4),
    Serve<kafka::ListOffsetsRequest>(1, 8, 1),
    Serve<kafka::MetadataRequest>(0, 12, 0),
    Serve<kafka::OffsetCommitRequest>(2, 9, 2),
    Serve<kafka::OffsetFetchRequest>(1, 9, 1),
    Serve<kafka::FindCoordinatorRequest>(0, 5, 0),
    Serve<kafka::JoinGroupRequest>(0, 9, 0),
    Serve<kafka::HeartbeatRequest>(0, 4, 0),
    Serve<kafka::LeaveGroupRequest>(0, 5, 0),
    Serve<kafka::SyncGroupRequest>(0, 5, 0),
    Serve<kafka::DescribeGroupsRequest>(0, 5, 0),
    Serve<kafka::ListGroupsRequest>(0, 5, 0),
    Serve<kafka::SaslHandshakeRequest>(0, 1, 0),
    Serve<kafka::ApiVersionsRequest>(0, 4, 0),
    Serve<kafka::CreateTopicsRequest>(2, 7, 2),
    Serve<kafka::DeleteTopicsRequest>(1, 6, 1),
    Serve<kafka::DeleteRecordsRequest>(0, 2, 0),
    Serve<kafka::InitProducerIdRequest>(0, 5, 0),
    Serve<kafka::OffsetForLeaderEpochRequest>(2, 4, 2),
    Serve<kafka::AddPartitionsToTxnRequest>(0, 3, 0),
    Serve<kafka::AddOffsetsToTxnRequest>(0, 4, 0),
    Serve<kafka::EndTxnRequest>(0, 5, 0),
    Serve<kafka::WriteTxnMarkersRequest>(1, 1, 1),
    Serve<kafka::TxnOffsetCommitRequest>(0, 5, 0),
    Serve<kafka::DescribeAclsRequest>(1, 3, 1),
    Serve<kafka::CreateAclsRequest>(1, 3, 1),
    Serve<kafka::DeleteAclsRequest>(1, 3, 1),
    Serve<kafka::DescribeConfigsRequest>(1, 4, 1),
    Serve<kafka::AlterConfigsRequest>(0, 2, 0),
    Serve<kafka::DescribeLogDirsRequest>(1, 4, 1),
    Serve<kafka::SaslAuthenticateRequest>(0, 2, 0),
    Serve<kafka::CreatePartitionsRequest>(0, 3, 0),
    Serve<kafka::DeleteGroupsRequest>(0, 2, 0),
    Serve<kafka::ElectLeadersRequest>(0, 2, 0),
    Serve<kafka::IncrementalAlterConfigsRequest>(0, 1, 0),
    Serve<kafka::AlterPartitionReassignmentsRequest>(0, 1, 0),
    Serve<kafka::ListPartitionReassignmentsRequest>(0, 0, 0),
    Serve<kafka::OffsetDeleteRequest>(0, 0, 0),
    Serve<kafka::DescribeClientQuotasRequest>(0, 1, 0),
    Serve<kafka::AlterClientQuotasRequest>(0, 1, 0),
    Serve<kafka::DescribeUserScramCredentialsRequest>(0, 0, 0),
    Serve<kafka::AlterUserScramCredentialsRequest>(0, 0, 0),
    Serve<kafka::DescribeQuorumRequest>(0, 1, 0),
    Serve<kafka::DescribeProducersRequest>(0, 0, 0),
    Serve<kafka::DescribeTransactionsRequest>(0, 0, 0),
    Serve<kafka::ListTransactionsRequest>(0, 2, 0),
    Serve<kafka::ConsumerGroupHeartbeatRequest>(0, 1, 0),
    Serve<kafka::ConsumerGroupDescribeRequest>(0, 1, 0),
};

constexpr auto kServed = [] {
  std::array<ServedApi, kRows.size()> served{};
  for (size_t i = 0; i < kRows.size(); ++i) served[i] = kRows[i].served;
  return served;
}();

constexpr bool AllAreKnown() {
  for (const ServedApi& one : kServed) {
    const kafka::Api* api = kafka::FindApi(static_cast<int16_t>(one.key));
    if (api == nullptr || !api->Has(one.min_version) || !api->Has(one.max_version)) return false;
  }
  return true;
}
static_assert(AllAreKnown(), "only messages that src/kafka can read are served");

}  // namespace

std::span<const ServedApi> ServedApis() { return kServed; }

bool IsPassedOn(int16_t api) {
  return std::ranges::any_of(kRows, [api](const Row& row) {
    return static_cast<int16_t>(row.served.key) == api && row.is_passed_on;
  });
}

void Dispatch(const Services& services, const CallPtr& call) {
  const kafka::RequestHeader& header = call->header();
  for (const Row& row : kRows) {
    if (static_cast<int16_t>(row.served.key) != header.key) continue;
    if (header.version >= row.served.min_version && header.version <= row.served.max_version) {
      return row.handle(services, call);
    }
    // The one call whose answer a client understands without knowing the broker.
    if (row.served.key == ApiKey::kApiVersions) return AnswerUnknownVersion(call);
    break;
  }
  services.observer.OnUnsupported({.api = header.key,
                                   .version = header.version,
                                   .client_id = header.client_id.value_or(""),
                                   .peer = call->client().address(),
                                   .subject = call->client().subject()});
  call->Refuse("");
}

}  // namespace cairn::kafka_rpc
