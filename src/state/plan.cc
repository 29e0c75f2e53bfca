#include "state/plan.h"

#include <algorithm>
#include <utility>

#include "base/items.h"
#include "base/printable.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "broker/stored_kafka_configs.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/letter_author.h"
#include "security/users/user.h"

namespace cairn::state {
namespace {

template <typename Map>
typename Map::mapped_type ValueOrEmpty(const Map& map, const typename Map::key_type& key) {
  const auto found = map.find(key);
  return found == map.end() ? typename Map::mapped_type() : found->second;
}

std::string Shown(const std::string& text) { return text.empty() ? "\"\"" : base::Printable(text); }
std::string Shown(cluster::QuotaKey key) { return std::string(ToString(key)); }
std::string Shown(double limit) { return LimitText(limit); }

Action ActionFor(bool exists, bool is_wanted) {
  if (!exists) return Action::kCreate;
  return is_wanted ? Action::kAlter : Action::kDelete;
}

class Planner {
 public:
  Planner(const ClusterState& current, const ClusterState& wanted, const PlanOptions& options)
      : current_(current), wanted_(wanted), options_(options) {}

  Plan Run() && {
    for (const ClusterState* state : {&current_, &wanted_}) {
      if (!state->users) continue;
      for (const auto& [name, verifiers] : *state->users) users_.users.Set(name, {});
    }
    if (current_.users && wanted_.users) Users();
    // A new topic may need a raised quota.
    if (current_.quotas && wanted_.quotas) Each(*current_.quotas, *wanted_.quotas, &Planner::Quota);
    if (current_.topics && wanted_.topics) Topics();
    if (current_.groups && wanted_.groups) Each(*current_.groups, *wanted_.groups, &Planner::Group);
    if (current_.offsets && wanted_.offsets) {
      for (const auto& [group, offsets] : *wanted_.offsets) Offsets(group, offsets);
    }
    if (current_.acls && wanted_.acls) Acls();
    std::stable_partition(plan_.changes.begin(), plan_.changes.end(), [&](const Change& change) {
      const auto* const user = std::get_if<UserEdit>(&change.edit);
      return user == nullptr || user->name != options_.caller;
    });
    return std::move(plan_);
  }

 private:
  bool Accepts(const std::string& subject, const absl::Status& status) {
    if (!status.ok()) plan_.rejected.push_back({subject, std::string(status.message())});
    return status.ok();
  }

  template <typename Map, typename Member>
  void Each(const Map& current, const Map& wanted, Member compare) {
    for (const auto& [key, value] : wanted)
      (this->*compare)(key, ValueOrEmpty(current, key), value);
    for (const auto& [key, value] : current) {
      if (!wanted.contains(key)) (this->*compare)(key, value, {});
    }
  }

  // The values to set, and to remove (nullopt).
  template <typename Key, typename Value>
  std::map<Key, std::optional<Value>> Edits(const std::map<Key, Value>& current,
                                            const std::map<Key, Value>& wanted,
                                            std::vector<std::string>& details) const {
    std::map<Key, std::optional<Value>> edits;
    for (const auto& [key, value] : wanted) {
      const auto old = current.find(key);
      if (old != current.end() && old->second == value) continue;
      edits[key] = value;
      details.push_back(base::StrCat(
          Shown(key), " ", old == current.end() ? "" : Shown(old->second) + " -> ", Shown(value)));
    }
    for (const auto& [key, value] : current) {
      if (!options_.deletes || wanted.contains(key)) continue;
      edits[key] = std::nullopt;
      details.push_back(base::StrCat(Shown(key), " ", Shown(value), " -> unset"));
    }
    return edits;
  }

  Configs Resulting(const Configs& current, Configs wanted) const {
    if (!options_.deletes) wanted.insert(current.begin(), current.end());
    return wanted;
  }

  static bool TakesLetters(const TopicState& topic) {
    const auto accepts = topic.configs.find(std::string(cluster::kAcceptsDeadLetters));
    return accepts != topic.configs.end() && broker::IsTrue(accepts->second);
  }

  // The nodes' defaults are meant for other topics, and could remove or reject failed jobs.
  void KeepRoomForLetters(const std::string& name, TopicState& wanted) const {
    if (!TakesLetters(wanted)) return;
    const auto old = current_.topics->find(name);
    if (old == current_.topics->end()) {
      wanted.configs.insert({{"retention.ms", "-1"}, {"retention.bytes", "-1"}});
      return;
    }
    for (const auto& [config, value] : old->second.configs) {
      const bool is_limit = config.starts_with("retention.") || config.starts_with("max");
      if (is_limit && !old->second.inherited.contains(config))
        wanted.configs.emplace(config, value);
    }
  }

  void Topics() {
    // The schema registry creates its topic, and restores and promotions change its gaps.
    const Configs registry =
        ValueOrEmpty(*current_.topics, std::string(broker::kSchemasTopic)).configs;
    const auto writer = registry.find(std::string(broker::kSchemaRegistryConfig));
    const auto gaps = registry.find(std::string(broker::kSchemaGapsConfig));
    for (auto [name, topic] : *wanted_.topics) {
      if (name == broker::kSchemasTopic) {
        if (writer != registry.end()) topic.configs.insert(*writer);
        if (gaps != registry.end()) topic.configs[gaps->first] = gaps->second;
      }
      if (options_.protects_queues) KeepRoomForLetters(name, topic);
      Topic(name, topic);
    }
    if (!options_.deletes_topics) return;
    for (const auto& [name, topic] : *current_.topics) {
      if (wanted_.topics->contains(name) || name == broker::kDefaultTopic) continue;
      if (name == broker::kSchemasTopic) continue;  // whichever registry writes it
      // A worker may have created it, so the file's author need not know of it.
      if (options_.protects_queues && TakesLetters(topic)) {
        plan_.warnings.push_back(TopicSubject(name) +
                                 " is not listed, but stays, because it takes failed jobs; list "
                                 "it, or run `cairn topic delete`");
        continue;
      }
      plan_.changes.push_back({Action::kDelete, TopicSubject(name), {}, TopicEdit{name}});
    }
  }

  absl::Status CheckEdit(const TopicState& old, const TopicState& set) const {
    if (set.partitions > 0 && set.partitions < old.partitions) {
      return absl::InvalidArgumentError(
          base::StrCat("it has ", old.partitions, " partitions, and the count cannot be reduced"));
    }
    if (options_.nodes && set.replication_factor > *options_.nodes) {
      return absl::InvalidArgumentError(base::StrCat("replication_factor ", set.replication_factor,
                                                     " exceeds the node count of ",
                                                     *options_.nodes));
    }
    const int32_t replicas =
        set.replication_factor > 0 ? set.replication_factor : old.replication_factor;
    return CheckTopic(
        {.replication_factor = replicas, .configs = Resulting(old.configs, set.configs)});
  }

  void Topic(const std::string& name, const TopicState& topic) {
    TopicState old = ValueOrEmpty(*current_.topics, name);
    // An inherited value satisfies the document, and cannot be unset.
    for (const auto& config : old.inherited) {
      old.configs.erase(config.first);
      if (topic.configs.contains(config.first)) old.configs.insert(config);
    }
    std::vector<std::string> details;
    const auto changed = [&](std::string_view what, int32_t from, int32_t to) {
      if (to == 0 || to == from) return 0;
      details.push_back(base::StrCat(what, " ", from == 0 ? "" : base::StrCat(from, " -> "), to));
      return to;
    };
    TopicEdit edit{.name = name};
    edit.set.partitions = changed("partitions", old.partitions, topic.partitions);
    edit.set.replication_factor =
        changed("replication_factor", old.replication_factor, topic.replication_factor);
    const auto edits = Edits(old.configs, topic.configs, details);
    // All are sent, because one size limit may follow the other.
    if (!edits.empty()) edit.set.configs = topic.configs;
    for (const auto& [config, value] : edits) {
      if (!value) edit.reset.push_back(config);
    }
    const bool exists = current_.topics->contains(name);
    if ((exists && details.empty()) || !Accepts(TopicSubject(name), CheckEdit(old, edit.set)))
      return;
    plan_.changes.push_back({ActionFor(exists, true), TopicSubject(name), details, edit});
  }

  void Users() {
    for (const auto& [name, verifiers] : *wanted_.users) {
      const bool exists = current_.users->contains(name);
      if (!HasKeys(verifiers)) {
        if (!exists) plan_.missing_users.push_back(name);
      } else if (!exists) {
        plan_.changes.push_back({Action::kCreate, "user " + name, {}, UserEdit{name, verifiers}});
      } else if (!HaveSameSalts(current_.users->at(name), verifiers)) {
        plan_.changes.push_back(
            {Action::kAlter, "user " + name, {"password"}, UserEdit{name, verifiers}});
      }
    }
    for (const auto& [name, verifiers] : *current_.users) {
      if (!options_.deletes || wanted_.users->contains(name)) continue;
      if (name == options_.caller) {
        plan_.warnings.push_back("user " + name + " is not deleted, because it runs this command");
      } else {
        plan_.changes.push_back({Action::kDelete, "user " + name, {}, UserEdit{name}});
      }
    }
  }

  void Acls() {
    for (const security::AclRule& rule : *wanted_.acls) {
      if (!current_.acls->contains(rule) && Accepts(AclSubject(rule), CheckNewRule(rule, users_))) {
        plan_.changes.push_back({Action::kCreate, AclSubject(rule), {}, rule});
      }
    }
    for (const security::AclRule& rule : *current_.acls) {
      if (options_.deletes && !wanted_.acls->contains(rule)) {
        plan_.changes.push_back({Action::kDelete, AclSubject(rule), {}, rule});
      }
    }
  }

  void Quota(const cluster::QuotaEntity& entity, const cluster::QuotaLimits& old,
             const cluster::QuotaLimits& limits) {
    std::vector<std::string> details;
    const cluster::SetQuota edit{.entity = entity, .limits = Edits(old, limits, details)};
    const std::string subject = QuotaSubject(entity);
    if (details.empty() || (!limits.empty() && !Accepts(subject, CheckNewQuota(entity, users_)))) {
      return;
    }
    plan_.changes.push_back({ActionFor(!old.empty(), !limits.empty()), subject, details, edit});
  }

  void Group(const std::string& group, const Configs& old, Configs settings) {
    const auto keep = [&](const cluster::GroupSetting& setting) {
      if (IsSet(old, setting)) settings.emplace(setting.name, TextOf(old, setting));
    };
    const std::string subject = GroupSubject(group);
    if (options_.protects_queues) keep(cluster::kQueuePaused);
    const bool is_unlisted = options_.deletes && !wanted_.groups->contains(group);
    if (options_.protects_queues && is_unlisted && IsSet(old, cluster::kDeadLetterTopic)) {
      plan_.warnings.push_back(subject +
                               " is not listed, but keeps its settings, because its failed jobs "
                               "would get no dead letters; list it, or run `cairn queue delete`");
      return;
    }
    // A worker may have added these, so only other values replace them.
    if (options_.protects_queues && !IsSet(settings, cluster::kDeadLetterTopic) &&
        TextOf(settings, cluster::kQueueDiscards) != "true") {
      keep(cluster::kDeadLetterTopic);
      keep(cluster::kDeadLetterCopies);
    }
    if (options_.protects_queues && TextOf(old, cluster::kQueueDiscards) == "false") {
      keep(cluster::kQueueDiscards);
    }
    // The cluster adds this setting to a new queue.
    if (cluster::LacksCopySetting(settings) && TextOf(old, cluster::kDeadLetterCopies) == "true")
      keep(cluster::kDeadLetterCopies);

    if (cluster::LacksCopySetting(old) && cluster::LacksCopySetting(settings) &&
        TextOf(old, cluster::kDeadLetterTopic) == TextOf(settings, cluster::kDeadLetterTopic)) {
      plan_.warnings.push_back(base::StrCat(
          subject, " writes no dead letters, so its failed jobs wait; set ",
          cluster::kDeadLetterCopies.name, " to true, or to false for letters without jobs"));
    }

    // Someone may have taken the queue over since the file was written.
    if (options_.protects_queues && IsSet(old, cluster::kDeadLetterAuthor) &&
        groups::NameLetterAuthors(TextOf(settings, cluster::kDeadLetterAuthor)).ok() &&
        IsSet(settings, cluster::kDeadLetterAuthor) &&
        TextOf(old, cluster::kDeadLetterTopic) == TextOf(settings, cluster::kDeadLetterTopic)) {
      settings.erase(std::string(cluster::kDeadLetterAuthor.name));
      keep(cluster::kDeadLetterAuthor);
    }

    std::vector<std::string> details;
    cluster::ConfigureGroup edit{.group = group,
                                 .settings = Edits(cluster::VisibleSettings(old),
                                                   cluster::VisibleSettings(settings), details)};
    if (IsSet(settings, cluster::kDeadLetterAuthor)) {
      // It is always sent, or else the caller could become the author.
      const std::string authors = TextOf(settings, cluster::kDeadLetterAuthor);
      edit.settings[std::string(cluster::kDeadLetterAuthor.name)] = authors;
      const absl::StatusOr<std::string> names = groups::NameLetterAuthors(authors);
      if (!Accepts(subject, names.status())) return;
      if (!cluster::IsCopyOfAuthors(TextOf(old, cluster::kDeadLetterAuthor), authors)) {
        details.push_back("dead letters with the permissions of " + *names);
      }
    }
    if (details.empty() || !Accepts(subject, CheckGroupSettings(group, Resulting(old, settings)))) {
      return;
    }
    plan_.changes.push_back({Action::kAlter, subject, details, edit});
  }

  // Nullopt if the partition will not exist.
  std::optional<uint64_t> EndOf(const std::string& topic, int32_t partition) const {
    const auto ends = options_.log_ends.find(topic);
    if (ends != options_.log_ends.end() && partition < std::ssize(ends->second)) {
      return ends->second[static_cast<size_t>(partition)];
    }
    if (wanted_.topics && partition < ValueOrEmpty(*wanted_.topics, topic).partitions) return 0;
    return std::nullopt;
  }

  void Offsets(const std::string& group, const GroupOffsets& offsets) {
    const GroupOffsets old = ValueOrEmpty(*current_.offsets, group);
    OffsetsEdit edit{.group = group};
    std::vector<std::string> details;
    std::set<std::string> kept;
    std::set<std::string> beyond;
    for (const auto& [place, committed] : offsets) {
      const auto present = old.find(place);
      const bool exists = present != old.end();
      if (exists && present->second.offset == committed.offset &&
          (committed.finished.empty() || present->second.finished == committed.finished))
        continue;
      if (exists && !options_.replaces_offsets.contains(place.first)) {
        kept.insert(place.first);
      } else if (const auto end = EndOf(place.first, place.second);
                 !end || committed.offset > *end) {
        beyond.insert(place.first);
      } else {
        edit.offsets[place] = committed;
        details.push_back(base::StrCat(place.first, "/", place.second, " ",
                                       exists ? base::StrCat(present->second.offset, " -> ") : "",
                                       committed.offset));
      }
    }
    const std::string subject = "offsets of " + GroupSubject(group);
    if (!kept.empty()) {
      plan_.warnings.push_back(base::StrCat(GroupSubject(group), " keeps its own offsets on ",
                                            base::JoinItems(kept, ", ")));
    }
    if (!beyond.empty()) {
      plan_.unset_offsets.push_back(base::StrCat(
          subject, " are not set where they lie past the end of ", base::JoinItems(beyond, ", ")));
    }
    if (details.empty()) return;
    plan_.changes.push_back({ActionFor(!old.empty(), true), subject, details, edit});
  }

  const ClusterState& current_;
  const ClusterState& wanted_;
  const PlanOptions& options_;
  security::UserTable users_;  // their names are valid principals, whatever they look like
  Plan plan_;
};

}  // namespace

std::string Describe(const Change& change) {
  constexpr std::array kSigns = {"+ ", "~ ", "- "};
  return base::StrCat(kSigns.at(static_cast<size_t>(change.action)), change.subject,
                      change.details.empty() ? "" : ": ", base::JoinItems(change.details, ", "));
}

Plan MakePlan(const ClusterState& current, const ClusterState& wanted, const PlanOptions& options) {
  return Planner(current, wanted, options).Run();
}

std::vector<std::string> ShortfallsOf(const Plan& plan) {
  std::vector<std::string> lines = plan.unset_offsets;
  for (const Rejection& one : plan.rejected) {
    lines.push_back(base::StrCat(one.subject, " cannot be applied: ", one.why));
  }
  return lines;
}

std::vector<std::string> WarningsOf(const Plan& plan) {
  std::vector<std::string> lines = plan.warnings;
  for (const std::string& user : plan.missing_users) {
    lines.push_back(base::StrCat(
        "user ", user, " cannot be created without a password verifier; use `cairn user set`"));
  }
  return lines;
}

std::vector<std::string> OmissionsOf(const Plan& plan) {
  std::vector<std::string> lines = WarningsOf(plan);
  for (std::string& line : ShortfallsOf(plan)) lines.push_back(std::move(line));
  return lines;
}

}  // namespace cairn::state
