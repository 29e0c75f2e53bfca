// cairn mirror run|status|verify|promote|back.

#include <CLI/CLI.hpp>
#include <memory>
#include <utility>
#include <vector>

#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/mirror/console_log.h"
#include "apps/mirror/mirror_access.h"
#include "apps/mirror/mirror_job.h"
#include "apps/mirror/mirror_schemas.h"
#include "apps/mirror/source_flags.h"
#include "apps/output/interactive.h"
#include "base/status_macros.h"

namespace cairn::apps {
namespace {

using MirrorWork = absl::Status (*)(const MirrorJob&);

absl::Status DoMirrorWork(MirrorWork work, const MirrorFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto connection, Connect(flags.client));
  const client::MirrorTarget target(connection);
  CAIRN_ASSIGN_OR_RETURN(SourceFlags source, WithProfile(flags.source));
  std::vector<broker::TopicInfo> topics;
  // With an address, `back` also accepts topics that were never mirrored.
  if (work != RunMirror && (work != CopyBack || source.address.empty())) {
    CAIRN_ASSIGN_OR_RETURN(topics,
                           mirror::FindMirrorTopics(target, mirror::TopicSelection(flags.topics)));
    // Credentials go only to an address that the caller has named.
    if (source.address.empty() && (!source.has_secret() || flags.promote.force)) {
      source.address = topics.front().settings.mirror->source_address;
    }
  }
  mirror::StopSignal stop;
  CAIRN_ASSIGN_OR_RETURN(const mirror::SourceAccess access,
                         AccessOf(source, target.client().options().timeout_ms, stop));
  ConsoleLog log;
  const mirror::Context context{access, target, [&log](const auto& line) { log.Line(line); }};
  MirrorAccess rules(context, source, connection, mirror::TopicSelection(flags.topics));
  MirrorSchemas schemas(context, source,
                        {.selection = mirror::TopicSelection(flags.topics),
                         .imports = work != VerifyMirror && !flags.dry_run,
                         .adopts = flags.adopt});
  return work({flags, context, connection, topics, stop, log, rules,
               flags.without_schemas ? nullptr : &schemas});
}

std::pair<CLI::App*, std::shared_ptr<MirrorFlags>> AddMirrorSubcommand(
    CLI::App& parent, Chosen& chosen, const char* name, const char* what, MirrorWork work) {
  auto flags = std::make_shared<MirrorFlags>();
  CLI::App* const command = parent.add_subcommand(name, what);
  command->add_option("TOPIC", flags->topics, "Topic names, or prefixes that end with *")
      ->required(work == PromoteMirror || work == CopyBack);
  if (work != ShowMirrorStatus && work != CopyBack) {
    command->add_flag("--without-schemas", flags->without_schemas,
                      "Neither import nor check the schemas of the topics. A selected _schemas is "
                      "still mirrored");
  }
  AddSourceFlags(*command, flags->source);
  AddClientFlags(*command, flags->client);
  OnChosen(*command, chosen, flags->client.output, [&chosen, flags, work] {
    const absl::Status status = DoMirrorWork(work, *flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
  return {command, flags};
}

// Returns the option --once.
CLI::Option* AddCopyFlags(CLI::App& command, MirrorFlags& flags) {
  command.add_option("--metrics-addr", flags.metrics_address, "Serve /metrics on this address")
      ->envname("CAIRN_MIRROR_METRICS_ADDR")
      ->type_name("HOST:PORT");
  return command.add_flag("--once", flags.once,
                          "Copy the existing records and the group offsets, then exit");
}

}  // namespace

void AddMirrorCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* const group = app.add_subcommand(
      "mirror", "Copy topics from Apache Kafka or another cairn cluster, with the same offsets");
  group->require_subcommand(1);

  const auto [run, run_flags] = AddMirrorSubcommand(
      *group, chosen, "run",
      "Create read-only mirror topics, and keep copying records, configs and group offsets; all "
      "topics by default",
      RunMirror);
  CLI::Option* const once = AddCopyFlags(*run, *run_flags);
  AddNumber(*run, "--rate", run_flags->rate, base::unit::kBytesPerSecond,
            "Limit the bytes per second that are read from the source");
  run->add_flag(
      "--keep-all", run_flags->keep_all,
      "Disable retention, and keep records that the source deletes. Later runs continue to do so");
  run->add_flag("--no-keep-all", run_flags->no_keep_all,
                "End an earlier --keep-all, and delete the records that the source has deleted")
      ->excludes("--keep-all");
  // A service with --adopt would undo a promotion when it restarts.
  run->add_flag("--adopt", run_flags->adopt,
                "Turn writable topics into mirror topics, if they are a prefix of their source")
      ->needs(once);
  CLI::Option* const access = run->add_flag(
      "--access", run_flags->scope.access,
      "Also copy all ACLs, quotas and group settings of the source. This flag and the next two are "
      "stored with the topics, and apply to later commands in both directions");
  run->add_flag("--password-verifiers", run_flags->scope.with_verifiers,
                "Also copy the users with their SCRAM credentials. Requires a super user at a "
                "cairn source")
      ->needs(access);
  run->add_flag("--delete-access", run_flags->scope.deletes,
                "Delete the users, ACLs, quotas and group settings that the source does not have")
      ->needs(access);
  run->add_flag("--no-access", run_flags->no_access,
                "Neither copy nor compare users, ACLs and quotas from now on")
      ->excludes(access);
  run->add_flag("--dry-run", run_flags->dry_run,
                "Show what would be created and what cannot be mirrored, and change nothing");

  AddMirrorSubcommand(*group, chosen, "status", "Show the state and lag of partitions and groups",
                      ShowMirrorStatus);

  const auto [verify, verify_flags] = AddMirrorSubcommand(
      *group, chosen, "verify",
      "Compare records, configs and group offsets with the source; exit with 1 if they differ",
      VerifyMirror);
  verify->add_flag("--data-only", verify_flags->data_only, "Do not compare users, ACLs and quotas");
  verify->add_flag("--keep-all", verify_flags->keep_all,
                   "Expect the retention settings of `run --keep-all`");

  const auto [promote, promote_flags] =
      AddMirrorSubcommand(*group, chosen, "promote",
                          "Make mirror topics writable, once they are complete", PromoteMirror);
  promote->add_flag("--force", promote_flags->promote.force,
                    "Do not ask the source; records that are not copied yet are left behind");
  AddNumber(*promote, "--quiet-ms", promote_flags->promote.quiet_ms, base::unit::kMilliseconds,
            "How long the source must have received no records")
      ->check(CLI::Range(int64_t{0}, int64_t{86'400'000}))
      ->capture_default_str();
  promote->add_flag("--data-only", promote_flags->data_only,
                    "Do not compare users, ACLs and quotas");
  AddYesFlag(*promote, promote_flags->yes);

  const auto [back, back_flags] = AddMirrorSubcommand(
      *group, chosen, "back",
      "Keep copying new records and group offsets of promoted topics back to their source",
      CopyBack);
  AddCopyFlags(*back, *back_flags);
  back->add_option(
          "--max-gap", back_flags->max_gap,
          "Write offset gaps up to this size; after a larger one, translate the group offsets")
      ->check(CLI::Range(uint64_t{0}, uint64_t{1'000'000}))
      ->capture_default_str();
}

}  // namespace cairn::apps
