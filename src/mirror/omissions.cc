#include "mirror/omissions.h"

#include <algorithm>
#include <utility>

#include "base/escaped_name.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "mirror/group_store.h"

namespace cairn::mirror {
namespace {

// A shared source may have thousands.
constexpr size_t kMostNamesShown = 10;

std::string SomeNames(const std::set<std::string>& names) {
  std::vector<std::string> shown;
  for (const std::string& name : names) {
    if (shown.size() == kMostNamesShown) {
      shown.push_back(base::StrCat("and ", names.size() - kMostNamesShown, " more"));
      break;
    }
    shown.push_back(base::EscapeName(name));
  }
  return base::JoinItems(shown, ", ");
}

// Kafka Streams names its internal topics after its group. Returns the longest such group, or "".
std::string StreamsGroupOf(const std::string& topic, const Inventory& inventory) {
  if (!topic.ends_with("-changelog") && !topic.ends_with("-repartition")) return "";
  for (size_t end = topic.rfind('-'); end != 0 && end != std::string::npos;
       end = topic.rfind('-', end - 1)) {
    if (inventory.topics_by_group.contains(topic.substr(0, end))) return topic.substr(0, end);
  }
  return "";
}

// The groups that read a selected mirror topic, each with its topics that are not mirrored.
std::map<std::string, std::set<std::string>> MovingGroups(const Inventory& inventory,
                                                          const TopicSelection& selection) {
  std::map<std::string, std::set<std::string>> moving;
  for (const auto& [group, topics] : inventory.topics_by_group) {
    std::set<std::string> behind;
    bool moves = false;
    for (const std::string& topic : topics) {
      const bool is_mirrored = inventory.mirror_topics.contains(topic);
      moves = moves || (is_mirrored && selection.Matches(topic));
      if (!is_mirrored && inventory.source_topics.contains(topic)) behind.insert(topic);
    }
    if (moves) moving[group] = std::move(behind);
  }
  return moving;
}

absl::Status ReadGroupTopics(GroupStore& store, Inventory& inventory) {
  std::set<std::string> groups;
  absl::Status status = store.List(groups);
  const auto all = [](const std::string& /*topic*/, int32_t /*partition*/) { return true; };
  for (const auto& [group, offsets] : store.ReadAll(groups, all)) {
    status.Update(About(base::StrCat("group ", base::EscapeName(group)), offsets.status()));
    if (!offsets.ok()) continue;
    std::set<std::string>& topics = inventory.topics_by_group[group];
    for (const auto& [place, committed] : *offsets) topics.insert(place.first);
  }
  return status;
}

Omissions FindWithGroups(GroupStore& store, Inventory inventory, const TopicSelection& selection) {
  const absl::Status groups = ReadGroupTopics(store, inventory);
  Omissions found = FindOmissions(inventory, selection);
  if (!groups.ok())
    found.unchecked.push_back(base::StrCat("not all groups were checked: ", groups.message()));
  return found;
}

absl::StatusOr<Omissions> ReadBackOmissions(const Context& context,
                                            const TopicSelection& selection) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<broker::TopicInfo> local, context.target.ListTopics());
  Inventory inventory{.direction = Direction::kBack};
  bool goes_back = false;
  for (const broker::TopicInfo& topic : local) {
    const broker::SharedMirror& mirror = topic.settings.mirror;
    if (topic.name == broker::kDefaultTopic || mirror.is_read_only()) continue;
    inventory.source_topics.insert(topic.name);
    if (!mirror || mirror->back_producer_id < 0) continue;
    inventory.mirror_topics.insert(topic.name);
    goes_back = goes_back || selection.Matches(topic.name);
  }
  if (!goes_back) return Omissions();
  return FindWithGroups(*TargetGroups(context.target), std::move(inventory), selection);
}

}  // namespace

Omissions FindOmissions(const Inventory& inventory, const TopicSelection& selection) {
  Omissions found;
  const bool goes_back = inventory.direction == Direction::kBack;
  const std::string_view copied = goes_back ? "copied back" : "mirrored";
  const std::string_view advice =
      goes_back ? "; add it to `cairn mirror back`, and if it is new, create it at the source"
                : "; add it to `cairn mirror run`";
  if (!goes_back) found.warnings = selection.FindUnusedPrefixes(inventory.source_topics);
  auto moving = MovingGroups(inventory, selection);
  std::set<std::string> unselected;
  for (const std::string& topic : inventory.source_topics) {
    const bool is_writable = inventory.writable_topics.contains(topic);
    // Every cairn cluster has its own default topic.
    if (inventory.mirror_topics.contains(topic) || (is_writable && topic == broker::kDefaultTopic))
      continue;
    if (const auto group = moving.find(StreamsGroupOf(topic, inventory));
        group != moving.end() && !group->first.empty()) {
      group->second.erase(topic);
      found.missing.push_back(base::StrCat(topic, ": is not ", copied,
                                           ", but holds state of the Kafka Streams application ",
                                           base::EscapeName(group->first), advice));
    } else if (!selection.Matches(topic)) {
      continue;
    } else if (is_writable) {
      found.missing.push_back(base::StrCat(
          topic, ": is not mirrored, because this cluster has a writable topic of that name"));
    } else if (selection.is_implicit()) {
      unselected.insert(topic);  // the mirror does not record which topics it was asked for
    } else {
      found.missing.push_back(base::StrCat(topic, ": is not ", copied, advice));
    }
  }
  const std::string schemas(broker::kSchemasTopic);
  if (goes_back && inventory.source_topics.contains(schemas) &&
      !inventory.mirror_topics.contains(schemas) && !selection.Matches(schemas)) {
    found.warnings.push_back(base::StrCat(
        schemas, ": is not ", copied,
        ", and records with schema IDs are unreadable without it; add it to `cairn mirror back` if "
        "it was mirrored, and otherwise import the new schemas at the source with their IDs"));
  }
  if (!unselected.empty())
    found.warnings.push_back(base::StrCat("these topics ", goes_back ? "" : "of the source ",
                                          "are not ", copied, ": ", SomeNames(unselected)));
  for (const auto& [group, behind] : moving) {
    if (behind.empty()) continue;
    found.warnings.push_back(base::StrCat("group ", base::EscapeName(group),
                                          " also reads topics that are not ", copied, ": ",
                                          SomeNames(behind)));
  }
  return found;
}

absl::StatusOr<std::vector<std::string>> FindTopicsOnlyHere(const Context& context,
                                                            const TopicSelection& selection) {
  KafkaClient kafka(context.source);
  CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata,
                         ReadMetadata(kafka, selection.metadata_request()));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<broker::TopicInfo> local, context.target.ListTopics());

  std::vector<std::string> lines;
  for (const broker::TopicInfo& topic : local) {
    const bool is_clusters_own =
        topic.name == broker::kDefaultTopic || topic.name == broker::kSchemasTopic;
    if (is_clusters_own || topic.settings.mirror.is_read_only() || !selection.Matches(topic.name) ||
        metadata.topics.contains(topic.name)) {
      continue;
    }
    lines.push_back(base::StrCat(
        topic.name,
        ": exists only here; if it was deleted at the other site, run `cairn topic delete ",
        topic.name, "` here, or it returns at both sites after the failback"));
  }
  return lines;
}

absl::StatusOr<Omissions> ReadOmissions(const Context& context, const TopicSelection& selection,
                                        const std::vector<broker::TopicInfo>& topics) {
  const auto is_read_only = [](const auto& topic) { return topic.settings.mirror.is_read_only(); };
  if (std::ranges::none_of(topics, is_read_only)) return ReadBackOmissions(context, selection);
  KafkaClient kafka(context.source);
  const absl::StatusOr<SourceMetadata> metadata = ReadMetadata(kafka, {});
  if (!metadata.ok()) {
    if (!selection.is_implicit() && selection.metadata_request().empty()) return metadata.status();
    return Omissions{.unchecked = {base::StrCat("the source's other topics were not checked: ",
                                                metadata.status().message())}};
  }
  Inventory inventory;
  for (const auto& [name, topic] : metadata->topics) inventory.source_topics.insert(name);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<broker::TopicInfo> local, context.target.ListTopics());
  for (const broker::TopicInfo& topic : local) {
    (topic.settings.mirror ? inventory.mirror_topics : inventory.writable_topics)
        .insert(topic.name);
  }
  if (MergesSchemas(selection, local))
    inventory.source_topics.erase(std::string(broker::kSchemasTopic));
  Omissions found = FindWithGroups(*SourceGroups(kafka, PendingCommits::kIgnore),
                                   std::move(inventory), selection);
  if (std::ranges::none_of(topics, IsAdopted)) return found;

  CAIRN_ASSIGN_OR_RETURN(const auto only_here, FindTopicsOnlyHere(context, selection));
  found.warnings.insert(found.warnings.end(), only_here.begin(), only_here.end());
  return found;
}

}  // namespace cairn::mirror
