// MirrorAccess: compares and copies the users, ACLs, quotas and group settings of a mirror's
// source.
//
// Thread-compatible. Its calls block.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/state/source_state.h"
#include "mirror/notes.h"
#include "mirror/omissions.h"

namespace cairn::apps {

struct AccessCopy {
  bool with_verifiers = false;
  bool deletes = false;
  bool dry_run = false;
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

  // What the destination lacks. Finds nothing for named topics, or if all of `topics` are promoted.
  // It is only a warning if the mirror has just some topics of the source.
  absl::StatusOr<mirror::Omissions> Compare(const std::vector<broker::TopicInfo>& topics);

  // Logs each change. Errors: also MIRROR_STOPPED, without any change, once a selected topic is
  // promoted; and after the other changes if a cluster denies access to users, ACLs or quotas.
  absl::Status Copy(const AccessCopy& options);
  // Copies at an interval until the context stops, and logs errors.
  void Follow(const AccessCopy& options);

 private:
  absl::StatusOr<bool> HasAllTopics(const std::vector<broker::TopicInfo>& topics) const;
  // OK, or why the source that has just answered must not change the destination.
  absl::Status CheckIsStandby() const;

  const mirror::Context& context_;
  SourceState source_;
  const std::shared_ptr<Client> target_;  // shared with the command
  const mirror::TopicSelection selection_;
  mirror::Notes notes_{context_};
};

}  // namespace cairn::apps
