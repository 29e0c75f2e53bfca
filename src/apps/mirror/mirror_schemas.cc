#include "apps/mirror/mirror_schemas.h"

#include <algorithm>
#include <chrono>

#include "apps/schema/topic_review.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "cairn/admin.h"

namespace cairn::apps {
namespace {

// Of a copy that has failed. The destination audits each denied attempt.
constexpr int64_t kSchemaRetryMs = 60'000;
// How long records wait for their schemas. A mirror that waits loses records in a disaster.
constexpr int64_t kCatchUpMs = 2'000;
constexpr std::string_view kWithoutSchemasAdvice = "; --without-schemas copies the records anyway";
constexpr std::string_view kMergedWarning =
    "_schemas: is merged into this cluster's own registry, so changed levels are not copied, nor "
    "are deletions in subjects without a mirror topic";

}  // namespace

MirrorSchemas::MirrorSchemas(const mirror::Context& context, const SourceFlags& flags,
                             Options options)
    : context_(context),
      options_(std::move(options)),
      registry_(context.target.client().options()),
      source_(flags, context.source),
      importer_(registry_.Poster(), {.mode = schemas::TransferOptions::Mode::kMerge,
                                     .id_gap = broker::kSchemaIdGap,
                                     .follows_deletions = true,
                                     .may_be_mutual = true}),
      comparer_(registry_.Poster(), {.follows_deletions = true}) {}

absl::StatusOr<schemas::TopicVerdicts> MirrorSchemas::Round(
    const Topics& topics, const std::vector<broker::TopicInfo>& local) {
  if (topics.empty()) return schemas::TopicVerdicts();
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const schemas::TopicToCopy& topic : topics) names.push_back(topic.name);
  CAIRN_RETURN_IF_ERROR(source_.Read(names));
  const schemas::Bundle& bundle = source_.bundle();
  for (const schemas::TopicToCopy& topic : topics) {
    if (!topic.uses_record_names || !source_.may_lack_subjects()) continue;
    notes_.Once(base::StrCat("warning: ", topic.name, ": ", schemas::kHiddenRecordNames));
  }

  const auto here = std::ranges::find(local, broker::kSchemasTopic, &broker::TopicInfo::name);
  const broker::SharedMirror mirror =
      here != local.end() ? here->settings.mirror : broker::SharedMirror();
  const bool is_of_source = mirror && mirror->source_cluster_id == source_.cluster_id();
  const bool is_selected = source_.has_topic() && options_.selection.Matches(broker::kSchemasTopic);
  // A registry that is created later skips the IDs of mirrored records by itself.
  const bool is_needless = bundle.OfRecordNames().empty() && bundle.left_out.empty() &&
                           std::ranges::all_of(names, [&](const std::string& name) {
                             return bundle.OfTopic(name).empty();
                           });
  if (here == local.end() && (is_needless || (is_selected && options_.imports))) {
    return schemas::TopicVerdicts();
  }
  if (is_of_source && mirror.is_read_only()) {
    if (is_selected) return schemas::TopicVerdicts();
    // It may be behind, if no other process copies it.
    return comparer_.RunFor(bundle, topics, schemas::SubjectScope::kOfTopics);
  }

  if (options_.imports && settled_ && settled_->topics == names &&
      settled_->generation == source_.generation() &&
      context_.NowMs() < settled_->at_ms + kSchemaRetryMs) {
    return settled_->verdicts;
  }
  // An import would prevent the adoption of _schemas.
  const bool awaits_topic = is_selected && !Merges(local) && (options_.adopts || !is_of_source);
  schemas::Transfer& transfer = options_.imports && !awaits_topic ? importer_ : comparer_;
  const size_t before = transfer.stored();
  CAIRN_ASSIGN_OR_RETURN(schemas::TopicVerdicts verdicts,
                         transfer.RunFor(bundle, topics,
                                         Merges(local) ? schemas::SubjectScope::kAll
                                                       : schemas::SubjectScope::kOfTopics));
  if (transfer.stored() > before)
    notes_.Always(base::StrCat("schema versions copied: ", transfer.stored() - before));
  settled_ = {std::move(names), source_.generation(), context_.NowMs(), verdicts};
  return verdicts;
}

absl::Status MirrorSchemas::RemoveImportedTopic(const std::shared_ptr<Client>& client) {
  const std::string name(broker::kSchemasTopic);
  if (!options_.imports || options_.adopts ||
      !std::ranges::contains(options_.selection.names(), name)) {
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(const auto local, context_.target.ListTopics());
  const auto here = std::ranges::find(local, name, &broker::TopicInfo::name);
  if (here == local.end() || here->settings.mirror || !broker::HasRegistryConfig(here->settings))
    return absl::OkStatus();

  const base::MutexLock lock(mutex_);
  CAIRN_RETURN_IF_ERROR(
      context_.Retry([this]() CAIRN_REQUIRES(mutex_) { return source_.Read({}); }));
  // Only an import from the source has its IDs, and the source may not be this cluster.
  const std::string& source_id = source_.cluster_id();
  const bool has_mirror_of_source = std::ranges::any_of(local, [&](const auto& topic) {
    return topic.settings.mirror && topic.settings.mirror->source_cluster_id == source_id;
  });
  if (!source_.has_topic() || !has_mirror_of_source) return absl::OkStatus();

  const auto is_redundant = [&, &source = source_.bundle()]() -> absl::StatusOr<bool> {
    schemas::SchemaTable table;
    CAIRN_RETURN_IF_ERROR(ReadOwnTopic(client, table).status());
    return table.Problem().empty() && Includes(source, BundleOf(table));
  };
  Admin admin(client);
  const auto set_registry = [&](const char* value) {
    return admin
        .AlterTopic(name, {.kafka_configs = {{std::string(broker::kSchemaRegistryConfig), value}}})
        .status();
  };

  CAIRN_ASSIGN_OR_RETURN(const bool was_redundant, is_redundant());
  if (!was_redundant) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(
      mirror::About("cannot replace _schemas by a mirror", set_registry("false")));
  // The registry may have stored another schema before it stopped writing.
  CAIRN_ASSIGN_OR_RETURN(const bool is_still_redundant, is_redundant());
  if (!is_still_redundant) return set_registry("true");

  CAIRN_RETURN_IF_ERROR(admin.DeleteTopic(name));
  notes_.Always("_schemas: had only schemas of the source, and is replaced by a mirror");
  return absl::OkStatus();
}

void MirrorSchemas::Admit(mirror::FollowedTopics& followed,
                          const std::vector<broker::TopicInfo>& local) {
  const base::MutexLock lock(mutex_);
  if (const auto own = followed.find(std::string(broker::kSchemasTopic)); own != followed.end()) {
    if (own->second.status.ok()) {
      catches_up_ = false;
      return admitted_.clear();
    }
    if (Merges(local)) {
      followed.erase(own);
      notes_.Once(base::StrCat("warning: ", kMergedWarning));
    }
  }
  Topics topics;
  for (const auto& [name, one] : followed) {
    if (one.status.ok())
      topics.push_back(schemas::TopicToCopyOf(
          name, one.topic ? one.topic->settings.kept : broker::KeptSettings()));
  }
  const auto verdicts = Round(topics, local);
  catches_up_ = options_.imports && verdicts.ok() && source_.has_topic();
  if (mirror::IsRetriable(verdicts.status())) {
    const absl::Status why = absl::UnavailableError(
        base::StrCat("cannot copy schemas: ", verdicts.status().message(), kWithoutSchemasAdvice));
    notes_.Retrying("schemas", why);
    for (const schemas::TopicToCopy& topic : topics) {
      if (!std::ranges::binary_search(admitted_, topic.name, {}, &schemas::TopicToCopy::name))
        followed[topic.name].status = why;
    }
    return;
  }
  if (!verdicts.ok() && !context_.stop().is_set())
    notes_.Once(base::StrCat("warning: schemas are not copied: ", verdicts.status().message()));
  // A conflict that is known stays.
  const schemas::TopicVerdicts known =
      verdicts.value_or(settled_ ? settled_->verdicts : schemas::TopicVerdicts());
  for (const std::string& line : known.others) notes_.Once("warning: schema " + line);
  for (const std::string& line : known.warnings) notes_.Once("warning: schema " + line);
  for (const auto& [name, why] : known.topics) {
    if (absl::IsAlreadyExists(why) && followed.contains(name)) {
      followed[name].status =
          mirror::Stopped(base::StrCat("schema ", why.message(), kWithoutSchemasAdvice));
    } else {
      notes_.Once(options_.imports ? base::StrCat("warning: ", name, ": is copied without schema ",
                                                  why.message())
                                   : name + ": would get its schemas");
    }
  }
  std::erase_if(
      topics, [&](const schemas::TopicToCopy& topic) { return !followed[topic.name].status.ok(); });
  admitted_ = std::move(topics);
}

std::set<std::string> MirrorSchemas::CatchUp() {
  if (!catches_up_) return {};
  const base::MutexLock lock(waiting_mutex_);
  ++requested_;
  const uint64_t ticket = requested_;
  catch_up_thread_.Post([this] { ServeCatchUps(); });

  const int64_t deadline_ms = context_.NowMs() + kCatchUpMs;
  while (served_ < ticket && context_.NowMs() < deadline_ms) {
    caught_up_.WaitFor(waiting_mutex_, std::chrono::milliseconds(deadline_ms - context_.NowMs()));
  }
  if (served_ < ticket) catches_up_ = false;
  return conflicting_;
}

// One check serves all calls that came before it.
void MirrorSchemas::ServeCatchUps() {
  const base::MutexLock lock(mutex_);
  uint64_t ticket = 0;
  {
    const base::MutexLock waiting(waiting_mutex_);
    if (served_ == requested_) return;
    ticket = requested_;
  }

  if (catches_up_ && source_.has_topic() && source_.MayHaveChanged()) {
    // The next Admit reports a failure.
    const auto local = context_.target.ListTopics();
    catches_up_ = local.ok() && Round(admitted_, *local).ok();
  }

  const base::MutexLock waiting(waiting_mutex_);
  served_ = ticket;
  caught_up_.NotifyAll();
  conflicting_.clear();
  if (!settled_) return;
  for (const auto& [name, why] : settled_->verdicts.topics) {
    if (absl::IsAlreadyExists(why)) conflicting_.insert(name);
  }
}

absl::StatusOr<MirrorSchemas::Findings> MirrorSchemas::CheckTopics(const Topics& topics) {
  CAIRN_ASSIGN_OR_RETURN(const auto local, context_.target.ListTopics());
  absl::StatusOr<schemas::TopicVerdicts> verdicts = Round(topics, local);
  for (const int64_t deadline_ms = context_.NowMs() + context_.source.timeout_ms;
       mirror::IsRetriable(verdicts.status()); verdicts = Round(topics, local)) {
    if (context_.NowMs() >= deadline_ms || !context_.stop().Pause(mirror::Context::kRetryPauseMs))
      return mirror::About("schemas", verdicts.status());
  }
  if (!verdicts.ok())
    return Findings{
        .unchecked = {base::StrCat("schemas were not checked: ", verdicts.status().message())},
        .is_permitted = !absl::IsPermissionDenied(verdicts.status())};
  Findings found{.is_permitted = !absl::IsPermissionDenied(importer_.refusal())};
  for (const auto& [name, why] : verdicts->topics) {
    (absl::IsAlreadyExists(why) ? found.conflicts : found.missing)
        .push_back(base::StrCat(name, ": schema ", why.message()));
  }
  for (const std::string& line : verdicts->others) found.warnings.push_back("schema " + line);
  for (const std::string& line : verdicts->warnings) found.warnings.push_back("schema " + line);
  if (source_.has_topic() && Merges(local)) found.warnings.emplace_back(kMergedWarning);
  return found;
}

absl::Status MirrorSchemas::Finish(CommandResult& result) {
  const base::MutexLock lock(mutex_);
  if (admitted_.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const Findings found, CheckTopics(admitted_));
  if (found.is_permitted) {
    result.AddMissing(found.missing);
    result.AddMissing(found.unchecked);
  }
  return found.conflicts.empty() ? absl::OkStatus() : mirror::Stopped(found.conflicts.front());
}

absl::StatusOr<MirrorSchemas::Findings> MirrorSchemas::Check(
    const std::vector<broker::TopicInfo>& topics) {
  const base::MutexLock lock(mutex_);
  Topics read_only;
  for (const broker::TopicInfo& topic : topics) {
    if (topic.settings.mirror.is_read_only())
      read_only.push_back(schemas::TopicToCopyOf(topic.name, topic.settings.kept));
  }
  if (read_only.empty()) return Findings();
  CAIRN_ASSIGN_OR_RETURN(Findings found, CheckTopics(read_only));
  if (!source_.has_topic()) return found;
  if (!options_.selection.Matches(broker::kSchemasTopic)) {
    const std::string problem = source_.Problem();
    if (!problem.empty())
      found.warnings.push_back("a schema may be missing, because at the source " + problem);
    return found;
  }
  const schemas::Review review = source_.Review();
  for (const std::string& line : review.warnings) found.warnings.push_back("_schemas: " + line);
  if (!review.problem.empty() &&
      std::ranges::contains(read_only, broker::kSchemasTopic, &schemas::TopicToCopy::name)) {
    found.conflicts.push_back("_schemas: cairn's registry would reject new schemas, because " +
                              review.problem);
  }
  return found;
}

}  // namespace cairn::apps
