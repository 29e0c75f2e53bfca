// cairn mirror status|verify|promote: the subcommands that compare a mirror with its source.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "apps/mirror/mirror_access.h"
#include "apps/mirror/mirror_job.h"
#include "apps/mirror/mirror_output.h"
#include "apps/mirror/mirror_schemas.h"
#include "apps/mirror/source_flags.h"
#include "apps/output/interactive.h"
#include "apps/workers.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "client/tls_probe.h"
#include "mirror/omissions.h"
#include "mirror/promote.h"
#include "mirror/remaining_topics.h"

namespace cairn::apps {
namespace {

void AppendLines(std::vector<std::string>& to, const std::vector<std::string>& lines) {
  to.insert(to.end(), lines.begin(), lines.end());
}

// Logs the warnings, and returns what is missing.
absl::StatusOr<std::vector<std::string>> FindMissing(const MirrorJob& job) {
  CAIRN_ASSIGN_OR_RETURN(
      mirror::Omissions found,
      mirror::ReadOmissions(job.context, mirror::TopicSelection(job.flags.topics), job.topics));
  LogWarnings(job, found.warnings);
  LogWarnings(job, found.unchecked);
  return std::move(found.missing);
}

void WarnOfAccess(const MirrorJob& job) {
  const auto found = job.access.Compare(job.topics);
  if (!found.ok()) {
    return job.log.Line(base::StrCat("warning: users, ACLs and quotas were not checked: ",
                                     found.status().message()));
  }
  for (const auto* lines : {&found->differences, &found->warnings, &found->unchecked})
    LogWarnings(job, *lines);
}

// Changes nothing: only `run` copies and deletes access rules.
absl::Status RequireSameAccess(const MirrorJob& job) {
  constexpr int64_t kCatchUpMs = 12'000;  // a running mirror copies them within this time
  constexpr int64_t kPauseMs = 1'000;
  const auto is_promoted = [](const auto& topic) { return topic.settings.mirror->is_promoted(); };
  if (std::ranges::all_of(job.topics, is_promoted)) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const StoredScope stored, job.access.ReadScope());
  if (!stored.is_exact() && !stored.is_mutual()) {
    WarnOfAccess(job);
    return absl::OkStatus();
  }
  const int64_t deadline_ms =
      job.context.NowMs() + std::min(kCatchUpMs, job.context.source.timeout_ms);
  AccessFindings found;
  do {
    CAIRN_ASSIGN_OR_RETURN(found, job.access.Compare(job.topics));
  } while (found.blocks_promotion && !found.is_unverified && !stored.is_mutual() &&
           job.context.NowMs() < deadline_ms && job.stop.Pause(kPauseMs));
  for (const auto* lines : {&found.differences, &found.warnings, &found.unchecked})
    LogWarnings(job, *lines);
  if (!found.blocks_promotion) return absl::OkStatus();
  if (stored.is_mutual()) {
    return mirror::Stopped(
        "this cluster grants access that the source does not, and each mirrors topics of the "
        "other, "
        "so revoked access could return; repeat here the revocations that were made at the source, "
        "and then add --data-only");
  }
  return mirror::Stopped(base::StrCat(
      "users, ACLs or quotas ",
      found.is_unverified ? "could not be compared" : "differ from the source",
      ", so revoked access could return; copy them with `cairn mirror run`, adding --access "
      "--delete-access for those that exist only here, or skip this check with --data-only"));
}

absl::StatusOr<MirrorSchemas::Findings> CheckSchemas(const MirrorJob& job) {
  if (job.schemas == nullptr) return MirrorSchemas::Findings();
  return job.schemas->Check(job.topics);
}

// Logs all findings. Errors: also MIRROR_STOPPED for a conflict.
absl::Status WarnOfSchemas(const MirrorJob& job, mirror::Notes& notes) {
  CAIRN_ASSIGN_OR_RETURN(const MirrorSchemas::Findings found, CheckSchemas(job));
  for (const auto* lines : {&found.conflicts, &found.missing, &found.warnings, &found.unchecked}) {
    for (const std::string& line : *lines) notes.Once("warning: " + line);
  }
  if (found.conflicts.empty()) return absl::OkStatus();
  return mirror::Stopped(found.conflicts.front() + "; --without-schemas skips this check");
}

absl::Status VerifySchemas(const MirrorJob& job, mirror::Verification& result) {
  constexpr int kRepeats = 4;  // a running mirror copies new schemas within this many pauses
  constexpr int64_t kPauseMs = 2'000;
  CAIRN_ASSIGN_OR_RETURN(MirrorSchemas::Findings found, CheckSchemas(job));
  for (int i = 0; i < kRepeats && !found.missing.empty() && job.stop.Pause(kPauseMs); ++i) {
    CAIRN_ASSIGN_OR_RETURN(found, CheckSchemas(job));
  }
  AppendLines(result.differences, found.conflicts);
  AppendLines(result.differences, found.missing);
  AppendLines(result.warnings, found.warnings);
  AppendLines(result.unchecked, found.unchecked);
  return absl::OkStatus();
}

// After a failover, the source's clients connect to the mirror with the CAs that they have.
absl::StatusOr<std::vector<std::string>> CompareAuthorities(const MirrorFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const SourceFlags source, WithProfile(flags.source));
  const std::string& authorities = source.tls_files.authorities;
  const bool source_has_tls = source.tls || source.tls_files != security::TlsFiles();
  if (!source_has_tls || flags.client.tls.ca_file.empty()) return std::vector<std::string>();

  absl::Status error;
  for (const std::string_view address : base::ItemsOf(flags.client.address, ",")) {
    const auto refusal = client::FindCertificateRefusal(std::string(address), authorities);
    error = refusal.status();
    if (!refusal.ok()) continue;
    if (!refusal->has_value()) return std::vector<std::string>();
    return std::vector{base::StrCat(
        "the sites have different CAs, so clients need this site's CA before they move: ",
        **refusal, "; between cairn clusters, see `cairn cluster update --trust`")};
  }
  return std::vector{base::StrCat("the sites' CAs were not compared: ", error.message())};
}

}  // namespace

void LogWarnings(const MirrorJob& job, const std::vector<std::string>& lines) {
  for (const std::string& line : lines) job.log.Line("warning: " + line);
}

void WarnOfGroups(const MirrorJob& job, const absl::StatusOr<std::vector<std::string>>& lines,
                  std::string_view advice) {
  if (!lines.ok()) {
    return job.log.Line(
        base::StrCat("warning: the group offsets of the other mirror topics were not checked: ",
                     lines.status().message()));
  }

  constexpr size_t kMaxLines = 5;
  for (size_t i = 0; i < std::min(lines->size(), kMaxLines); ++i) {
    job.log.Line(base::StrCat("warning: ", (*lines)[i], "; ", advice));
  }
  if (lines->size() <= kMaxLines) return;
  job.log.Line(base::StrCat("warning: the same applies to ", lines->size() - kMaxLines,
                            " more groups; see `cairn mirror status`"));
}

absl::Status RequireComplete(const MirrorJob& job, std::string_view otherwise) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> missing, FindMissing(job));
  for (const std::string& line : missing) job.log.Line(line);
  if (missing.empty()) return absl::OkStatus();
  return mirror::Stopped(base::StrCat(otherwise, ", because topics are missing"));
}

absl::Status ShowMirrorStatus(const MirrorJob& job) {
  const mirror::MirrorStatus status = mirror::ReadStatus(job.context, job.topics);
  PrintMirrorStatus(status, job.flags.client.output);
  bool has_read_only = false;
  const auto is_outdated = [](const mirror::PartitionStatus& row) {
    return row.state == "promoted" && row.mirror_end && row.source_end > row.mirror_end;
  };
  if (std::ranges::any_of(status.partitions, is_outdated)) {
    CAIRN_ASSIGN_OR_RETURN(const auto lines,
                           mirror::FindOutdatedPromotions(job.context, job.topics));
    LogWarnings(job, lines);
  }
  for (const mirror::PartitionStatus& row : status.partitions) {
    // A promoted topic no longer needs its source.
    if (row.state == "promoted") continue;
    has_read_only = true;
    CAIRN_RETURN_IF_ERROR(mirror::About(base::StrCat(row.topic, "/", row.partition), row.error));
  }
  if (!has_read_only) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(status.groups_error);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> missing, FindMissing(job));
  for (const std::string& line : missing) job.log.Line("warning: " + line);
  WarnOfAccess(job);
  return absl::OkStatus();
}

absl::Status VerifyMirror(const MirrorJob& job) {
  mirror::VerifyProgress progress;
  absl::StatusOr<mirror::Verification> result;
  const auto verify = [&](size_t) {
    result = mirror::Verify(job.context, job.topics, job.flags.retention(), progress);
    return true;
  };
  WorkOn(1, 1, verify, [&] {
    job.log.ShowProgress([&progress] {
      const auto compared = static_cast<double>(progress.compared);
      return ProgressBar(compared / std::max({static_cast<double>(progress.total), compared, 1.0}),
                         base::StrCat(HumanCount(compared), " offsets compared"));
    });
  });
  job.log.EndProgress();
  CAIRN_RETURN_IF_ERROR(result.status());
  CAIRN_RETURN_IF_ERROR(VerifySchemas(job, *result));
  CAIRN_ASSIGN_OR_RETURN(
      const mirror::Omissions omitted,
      mirror::ReadOmissions(job.context, mirror::TopicSelection(job.flags.topics), job.topics));
  AppendLines(result->differences, omitted.missing);
  AppendLines(result->warnings, omitted.warnings);
  AppendLines(result->unchecked, omitted.unchecked);
  AppendLines(result->unchecked, job.access.FindHiddenGroups(job.topics));
  AccessFindings access;
  if (!job.flags.data_only) {
    CAIRN_ASSIGN_OR_RETURN(access, job.access.Compare(job.topics));
  }
  AppendLines(result->differences, access.differences);
  AppendLines(result->warnings, access.warnings);
  AppendLines(result->unchecked, access.unchecked);
  CAIRN_ASSIGN_OR_RETURN(const auto of_authorities, CompareAuthorities(job.flags));
  AppendLines(result->warnings, of_authorities);
  LogWarnings(job, result->warnings);
  LogWarnings(job, result->unchecked);
  PrintVerification(*result, job.flags.client.output);
  if (!result->differences.empty())
    return absl::DataLossError("the mirror differs from the source");
  if (!access.fails_verification) return absl::OkStatus();
  return mirror::Stopped(
      "the mirror covers users, ACLs and quotas, but this user may not compare them; --data-only "
      "skips them");
}

absl::Status PromoteMirror(const MirrorJob& job) {
  mirror::Notes notes(job.context);
  if (job.flags.promote.force) {
    CAIRN_RETURN_IF_ERROR(
        Confirm(base::StrCat("Promote ", base::JoinItems(mirror::NamesOf(job.topics), ", "),
                             " without the records that are not copied yet"),
                job.flags.client, job.flags.yes));
  } else {
    CAIRN_RETURN_IF_ERROR(RequireComplete(job, "nothing was promoted"));
    LogWarnings(job, job.access.FindHiddenGroups(job.topics));
    CAIRN_RETURN_IF_ERROR(mirror::About("nothing was promoted", WarnOfSchemas(job, notes)));
    if (!job.flags.data_only)
      CAIRN_RETURN_IF_ERROR(mirror::About("nothing was promoted", RequireSameAccess(job)));
  }
  mirror::GroupSnapshot inputs;
  if (!job.flags.promote.force) {
    CAIRN_ASSIGN_OR_RETURN(const auto remaining,
                           mirror::FindRemainingTopics(job.context, job.topics));
    inputs = mirror::TakeSourceOffsets(job.context, remaining);
  }

  CAIRN_ASSIGN_OR_RETURN(const auto promoted,
                         mirror::Promote(job.context, job.topics, job.flags.promote));
  PrintPromoted(promoted, job.flags.client.output);
  WarnOfGroups(job, mirror::FindStoppedGroupsBehind(job.context, inputs),
               "if it moves now, first copy its offsets with `cairn mirror run --once`, or set "
               "those of a promoted topic with `cairn group reset`");
  if (job.flags.promote.force ||
      std::ranges::contains(promoted, broker::kSchemasTopic, &broker::TopicInfo::name))
    return absl::OkStatus();
  // Producers may have registered schemas while the promotion waited for them.
  return mirror::About("after the promotion", WarnOfSchemas(job, notes));
}

}  // namespace cairn::apps
