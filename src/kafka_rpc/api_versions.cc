// ApiVersions: which APIs and versions there are. The first thing most clients ask.
#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "cluster/plan/commands/features.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/served.h"

namespace cairn::kafka_rpc {
namespace {

// Letters, digits, '.' and '-', with a letter or a digit at both ends.
bool IsSoftwareName(std::string_view text) {
  const auto is_inner = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '-';
  };
  const auto is_outer = [](char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)); };
  return !text.empty() && is_outer(text.front()) && is_outer(text.back()) &&
         std::all_of(text.begin(), text.end(), is_inner);
}

// Kafka's tools require this feature. The level is that of Kafka 3.9, whose requests cairn serves.
constexpr std::string_view kMetadataVersion = "metadata.version";
constexpr int16_t kMetadataVersionLevel = 21;

// With level 2, clients use the transaction protocol of KIP-890.
constexpr std::string_view kTransactionVersion = "transaction.version";
constexpr int16_t kTransactionVersionLevel = 2;

// The last versions of release 0.4, of the requests that a gateway passes on unchanged.
constexpr std::pair<kafka::ApiKey, int16_t> kLastVersionsOfOlderNodes[] = {
    {kafka::ApiKey::kListOffsets, 8},  {kafka::ApiKey::kOffsetCommit, 9},
    {kafka::ApiKey::kOffsetFetch, 9},  {kafka::ApiKey::kDescribeGroups, 5},
    {kafka::ApiKey::kDeleteGroups, 2},
};

// Version 6 names topics by ID. After a topic is created again, the Java producer repeats it with
// the old ID until it times out (docs/adr/0088). It is still served, for clients that have it from
// an older node.
constexpr int16_t kLastOfferedTxnOffsetCommit = 5;

// Also true while this node does not know the other nodes.
bool MayPassOnToOlderNodes(const Services& services) {
  if (services.gateway == nullptr) return false;
  const auto view = services.node.metadata();
  return view->metadata.FindNode(services.node.id()) == nullptr ||
         !Has(view->metadata, cluster::feature::kNewerKafkaVersions);
}

void LimitToOlderNodes(kafka::ApiVersionsResponse& response) {
  for (kafka::ApiVersionsResponse::Api& api : response.apis) {
    for (const auto& [key, last] : kLastVersionsOfOlderNodes) {
      if (api.key == static_cast<int16_t>(key)) api.max = last;
    }
  }
}

// KIP-1242. Behind a gateway, every node stands for every broker.
kafka::ErrorCode CheckExpectedNode(const Services& services,
                                   const kafka::ApiVersionsRequest& request) {
  if (request.cluster_id.has_value() != (request.node_id != -1)) {
    return kafka::ErrorCode::kInvalidRequest;
  }
  const base::Uuid cluster = services.node.cluster_id();
  if (!request.cluster_id || cluster.is_nil()) return kafka::ErrorCode::kNone;
  const bool is_expected =
      *request.cluster_id == cluster.ToString() &&
      (services.gateway != nullptr || request.node_id == services.node.id().value());
  return is_expected ? kafka::ErrorCode::kNone : kafka::ErrorCode::kRebootstrapRequired;
}

kafka::ApiVersionsResponse List(int16_t version) {
  kafka::ApiVersionsResponse response;
  response.supported_features.emplace().push_back(
      {kMetadataVersion, kMetadataVersionLevel, kMetadataVersionLevel});
  // Java clients up to 3.7 cannot connect to a broker that supports a level 0.
  if (version >= 4) {
    response.supported_features->push_back({kTransactionVersion, 0, kTransactionVersionLevel});
  }
  response.features_epoch = 1;
  response.finalized_features.emplace() = {
      {kMetadataVersion, kMetadataVersionLevel, kMetadataVersionLevel},
      {kTransactionVersion, kTransactionVersionLevel, kTransactionVersionLevel}};
  for (const ServedApi& one : ServedApis()) {
    const bool is_txn_commit = one.key == kafka::ApiKey::kTxnOffsetCommit;
    response.apis.push_back({.key = static_cast<int16_t>(one.key),
                             .min = one.advertised_min_version,
                             .max = is_txn_commit ? kLastOfferedTxnOffsetCommit : one.max_version});
  }
  return response;
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::ApiVersionsRequest request) {
  if (call->header().version >= 3 &&
      !(IsSoftwareName(request.software) && IsSoftwareName(request.software_version))) {
    kafka::ApiVersionsResponse response;
    response.error = Code(kafka::ErrorCode::kInvalidRequest);
    return call->Answer(response);
  }
  if (const auto error = CheckExpectedNode(services, request); error != kafka::ErrorCode::kNone) {
    return call->Answer(kafka::ApiVersionsResponse{.error = Code(error)});
  }
  call->client().activity().SetSoftware(request.software, request.software_version);
  call->broker_view() = BrokerViewFor(request.software);
  // librdkafka has sent a name since 1.4, its first release with transactions.
  call->may_be_librdkafka() = !request.software.empty() && MayBeLibrdkafka(request.software);
  kafka::ApiVersionsResponse response = List(call->header().version);
  if (MayPassOnToOlderNodes(services)) LimitToOlderNodes(response);
  call->Answer(response);
}

void AnswerUnknownVersion(const CallPtr& call) {
  kafka::ApiVersionsResponse response = List(0);
  response.error = Code(kafka::ErrorCode::kUnsupportedVersion);
  call->AnswerInVersion(0, response);
}

}  // namespace cairn::kafka_rpc
