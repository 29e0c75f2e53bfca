#include "cluster/plan/settings/dead_letter_rules.h"

#include <string>
#include <variant>

#include "base/strings.h"
#include "broker/restore_hold.h"
#include "broker/stored_kafka_configs.h"
#include "cluster/plan/settings/share_settings.h"

namespace cairn::cluster {
namespace {

// A mirror and a topic that is being restored get the settings of their source.
absl::Status CheckOwnLetterSettings(const broker::TopicSettings& settings) {
  const bool is_copy = settings.mirror.is_read_only() || broker::IsHeldForRestore(settings);
  return is_copy ? absl::OkStatus() : CheckAcceptsDeadLetters(settings);
}

// It names no queue, because the client may lack the permission to see it.
absl::Status CheckSettingsIfInUse(const Metadata& metadata, const std::string& topic,
                                  const broker::TopicSettings& settings) {
  const absl::Status suitable = CheckOwnLetterSettings(settings);
  if (suitable.ok()) return absl::OkStatus();

  for (const auto& [group, of_group] : metadata.group_settings) {
    if (TextOf(of_group, kDeadLetterTopic) != topic) continue;
    return absl::InvalidArgumentError(base::StrCat(
        topic, " is the dead-letter topic of a queue, and ", suitable.message(),
        "; to use it otherwise, first redrive its jobs, and give that queue another one with "
        "`cairn queue set --dead-letters`"));
  }
  return absl::OkStatus();
}

absl::Status CheckAlteredLetterTopic(const Metadata& metadata, const AlterTopic& command) {
  const Topic* const topic = metadata.FindTopic(command.name);
  // Only a change that breaks a condition is rejected, so that a broken one can be mended in steps.
  if (topic == nullptr || broker::IsCompacted(topic->settings)) return absl::OkStatus();
  if (topic->settings.mirror.is_read_only() || broker::IsHeldForRestore(topic->settings)) {
    return absl::OkStatus();
  }

  const broker::TopicSettings after = broker::Apply(topic->settings, command.settings);
  const bool breaks = broker::IsCompacted(after) || CheckAcceptsDeadLetters(topic->settings).ok();
  return breaks ? CheckSettingsIfInUse(metadata, command.name, after) : absl::OkStatus();
}

absl::Status CheckNamedLetterTopic(const Metadata& metadata, const ConfigureGroup& command) {
  const auto named = command.settings.find(std::string(kDeadLetterTopic.name));
  if (named == command.settings.end() || !named->second) return absl::OkStatus();
  const Topic* const topic = metadata.FindTopic(base::Trim(*named->second));
  if (topic == nullptr) return absl::OkStatus();

  // Tools repeat unchanged values.
  const auto present = metadata.group_settings.find(command.group);
  const bool is_unchanged = present != metadata.group_settings.end() &&
                            TextOf(present->second, kDeadLetterTopic) == topic->name;
  const absl::Status suitable = CheckOwnLetterSettings(topic->settings);
  if (is_unchanged || suitable.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat(topic->name, " cannot take dead letters: ", suitable.message()));
}

}  // namespace

absl::Status CheckAcceptsDeadLetters(const broker::TopicSettings& settings) {
  if (broker::IsCompacted(settings)) {
    return absl::FailedPreconditionError(
        "it must not be compacted, which would delete failed jobs that share a key");
  }

  const auto enabled = settings.kept.find(std::string(kAcceptsDeadLetters));
  if (enabled != settings.kept.end() && broker::IsTrue(enabled->second)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat("it needs the config ", kAcceptsDeadLetters, "=true"));
}

absl::Status CheckDeadLetterTopics(const Metadata& metadata, const Command& command) {
  if (const auto* const create = std::get_if<CreateTopic>(&command)) {
    // Apply reports an existing name.
    if (metadata.FindTopic(create->name) != nullptr) return absl::OkStatus();
    return CheckSettingsIfInUse(metadata, create->name, create->settings);
  }
  if (const auto* const alter = std::get_if<AlterTopic>(&command)) {
    return CheckAlteredLetterTopic(metadata, *alter);
  }
  if (const auto* const configure = std::get_if<ConfigureGroup>(&command)) {
    return CheckNamedLetterTopic(metadata, *configure);
  }
  return absl::OkStatus();
}

}  // namespace cairn::cluster
