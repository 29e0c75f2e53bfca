// The subcommands of `cairn mirror`, and the flags and connections that they share. They block the
// command's thread, and print their results.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "apps/command.h"
#include "apps/mirror/console_log.h"
#include "apps/mirror/mirror_access.h"
#include "apps/mirror/mirror_schemas.h"
#include "apps/mirror/source_flags.h"
#include "mirror/back/back_copier.h"
#include "mirror/mirror.h"
#include "mirror/promote.h"

namespace cairn::apps {

struct MirrorFlags {
  ClientFlags client;
  SourceFlags source;
  std::vector<std::string> topics;
  std::string metrics_address;
  uint64_t rate = 0;
  uint64_t max_gap = mirror::BackCopier::kDefaultMaxGap;
  bool once = false;
  bool dry_run = false;
  bool keep_all = false;
  bool no_keep_all = false;
  bool adopt = false;
  bool yes = false;
  bool data_only = false;
  bool without_schemas = false;
  bool no_access = false;
  client::MirrorScope scope;
  mirror::PromoteOptions promote;

  mirror::Retention retention() const {
    return keep_all ? mirror::Retention::kKeepAll : mirror::Retention::kAsSource;
  }
};

// What a subcommand works with.
struct MirrorJob {
  const MirrorFlags& flags;
  const mirror::Context& context;
  const std::shared_ptr<Client>& client;  // of the context's target
  const std::vector<broker::TopicInfo>&
      topics;  // the selected mirror topics; not for `run` and `back`
  mirror::StopSignal& stop;
  ConsoleLog& log;
  MirrorAccess& access;
  MirrorSchemas* schemas;  // null: --without-schemas
};

absl::Status RunMirror(const MirrorJob& job);
absl::Status CopyBack(const MirrorJob& job);
absl::Status ShowMirrorStatus(const MirrorJob& job);
absl::Status VerifyMirror(const MirrorJob& job);
absl::Status PromoteMirror(const MirrorJob& job);

void LogWarnings(const MirrorJob& job, const std::vector<std::string>& lines);
// Logs the findings of mirror/remaining_topics.h, or why there are none.
void WarnOfGroups(const MirrorJob& job, const absl::StatusOr<std::vector<std::string>>& lines,
                  std::string_view advice);
// Logs the selected topics of the source that the mirror lacks. Errors: MIRROR_STOPPED if there are
// any, with a message that begins with `otherwise`; those of the two clusters.
absl::Status RequireComplete(const MirrorJob& job, std::string_view otherwise);

}  // namespace cairn::apps
