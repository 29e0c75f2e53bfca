// How a Coordinator finds, creates and stores share groups.
#include <memory>
#include <utility>

#include "groups/coordinators.h"
#include "groups/share/share_agents.h"
#include "groups/share/share_group.h"

namespace cairn::groups {

ShareGroup* Coordinator::FindShareGroup(const std::string& group) const {
  const std::shared_ptr<Live> live = FindLive(group);
  const bool is_share_group = live != nullptr && live->group->kind() == GroupKind::kShare;
  return is_share_group ? static_cast<ShareGroup*>(live->group.get()) : nullptr;
}

std::shared_ptr<Coordinator::Live> Coordinator::InstallShareGroup(const ShareTable& stored) {
  const std::string& group = stored.group().group;
  ShareGroup::Dependencies dependencies{
      .coordinators = *dependencies_.coordinators,
      .executor = dependencies_.executor,
      .reader = dependencies_.coordinators->share_agents().NextReader(),
      .random = dependencies_.random,
      .topics = dependencies_.topics,
      .barrier = barrier_,
      .write = [this, group](
                   std::vector<std::string> records, size_t growth,
                   Done done) { WriteMembers(group, growth, std::move(records), std::move(done)); },
      .confirm =
          [this](Done done) {
            log_.Confirm([this, then = std::move(done)](bool confirmed) mutable {
              then(confirmed ? ErrorCode::kNone : ended_with_);
            });
          },
      .is_read_only = [this] { return log_.read_only(); },
      .has_room =
          [this, group](size_t growth, base::Claim claim) {
            return HasRoomFor(group, live_.at(group)->user, growth, claim);
          },
      .reschedule = [this, group] { Schedule(live_.at(group)); }};
  return Install(std::make_unique<ShareGroup>(std::move(dependencies), stored));
}

void Coordinator::OpenShareGroup(const std::string& group, const base::PoolUser& user,
                                 ShareTask task) {
  if (ShareGroup* const known = FindShareGroup(group)) {
    live_.at(group)->user = user;
    return task(known, ErrorCode::kNone);
  }

  const GroupTable::Entry* const entry = table_.Find(group);
  const bool is_being_deleted = entry != nullptr && entry->share != nullptr;
  if (is_being_deleted || log_.read_only()) return task(nullptr, ErrorCode::kCoordinatorLoading);
  if (Has(group)) return task(nullptr, ErrorCode::kInconsistentProtocol);
  if (group.empty() || group.size() > kMaxShareNameBytes) {
    return task(nullptr, ErrorCode::kInvalidGroupId);
  }

  Coordinators& coordinators = *dependencies_.coordinators;
  // Earlier releases cannot read the records, so no such node may return.
  const bool is_enabled = coordinators.node().metadata()->metadata.feature_level >=
                          cluster::feature::kShareGroups.level;
  if (!is_enabled) {
    return coordinators.EnableShareGroups(env::On(
        dependencies_.executor, [weak = weak_from_this(), group, user,
                                 then = std::move(task)](const absl::Status& status) mutable {
          const auto self = weak.lock();
          if (self == nullptr || self->ended() || !status.ok()) {
            return then(nullptr, ErrorCode::kCoordinatorNotAvailable);
          }
          self->OpenShareGroup(group, user, std::move(then));
        }));
  }

  const ShareTable empty(group);
  const size_t growth = group.size() + empty.size_bytes();
  if (!HasRoomFor(group, user, growth, base::Claim::kNew)) {
    return task(nullptr, ErrorCode::kGroupFull);
  }

  InstallShareGroup(empty)->user = user;
  // A write that fails ends the coordinator.
  WriteMembers(group, growth, empty.Records(), [](ErrorCode /*error*/) {});
  ShareGroup* const created = FindShareGroup(group);
  created->NoteCreated();
  task(created, ErrorCode::kNone);
}

}  // namespace cairn::groups
