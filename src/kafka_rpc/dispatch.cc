// From a request's API and version to its handler.
#include <algorithm>
#include <array>
#include <utility>

#include "base/strings.h"
#include "cluster/node/health_check.h"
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
      // The node that carries out the request does not know this connection.
      if constexpr (requires { std::string_view(request.group); }) {
        const ClientIdentity& client = call->client();
        const bool is_used =
            &call->operation() == &operations::kUseGroup && call->May(request.group);
        if (is_used) NoteUse(client.activity(), client.subject(), call->operation(), request.group);
      }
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
  const operations::Operation* operation;
  void (*handle)(const Services& services, const CallPtr& call);
  bool is_passed_on;
};

template <typename Request>
constexpr Row Serve(const operations::Operation& operation, int16_t min_version,
                    int16_t max_version, int16_t advertised_min_version) {
  return {{Request::kApi, min_version, max_version, advertised_min_version},
          &operation,
          DecodeAndHandle<Request>,
          kIsPassedOn<Request>};
}

constexpr std::array kRows = {
    // Without versions below 3 in the list, librdkafka before 2.11.1 does not compress.
    Serve<kafka::ProduceRequest>(operations::kProduce, 3, 13, 0),
    Serve<kafka::FetchRequest>(operations::kConsume, 4, 18, 4),
    Serve<kafka::ListOffsetsRequest>(operations::kListOffsets, 1, 11, 1),
    Serve<kafka::MetadataRequest>(operations::kDescribeTopic, 0, 13, 0),
    Serve<kafka::OffsetCommitRequest>(operations::kUseGroup, 2, 10, 2),
    Serve<kafka::OffsetFetchRequest>(operations::kFindGroup, 1, 10, 1),
    Serve<kafka::FindCoordinatorRequest>(operations::kFindGroup, 0, 6, 0),
    Serve<kafka::JoinGroupRequest>(operations::kUseGroup, 0, 9, 0),
    Serve<kafka::HeartbeatRequest>(operations::kUseGroup, 0, 4, 0),
    Serve<kafka::LeaveGroupRequest>(operations::kUseGroup, 0, 5, 0),
    Serve<kafka::SyncGroupRequest>(operations::kUseGroup, 0, 5, 0),
    Serve<kafka::DescribeGroupsRequest>(operations::kFindGroup, 0, 6, 0),
    Serve<kafka::ListGroupsRequest>(operations::kListGroups, 0, 5, 0),
    Serve<kafka::SaslHandshakeRequest>(operations::kLogIn, 0, 1, 0),
    Serve<kafka::ApiVersionsRequest>(operations::kLogIn, 0, 5, 0),
    Serve<kafka::CreateTopicsRequest>(operations::kCreateTopic, 2, 7, 2),
    Serve<kafka::DeleteTopicsRequest>(operations::kDeleteTopic, 1, 6, 1),
    Serve<kafka::DeleteRecordsRequest>(operations::kDeleteRecords, 0, 2, 0),
    Serve<kafka::InitProducerIdRequest>(operations::kInitProducerId, 0, 5, 0),
    Serve<kafka::OffsetForLeaderEpochRequest>(operations::kFindEpochEnd, 2, 4, 2),
    Serve<kafka::AddPartitionsToTxnRequest>(operations::kTransact, 0, 3, 0),
    Serve<kafka::AddOffsetsToTxnRequest>(operations::kTransact, 0, 4, 0),
    Serve<kafka::EndTxnRequest>(operations::kTransact, 0, 5, 0),
    Serve<kafka::WriteTxnMarkersRequest>(operations::kWriteTxnMarkers, 1, 1, 1),
    Serve<kafka::TxnOffsetCommitRequest>(operations::kTransact, 0, 6, 0),
    Serve<kafka::DescribeAclsRequest>(operations::kListAcls, 1, 3, 1),
    Serve<kafka::CreateAclsRequest>(operations::kChangeAcls, 1, 3, 1),
    Serve<kafka::DeleteAclsRequest>(operations::kChangeAcls, 1, 3, 1),
    Serve<kafka::DescribeConfigsRequest>(operations::kDescribeConfigs, 1, 4, 1),
    Serve<kafka::AlterConfigsRequest>(operations::kAlterConfigs, 0, 2, 0),
    Serve<kafka::DescribeLogDirsRequest>(operations::kDescribeCluster, 1, 5, 1),
    Serve<kafka::SaslAuthenticateRequest>(operations::kLogIn, 0, 2, 0),
    Serve<kafka::CreatePartitionsRequest>(operations::kAlterTopic, 0, 3, 0),
    Serve<kafka::DeleteGroupsRequest>(operations::kDeleteGroup, 0, 3, 0),
    Serve<kafka::ElectLeadersRequest>(operations::kTransferLeadership, 0, 2, 0),
    Serve<kafka::IncrementalAlterConfigsRequest>(operations::kAlterConfigs, 0, 1, 0),
    Serve<kafka::AlterPartitionReassignmentsRequest>(operations::kMoveReplica, 0, 1, 0),
    Serve<kafka::ListPartitionReassignmentsRequest>(operations::kDescribeCluster, 0, 0, 0),
    Serve<kafka::OffsetDeleteRequest>(operations::kDeleteOffsets, 0, 0, 0),
    Serve<kafka::DescribeClientQuotasRequest>(operations::kDescribeClientQuotas, 0, 1, 0),
    Serve<kafka::AlterClientQuotasRequest>(operations::kSetQuota, 0, 1, 0),
    Serve<kafka::DescribeUserScramCredentialsRequest>(operations::kListUsers, 0, 0, 0),
    Serve<kafka::AlterUserScramCredentialsRequest>(operations::kSetUser, 0, 0, 0),
    Serve<kafka::DescribeQuorumRequest>(operations::kDescribeCluster, 0, 2, 0),
    Serve<kafka::DescribeClusterRequest>(operations::kDiscover, 0, 2, 0),
    Serve<kafka::DescribeProducersRequest>(operations::kDescribeProducers, 0, 0, 0),
    Serve<kafka::DescribeTransactionsRequest>(operations::kFindTransaction, 0, 0, 0),
    Serve<kafka::ListTransactionsRequest>(operations::kListTransactions, 0, 2, 0),
    Serve<kafka::ConsumerGroupHeartbeatRequest>(operations::kUseGroup, 0, 1, 0),
    Serve<kafka::ConsumerGroupDescribeRequest>(operations::kFindGroup, 0, 1, 0),
    Serve<kafka::ListConfigResourcesRequest>(operations::kDescribeNodeConfigs, 0, 1, 0),
    Serve<kafka::DescribeTopicPartitionsRequest>(operations::kDescribeTopic, 0, 0, 0),
    Serve<kafka::ShareGroupHeartbeatRequest>(operations::kUseGroup, 1, 1, 1),
    Serve<kafka::ShareGroupDescribeRequest>(operations::kFindGroup, 1, 1, 1),
    Serve<kafka::ShareFetchRequest>(operations::kUseGroup, 1, 2, 1),
    Serve<kafka::ShareAcknowledgeRequest>(operations::kUseGroup, 1, 2, 1),
    Serve<kafka::DescribeShareGroupOffsetsRequest>(operations::kFindGroup, 0, 1, 0),
    Serve<kafka::AlterShareGroupOffsetsRequest>(operations::kResetOffsets, 0, 0, 0),
    Serve<kafka::DeleteShareGroupOffsetsRequest>(operations::kDeleteOffsets, 0, 0, 0),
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

// All brokers of a gateway have one address, so its client reaches another node only on a new
// connection. A young connection stays, because there may be no better node.
bool MustReconnect(const Services& services, const Call& call) {
  constexpr int64_t kMinConnectionAgeNs = 5'000'000'000;
  if (services.gateway == nullptr) return false;
  const bool is_young = call.start_ns() - call.origin().opened_ns < kMinConnectionAgeNs;
  return !is_young && services.node.health().IsCutOff();
}

}  // namespace

std::span<const ServedApi> ServedApis() { return kServed; }

const operations::Operation& OperationOf(int16_t api) {
  for (const Row& row : kRows) {
    if (static_cast<int16_t>(row.served.key) == api) return *row.operation;
  }
  return operations::kDiscover;
}

bool IsPassedOn(int16_t api) {
  return std::ranges::any_of(kRows, [api](const Row& row) {
    return static_cast<int16_t>(row.served.key) == api && row.is_passed_on;
  });
}

void Dispatch(const Services& services, const CallPtr& call) {
  if (MustReconnect(services, *call)) return call->Refuse("this node is cut off from the cluster");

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
