#include "kafka_rpc/repeats.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kafka_rpc {
namespace {

// Keeps the first item with each key, in order. `absorb(first, later)` sees the others.
template <typename Items, typename KeyOf, typename Absorb>
void KeepFirstOfEach(Items& items, KeyOf key_of, Absorb absorb) {
  if (items.size() < 2) return;
  std::map<decltype(key_of(items[0])), size_t> places;
  size_t kept = 0;
  for (size_t i = 0; i < items.size(); ++i) {
    const auto [place, is_new] = places.try_emplace(key_of(items[i]), kept);
    if (!is_new) {
      absorb(items[place->second], items[i]);
    } else if (kept++ != i) {
      items[kept - 1] = std::move(items[i]);
    }
  }
  items.resize(kept);
}

template <typename Items, typename KeyOf>
void KeepFirstOfEach(Items& items, KeyOf key_of) {
  KeepFirstOfEach(items, key_of, [](auto& /*first*/, auto& /*later*/) {});
}

template <typename Items>
void KeepDistinct(Items& items) {
  KeepFirstOfEach(items, [](const auto& item) { return item; });
}

template <typename Items>
void AppendItems(Items& first, const Items& later) {
  first.insert(first.end(), later.begin(), later.end());
}

// A null list selects everything.
template <typename Items>
void UniteSelections(std::optional<Items>& first, const std::optional<Items>& later) {
  if (first && later) return AppendItems(*first, *later);
  first.reset();
}

void DropRepeatedOffsets(std::optional<std::vector<kafka::OffsetFetchRequest::Topic>>& topics) {
  if (!topics) return;
  KeepFirstOfEach(
      *topics, [](const auto& topic) { return std::pair(topic.name, topic.topic_id); },
      [](auto& first, const auto& later) { AppendItems(first.partitions, later.partitions); });
  for (auto& topic : *topics) KeepDistinct(topic.partitions);
}

}  // namespace

void DropRepeats(kafka::MetadataRequest& request) {
  if (!request.topics) return;
  // The Java client sends an id with an empty name.
  for (auto& topic : *request.topics) {
    if (topic.name == "" && !topic.topic_id.is_nil()) topic.name.reset();
  }
  // A name takes precedence over an id.
  KeepFirstOfEach(*request.topics, [](const auto& topic) {
    return std::pair(topic.name, (topic.name ? base::Uuid() : topic.topic_id).bytes());
  });
}

void DropRepeats(kafka::OffsetFetchRequest& request) {
  KeepFirstOfEach(
      request.groups, [](const auto& one) { return one.group; },
      [](auto& first, const auto& later) { UniteSelections(first.topics, later.topics); });
  DropRepeatedOffsets(request.topics);
  for (auto& group : request.groups) DropRepeatedOffsets(group.topics);
}

void DropRepeats(kafka::DescribeConfigsRequest& request) {
  // Clients that cannot send null send an empty list.
  for (auto& resource : request.resources) {
    if (resource.names && resource.names->empty()) resource.names.reset();
  }
  KeepFirstOfEach(
      request.resources, [](const auto& one) { return std::pair(one.kind, one.name); },
      [](auto& first, const auto& later) { UniteSelections(first.names, later.names); });
}

void DropRepeats(kafka::DescribeGroupsRequest& request) { KeepDistinct(request.groups); }

void DropRepeats(kafka::ConsumerGroupDescribeRequest& request) { KeepDistinct(request.groups); }

void DropRepeats(kafka::ShareGroupDescribeRequest& request) { KeepDistinct(request.groups); }

void DropRepeats(kafka::DescribeShareGroupOffsetsRequest& request) {
  KeepFirstOfEach(
      request.groups, [](const auto& one) { return one.group; },
      [](auto& first, const auto& later) { UniteSelections(first.topics, later.topics); });
}

}  // namespace cairn::kafka_rpc
