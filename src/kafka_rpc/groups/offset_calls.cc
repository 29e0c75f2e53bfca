// The offsets that consumer groups remember: to store, read and forget them.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/restore_hold.h"
#include "groups/limits.h"
#include "groups/subscriptions.h"
#include "kafka/subscription.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/transactions/transactional_requests.h"

namespace cairn::kafka_rpc {
namespace {

using groups::Coordinator;
using groups::GroupTable;
using kafka::ErrorCode;
using kafka::OffsetCommitRequest;
using kafka::OffsetCommitResponse;
using kafka::OffsetDeleteRequest;
using kafka::OffsetDeleteResponse;
using kafka::OffsetFetchRequest;
using kafka::OffsetFetchResponse;

// From these versions on, requests name topics by their ids.
constexpr int16_t kFirstOffsetsWithTopicIds = 10;
constexpr int16_t kFirstTxnOffsetsWithTopicIds = 6;
// The first version of OffsetFetch whose clients know UNSTABLE_OFFSET_COMMIT.
constexpr int16_t kFirstFetchWithUnstableOffsets = 7;
// The first version of OffsetCommit that knows member epochs and their errors.
constexpr int16_t kFirstCommitWithEpochs = 9;

const cluster::Topic* FindTopic(const cluster::MetadataView& view, std::string_view name,
                                int32_t partition) {
  const cluster::Topic* topic = view.metadata.FindTopic(name);
  const bool known = topic != nullptr && partition >= 0 &&
                     static_cast<size_t>(partition) < topic->partitions.size();
  return known ? topic : nullptr;
}

// Members whose coordinator assigns say which epoch they are in. Others may say so, too: of them it
// means nothing here.
ErrorCode CheckEpoch(const Coordinator& coordinator, const OffsetFetchRequest::Group& asked) {
  if (asked.member_epoch < 0 || !asked.member) return ErrorCode::kNone;
  const groups::ConsumerGroup* group = coordinator.FindConsumers(std::string(asked.group));
  if (group == nullptr || !group->has_members()) return ErrorCode::kNone;
  return group->MayCommit({.member = std::string(*asked.member), .generation = asked.member_epoch});
}

// The errors that depend on the version of the request.
ErrorCode CheckCommitVersion(const Coordinator& coordinator, const std::string& group,
                             const groups::MemberRef& who, int16_t version) {
  if (version >= kFirstCommitWithEpochs) {
    return who.generation < 0 || coordinator.Has(group) ? ErrorCode::kNone
                                                        : ErrorCode::kUnknownGroup;
  }
  const groups::ConsumerGroup* const consumers = coordinator.FindConsumers(group);
  if (consumers == nullptr) return ErrorCode::kNone;
  const auto member = consumers->members().find(who.member);
  return member == consumers->members().end() || member->second.is_classic()
             ? ErrorCode::kNone
             : ErrorCode::kUnsupportedVersion;
}

// Without an offset: -1, and no error.
OffsetFetchResponse::Partition CommittedOffsetOf(const cluster::MetadataView& view,
                                                 const GroupTable::Entry* entry,
                                                 std::string_view topic, int32_t partition) {
  OffsetFetchResponse::Partition row{.partition = partition, .metadata = ""};
  const cluster::Topic* known = FindTopic(view, topic, partition);
  if (entry == nullptr || known == nullptr) return row;
  const auto offset = entry->offsets.find({std::string(topic), partition});
  // A topic that was created again begins without offsets.
  if (offset == entry->offsets.end() || known->id != offset->second.topic_id) return row;
  row.offset = offset->second.offset;
  row.leader_epoch = offset->second.epoch;
  row.metadata = offset->second.metadata;
  return row;
}

// The result borrows from `entry`, which is null for a group without offsets.
OffsetFetchResponse::Group OffsetsOfGroup(const cluster::MetadataView& view, const Call& call,
                                          const OffsetFetchRequest::Group& asked,
                                          const GroupTable::Entry* entry, ErrorCode error) {
  const auto may_see = [&](std::string_view topic) {
    return call.client().May(operations::kDescribeTopic, topic);
  };
  OffsetFetchResponse::Group group;
  group.group = asked.group;
  group.error = Code(error);
  const bool denied = error == ErrorCode::kGroupNotPermitted;
  if (denied && call.header().version >= 2) return group;
  if (asked.topics) {
    for (const OffsetFetchRequest::Topic& topic : *asked.topics) {
      auto& row = group.topics.emplace_back();
      row.name = topic.name;
      row.topic_id = topic.topic_id;
      ErrorCode refusal = ErrorCode::kNone;
      if (call.header().version >= kFirstOffsetsWithTopicIds) {
        const cluster::Topic* const known = view.metadata.FindTopic(topic.name);
        if (known == nullptr || known->id != topic.topic_id) refusal = ErrorCode::kUnknownTopicId;
      }
      if (refusal == ErrorCode::kNone && !denied && !may_see(topic.name)) {
        refusal = ErrorCode::kTopicNotPermitted;
      }
      const bool hidden = refusal != ErrorCode::kNone;
      for (const int32_t partition : topic.partitions) {
        auto& one = row.partitions.emplace_back(
            CommittedOffsetOf(view, hidden ? nullptr : entry, topic.name, partition));
        one.error = Code(call.header().version < 2 && !hidden ? error : refusal);
      }
    }
  } else if (entry != nullptr) {
    for (const auto& [at, offset] : entry->offsets) {
      const OffsetFetchResponse::Partition found =
          CommittedOffsetOf(view, entry, at.first, at.second);
      if (found.offset < 0 || !may_see(at.first)) continue;  // -1: the topic is gone
      if (group.topics.empty() || group.topics.back().name != at.first) {
        group.topics.push_back({.name = at.first, .topic_id = offset.topic_id});
      }
      group.topics.back().partitions.push_back(found);
    }
  }
  return group;
}

// Replaces the offsets that an open transaction may still change by an error that clients retry.
void HidePending(const cluster::MetadataView& view, const Call& call,
                 const OffsetFetchRequest::Group& asked, const GroupTable::Entry& entry,
                 OffsetFetchResponse::Group& group) {
  for (const auto& [id, producer] : entry.producers) {
    for (const auto& [place, offset] : producer.pending) {
      const cluster::Topic* const known = view.metadata.FindTopic(place.first);
      const bool is_of_deleted_topic = known == nullptr || known->id != offset.topic_id;
      if (is_of_deleted_topic) continue;
      if (!call.client().May(operations::kDescribeTopic, place.first)) continue;
      auto topic = std::ranges::find(group.topics, place.first, &OffsetFetchResponse::Topic::name);
      if (topic == group.topics.end()) {
        if (asked.topics) continue;
        topic = group.topics.insert(topic, {.name = place.first, .topic_id = offset.topic_id});
      }
      const OffsetFetchResponse::Partition unstable{
          .partition = place.second, .metadata = "", .error = Code(ErrorCode::kUnstableOffsets)};
      const auto row = std::ranges::find(topic->partitions, place.second,
                                         &OffsetFetchResponse::Partition::partition);
      if (row != topic->partitions.end()) {
        *row = unstable;
      } else if (!asked.topics) {
        topic->partitions.push_back(unstable);
      }
    }
  }
}

// After an error of the whole group, librdkafka looks for the coordinator, but never fetches the
// offsets again, unless their partitions have this error. Other clients read the group's error
// first.
void RequestRepetition(OffsetFetchResponse::Group& group) {
  for (OffsetFetchResponse::Topic& row : group.topics) {
    for (OffsetFetchResponse::Partition& one : row.partitions) {
      if (one.error == 0) one.error = Code(ErrorCode::kUnstableOffsets);
    }
  }
}

// A consumer reads no partition whose offset it cannot fetch, and asks again. Only tools ask for
// all topics.
void HideHeldTopics(const cluster::MetadataView& view, const Call& call,
                    const OffsetFetchRequest::Group& asked, OffsetFetchResponse::Group& group) {
  if (!asked.topics || group.error != 0) return;
  const bool knows_unstable = call.header().version >= kFirstFetchWithUnstableOffsets;
  const int16_t error =
      Code(knows_unstable ? ErrorCode::kUnstableOffsets : ErrorCode::kCoordinatorLoading);

  for (OffsetFetchResponse::Topic& row : group.topics) {
    const cluster::Topic* const topic = view.metadata.FindTopic(row.name);
    if (topic == nullptr || !broker::IsHeldForRestore(topic->settings)) continue;
    for (OffsetFetchResponse::Partition& one : row.partitions) {
      if (one.error != 0) continue;
      one = {.partition = one.partition, .metadata = "", .error = error};
      if (!knows_unstable) group.error = error;
    }
  }
}

// True if the request names a topic that this node does not know, although the group's leader has
// assigned it. The metadata may lag then, and "no offset" would send the consumer past a hold.
bool AsksAheadOfMetadata(const cluster::Metadata& metadata, const Coordinator& coordinator,
                         const OffsetFetchRequest::Group& asked) {
  if (!asked.topics) return false;
  std::set<std::string_view> unknown;
  for (const OffsetFetchRequest::Topic& topic : *asked.topics) {
    if (metadata.FindTopic(topic.name) == nullptr) unknown.insert(topic.name);
  }
  if (unknown.empty()) return false;

  const groups::GroupRecord group = coordinator.Describe(std::string(asked.group)).group;
  if (group.protocol_type != kafka::kConsumerProtocol) return false;
  return std::ranges::any_of(group.members, [&unknown](const groups::GroupMember& member) {
    const auto assigned = kafka::DecodeAssignment(member.assignment);
    return assigned.ok() && std::ranges::any_of(*assigned, [&unknown](const auto& topic) {
             return unknown.contains(topic.topic);
           });
  });
}

// Before version 8, a request has one group, and its answer is at the top of the response.
void FlattenOffsets(Draft<OffsetFetchResponse>& draft) {
  if (draft.call->header().version >= 8) return;
  draft.response.topics = std::move(draft.response.groups.front().topics);
  draft.response.error = draft.response.groups.front().error;
}

// What may be committed; the response has the errors of the rest.
template <typename Request, typename Response>
std::vector<groups::CommittedOffset> Sift(const Services& services, const Call& call,
                                          const Request& request, Response& response) {
  const bool by_id = call.header().version >= (Request::kApi == kafka::ApiKey::kOffsetCommit
                                                   ? kFirstOffsetsWithTopicIds
                                                   : kFirstTxnOffsetsWithTopicIds);
  const auto names = by_id ? services.topic_ids.Names() : nullptr;
  const auto latest = services.node.metadata();
  const cluster::MetadataView* const view = by_id ? names->view() : latest.get();
  std::vector<groups::CommittedOffset> offsets;
  for (const auto& topic : request.topics) {
    const std::string_view name = by_id ? names->Find(topic.topic_id) : topic.name;
    const bool unknown_id = by_id && name.empty();
    const bool allowed = !unknown_id && call.Permits(operations::kUseTopicInGroup, name);
    auto& result = response.topics.emplace_back();
    result.name = topic.name;
    result.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      const cluster::Topic* known = FindTopic(*view, name, partition.partition);
      const std::string_view metadata = partition.metadata.value_or("");
      ErrorCode error = ErrorCode::kNone;
      if (!allowed) {
        error = unknown_id ? ErrorCode::kUnknownTopicId : ErrorCode::kTopicNotPermitted;
      } else if (known == nullptr) {
        error = ErrorCode::kUnknownTopicOrPartition;
      } else if (metadata.size() > groups::kMaxOffsetMetadataBytes) {
        error = ErrorCode::kOffsetMetadataTooLarge;
      } else {
        offsets.push_back({.topic = std::string(name),
                           .topic_id = known->id,
                           .partition = partition.partition,
                           .offset = partition.offset,
                           .epoch = partition.leader_epoch,
                           .metadata = std::string(metadata)});
      }
      result.partitions.push_back({.partition = partition.partition, .error = Code(error)});
    }
  }
  return offsets;
}

// For all that had no error of its own.
template <typename Response>
void SetErrors(Response& response, ErrorCode error) {
  // As in Kafka, a denied group or transactional id takes precedence over the errors of the
  // partitions, which would reveal whether they exist.
  const bool overrides =
      error == ErrorCode::kTransactionNotPermitted || error == ErrorCode::kGroupNotPermitted;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (overrides || partition.error == 0) partition.error = Code(error);
    }
  }
}

// Removes the positions in earlier topics from `offsets`. Returns an error code for each offset
// that it had.
std::vector<ErrorCode> RemoveStaleOffsets(Coordinator& coordinator, const std::string& group,
                                          const groups::MemberRef& who,
                                          std::vector<groups::CommittedOffset>& offsets) {
  std::vector<ErrorCode> errors;
  errors.reserve(offsets.size());
  std::vector<groups::CommittedOffset> current;
  current.reserve(offsets.size());

  for (groups::CommittedOffset& offset : offsets) {
    errors.push_back(coordinator.CheckTopicOf(offset, group, who));
    if (errors.back() == ErrorCode::kNone) current.push_back(std::move(offset));
  }
  offsets = std::move(current);
  return errors;
}

// `errors` has an element for each partition that had no error of its own.
void SetOffsetErrors(OffsetCommitResponse& response, const std::vector<ErrorCode>& errors) {
  size_t next = 0;
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      if (partition.error == 0) partition.error = Code(errors[next++]);
    }
  }
}

// What may be deleted; the response has the errors of the rest.
std::vector<groups::GoneRecord::Offset> OffsetsToDelete(
    const Services& services, const Call& call, const OffsetDeleteRequest& request,
    const std::optional<groups::TopicSet>& subscribed, OffsetDeleteResponse& response) {
  const auto view = services.node.metadata();
  std::vector<groups::GoneRecord::Offset> offsets;
  for (const OffsetDeleteRequest::Topic& topic : request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = topic.name;
    const bool permitted = call.Permits(operations::kUseTopicInGroup, topic.name);
    const bool is_read = !subscribed || subscribed->contains(topic.name);
    for (const auto& [partition] : topic.partitions) {
      const bool exists = FindTopic(*view, topic.name, partition) != nullptr;
      const ErrorCode may = !permitted ? ErrorCode::kTopicNotPermitted
                            : !exists  ? ErrorCode::kUnknownTopicOrPartition
                            : is_read  ? ErrorCode::kSubscribedTo
                                       : ErrorCode::kNone;
      result.partitions.push_back({.partition = partition, .error = Code(may)});
      if (may == ErrorCode::kNone) offsets.push_back({std::string(topic.name), partition});
    }
  }
  return offsets;
}

bool DeniesEveryTopic(const OffsetDeleteResponse& response) {
  return !response.topics.empty() && std::ranges::all_of(response.topics, [](const auto& topic) {
    return !topic.partitions.empty() &&
           topic.partitions.front().error == Code(ErrorCode::kTopicNotPermitted);
  });
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, const OffsetCommitRequest& request) {
  const auto response = std::make_shared<OffsetCommitResponse>();  // shared with the answer
  std::vector<groups::CommittedOffset> offsets = Sift(services, *call, request, *response);
  if (!call->Permits(request.group)) {
    SetErrors(*response, ErrorCode::kGroupNotPermitted);
    return call->Answer(*response);
  }
  const auto answer = [call, response](ErrorCode error) {
    SetErrors(*response, error);
    call->Answer(*response);
  };
  groups::MemberRef who{.member = std::string(request.member),
                        .instance = std::string(request.instance.value_or("")),
                        .generation = request.generation,
                        .user = call->client().pool_user()};
  const std::string group(request.group);
  services.groups.With(
      group, [answer, response, group, version = call->header().version, who = std::move(who),
              offsets = std::move(offsets)](Coordinator* coordinator, ErrorCode error) mutable {
        if (coordinator != nullptr) error = CheckCommitVersion(*coordinator, group, who, version);
        if (coordinator == nullptr || error != ErrorCode::kNone) return answer(error);
        // As in Kafka, an empty group ignores the member of a commit without a generation.
        if (who.generation < 0 && !coordinator->HasMembers(group)) who.member.clear();

        std::vector<ErrorCode> errors = RemoveStaleOffsets(*coordinator, group, who, offsets);
        coordinator->Commit(group, who, std::move(offsets),
                            [answer, response, errors = std::move(errors)](ErrorCode stored) {
                              if (stored == ErrorCode::kNone) SetOffsetErrors(*response, errors);
                              answer(stored);
                            });
      });
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::TxnOffsetCommitRequest& request) {
  kafka::TxnOffsetCommitResponse response;
  std::vector<groups::CommittedOffset> offsets = Sift(services, *call, request, response);
  auto answer = [call, response = std::move(response)](ErrorCode error) mutable {
    if (ClosesConnection(*call, error)) return;
    SetErrors(response, TransactionErrorFor(*call, error));
    call->Answer(response);
  };
  if (!call->Permits(request.transaction)) return answer(ErrorCode::kTransactionNotPermitted);
  if (!call->Permits(operations::kUseGroup, request.group)) {
    return answer(ErrorCode::kGroupNotPermitted);
  }
  if (request.group.empty()) return answer(ErrorCode::kInvalidGroupId);
  // From version 5 on, the request adds its group, and the epoch tells a late copy.
  const bool adds = call->header().version >= 5;
  services.transactions.CommitOffsets(
      {.operation = adds ? transactions::Operation::kAdd : transactions::Operation::kVerify,
       .id = std::string(request.transaction),
       .producer = {request.producer, request.epoch},
       .groups = {std::string(request.group)},
       .origin = adds ? transactions::Origin() : call->origin()},
      {.member = std::string(request.member),
       .instance = std::string(request.instance.value_or("")),
       .generation = request.generation,
       .user = call->client().pool_user()},
      std::move(offsets), std::move(answer));
}

void Handle(const Services& services, const CallPtr& call, OffsetFetchRequest request) {
  if (call->header().version < 8) {
    request.groups = {{.group = request.group, .topics = std::move(request.topics)}};
  }
  const Reply<OffsetFetchResponse> reply(call, FlattenOffsets);
  if (call->header().version >= kFirstOffsetsWithTopicIds) {
    const TopicNames& names = *reply->Keep(services.topic_ids.Names());
    for (OffsetFetchRequest::Group& group : request.groups) {
      if (!group.topics) continue;
      for (auto& topic : *group.topics) topic.name = names.Find(topic.topic_id);
    }
  }
  const auto& asked_groups = reply->Keep(std::move(request.groups));
  reply->response.groups.resize(asked_groups.size());
  // The parts run on several threads, so the call is asked before any of them.
  std::vector<bool> permitted;
  permitted.reserve(asked_groups.size());
  for (const auto& asked : asked_groups) permitted.push_back(call->Permits(asked.group));
  for (size_t i = 0; i < asked_groups.size(); ++i) {
    const OffsetFetchRequest::Group& asked = asked_groups[i];
    const auto done = reply.Part([&services, &asked, i, stable = request.stable](
                                     auto& draft, const GroupTable::Entry* entry, ErrorCode error) {
      const auto view = services.node.metadata();
      if (entry != nullptr) entry = &draft.Keep(*entry);
      OffsetFetchResponse::Group& group = draft.response.groups[i];
      group = OffsetsOfGroup(*view, *draft.call, asked, entry, error);
      if (stable && entry != nullptr) HidePending(*view, *draft.call, asked, *entry, group);
      HideHeldTopics(*view, *draft.call, asked, group);
      const bool is_passing = error == ErrorCode::kNotCoordinator ||
                              error == ErrorCode::kCoordinatorLoading ||
                              error == ErrorCode::kCoordinatorNotAvailable;
      if (stable && is_passing) RequestRepetition(group);
    });
    services.groups.With(asked.group, [&services, is_permitted = bool{permitted[i]}, &asked, done](
                                          Coordinator* coordinator, ErrorCode error) {
      if (!is_permitted) error = ErrorCode::kGroupNotPermitted;
      if (coordinator != nullptr && error == ErrorCode::kNone)
        error = CheckEpoch(*coordinator, asked);
      if (coordinator == nullptr || error != ErrorCode::kNone) return done(nullptr, error);
      if (AsksAheadOfMetadata(services.node.metadata()->metadata, *coordinator, asked))
        return done(nullptr, ErrorCode::kCoordinatorLoading);
      coordinator->ReadOffsets(std::string(asked.group), done);
    });
  }
}

void Handle(const Services& services, const CallPtr& call, OffsetDeleteRequest request) {
  if (!call->Permits(request.group)) {
    return call->Answer(OffsetDeleteResponse{.error = Code(ErrorCode::kGroupNotPermitted)});
  }
  if (request.group.empty()) {
    return call->Answer(OffsetDeleteResponse{.error = Code(ErrorCode::kInvalidGroupId)});
  }
  const std::string group(request.group);
  services.groups.With(group, [&services, call, group, request = std::move(request)](
                                  Coordinator* coordinator, ErrorCode error) {
    if (coordinator == nullptr) return call->Answer(OffsetDeleteResponse{.error = Code(error)});
    const groups::GroupRecord described = coordinator->Describe(group).group;
    const auto response = std::make_shared<OffsetDeleteResponse>();  // shared with the answer
    auto offsets =
        OffsetsToDelete(services, *call, request, groups::SubscribedTopics(described), *response);
    if (!DeniesEveryTopic(*response)) {
      if (!coordinator->Has(group)) error = ErrorCode::kUnknownGroup;
      // Only consumers say which topics they read.
      if (!described.members.empty() && described.protocol_type != kafka::kConsumerProtocol) {
        error = ErrorCode::kNonEmptyGroup;
      }
    }
    if (error != ErrorCode::kNone) return call->Answer(OffsetDeleteResponse{.error = Code(error)});
    if (offsets.empty()) return call->Answer(*response);
    coordinator->Forget(group, std::move(offsets), [call, response](ErrorCode failed) {
      if (failed != ErrorCode::kNone) *response = {.error = Code(failed)};
      call->Answer(*response);
    });
  });
}

}  // namespace cairn::kafka_rpc
