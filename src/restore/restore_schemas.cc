#include "restore/restore_schemas.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "archive/object_check.h"
#include "archive/object_names.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "env/waiting.h"
#include "log/compression.h"
#include "log/records.h"
#include "restore/saved_schemas.h"

namespace cairn::restore {
namespace {

// The registry that the stored records of _schemas describe.
struct StoredRegistry {
  explicit StoredRegistry(int64_t since_ms, std::optional<int64_t> chosen_ms = std::nullopt)
      : undelete_since_ms(since_ms), until_ms(chosen_ms) {}

  void Apply(uint64_t offset, int64_t time_ms, const log::RecordView& record) {
    const std::string_view key = record.key.value_or("");
    current.Apply(offset, key, record.value);
    if (until_ms && time_ms <= *until_ms) chosen.Apply(offset, key, record.value);
    if (undelete_since_ms == INT64_MAX) return;

    const bool is_tombstone = record.value.value_or("").empty();
    if (is_tombstone && time_ms >= undelete_since_ms) undeleted_keys.emplace(key);
    if (!undeleted_keys.contains(key)) undeleted.Apply(offset, key, record.value);
  }

  const int64_t undelete_since_ms;
  const std::optional<int64_t> until_ms;
  schemas::SchemaTable current;
  schemas::SchemaTable chosen;  // as it was at until_ms
  // It keeps the versions that were deleted permanently since then, even if a subject has used
  // their numbers again.
  schemas::SchemaTable undeleted;
  std::set<std::string, std::less<>> undeleted_keys;
};

absl::Status ApplyArchivedBatch(const log::EntryHeader& header, std::string_view body,
                                StoredRegistry& registry) {
  if (header.kind != log::EntryKind::kBatch || header.is_marker() || header.hidden() ||
      header.records_left() == 0)
    return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::string section,
                         log::Decompress(header.codec(), body, log::kMaxBodyBytes));
  log::RecordsReader reader(section, 0);
  for (log::RecordView record;;) {
    CAIRN_ASSIGN_OR_RETURN(const bool found, reader.Next(record));
    if (!found) return absl::OkStatus();
    registry.Apply(header.base_offset.value() + reader.offset_delta(), header.max_timestamp_ms,
                   record);
  }
}

class SchemaRestore {
 public:
  SchemaRestore(Host& host, Target& target, const RestoreChoice& choice, RestoreWork& work)
      : host_(host), target_(target), store_(host.store()), choice_(choice), work_(work) {}

  absl::Status Run(StoreKind kind) {
    CAIRN_RETURN_IF_ERROR(CopyTopic());
    if (choice_.without_schemas) return absl::OkStatus();
    std::set<std::string> open;
    for (const TopicWork& topic : work_.topics) {
      if (!topic.refused && topic.archived.name != broker::kSchemasTopic)
        open.insert(topic.archived.id.ToString());
    }
    const std::set<std::string> all = open;
    CAIRN_ASSIGN_OR_RETURN(auto saved, FindSavedSchemas(store_, work_.cluster, open));
    std::erase_if(
        saved, [](const SavedSchemas& one) { return one.bundle.ok() && !one.bundle->has_value(); });
    for (const SavedSchemas& one : saved) {
      for (const size_t i : IndexesOf(one.topic_ids)) {
        // The user of that backup may not have seen the record names that an earlier one has.
        const archive::ArchivedTopic& topic = work_.topics[i].archived;
        const bool may_have_more =
            schemas::TopicToCopyOf(topic.name, topic.kafka_settings).uses_record_names &&
            work_.list.Find(std::string(broker::kSchemasTopic)) != nullptr;
        if (!may_have_more) open.erase(topic.id.ToString());
      }
    }
    if (state_ == State::kToMerge || (state_ != State::kCopied && !open.empty()))
      CAIRN_RETURN_IF_ERROR(BringFromTopic(kind, open));
    // These are newer than the copy of _schemas.
    const bool replace_copy =
        state_ == State::kCopied && work_.cluster != choice_.into && !choice_.until_ms;
    for (const SavedSchemas& one : saved) {
      if (!one.bundle.ok()) Refuse(one.topic_ids, one.bundle.status());
      if (one.bundle.ok())
        CAIRN_RETURN_IF_ERROR(Bring(**one.bundle, one.topic_ids, schemas::SubjectScope::kOfTopics,
                                    replace_copy ? Age::kChosen : Age::kLatest));
    }
    if (!choice_.until_ms) return absl::OkStatus();

    // The objects have no times, so any of them may have the schemas of that moment.
    return ForEachSavedSchemas(store_, work_.cluster, all, [this](const SavedSchemas& one) {
      if (!one.bundle.ok()) work_.warnings.emplace_back(one.bundle.status().message());
      if (!one.bundle.ok() || !one.bundle->has_value()) return absl::OkStatus();
      return BringEarlier(**one.bundle, one.topic_ids);
    });
  }

 private:
  // Of a bundle.
  enum class Age : uint8_t {
    kLatest,
    kChosen,   // the subjects of the topics get its active versions
    kEarlier,  // its versions are only made readable
  };
  // Of _schemas.
  enum class State : uint8_t {
    kNotCopied,
    kCopied,
    kCut,  // copied up to --at; a record with an earlier timestamp may need a later schema
    kToMerge,
  };

  absl::Status CopyTopic() {
    const auto topic = std::ranges::find(work_.topics, broker::kSchemasTopic, &TopicWork::name);
    if (topic == work_.topics.end() || topic->refused) return absl::OkStatus();
    state_ = State::kCopied;
    if (topic->how != TopicWork::How::kCopy) return absl::OkStatus();
    const auto index = static_cast<size_t>(topic - work_.topics.begin());
    const std::vector<PartitionWork*> partitions = work_.PartitionsOf(index);
    RestoreWork alone;
    alone.cluster = work_.cluster;
    alone.topics = {*topic};
    for (const PartitionWork* one : partitions) alone.partitions.emplace_back(*one).topic = 0;
    CAIRN_RETURN_IF_ERROR(
        CopyTopics(host_, target_, {.offsets = RestoreChoice::Offsets::kNone}, alone));
    if (alone.findings.empty()) {
      for (size_t i = 0; i < partitions.size(); ++i)
        partitions[i]->written = alone.partitions[i].written;
      work_.notes.insert(work_.notes.end(), alone.notes.begin(), alone.notes.end());
      topic->how = TopicWork::How::kThere;
      CAIRN_ASSIGN_OR_RETURN(state_, StateOfCopy(*partitions.front()));
      return absl::OkStatus();
    }
    not_copied_ = alone.findings.front();
    work_.Refuse(index, absl::FailedPreconditionError(not_copied_));
    const auto here = target_.DescribeTopic(topic->name);
    state_ = here.ok() && broker::HasRegistryConfig({.kept = here->settings.kafka_configs})
                 ? State::kToMerge
                 : State::kNotCopied;
    return absl::OkStatus();
  }

  absl::StatusOr<State> StateOfCopy(const PartitionWork& partition) {
    const backup::RestoreTarget& place = partition.target;
    CAIRN_ASSIGN_OR_RETURN(const TopicInfo here, target_.DescribeTopic(place.topic));
    if (!broker::HasRegistryConfig({.kept = here.settings.kafka_configs})) {
      if (choice_.until_ms) {
        work_.warnings.emplace_back(
            "another registry writes _schemas, so the schemas that it registered after --at are "
            "not restored, even if records with earlier timestamps use them");
      }
      return State::kCopied;
    }
    if (choice_.until_ms) return State::kCut;

    // If the registry has written more than the source has, it may have deleted schemas.
    CAIRN_ASSIGN_OR_RETURN(const auto range,
                           target_.OpenPartition(place.topic, place.partition)->Describe());
    return range.high_watermark > partition.chain.end_offset ? State::kNotCopied : State::kCopied;
  }

  absl::Status ReadChain(const backup::ChainPlan& chain, StoredRegistry& registry) {
    for (size_t i = 0; i < chain.objects.size(); ++i) {
      CAIRN_ASSIGN_OR_RETURN(const std::string content,
                             env::GetObject(store_, chain.objects[i].name));
      absl::Status status;
      const auto tail =
          archive::CheckObject(content, [&](const log::EntryHeader& header, std::string_view body) {
            if (chain.Includes(i, header))
              status.Update(ApplyArchivedBatch(header, body, registry));
          });
      status.Update(tail.status());
      if (!status.ok())
        return absl::DataLossError(base::StrCat(chain.objects[i].name, ": ", status.message()));
    }
    return absl::OkStatus();
  }

  // A deleted topic's records need the schemas that were deleted with it. Returns the earliest of
  // the times at which those of `ids` got their last records.
  int64_t LastWriteOfDeletedMs(const std::set<std::string>& ids) {
    int64_t earliest_ms = INT64_MAX;
    for (const size_t i : IndexesOf(ids)) {
      if (!work_.topics[i].was_deleted) continue;
      std::optional<int64_t> last_ms;
      for (const PartitionWork* partition : work_.PartitionsOf(i))
        last_ms = std::max(last_ms, partition->chain.newest_ms);
      earliest_ms = std::min(earliest_ms, last_ms.value_or(INT64_MAX));
    }
    return earliest_ms;
  }

  absl::Status BringFromTopic(StoreKind kind, const std::set<std::string>& ids) {
    const archive::ArchivedTopic* const topic = work_.list.Find(std::string(broker::kSchemasTopic));
    // An archive has all topics, so its cluster had no schemas.
    if (topic == nullptr && kind == StoreKind::kBackup) Warn(ids, "the backup does not have them");
    if (topic == nullptr) return absl::OkStatus();

    absl::Status status =
        BringFromChain(archive::ChainFolder(work_.cluster, topic->folder(), PartitionId(0)), ids);
    if (!absl::IsDataLoss(status)) return status;
    Refuse(ids, status);
    return absl::OkStatus();
  }

  // With --at, too, it reads all records: a later ID must stay reserved.
  absl::Status BringFromChain(const std::string& folder, const std::set<std::string>& ids) {
    CAIRN_ASSIGN_OR_RETURN(const auto chain, backup::PlanChain(store_, folder, std::nullopt));
    if (chain.may_lack_keys || chain.objects.empty())
      work_.warnings.emplace_back("the stored copy of _schemas may be incomplete");
    const int64_t deleted_ms =
        std::min(LastWriteOfDeletedMs(ids), choice_.until_ms.value_or(INT64_MAX));
    StoredRegistry registry(deleted_ms, choice_.until_ms);
    CAIRN_RETURN_IF_ERROR(ReadChain(chain, registry));
    if (const std::string problem = registry.current.Problem(); !problem.empty())
      work_.warnings.push_back(problem);

    const schemas::Bundle current = BundleOf(registry.current);
    CAIRN_RETURN_IF_ERROR(Bring(current, ids,
                                state_ == State::kToMerge ? schemas::SubjectScope::kAll
                                                          : schemas::SubjectScope::kOfTopics));
    // An earlier restore to another time may have made other versions active.
    if (state_ == State::kToMerge && work_.cluster != choice_.into) {
      schemas::Bundle chosen = choice_.until_ms ? BundleOf(registry.chosen) : current;
      chosen.last_id = current.last_id;
      CAIRN_ASSIGN_OR_RETURN(const std::set<std::string> growing, WithRecordsToRestore(ids));
      CAIRN_RETURN_IF_ERROR(Bring(chosen, growing, schemas::SubjectScope::kOfTopics, Age::kChosen));
    }
    if (deleted_ms == INT64_MAX) return absl::OkStatus();
    if (!registry.undeleted_keys.empty()) {
      // First, so that a subject is active if it was at that time.
      if (choice_.until_ms)
        CAIRN_RETURN_IF_ERROR(BringUndeleted(registry.chosen, current.last_id, ids));
      CAIRN_RETURN_IF_ERROR(BringUndeleted(registry.undeleted, current.last_id, ids));
    }

    CAIRN_ASSIGN_OR_RETURN(const auto replaced,
                           backup::PlanReplacedCopies(store_, folder, deleted_ms));
    for (const backup::ChainPlan& copy : replaced) {
      StoredRegistry earlier(deleted_ms);
      CAIRN_RETURN_IF_ERROR(ReadChain(copy, earlier));
      CAIRN_RETURN_IF_ERROR(BringUndeleted(earlier.undeleted, current.last_id, ids));
    }
    return absl::OkStatus();
  }

  // The other topics are complete, and may be in use with subjects that have changed since.
  absl::StatusOr<std::set<std::string>> WithRecordsToRestore(const std::set<std::string>& ids) {
    std::set<std::string> growing;
    for (const size_t i : IndexesOf(ids)) {
      const TopicWork& topic = work_.topics[i];
      const absl::StatusOr<TopicInfo> here = target_.DescribeTopic(topic.name);
      if (!absl::IsNotFound(here.status())) CAIRN_RETURN_IF_ERROR(here.status());

      bool is_behind = !here.ok();
      for (const PartitionWork* partition : work_.PartitionsOf(i)) {
        const backup::RestoreTarget& place = partition->target;
        if (is_behind || place.partition >= here->partition_count) break;
        CAIRN_ASSIGN_OR_RETURN(const auto range,
                               target_.OpenPartition(place.topic, place.partition)->Describe());
        is_behind = range.high_watermark < partition->chain.end_offset;
      }
      if (is_behind) growing.insert(topic.archived.id.ToString());
    }
    return growing;
  }

  absl::Status BringUndeleted(const schemas::SchemaTable& table, int32_t last_id,
                              const std::set<std::string>& ids) {
    schemas::Bundle bundle = BundleOf(table);
    bundle.last_id = last_id;
    return BringEarlier(bundle, ids);
  }

  // For the topics that are restored as they were before the latest backup.
  absl::Status BringEarlier(const schemas::Bundle& bundle, const std::set<std::string>& ids) {
    std::set<std::string> earlier_ids;
    for (const size_t i : IndexesOf(ids)) {
      const TopicWork& one = work_.topics[i];
      const bool is_earlier = one.was_deleted || choice_.until_ms.has_value();
      if (is_earlier && !one.refused) earlier_ids.insert(one.archived.id.ToString());
    }
    return Bring(bundle, earlier_ids, schemas::SubjectScope::kOfTopics, Age::kEarlier);
  }

  absl::Status Bring(const schemas::Bundle& bundle, const std::set<std::string>& ids,
                     schemas::SubjectScope scope, Age age = Age::kLatest) {
    const bool is_whole = scope == schemas::SubjectScope::kAll;
    std::vector<schemas::TopicToCopy> topics;
    for (const size_t i : IndexesOf(ids)) {
      const archive::ArchivedTopic& topic = work_.topics[i].archived;
      topics.push_back(schemas::TopicToCopyOf(topic.name, topic.kafka_settings));
      if (is_whole && !bundle.HasSubject(topic.name + "-value"))
        topics.back().uses_record_names = true;
    }
    const bool is_same_cluster = work_.cluster == choice_.into;
    schemas::Transfer transfer(
        target_.Registry(),
        {.mode = schemas::TransferOptions::Mode::kMerge,
         .id_gap = is_same_cluster ? 0 : broker::kSchemaIdGap,
         .keeps_latest = is_same_cluster || state_ == State::kCut || age == Age::kEarlier,
         .follows_deletions = age == Age::kChosen});
    const auto verdicts = transfer.RunFor(bundle, topics, scope);
    if (!verdicts.ok()) {
      if (!absl::IsUnimplemented(verdicts.status()))
        return {verdicts.status().code(),
                base::StrCat("cannot restore the schemas: ", verdicts.status().message(), kAdvice)};
      // A different _schemas is a reason to expect conflicts.
      not_copied_.empty() ? Warn(ids, base::StdView(verdicts.status().message()))
                          : Refuse(ids, verdicts.status());
      return absl::OkStatus();
    }
    for (const size_t i : IndexesOf(ids)) {
      const auto verdict = verdicts->topics.find(work_.topics[i].archived.name);
      if (verdict != verdicts->topics.end()) RefuseTopic(i, verdict->second);
    }
    CAIRN_RETURN_IF_ERROR(WarnOfDeletedSubjects(transfer, bundle, topics));
    for (const std::string& line : verdicts->others)
      (is_whole ? work_.findings : work_.warnings).push_back("schema " + line);
    for (const std::string& line : verdicts->warnings) WarnOnce("schema " + line);
    if (!transfer.refusal().ok() && !is_same_cluster) {
      work_.warnings.push_back(base::StrCat(
          choice_.into == base::Uuid() ? "if the backup is of another cluster, " : "",
          "the schema IDs of the source are not reserved: ", transfer.refusal().message()));
    }
    if (transfer.stored() > 0)
      work_.state.push_back(base::StrCat(
          transfer.stored(), transfer.stored() == 1 ? " schema version" : " schema versions"));
    if (is_whole && transfer.refusal().ok()) {
      std::erase(work_.findings, not_copied_);
      work_.notes.emplace_back(
          "_schemas  merged into this cluster's registry, which has other records");
    }
    return absl::OkStatus();
  }

  absl::Status WarnOfDeletedSubjects(const schemas::Transfer& transfer,
                                     const schemas::Bundle& bundle,
                                     const std::vector<schemas::TopicToCopy>& topics) {
    for (const schemas::TopicToCopy& topic : topics) {
      for (const std::string& subject : {topic.name + "-key", topic.name + "-value"}) {
        CAIRN_ASSIGN_OR_RETURN(const bool is_deleted, transfer.IsDeletedThere(bundle, subject));
        if (!is_deleted) continue;
        WarnOnce(base::StrCat("the subject ", subject,
                              " stays deleted, so its records can be read, but "
                              "producers may fail; register its schema again"));
      }
    }
    return absl::OkStatus();
  }

  void WarnOnce(std::string warning) {
    if (!std::ranges::contains(work_.warnings, warning))
      work_.warnings.push_back(std::move(warning));
  }

  std::vector<size_t> IndexesOf(const std::set<std::string>& ids) const {
    std::vector<size_t> indexes;
    for (size_t i = 0; i < work_.topics.size(); ++i) {
      if (ids.contains(work_.topics[i].archived.id.ToString())) indexes.push_back(i);
    }
    return indexes;
  }

  void RefuseTopic(size_t topic, const absl::Status& why) {
    work_.Refuse(topic, absl::FailedPreconditionError(
                            base::StrCat("topic '", work_.topics[topic].name,
                                         "' lacks its schemas: ", why.message(), kAdvice)));
  }
  void Refuse(const std::set<std::string>& ids, const absl::Status& why) {
    for (const size_t i : IndexesOf(ids)) RefuseTopic(i, why);
  }

  void Warn(const std::set<std::string>& ids, std::string_view why) {
    std::vector<std::string> names;
    for (const size_t i : IndexesOf(ids)) names.push_back(work_.topics[i].name);
    work_.warnings.push_back(
        base::StrCat("if the records of ", base::JoinItems(names, ", "),
                     " have schema IDs, their schemas are neither restored nor checked: ", why));
  }

  static constexpr std::string_view kAdvice = "; --without-schemas restores the records anyway";

  Host& host_;
  Target& target_;
  env::ObjectStore& store_;
  const RestoreChoice& choice_;
  RestoreWork& work_;
  State state_ = State::kNotCopied;
  std::string not_copied_;  // the finding about _schemas
};

}  // namespace

absl::Status RestoreSchemas(Host& host, Target& target, StoreKind kind, const RestoreChoice& choice,
                            RestoreWork& work) {
  return SchemaRestore(host, target, choice, work).Run(kind);
}

}  // namespace cairn::restore
