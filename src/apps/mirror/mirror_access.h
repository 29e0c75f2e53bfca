// MirrorAccess: compares and copies the users, ACLs, quotas and group settings of a mirror's
// source.
//
// Thread-compatible. Its calls block.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/mirror/stored_scope.h"
#include "apps/state/source_state.h"
#include "mirror/notes.h"
#include "mirror/omissions.h"

namespace cairn::apps {

struct AccessCopy {
  std::optional<client::MirrorScope> scope =
      {};  // as the flags say; otherwise the stored one applies
  bool dry_run = false;
  bool adopts = false;
};

struct AccessFindings {
  std::vector<std::string> differences;
  std::vector<std::string> warnings;
  std::vector<std::string> unchecked;
  bool is_unverified = false;       // something within the stored scope is unchecked
  bool fails_verification = false;  // even without differences
  // A promotion could undo a revocation.
  bool blocks_promotion = false;
};

class MirrorAccess {
 public:
  // `context` and `flags` outlive this object. `target` is the client of the context's target.
  MirrorAccess(const mirror::Context& context, const SourceFlags& flags,
               std::shared_ptr<Client> target, mirror::TopicSelection selection)
      : context_(context),
        source_(flags, context.source),
        target_(std::move(target)),
        selection_(std::move(selection)) {}

  absl::StatusOr<StoredScope> ReadScope();
  // Errors: MIRROR_STOPPED if a selected topic of the source is a read-only mirror of this cluster.
  // An adoption would leave no writable site, and undo this one's offsets and rules.
  absl::Status CheckSourceIsActive();

  // Finds nothing if all of `topics` are promoted. Within a stored scope, it compares in both
  // directions. Without one, it finds what the destination lacks: nothing for named topics, and
  // only a warning if the mirror has just some topics of the source.
  absl::StatusOr<AccessFindings> Compare(const std::vector<broker::TopicInfo>& topics);

  // A line if the source hides groups, whose offsets in `topics` are then not copied.
  std::vector<std::string> FindHiddenGroups(const std::vector<broker::TopicInfo>& topics);

  // Stores the scope, copies what it covers, and logs each change. Errors: also MIRROR_STOPPED,
  // without any change, once a selected topic is promoted; and after the other changes if a cluster
  // denies access to users, ACLs or quotas.
  absl::Status Copy(const AccessCopy& options);
  // Copies at an interval until the context stops, and logs errors.
  void Follow(const AccessCopy& options);
  // For how long the rounds of Follow have not copied what the scope covers. Thread-safe.
  int64_t lag_ms() const;

 private:
  // The stored scope, if it may be applied now.
  absl::StatusOr<std::optional<client::MirrorScope>> ScopeToCopy(const AccessCopy& options);
  // For an adoption without a scope, after ReadScope. A primary that was installed again has
  // another ID than the one that its standby has stored. Errors: MIRROR_STOPPED if that is not
  // certain.
  absl::StatusOr<std::optional<client::MirrorScope>> ScopeAfterReinstallation(bool dry_run);
  absl::Status StoreScope(const client::MirrorScope& scope, bool replaces);
  absl::Status CopyRules(const client::MirrorScope& scope, bool dry_run);
  absl::StatusOr<bool> HasAllTopics(const std::vector<broker::TopicInfo>& topics) const;
  // OK, or why the source that has just answered must not change the destination.
  absl::Status CheckIsStandby();

  const mirror::Context& context_;
  SourceState source_;
  const std::shared_ptr<Client> target_;  // shared with the command
  const mirror::TopicSelection selection_;
  mirror::Notes notes_{context_};
  std::optional<client::Mirrors> source_mirrors_;
  absl::Status source_error_;  // why source_mirrors_ has no topics
  bool has_stored_ = false;
  bool is_suspended_ = false;  // the last round has left out a part of the scope
  std::atomic<int64_t> behind_since_ms_ = INT64_MAX;
};

}  // namespace cairn::apps
