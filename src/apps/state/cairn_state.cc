#include "apps/state/cairn_state.h"

#include <algorithm>
#include <set>
#include <utility>

#include "apps/admin/while_unavailable.h"
#include "apps/report.h"
#include "apps/workers.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "broker/internal_topic.h"
#include "broker/topic_setting_table.h"
#include "client/state_calls.h"
#include "mirror/errors.h"
#include "restore/topic_settings.h"

namespace cairn::apps {
namespace {

// Hides the latency of one request for each group.
constexpr size_t kGroupsReadAtATime = 8;

broker::TopicInfo WithBrokerSettings(const TopicInfo& topic) {
  broker::TopicInfo info{.name = topic.name,
                         .partition_count = topic.partition_count,
                         .replication_factor = topic.replication_factor,
                         .settings = {.kept = topic.settings.kafka_configs}};
  for (const auto& [name, value] : restore::SettingsByName(topic.settings)) {
    const broker::TopicSetting& setting = *broker::FindTopicSetting(name);
    info.settings.*setting.value = value;
    if (!std::ranges::contains(topic.inherited_settings, name)) info.settings.own |= BitOf(setting);
  }
  return info;
}

class CairnStateReader {
 public:
  CairnStateReader(const std::shared_ptr<Client>& client, const state::StateRequest& request)
      : client_(client), admin_(client), request_(request) {}

  absl::StatusOr<state::StateReading> Read() && {
    using state::Section;
    const auto wants = [&](Section section) { return request_.sections.contains(section); };
    const auto fill = [&](Section section, std::string_view what, auto read) {
      if (!wants(section)) return absl::OkStatus();
      return read_.Fill(section, what, [&] { return (this->*read)(); });
    };
    CAIRN_RETURN_IF_ERROR(fill(Section::kAcls, "the ACLs", &CairnStateReader::Acls));
    if (wants(Section::kUsers) && request_.with_verifiers) {
      const size_t known = read_.warnings.size();
      CAIRN_RETURN_IF_ERROR(Users());
      if (read_.warnings.size() > known) read_.MarkPartial({Section::kUsers});
    } else {
      CAIRN_RETURN_IF_ERROR(fill(Section::kUsers, "the users", &CairnStateReader::Users));
    }
    CAIRN_RETURN_IF_ERROR(fill(Section::kQuotas, "the quotas", &CairnStateReader::Quotas));

    const bool needs_topics = wants(Section::kTopics) || wants(Section::kOffsets);
    if (needs_topics) {
      CAIRN_ASSIGN_OR_RETURN(const auto topics, admin_.ListTopics());
      for (const TopicInfo& topic : topics) read_.topic_ids[topic.name] = topic.id;
      if (wants(Section::kTopics)) Topics(topics);
    }
    CAIRN_RETURN_IF_ERROR(fill(Section::kGroups, "the group settings", &CairnStateReader::Groups));
    CAIRN_RETURN_IF_ERROR(fill(Section::kOffsets, "the group offsets", &CairnStateReader::Offsets));
    if (needs_topics && request_.detects_hidden_topics) CAIRN_RETURN_IF_ERROR(DetectHiddenTopics());
    return std::move(read_);
  }

 private:
  // The description of the cluster names the partitions of every topic.
  absl::Status DetectHiddenTopics() {
    const state::Sections affected = {state::Section::kTopics, state::Section::kOffsets};
    const auto cluster = admin_.DescribeCluster();
    if (!cluster.ok()) {
      read_.doubt = base::StdView(cluster.status().message());
      read_.MarkPartial(affected);
      return absl::OkStatus();
    }

    std::set<std::string> hidden;
    for (const PartitionStateInfo& partition : cluster->partitions) {
      const std::string& name = partition.topic;
      if (!broker::IsInternalName(name) && !read_.topic_ids.contains(name)) hidden.insert(name);
    }
    if (hidden.empty()) return absl::OkStatus();

    // Some may have been created since the first listing.
    CAIRN_ASSIGN_OR_RETURN(const auto topics, admin_.ListTopics());
    for (const TopicInfo& topic : topics) hidden.erase(topic.name);
    if (hidden.empty()) return absl::OkStatus();
    read_.LeaveOut("some topics and their offsets", "this user may not describe them");
    read_.MarkPartial(affected);
    return absl::OkStatus();
  }

  void Topics(const std::vector<TopicInfo>& topics) {
    read_.state.topics.emplace();
    for (const TopicInfo& topic : topics) {
      if (broker::IsInternalName(topic.name)) continue;
      (*read_.state.topics)[topic.name] = state::StateOf(WithBrokerSettings(topic));
      if (topic.settings_hidden) {
        read_.LeaveOut("the configs of topic " + topic.name, "an ACL denies describe-configs");
        read_.MarkPartial({state::Section::kTopics});
      }
    }
  }

  absl::Status Users() {
    CAIRN_ASSIGN_OR_RETURN(const UsersInfo info, request_.with_verifiers
                                                     ? client::ExportVerifiers(client_->impl())
                                                     : admin_.ListUsers());
    read_.state.users.emplace();
    for (const UserInfo& user : info.users) {
      state::Verifiers& verifiers = (*read_.state.users)[user.name];
      for (const PasswordRecord& one : user.salts) {
        if (const auto hash = security::ParseScramHash(one.mechanism)) {
          verifiers[*hash] = {one.iterations, one.salt, one.stored_key, one.server_key};
        } else {
          read_.LeaveOut("a password of user " + user.name, "unknown mechanism " + one.mechanism);
        }
      }
    }
    return absl::OkStatus();
  }

  absl::Status Acls() {
    CAIRN_ASSIGN_OR_RETURN(const AclsInfo info, admin_.ListAcls());
    read_.state.acls.emplace();
    for (const Acl& acl : info.acls) {
      CAIRN_ASSIGN_OR_RETURN(
          security::AclRule rule,
          security::ReadAclRule({acl.resource, acl.name, acl.prefixed, acl.principal, acl.host,
                                 acl.operation, acl.deny}));
      read_.state.acls->insert(std::move(rule));
    }
    CAIRN_ASSIGN_OR_RETURN(const AccessPolicyInfo policy, admin_.GetAccessPolicy());
    if (policy.in_use && policy.version > 0) {
      read_.warnings.emplace_back("left out the Casbin policy: save it with `cairn acl get`");
    }
    return absl::OkStatus();
  }

  absl::Status Quotas() {
    CAIRN_ASSIGN_OR_RETURN(const auto quotas, admin_.ListQuotas());
    read_.state.quotas.emplace();
    for (const QuotaInfo& quota : quotas) {
      const cluster::QuotaEntity entity{quota.entity.user, quota.entity.client_id,
                                        quota.entity.topics, quota.entity.groups};
      if (const auto key = cluster::ParseQuotaKey(quota.key); key.ok()) {
        (*read_.state.quotas)[entity][*key] = quota.limit;
      } else {
        read_.LeaveOut("a " + state::QuotaSubject(entity), "unknown limit " + quota.key);
      }
    }
    return absl::OkStatus();
  }

  absl::Status Groups() {
    auto listed = client::ListGroupSettings(client_->impl());
    // No group has settings while a node is older than 0.5.
    if (absl::IsUnimplemented(listed.status())) listed.emplace();
    CAIRN_RETURN_IF_ERROR(listed.status());
    read_.state.groups = std::move(listed->items);
    if (listed->incomplete) {
      read_.LeaveOut("the settings of some groups", "this user may not describe their configs");
    }
    return absl::OkStatus();
  }

  absl::Status Offsets() {
    CAIRN_ASSIGN_OR_RETURN(const auto ids, client::ListGroupIds(client_->impl()));
    if (ids.incomplete)
      read_.LeaveOut("the offsets of some groups", "this user may not describe them");
    using Fetched = client::MirrorTarget::GroupOffsets;
    std::vector<absl::StatusOr<Fetched>> fetched(ids.items.size(), Fetched());
    const auto fetch = [&](size_t i) {
      fetched[i] = client::MirrorTarget(client_).FetchOffsets(base::UnescapeName(ids.items[i]));
      return fetched[i].ok() || absl::IsPermissionDenied(fetched[i].status());
    };
    WorkOn(fetched.size(), kGroupsReadAtATime, fetch, [] {});
    std::map<std::string, state::GroupOffsets> offsets;
    for (size_t i = 0; i < fetched.size(); ++i) {
      if (absl::IsPermissionDenied(fetched[i].status())) {
        read_.LeaveOut("the offsets of " + state::GroupSubject(ids.items[i]),
                       "this user may not describe it");
        continue;
      }
      CAIRN_RETURN_IF_ERROR(fetched[i].status());
      for (const auto& [place, committed] : *fetched[i]) {
        offsets[ids.items[i]][place] = {committed.offset, committed.metadata, committed.of_queue,
                                        committed.finished.value_or("")};
      }
    }
    read_.state.offsets = std::move(offsets);
    return absl::OkStatus();
  }

  const std::shared_ptr<Client>& client_;
  Admin admin_;
  const state::StateRequest& request_;
  state::StateReading read_;
};

}  // namespace

absl::StatusOr<state::StateReading> ReadCairnState(const std::shared_ptr<Client>& client,
                                                   const state::StateRequest& request) {
  return WhileUnavailable(*client, [&] { return CairnStateReader(client, request).Read(); });
}

absl::StatusOr<std::vector<client::MirrorTarget::Range>> ReadLeaderRanges(
    const std::shared_ptr<Client>& client, const TopicInfo& topic) {
  broker::TopicInfo info{.name = topic.name, .partition_count = topic.partition_count};
  CAIRN_ASSIGN_OR_RETURN(info.id, base::Uuid::Parse(topic.id));
  using Ranges = std::vector<client::MirrorTarget::Range>;
  return WhileUnavailable(*client, [&]() -> absl::StatusOr<Ranges> {
    Ranges ranges;
    for (const auto& range : client::MirrorTarget(client).Ranges(info)) {
      CAIRN_RETURN_IF_ERROR(mirror::About(topic.name, range.status()));
      ranges.push_back(*range);
    }
    return ranges;
  });
}

absl::StatusOr<std::vector<uint64_t>> ReadLogEnds(const std::shared_ptr<Client>& client,
                                                  const TopicInfo& topic) {
  CAIRN_ASSIGN_OR_RETURN(const auto ranges, ReadLeaderRanges(client, topic));
  std::vector<uint64_t> ends(ranges.size());
  std::ranges::transform(ranges, ends.begin(), &client::MirrorTarget::Range::end);
  return ends;
}

}  // namespace cairn::apps
