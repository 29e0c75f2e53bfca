// ShareFetch and ShareAcknowledge. The node that gets them serves them through its ShareAgents.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "groups/share/share_agents.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/records/target.h"
#include "kafka_rpc/shares/share_errors.h"
#include "kafka_rpc/topics/cluster_view.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::AcknowledgedTopic;
using kafka::ErrorCode;
using kafka::ShareAcknowledgeRequest;
using kafka::ShareFetchRequest;
using kafka::ShareFetchResponse;

// Returns false for malformed batches. The coordinator checks their order.
bool ReadAckRanges(const std::vector<AcknowledgedTopic::Batch>& batches, bool may_renew,
                   std::vector<groups::AckRange>& ranges) {
  for (const AcknowledgedTopic::Batch& batch : batches) {
    if (batch.first_offset < 0 || batch.last_offset < batch.first_offset ||
        batch.last_offset == INT64_MAX) {
      return false;
    }
    const int64_t size = batch.last_offset - batch.first_offset + 1;
    if (batch.types.size() != 1 && std::ssize(batch.types) != size) return false;
    int64_t first = batch.first_offset;
    for (const int8_t number : batch.types) {
      const auto type = static_cast<groups::AckType>(number);
      if (number < 0 || type > (may_renew ? groups::AckType::kRenew : groups::AckType::kReject)) {
        return false;
      }
      if (ranges.empty() || ranges.back().end != first || ranges.back().type != type) {
        ranges.push_back({.first = first, .type = type});
      }
      first += batch.types.size() == 1 ? size : 1;
      ranges.back().end = first;
    }
  }
  return true;
}

// The Java client throws an exception for most other errors of a partition.
ErrorCode CodeOfShareRead(const absl::Status& status) {
  if (status.ok()) return ErrorCode::kNone;
  if (absl::IsPermissionDenied(status)) return ErrorCode::kTopicNotPermitted;
  if (absl::IsNotFound(status)) return ErrorCode::kUnknownTopicId;
  const ErrorCode code = CodeOfRead(status);
  const bool is_known = code == ErrorCode::kNotLeader || code == ErrorCode::kCorruptMessage;
  return is_known ? code : ErrorCode::kStorageError;
}

// One request of either API, from its checks to its response. Belongs to the call's loop.
class ShareCall : public std::enable_shared_from_this<ShareCall> {
 public:
  template <typename Request>
  ShareCall(const Services& services, CallPtr call, const Request& request)
      : services_(services),
        call_(std::move(call)),
        names_(services.topic_ids.Names()),
        asked_{.group = std::string(request.group.value_or("")),
               .worker = std::string(request.member.value_or("")),
               .user = call_->client().pool_user(),
               .subject = call_->client().subject(),
               .client_id = std::string(call_->header().client_id.value_or("")),
               .principals = call_->client().principals()} {}

  void Fetch(const ShareFetchRequest& request) {
    if (!Admit(request.topics, request.renews)) return;
    if (request.max_records < 0 || (request.renews && request.max_records > 0)) {
      return Reject(ErrorCode::kInvalidRequest, "max_records is negative, or not 0 in a renewal");
    }
    const bool opens = request.session_epoch == ShareSession::kOpeningEpoch;
    if (opens && std::ranges::any_of(rows_, [](const auto& row) { return row.second.has_acks; })) {
      return Reject(ErrorCode::kInvalidRequest, "a new share session cannot acknowledge records");
    }
    if (opens) OpenSession();
    ShareSession* const session = FindSession();
    if (session == nullptr) return Reject(ErrorCode::kUnknownShareSession);
    if (request.session_epoch == ShareSession::kClosingEpoch) return CloseSession();
    if (!opens && !session->Advance(request.session_epoch)) {
      return Reject(ErrorCode::kInvalidShareSessionEpoch);
    }
    for (const auto& [place, row] : rows_) session->partitions.insert(place);
    for (const kafka::AssignedTopic& topic : request.forgotten) {
      for (const int32_t one : topic.partitions) session->partitions.erase({topic.topic_id, one});
    }
    if (session->partitions.size() > groups::kMaxSharePartitions) {
      session->partitions.clear();
      return Reject(ErrorCode::kInvalidRequest, "the share session has too many partitions");
    }
    session->last_fetch = id_;
    asked_.session = session->id;
    if (request.max_records > 0) AskForRecords(request, *session);
    Submit();
  }

  // It needs no session: franz-go sends it on another connection than its fetches.
  void Acknowledge(const ShareAcknowledgeRequest& request) {
    if (!Admit(request.topics, request.renews)) return;
    if (request.session_epoch == ShareSession::kClosingEpoch) return CloseSession();
    ShareSession* const session = FindSession();
    if (request.session_epoch <= ShareSession::kOpeningEpoch ||
        (session != nullptr && !session->Advance(request.session_epoch))) {
      return Reject(ErrorCode::kInvalidShareSessionEpoch);
    }
    Submit();
  }

 private:
  struct Row {
    ErrorCode error = ErrorCode::kNone;
    ErrorCode ack_error = ErrorCode::kNone;
    bool is_named = false;  // by the request, and not only by its session
    bool has_acks = false;
    int32_t index = -1;    // in asked_.partitions
    int32_t ack_set = -1;  // in asked_.acks
    GroupId log = {};
    kafka::CurrentLeader leader = {};
  };

  groups::ShareAgents& agents() const { return services_.groups.share_agents(); }

  // Checks the names and reads the acknowledgements. Returns false if it has rejected the request.
  bool Admit(const std::vector<AcknowledgedTopic>& topics, bool may_renew) {
    const auto invalid = [this](std::string_view why) {
      Reject(ErrorCode::kInvalidRequest, why);
      return false;
    };
    if (!call_->Permits(asked_.group)) {
      Reject(ErrorCode::kGroupNotPermitted);
      return false;
    }
    for (const size_t size : {asked_.group.size(), asked_.worker.size()}) {
      if (size == 0 || size > groups::kMaxShareNameBytes) {
        return invalid("the group id and the member id must have 1 to 255 bytes");
      }
    }
    size_t ranges = 0;
    for (const AcknowledgedTopic& topic : topics) {
      for (const AcknowledgedTopic::Partition& partition : topic.partitions) {
        Row& row = RowOf({topic.topic_id, partition.partition});
        row.is_named = true;
        if (rows_.size() > groups::kMaxSharePartitions) return invalid("too many partitions");
        if (partition.batches.empty()) continue;
        if (std::exchange(row.has_acks, true)) return invalid("a partition is acknowledged twice");
        ranges += AddAcks(partition.batches, may_renew, row);
      }
    }
    return ranges <= groups::kMaxAckRanges || invalid("too many acknowledgements");
  }

  // Returns the number of ranges.
  size_t AddAcks(const std::vector<AcknowledgedTopic::Batch>& batches, bool may_renew, Row& row) {
    groups::AckSet acks{.partition = row.index};
    row.ack_error = row.error;
    if (row.error == ErrorCode::kNone && !ReadAckRanges(batches, may_renew, acks.ranges)) {
      row.ack_error = ErrorCode::kInvalidRequest;
    }
    if (row.ack_error != ErrorCode::kNone) return 0;
    row.ack_set = static_cast<int32_t>(asked_.acks.size());
    return asked_.acks.emplace_back(std::move(acks)).ranges.size();
  }

  Row& RowOf(const groups::Place& place) {
    const auto [found, is_new] = rows_.try_emplace(place);
    Row& row = found->second;
    if (!is_new) return row;
    const std::string_view name = names_->Find(place.first);
    const auto& view = names_->view();
    const cluster::Topic* const topic = view->metadata.FindTopic(name);
    if (topic != nullptr && !permitted_.contains(name)) {
      permitted_[name] = call_->Permits(operations::kUseTopicInGroup, name);
    }
    if (topic == nullptr) {
      row.error = ErrorCode::kUnknownTopicId;
    } else if (!permitted_[name] || broker::IsInternalName(name)) {
      row.error = ErrorCode::kTopicNotPermitted;
    } else if (place.second < 0 || place.second >= std::ssize(topic->partitions)) {
      row.error = ErrorCode::kUnknownTopicOrPartition;
    } else {
      row.log = topic->group(static_cast<size_t>(place.second));
      row.index = static_cast<int32_t>(asked_.partitions.size());
      asked_.partitions.push_back({topic->name, topic->id, place.second});
    }
    return row;
  }

  void AskForRecords(const ShareFetchRequest& request, const ShareSession& session) {
    asked_.max_records = std::min(request.max_records, groups::kMaxShareFetchRecords);
    asked_.max_bytes = std::min<size_t>(std::max(request.max_bytes, 0), asked_.max_bytes);
    asked_.wait_ms = std::clamp(request.max_wait_ms, 0, groups::kMaxShareWaitMs);
    asked_.may_read = [call = call_, group = asked_.group](const std::string& topic) {
      return call->May(group) && call->client().May(operations::kUseTopicInGroup, topic);
    };
    for (const groups::Place& place : session.partitions) {
      Row& row = RowOf(place);
      if (row.error != ErrorCode::kNone) continue;
      const cluster::GroupLeadership leads = services_.node.LeadershipOf(row.log);
      row.error = CheckLeads(services_, leads, kafka::kNoEpoch);
      if (row.error == ErrorCode::kNone) {
        asked_.fetched.push_back(row.index);
      } else if (leads.leader != NodeId() && leads.leader != services_.node.id()) {
        row.leader = {leads.leader.value(), leads.term.value()};
        asked_.wait_ms = 0;
      }
    }
    // The client should hear of errors soon, but it repeats its request at once.
    constexpr int32_t kWaitWithErrorsMs = 100;
    if (asked_.fetched.size() < session.partitions.size()) {
      asked_.wait_ms = std::min(asked_.wait_ms, kWaitWithErrorsMs);
    }
  }

  // ---- the session ----

  ShareSession* FindSession() const {
    std::optional<ShareSession>& session = call_->share_session();
    const bool matches =
        session && session->group == asked_.group && session->member == asked_.worker;
    return matches ? &*session : nullptr;
  }

  // A member that opens its session again keeps its records.
  void OpenSession() {
    std::optional<ShareSession>& session = call_->share_session();
    const ShareSession* const own = FindSession();
    if (session && own == nullptr) session->Abandon(agents());
    session = ShareSession{asked_.group, asked_.worker, own != nullptr ? own->id : id_};
  }

  void CloseSession() {
    if (const ShareSession* const session = FindSession()) {
      asked_.session = session->id;
      asked_.close = groups::ShareClose::kSession;
      call_->share_session().reset();
    } else if (services_.gateway == nullptr) {
      // Behind a gateway, the member's sessions here may stand for other brokers.
      asked_.close = groups::ShareClose::kSessionsOfNode;
    }
    Submit();
  }

  // ---- the response ----

  void Submit() {
    call_->OnDrain(
        [&all = agents(), group = asked_.group, id = id_] { all.StopFetching(group, id); });
    agents().Submit(id_, std::move(asked_),
                    env::On(call_->loop(), [self = shared_from_this()](groups::ShareResult result) {
                      self->Respond(std::move(result));
                    }));
  }

  void Reject(ErrorCode error, std::optional<std::string_view> why = std::nullopt) {
    ShareFetchResponse response;
    SetShareError(response, error);
    if (why) response.error_text = why;
    Send(response, nullptr);
  }

  void Respond(groups::ShareResult result) {
    if (call_->abandoned()) return;
    const bool has_acknowledged = std::ranges::contains(result.ack_errors, ErrorCode::kNone);
    if (result.error != ErrorCode::kNone && result.error != ErrorCode::kRequestTimedOut &&
        !has_acknowledged) {
      return Reject(result.error);
    }
    ShareFetchResponse response{.lock_ms = result.lock_ms};
    std::optional<ClusterView> cluster;  // the endpoints borrow from it
    for (const auto& [place, row] : rows_) {
      if (!row.is_named && row.error == ErrorCode::kNone &&
          !result.partitions.contains(row.index)) {
        continue;
      }
      if (response.topics.empty() || response.topics.back().topic_id != place.first) {
        response.topics.push_back({.topic_id = place.first});
      }
      response.topics.back().partitions.push_back(Describe(place.second, row, result));
      if (row.leader.id < 0 || cluster) continue;
      for (const ClusterView::Broker& node : cluster.emplace(services_, *call_).brokers()) {
        response.node_endpoints.push_back({node.id, node.host, node.port, node.rack});
      }
    }
    Send(response, std::make_shared<base::MemoryPool::Share>(std::move(result.memory)));
  }

  static ShareFetchResponse::Partition Describe(int32_t partition, const Row& row,
                                                groups::ShareResult& result) {
    const ErrorCode ack_error =
        row.ack_set < 0 ? row.ack_error : result.ack_errors.at(static_cast<size_t>(row.ack_set));
    ShareFetchResponse::Partition described{.partition = partition,
                                            .error = Code(row.error),
                                            .ack_error = Code(ack_error),
                                            .ack_error_text = ShareErrorText(ack_error),
                                            .current_leader = row.leader};
    const auto read = result.partitions.find(row.index);
    if (read == result.partitions.end()) return described;
    if (read->second.acquired.empty()) {
      described.error = Code(CodeOfShareRead(read->second.status));
      described.error_text = base::StdView(read->second.status.message());
    }
    described.records.entries = std::move(read->second.batches);
    for (const groups::ShareGrant& grant : read->second.acquired) {
      described.acquired.push_back({grant.first, grant.end - 1, grant.deliveries});
    }
    return described;
  }

  // The response to ShareAcknowledge is a part of that to ShareFetch.
  void Send(const ShareFetchResponse& full, std::shared_ptr<void> held) {
    if (call_->header().key == static_cast<int16_t>(ShareFetchRequest::kApi)) {
      return call_->Answer(full, std::move(held));
    }
    kafka::ShareAcknowledgeResponse response{
        .error = full.error, .error_text = full.error_text, .lock_ms = full.lock_ms};
    for (const ShareFetchResponse::Topic& topic : full.topics) {
      response.topics.push_back({.topic_id = topic.topic_id});
      for (const ShareFetchResponse::Partition& one : topic.partitions) {
        response.topics.back().partitions.push_back(
            {one.partition, one.error != 0 ? one.error : one.ack_error, one.ack_error_text});
      }
    }
    call_->Answer(response);
  }

  const Services& services_;
  const CallPtr call_;
  const std::shared_ptr<const TopicNames> names_;
  const int64_t id_ = agents().NewId();
  groups::ShareRequest asked_;  // until Submit
  std::map<groups::Place, Row> rows_;
  std::map<std::string_view, bool> permitted_;  // by topic
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, const ShareFetchRequest& request) {
  std::make_shared<ShareCall>(services, call, request)->Fetch(request);
}

void Handle(const Services& services, const CallPtr& call, const ShareAcknowledgeRequest& request) {
  std::make_shared<ShareCall>(services, call, request)->Acknowledge(request);
}

}  // namespace cairn::kafka_rpc
