#include "broker/replica_store.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/birth_term.h"
#include "broker/compaction_settings.h"
#include "broker/producer_snapshot.h"
#include "env/files.h"
#include "log/entry.h"
#include "log/store_header.h"

namespace cairn::broker {
namespace {

constexpr std::string_view kCreating = "~creating-";
constexpr std::string_view kDeleted = "~deleted-";
constexpr int kPartitionBits = 16;

// The first entry of every group; the same bytes on every replica that writes it.
constexpr Term kFirstTerm{1};
constexpr Index kFirstIndex{1};

template <typename T>
std::optional<T> ParseNumber(std::string_view digits) {
  T value = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (error != std::errc() || digits.empty() || end != digits.data() + digits.size()) {
    return std::nullopt;
  }
  return value;
}

std::string TopicDirectory(std::string_view name, GroupId group) {
  return base::StrCat(name, "~", group.value() >> kPartitionBits);
}
std::string PartitionDirectory(GroupId group) {
  return base::StrCat(group.value() & ((1 << kPartitionBits) - 1));
}

// Where a new replica is written, in its topic's directory.
std::string StagingIn(const std::string& topic, GroupId group) {
  return env::JoinPath(topic, base::StrCat(kCreating, PartitionDirectory(group)));
}

// Where a replica that is being removed lies, in its topic's directory.
std::string GraveIn(const std::string& topic, GroupId group) {
  return env::JoinPath(topic, base::StrCat(kDeleted, PartitionDirectory(group)));
}

absl::StatusOr<std::vector<env::DirectoryEntry>> ListTopics(env::FileSystem& fs,
                                                            const std::string& directory) {
  auto topics = env::ListThroughLinks(fs, directory);
  if (absl::IsNotFound(topics.status())) return std::vector<env::DirectoryEntry>();
  if (!topics.ok()) return topics;
  // The replicas behind a dangling link are missing, which opening them reports.
  std::erase_if(*topics, [&](const env::DirectoryEntry& topic) {
    return topic.is_link &&
           absl::IsNotFound(fs.Stat(env::JoinPath(directory, topic.name)).status());
  });
  return topics;
}

// The number behind the tilde of a topic's directory.
std::optional<uint64_t> TopicNumberOf(std::string_view directory) {
  const size_t tilde = directory.rfind('~');
  if (tilde == std::string_view::npos || tilde == 0) return std::nullopt;
  return ParseNumber<uint64_t>(directory.substr(tilde + 1));
}

std::optional<GroupId> GroupOf(uint64_t topic, std::string_view partition) {
  const auto number = ParseNumber<uint32_t>(partition);
  if (!number || *number >= 1u << kPartitionBits) return std::nullopt;
  return GroupId(topic << kPartitionBits | *number);
}

// True only if an intact header says so.
bool HasOtherTopicId(env::FileSystem& fs, const std::string& path, const base::Uuid& id) {
  const auto files = fs.List(path);
  if (!files.ok()) return false;
  const auto store = std::ranges::find_if(
      *files, [](const env::DirectoryEntry& file) { return file.name.ends_with(".store"); });
  if (store == files->end()) return false;

  const auto file = fs.Open(env::JoinPath(path, store->name), env::OpenMode::kReadOnly);
  if (!file.ok()) return false;
  const auto block = env::ReadRange(**file, 0, log::kStoreHeaderBytes);
  if (!block.ok()) return false;
  const auto header = log::DecodeStoreHeader(*block);
  return header.ok() && header->topic_id != id;
}

// The grave is the note that what the replica promised has to go. The caller removes it afterwards.
absl::Status Bury(env::FileSystem& fs, consensus::StableStore& stable, const std::string& topic,
                  GroupId group) {
  const std::string home = env::JoinPath(topic, PartitionDirectory(group));
  const std::string grave = GraveIn(topic, group);
  const absl::Status at_home = fs.Stat(home).status();
  if (!at_home.ok() && !absl::IsNotFound(at_home)) return at_home;
  if (at_home.ok()) {
    CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs, grave));  // of a replica before
  } else if (const auto promised = stable.Load(group); !promised.ok() || promised->has_replica()) {
    // The sync failed. No later one makes durable a renaming that it has dropped: it is done anew.
    const absl::Status back = fs.Rename(grave, home);
    if (!back.ok() && !absl::IsNotFound(back)) return back;
  }
  const absl::Status renamed = fs.Rename(home, grave);
  if (!renamed.ok() && !absl::IsNotFound(renamed)) return renamed;
  CAIRN_RETURN_IF_ERROR(fs.SyncDir(topic));
  return stable.Remove(group);
}

}  // namespace

std::string ReplicaStore::PathOf(const ReplicaSpec& spec) const {
  return env::JoinPath(env::JoinPath(directory_, TopicDirectory(spec.topic.name, spec.group)),
                       PartitionDirectory(spec.group));
}

log::LogOptions ReplicaStore::LogOptionsFor(const ReplicaSpec& spec, std::string directory,
                                            std::shared_ptr<log::TailCache> tail_cache) const {
  log::LogOptions options;
  options.directory = std::move(directory);
  options.topic_id = spec.topic.id;
  options.partition = spec.partition;
  options.segment_bytes = static_cast<uint64_t>(spec.topic.settings.segment_bytes);
  options.segment_ms = RollAfterMs(spec.topic.settings, spec.group);
  options.tail_cache = std::move(tail_cache);
  options.index_cache = index_cache_;
  options.bulk_budget = bulk_budget_;
  options.damage_counter = damage_counter_;
  options.journal = journal_;
  options.group = spec.group;
  return options;
}

absl::StatusOr<std::vector<GroupId>> ReplicaStore::Load(const JournalRecovery& recovery) {
  CAIRN_ASSIGN_OR_RETURN(const auto topics, ListTopics(fs_, directory_));
  // The process that made what is here may have ended before it was synced: a power cut would take
  // it away, with what is promised and acknowledged from now on.
  if (!topics.empty()) CAIRN_RETURN_IF_ERROR(fs_.SyncDir(directory_));
  std::vector<GroupId> groups;
  std::map<GroupId, std::string> logs;
  for (const auto& topic : topics) {
    const auto number = TopicNumberOf(topic.name);
    if (!topic.is_directory || !number) continue;
    const std::string path = env::JoinPath(directory_, topic.name);
    CAIRN_ASSIGN_OR_RETURN(const auto partitions, env::ListThroughLinks(fs_, path));
    std::set<GroupId> here;
    std::set<GroupId> buried;
    for (const auto& partition : partitions) {
      const std::string_view name = partition.name;
      if (name.starts_with(kDeleted)) {
        const auto group = GroupOf(*number, name.substr(kDeleted.size()));
        if (group) buried.insert(*group);
      } else if (name.starts_with(kCreating)) {
        // A killed process may have renamed it back without a sync.
        CAIRN_RETURN_IF_ERROR(fs_.SyncDir(path));
        CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, env::JoinPath(path, partition.name)));
      } else if (const auto group = GroupOf(*number, name); group && partition.is_directory) {
        here.insert(*group);
        logs[*group] = env::JoinPath(path, name);
      }
    }
    for (const GroupId group : buried) {
      // A replica that was made since has promised since: only the old one's files are left.
      if (here.contains(group)) {
        CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, GraveIn(path, group)));
        continue;
      }
      CAIRN_RETURN_IF_ERROR(Bury(fs_, stable_, path, group));
      // The next call of Remove returns the error.
      if (!env::RemoveTree(fs_, GraveIn(path, group)).ok()) unremoved_.push_back(group);
    }
    groups.insert(groups.end(), here.begin(), here.end());
    CAIRN_RETURN_IF_ERROR(fs_.SyncDir(path));
    base::MutexLock lock(topics_mutex_);
    durable_topics_.insert(path);
  }
  if (journal_ == nullptr) return groups;
  CAIRN_ASSIGN_OR_RETURN(const auto kept, RecoverJournal(*journal_, stable_, logs, recovery));
  for (const GroupId group : kept) {
    if (!logs.contains(group)) groups.push_back(group);
  }
  return groups;
}

absl::StatusOr<ReplicaStore::Opened> ReplicaStore::Open(const ReplicaSpec& spec,
                                                        std::shared_ptr<log::TailCache> tail_cache,
                                                        log::RecoveryReport& report) {
  const std::string path = PathOf(spec);
  if (IsStaged(spec.group)) CAIRN_RETURN_IF_ERROR(Publish(spec));
  if (const auto found = fs_.Stat(path); absl::IsNotFound(found.status())) {
    CAIRN_RETURN_IF_ERROR(Create(spec));
  } else if (!found.ok()) {
    return found.status();
  }
  const log::LogOptions options = LogOptionsFor(spec, path, std::move(tail_cache));
  auto log = log::Log::Open(fs_, clock_, options, report);
  if (absl::IsResourceExhausted(log.status()) && journal_ != nullptr &&
      journal_->IsPinned(spec.group)) {
    log = log::Log::OpenReadOnly(fs_, clock_, options, report);
  }
  Opened opened;
  CAIRN_ASSIGN_OR_RETURN(opened.log, std::move(log));
  // The journal may still hold the newest entries.
  if (journal_ == nullptr || !journal_->IsPinned(spec.group)) {
    const auto keeps = MayLackRecords(spec.topic.settings) ? consensus::LogKeeps::kLastOfEachKey
                                                           : consensus::LogKeeps::kAllRecords;
    CAIRN_RETURN_IF_ERROR(
        consensus::CheckLogReachesCommit(*opened.log, stable_, spec.group, keeps));
  }
  opened.state = consensus::RecoverCoreState(*opened.log, stable_, spec.group);
  if (opened.state.ok()) {
    CAIRN_ASSIGN_OR_RETURN(
        const bool forced,
        consensus::Force(spec.forced, *opened.state, opened.log->damaged(), stable_, spec.group));
    if (forced) {
      opened.state = consensus::LoadCoreState(*opened.log, stable_, spec.group);
      report.notes.emplace_back("the partition continues without the voters that it has lost");
    }
  }
  const bool repairable = absl::IsDataLoss(opened.state.status()) && opened.log->damaged();
  if (!opened.state.ok() && !repairable) return opened.state.status();
  return opened;
}

bool ReplicaStore::IsStaged(GroupId group) const {
  base::MutexLock lock(mutex_);
  return staged_.contains(group);
}

void ReplicaStore::SetStaged(GroupId group, bool staged) {
  base::MutexLock lock(mutex_);
  if (staged) {
    staged_.insert(group);
  } else {
    staged_.erase(group);
  }
}

absl::Status ReplicaStore::MakeTopicDirectory(const std::string& path) {
  base::MutexLock lock(topics_mutex_);
  if (durable_topics_.contains(path)) return absl::OkStatus();
  // One whose sync failed is made anew: no later sync makes it durable.
  if (const auto inside = fs_.List(path); inside.ok() && inside->empty()) {
    CAIRN_RETURN_IF_ERROR(fs_.RemoveDir(path));
  }
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(fs_, path));
  durable_topics_.insert(path);
  return absl::OkStatus();
}

// If it is empty.
absl::Status ReplicaStore::RemoveTopicDirectory(const std::string& path) {
  base::MutexLock lock(topics_mutex_);
  const auto inside = fs_.List(path);
  if (absl::IsNotFound(inside.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(inside.status());
  if (!inside->empty()) return absl::OkStatus();
  durable_topics_.erase(path);
  CAIRN_RETURN_IF_ERROR(env::RemoveDirOrLink(fs_, path));
  return fs_.SyncDir(directory_);
}

absl::Status ReplicaStore::CheckNeverUsed(const ReplicaSpec& spec) const {
  CAIRN_ASSIGN_OR_RETURN(const auto known, stable_.Load(spec.group));
  // Such a replica is rebuilt before it votes.
  if (known.rollback != consensus::StableStore::Rollback::kNone) return absl::OkStatus();
  // Up to 0.1 replicas were made in the first term.
  const bool took_part = known.term > kFirstTerm && known.term != BirthTerm(spec.topic.created_ms);
  if (took_part || known.vote.value() != 0) {
    return absl::DataLossError(base::StrCat(
        PathOf(spec), " is missing, but this node was a member of its group up to term ",
        known.term.value(), "; mount its volume and restart the node, or replace the node"));
  }
  return absl::OkStatus();
}

absl::Status ReplicaStore::Create(const ReplicaSpec& spec) {
  CAIRN_RETURN_IF_ERROR(spec.producers.status());
  CAIRN_RETURN_IF_ERROR(CheckNeverUsed(spec));
  // Before the log has the entry: a log whose configuration the store does not know is damaged.
  if (!spec.founders.empty()) {
    consensus::StableStore::Changes changes(spec.group);
    changes.SetVote(BirthTerm(spec.topic.created_ms), NodeId());
    changes.SetConfiguration(kFirstIndex, kFirstTerm, spec.founders);
    CAIRN_RETURN_IF_ERROR(stable_.WriteNow(std::move(changes)));
  }
  const std::string topic = env::JoinPath(directory_, TopicDirectory(spec.topic.name, spec.group));
  CAIRN_RETURN_IF_ERROR(MakeTopicDirectory(topic));
  const std::string staging = StagingIn(topic, spec.group);
  CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, staging));
  CAIRN_RETURN_IF_ERROR(CreateIn(spec, staging));
  SetStaged(spec.group, true);
  return Publish(spec);
}

// After a failed sync, the directory may be durable under either name, so its files must stay. No
// later sync makes that renaming durable, so it is repeated.
absl::Status ReplicaStore::Publish(const ReplicaSpec& spec) {
  const std::string path = PathOf(spec);
  const std::string topic(env::DirName(path));
  const std::string staging = StagingIn(topic, spec.group);
  const absl::Status back = fs_.Rename(path, staging);
  if (!back.ok() && !absl::IsNotFound(back)) return back;

  CAIRN_RETURN_IF_ERROR(fs_.Rename(staging, path));
  CAIRN_RETURN_IF_ERROR(fs_.SyncDir(topic));
  SetStaged(spec.group, false);
  return absl::OkStatus();
}

absl::Status ReplicaStore::CreateIn(const ReplicaSpec& spec, const std::string& path) {
  CAIRN_RETURN_IF_ERROR(fs_.CreateDir(path));
  if (!spec.producers->empty()) {
    CAIRN_RETURN_IF_ERROR(WriteProducerSnapshot(fs_, path, *spec.producers));
  }
  std::vector<log::Entry> first;
  if (!spec.founders.empty()) {
    first.push_back(log::MakeControlEntry(log::EntryKind::kConfiguration, spec.founders.Encode(),
                                          kFirstIndex, kFirstTerm, spec.first_offset,
                                          spec.topic.created_ms));
  }
  return log::Log::CreateStaged(fs_, clock_, LogOptionsFor(spec, path, nullptr),
                                {.offset = spec.first_offset}, first);
}

absl::StatusOr<std::string> ReplicaStore::FindDirectory(GroupId group) const {
  CAIRN_ASSIGN_OR_RETURN(const auto topics, ListTopics(fs_, directory_));
  for (const auto& topic : topics) {
    if (topic.is_directory && TopicNumberOf(topic.name) == group.value() >> kPartitionBits) {
      return env::JoinPath(directory_, topic.name);
    }
  }
  return absl::NotFoundError(base::StrCat("no directory of group ", group.value()));
}

bool ReplicaStore::Holds(GroupId group) const {
  const auto topic = FindDirectory(group);
  return topic.ok() && fs_.Stat(env::JoinPath(*topic, PartitionDirectory(group))).ok();
}

bool ReplicaStore::HoldsOtherTopic(GroupId group, std::string_view name,
                                   const base::Uuid& id) const {
  const auto topic = FindDirectory(group);
  if (!topic.ok()) return false;
  return *topic != env::JoinPath(directory_, TopicDirectory(name, group)) ||
         HasOtherTopicId(fs_, env::JoinPath(*topic, PartitionDirectory(group)), id);
}

absl::Status ReplicaStore::Remove(GroupId group) {
  const auto topic = FindDirectory(group);
  if (!topic.ok() && !absl::IsNotFound(topic.status())) return topic.status();
  CAIRN_RETURN_IF_ERROR(topic.ok() ? Bury(fs_, stable_, *topic, group) : stable_.Remove(group));
  if (journal_ != nullptr) journal_->Unpin(group);
  SetStaged(group, false);
  if (!topic.ok()) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, StagingIn(*topic, group)));
  CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, GraveIn(*topic, group)));
  // The last replica takes the directory along.
  return RemoveTopicDirectory(*topic);
}

}  // namespace cairn::broker
