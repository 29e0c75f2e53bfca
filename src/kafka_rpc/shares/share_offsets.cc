// Describes, alters and deletes the start offsets of share groups, at their coordinators.
#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/plan/settings/share_settings.h"
#include "groups/group_client.h"
#include "groups/share/share_group.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/shares/share_errors.h"

namespace cairn::kafka_rpc {
namespace {

using groups::Coordinator;
using groups::QueuePartition;
using kafka::ErrorCode;
using DescribedStarts = kafka::DescribeShareGroupOffsetsResponse;
using LogRangesFound = absl::StatusOr<std::vector<groups::FoundOffset>>;
struct QueueStart : QueuePartition {
  std::optional<std::string> finished = {};
};
using StartsDone = std::function<void(ErrorCode error, std::vector<QueueStart> partitions)>;

// `items` have a topic and a partition.
template <typename Items>
void FindLogRanges(const Services& services, const Items& items,
                   groups::GroupClient::OffsetsDone done) {
  std::vector<groups::FindOffsetsCall::Place> places;
  places.reserve(items.size());
  for (const auto& item : items) places.push_back({item.topic, item.partition});
  groups::GroupClient(services.node, services.groups, services.groups.reader())
      .FindOffsets(places, -1, std::move(done));
}

// The start offsets are the committed ones, because a mirror copies them.
void ReadStarts(const Services& services, Coordinator& coordinator, const std::string& name,
                const StartsDone& done) {
  coordinator.ReadOffsets(name, [&services, &coordinator, name, done](
                                    const groups::GroupTable::Entry* entry, ErrorCode error) {
    const groups::ShareGroup* const group = coordinator.FindShareGroup(name);
    if (entry == nullptr || entry->share == nullptr || group == nullptr) return done(error, {});
    std::vector<QueueStart> all;
    for (QueuePartition& one : group->Report().partitions) {
      const auto stored = entry->share->partitions().find({one.topic, one.partition});
      if (stored == entry->share->partitions().end() ||
          stored->second.header.id.topic_id != one.topic_id) {
        continue;
      }
      all.emplace_back(QueueStart{std::move(one)}).start = stored->second.state.start();
    }
    FindLogRanges(services, all, [all, done](const LogRangesFound& found) mutable {
      // While a partition has no leader, the lags stay unknown.
      for (size_t i = 0; found.ok() && i < all.size(); ++i) {
        const groups::FoundOffset& log = (*found)[i];
        all[i].SetRange(log.range());
      }
      done(ErrorCode::kNone, std::move(all));
    });
  });
}

// For a copy between cairn clusters, which includes the redriven dead letters.
void ReadProgress(const Services& services, Coordinator& coordinator, const std::string& name,
                  const StartsDone& done) {
  const auto view = services.node.metadata();
  if (!Has(view->metadata, cluster::feature::kManagedQueues))
    return ReadStarts(services, coordinator, name, done);
  coordinator.ReadOffsets(
      name, [view, done](const groups::GroupTable::Entry* entry, ErrorCode error) {
        if (entry == nullptr || entry->share == nullptr) return done(error, {});
        std::vector<QueueStart> all;
        for (const auto& [key, stored] : entry->share->partitions()) {
          const cluster::Topic* const topic = view->metadata.FindTopic(key.first);
          if (topic == nullptr || topic->id != stored.header.id.topic_id) continue;
          all.push_back({{key.first, topic->id, key.second, stored.state.start()},
                         entry->share->FinishedText(key)});
        }
        done(ErrorCode::kNone, std::move(all));
      });
}

void ShowStarts(const Call& call, const kafka::DescribeShareGroupOffsetsRequest::Group& asked,
                const std::vector<QueueStart>& partitions, DescribedStarts::Group& row) {
  std::map<std::string_view, DescribedStarts::Topic> known;
  for (const QueueStart& one : partitions) {
    DescribedStarts::Topic& topic = known[one.topic];
    topic.name = one.topic;
    topic.topic_id = one.topic_id;
    topic.partitions.push_back(
        {.partition = one.partition, .start_offset = one.start, .lag = one.lag});
    if (one.finished) topic.partitions.back().finished.emplace(*one.finished);
  }
  if (!asked.topics) {
    for (auto& [name, topic] : known) {
      if (call.client().May(operations::kDescribeTopic, name))
        row.topics.push_back(std::move(topic));
    }
    return;
  }
  for (const auto& wanted : *asked.topics) {
    const bool is_permitted = call.Permits(operations::kDescribeTopic, wanted.name);
    const DescribedStarts::Topic& topic = known[is_permitted ? wanted.name : ""];
    row.topics.push_back({.name = wanted.name, .topic_id = topic.topic_id});
    for (const int32_t partition : wanted.partitions) {
      auto& shown =
          row.topics.back().partitions.emplace_back(DescribedStarts::Partition{partition});
      const auto found = std::ranges::lower_bound(topic.partitions, partition, {},
                                                  &DescribedStarts::Partition::partition);
      if (found != topic.partitions.end() && found->partition == partition) shown = *found;
      if (!is_permitted) SetShareError(shown, ErrorCode::kTopicNotPermitted);
    }
  }
}

// Fills the rows of the response, and returns the offsets without an error.
std::vector<groups::CommittedOffset> CheckStarts(
    const Services& services, const Call& call, const kafka::AlterShareGroupOffsetsRequest& request,
    kafka::AlterShareGroupOffsetsResponse& response) {
  std::vector<groups::CommittedOffset> offsets;
  const auto view = services.node.metadata();
  for (const auto& asked : request.topics) {
    const bool is_permitted = call.Permits(operations::kResetOffsetsOfTopic, asked.name) &&
                              !broker::IsInternalName(asked.name);
    const cluster::Topic* const topic = view->metadata.FindTopic(asked.name);
    auto& row = response.topics.emplace_back();
    row.name = asked.name;
    if (is_permitted && topic != nullptr) row.topic_id = topic->id;
    for (const auto& [partition, start, finished] : asked.partitions) {
      ErrorCode error = start < 0 ? ErrorCode::kInvalidRequest : ErrorCode::kNone;
      if (topic == nullptr || partition < 0 || partition >= std::ssize(topic->partitions)) {
        error = ErrorCode::kUnknownTopicOrPartition;
      }
      if (!is_permitted) error = ErrorCode::kTopicNotPermitted;
      row.partitions.push_back({partition, Code(error)});
      if (error != ErrorCode::kNone) continue;
      offsets.push_back({topic->name, topic->id, partition, start});
      if (finished) offsets.back().finished.emplace(*finished);
    }
  }
  return offsets;
}

// Answers with the rows of `response`, or with an error alone.
template <typename Response>
auto AnswerShareChange(const CallPtr& call, Response response) {
  return [call, rows = std::move(response)](ErrorCode error) {
    Response failure;
    SetShareError(failure, error);
    call->Answer(error == ErrorCode::kNone ? rows : failure);
  };
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeShareGroupOffsetsRequest& request) {
  const Reply<DescribedStarts> reply(call);
  reply->response.groups.resize(request.groups.size());
  auto next_row = reply->response.groups.begin();
  for (const auto& asked : reply->Keep(request.groups)) {
    const StartsDone done =
        reply.Part([&asked, &row = *next_row++](Draft<DescribedStarts>& draft, ErrorCode error,
                                                std::vector<QueueStart> partitions) {
          row.group = asked.group;
          if (error != ErrorCode::kNone) return SetShareError(row, error);
          ShowStarts(*draft.call, asked, draft.Keep(std::move(partitions)), row);
        });
    if (!call->Permits(asked.group)) {
      done(ErrorCode::kGroupNotPermitted, {});
      continue;
    }
    services.groups.With(asked.group, [&services, name = std::string(asked.group), done,
                                       read = request.with_finished ? ReadProgress : ReadStarts](
                                          Coordinator* coordinator, ErrorCode error) {
      coordinator == nullptr ? done(error, {}) : read(services, *coordinator, name, done);
    });
  }
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterShareGroupOffsetsRequest& request) {
  kafka::AlterShareGroupOffsetsResponse response;
  if (!call->Permits(request.group)) {
    return AnswerShareChange(call, response)(ErrorCode::kGroupNotPermitted);
  }
  std::vector<groups::CommittedOffset> offsets = CheckStarts(services, *call, request, response);
  const auto done = AnswerShareChange(call, std::move(response));
  if (offsets.empty()) return done(ErrorCode::kNone);
  if (offsets.size() > groups::kMaxSharePartitions) return done(ErrorCode::kTooManyOffsets);
  auto store = [&services, user = call->client().pool_user(), name = std::string(request.group),
                offsets, done](const LogRangesFound& found) mutable {
    // Clients retry this error, and not that of a missing leader.
    if (!found.ok()) return done(ErrorCode::kCoordinatorLoading);
    for (size_t i = 0; i < offsets.size(); ++i) {
      const groups::FoundOffset& log = (*found)[i];
      offsets[i].offset = std::max(std::min(offsets[i].offset, log.end), log.log_start);
    }
    services.groups.With(
        name, [name, user, offsets, done](Coordinator* coordinator, ErrorCode error) {
          if (coordinator == nullptr) return done(error);
          coordinator->ResetQueue(name, user, offsets, /*ignores_workers=*/false, done);
        });
  };
  FindLogRanges(services, offsets, std::move(store));
}

void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteShareGroupOffsetsRequest& request) {
  const auto fail = AnswerShareChange(call, kafka::DeleteShareGroupOffsetsResponse());
  if (!call->Permits(request.group)) return fail(ErrorCode::kGroupNotPermitted);
  kafka::DeleteShareGroupOffsetsResponse response;
  const auto view = services.node.metadata();
  for (const auto& asked : request.topics) {
    auto& row = response.topics.emplace_back();
    row.name = asked.name;
    if (!call->Permits(operations::kUseTopicInGroup, asked.name)) {
      SetShareError(row, ErrorCode::kTopicNotPermitted);
    } else if (const cluster::Topic* const topic = view->metadata.FindTopic(asked.name)) {
      row.topic_id = topic->id;
    }
  }
  services.groups.With(request.group, [call, fail, response, name = std::string(request.group)](
                                          Coordinator* coordinator, ErrorCode error) mutable {
    if (coordinator == nullptr) return fail(error);
    groups::ShareGroup* const group = coordinator->FindShareGroup(name);
    if (group == nullptr) return fail(ErrorCode::kUnknownGroup);
    std::set<std::string> topics;
    for (auto& row : response.topics) {
      if (row.error == 0 && !group->HasTopic(std::string(row.name))) {
        row.error = Code(ErrorCode::kUnknownTopicOrPartition);
        row.error_text = "the share group has no offsets in this topic";
      }
      if (row.error == 0) topics.emplace(row.name);
    }
    group->RemoveTopics(topics, AnswerShareChange(call, std::move(response)));
  });
}

}  // namespace cairn::kafka_rpc
