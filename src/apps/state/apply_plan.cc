#include "apps/state/apply_plan.h"

#include <iostream>
#include <optional>
#include <utility>

#include "base/escaped_name.h"
#include "broker/record_limit.h"
#include "cairn/admin.h"
#include "cairn/error.h"
#include "cairn/group_admin.h"
#include "client/mirror_target.h"
#include "client/state_calls.h"
#include "security/users/user.h"

namespace cairn::apps {
namespace {

// A new cluster gets its administrator from a password file. Storing the user for the first time
// withdraws no password, so it is complete although the file overrides it.
absl::Status WarnIfOverridden(const state::UserEdit& edit, absl::Status changed) {
  const bool is_overridden = edit.name == security::kAdminUser &&
                             absl::IsFailedPrecondition(changed) && ErrorReason(changed).empty();
  if (!is_overridden) return changed;
  std::cerr << "warning: " << changed.message() << '\n';
  return absl::OkStatus();
}

class PlanRunner {
 public:
  PlanRunner(const std::shared_ptr<Client>& client, const state::Plan& plan, Unenforced unenforced)
      : client_(client), admin_(client), plan_(plan), unenforced_(unenforced) {}

  absl::Status Apply(state::Action action, const state::TopicEdit& edit) {
    if (action == state::Action::kDelete) return admin_.DeleteTopic(edit.name);
    TopicSettings settings{.kafka_configs = edit.set.configs, .use_default = edit.reset};
    if (const auto limit = settings.kafka_configs.extract(std::string(broker::kRecordLimit))) {
      settings.max_record_bytes = broker::ParseRecordLimit(limit.mapped());
    }
    if (action == state::Action::kCreate) {
      return admin_
          .CreateTopic({edit.name, edit.set.partitions, edit.set.replication_factor, settings})
          .status();
    }
    const auto given = [](int32_t count) {
      return count > 0 ? std::optional(count) : std::nullopt;
    };
    return admin_
        .AlterTopic(edit.name, settings, given(edit.set.replication_factor),
                    given(edit.set.partitions))
        .status();
  }

  absl::Status Apply(state::Action action, const state::UserEdit& edit) {
    if (action == state::Action::kDelete) return admin_.DeleteUser(edit.name);
    std::vector<PasswordRecord> records;
    records.reserve(edit.verifiers.size());
    for (const auto& [hash, one] : edit.verifiers) {
      records.push_back({std::string(security::MechanismOf(hash)), one.iterations, one.salt,
                         one.stored_key, one.server_key});
    }
    absl::Status stored = admin_.SetUser(edit.name, records);
    return action == state::Action::kCreate ? WarnIfOverridden(edit, std::move(stored)) : stored;
  }

  absl::Status Apply(state::Action /*action*/, const security::AclRule& /*rule*/) {
    if (acls_) return *acls_;
    std::vector<Acl> added;
    std::vector<Acl> removed;
    for (const state::Change& change : plan_.changes) {
      const auto* const rule = std::get_if<security::AclRule>(&change.edit);
      if (rule == nullptr) continue;
      (change.action == state::Action::kDelete ? removed : added)
          .push_back({std::string(ToString(rule->resource)), rule->name, rule->prefixed,
                      rule->principal, rule->host, std::string(ToString(rule->operation)),
                      rule->deny});
    }
    return acls_.emplace(admin_.ChangeAcls(added, removed, unenforced_).status());
  }

  absl::Status Apply(state::Action /*action*/, const cluster::SetQuota& edit) {
    std::map<std::string, std::optional<double>> limits;
    for (const auto& [key, limit] : edit.limits) limits[std::string(ToString(key))] = limit;
    const cluster::QuotaEntity& entity = edit.entity;
    return admin_.SetQuota({entity.user, entity.client_id, entity.topics, entity.groups}, limits);
  }

  absl::Status Apply(state::Action /*action*/, const cluster::ConfigureGroup& edit) {
    return GroupAdmin(client_).Configure(edit.group, edit.settings);
  }

  absl::Status Apply(state::Action /*action*/, const state::OffsetsEdit& edit) {
    client::MirrorTarget::GroupOffsets offsets;
    for (const auto& [place, one] : edit.offsets) {
      offsets[place] = {.offset = one.offset, .metadata = one.metadata, .of_queue = one.of_queue};
      if (!one.finished.empty()) offsets[place].finished = one.finished;
    }
    return client::MirrorTarget(client_).CommitOffsets(base::UnescapeName(edit.group), offsets);
  }

 private:
  const std::shared_ptr<Client>& client_;
  Admin admin_;
  const state::Plan& plan_;
  const Unenforced unenforced_;
  std::optional<absl::Status> acls_;
};

}  // namespace

std::vector<absl::Status> ApplyPlan(const std::shared_ptr<Client>& client, const state::Plan& plan,
                                    Unenforced unenforced) {
  PlanRunner runner(client, plan, unenforced);
  std::vector<absl::Status> results;
  for (const state::Change& change : plan.changes) {
    results.push_back(std::visit(
        [&](const auto& edit) { return runner.Apply(change.action, edit); }, change.edit));
    if (absl::IsUnavailable(results.back()) || absl::IsDeadlineExceeded(results.back())) break;
  }
  results.resize(plan.changes.size(), absl::UnavailableError("the cluster is unavailable"));
  return results;
}

}  // namespace cairn::apps
