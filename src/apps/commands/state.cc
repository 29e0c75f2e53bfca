// cairn export, cairn apply FILE: a cluster's state as a YAML document.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "apps/access/remaining_access.h"
#include "apps/admin/added_partitions.h"
#include "apps/command.h"
#include "apps/commands/acl_rule_commands.h"
#include "apps/output/command_result.h"
#include "apps/output/interactive.h"
#include "apps/state/apply_plan.h"
#include "apps/state/cairn_state.h"
#include "apps/state/source_state.h"
#include "base/error_info.h"
#include "base/items.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/text_encoding.h"
#include "client/mirror_target.h"
#include "state/document.h"
#include "state/written_state.h"

namespace cairn::apps {
namespace {

bool MayWithdrawAccess(const state::Change& change) {
  if (const auto* const rule = std::get_if<security::AclRule>(&change.edit))
    return rule->deny == (change.action == state::Action::kCreate);
  return std::holds_alternative<state::UserEdit>(change.edit) &&
         change.action != state::Action::kCreate;
}

struct StateFlags {
  ClientFlags client;
  std::vector<std::string> only;
  // Of export.
  SourceFlags source;
  bool with_verifiers = false;
  bool allows_partial = false;
  // Of apply.
  std::string file;
  bool dry_run = false;
  bool deletes = false;
  bool deletes_topics = false;
  bool resets_offsets = false;
  bool trusts_offsets = false;
  bool moves_keys = false;
  Unenforced unenforced = Unenforced::kReject;
  bool yes = false;

  state::Sections Select(state::Sections sections) const {
    std::erase_if(sections, [&](state::Section section) {
      return !only.empty() &&
             std::count(only.begin(), only.end(),
                        state::kSectionNames.at(static_cast<size_t>(section))) == 0;
    });
    return sections;
  }
};

void PrintStateWarnings(const std::vector<std::string>& warnings) {
  for (const std::string& line : warnings)
    std::cerr << "warning: " << base::Printable(line) << '\n';
}

absl::StatusOr<state::StateReading> ReadForExport(const StateFlags& flags) {
  const state::StateRequest request{.sections = flags.Select(state::AllSections()),
                                    .with_verifiers = flags.with_verifiers,
                                    .detects_hidden_topics = true};
  CAIRN_ASSIGN_OR_RETURN(const SourceFlags source, WithProfile(flags.source));
  if (source.address.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
    return ReadCairnState(client, request);
  }
  const mirror::StopSignal stop;
  CAIRN_ASSIGN_OR_RETURN(
      const mirror::SourceAccess access,
      AccessOf(source, static_cast<int64_t>(flags.client.timeout_s * 1000), stop));
  return SourceState(source, access).Read(request);
}

std::set<std::string> ConsumedTopics(const state::ClusterState& state) {
  std::set<std::string> consumed;
  if (!state.offsets) return consumed;
  for (const auto& [group, offsets] : *state.offsets) {
    for (const auto& [place, committed] : offsets) consumed.insert(place.first);
  }
  return consumed;
}

absl::Status ExportState(const StateFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(state::StateReading read, ReadForExport(flags));
  PrintStateWarnings(read.warnings);
  if (!read.doubt.empty()) {
    std::cerr << "note: the export is marked as partial, because topics may be hidden from this "
                 "user: "
              << base::Printable(read.doubt) << '\n';
  }

  const std::set<std::string> consumed = ConsumedTopics(read.state);
  std::erase_if(read.topic_ids, [&](const auto& topic) { return !consumed.contains(topic.first); });
  EscapeQuotaPatterns(read.state);
  std::cout << state::WriteDocument({.format = state::kExportFormat,
                                     .state = std::move(read.state),
                                     .partial = std::move(read.partial),
                                     .topic_ids = std::move(read.topic_ids)})
            << std::flush;
  if (!std::cout) return absl::DataLossError("cannot write to standard output");

  if (read.warnings.empty() || flags.allows_partial) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the export is incomplete; select other sections with --only, or accept it with "
      "--allow-partial");
}

// With a reason, the exit status is 1 and not that of a usage error.
absl::Status InvalidStateFile(const StateFlags& flags, absl::string_view why) {
  return base::MakeError(absl::StatusCode::kInvalidArgument,
                         base::StrCat(flags.file == "-" ? "standard input" : flags.file, ": ", why),
                         "INVALID_DOCUMENT");
}

// The file may be a pipe.
absl::StatusOr<std::string> ReadStateBytes(std::FILE* file) {
  std::string bytes;
  std::array<char, 1 << 16> buffer{};
  while (std::feof(file) == 0) {
    bytes.append(buffer.data(), std::fread(buffer.data(), 1, buffer.size(), file));
    if (std::ferror(file) != 0) return absl::ErrnoToStatus(errno, "cannot read it");
    if (bytes.size() > state::kMaxDocumentBytes) {
      return absl::OutOfRangeError(
          base::StrCat("it exceeds the limit of ", state::kMaxDocumentBytes >> 20, " MiB"));
    }
  }
  return bytes;
}

absl::StatusOr<state::Document> ReadStateFile(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      path == "-" ? nullptr : std::fopen(path.c_str(), "rb"), std::fclose);
  if (path != "-" && file == nullptr) return absl::ErrnoToStatus(errno, "cannot open it");
  CAIRN_ASSIGN_OR_RETURN(std::string bytes, ReadStateBytes(file == nullptr ? stdin : file.get()));
  CAIRN_ASSIGN_OR_RETURN(const std::string text, base::DecodeText(std::move(bytes)));
  return state::ReadDocument(text, state::ConfigCheck::kValidate);
}

using TargetTopics = std::map<std::string, state::TargetTopic>;

// The topics on which `wanted` has offsets, as they will be after the changes.
absl::StatusOr<TargetTopics> ReadTargetTopics(const std::shared_ptr<Client>& client,
                                              const state::ClusterState& wanted,
                                              state::LogEnds& log_ends) {
  const std::set<std::string> consumed = ConsumedTopics(wanted);
  TargetTopics targets;
  if (consumed.empty()) return targets;
  for (const std::string& name : consumed) {
    if (!wanted.topics || !wanted.topics->contains(name)) continue;
    targets[name].partitions.resize(static_cast<size_t>(wanted.topics->at(name).partitions));
  }

  CAIRN_ASSIGN_OR_RETURN(const auto topics, client::MirrorTarget(client).ListTopics());
  for (const broker::TopicInfo& topic : topics) {
    if (!consumed.contains(topic.name)) continue;
    state::TargetTopic& target = targets[topic.name];
    target.id = topic.id.ToString();
    if (const auto& mirror = topic.settings.mirror) {
      target.source_id = mirror->source_topic_id;
      target.is_mirroring = !mirror->is_promoted();
      target.promoted_ends = mirror->promoted_ends;
    }

    const TopicInfo info{
        .name = topic.name, .id = target.id, .partition_count = topic.partition_count};
    CAIRN_ASSIGN_OR_RETURN(const auto ranges, ReadLeaderRanges(client, info));
    target.partitions.resize(std::max(target.partitions.size(), ranges.size()));
    for (size_t i = 0; i < ranges.size(); ++i) {
      target.partitions[i] = {ranges[i].start, ranges[i].end};
      log_ends[topic.name].push_back(ranges[i].end);
    }
  }
  return targets;
}

absl::StatusOr<state::PlanOptions> OptionsForApply(const std::shared_ptr<Client>& client,
                                                   const StateFlags& flags,
                                                   const state::ClusterState& wanted) {
  state::PlanOptions options{.deletes = flags.deletes,
                             .deletes_topics = flags.deletes_topics,
                             .protects_queues = true,
                             .caller = flags.client.user};
  Admin admin(client);
  CAIRN_ASSIGN_OR_RETURN(const auto topics, admin.ListTopics());
  if (wanted.topics && !topics.empty()) {
    // Asking about one topic needs no permission on the cluster.
    CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster(topics.front().name));
    options.nodes = static_cast<int32_t>(cluster.nodes.size());
  }
  if (flags.resets_offsets) options.replaces_offsets = ConsumedTopics(wanted);
  return options;
}

// Those of `sections` whose unlisted entries the flags delete.
state::Sections PrunedSections(const StateFlags& flags, state::Sections sections) {
  std::erase_if(sections, [&](state::Section section) {
    if (section == state::Section::kTopics && flags.deletes_topics) return false;
    return section == state::Section::kOffsets || !flags.deletes;
  });
  return sections;
}

absl::Status CheckAddedPartitions(const std::shared_ptr<Client>& client,
                                  const state::ClusterState& current,
                                  const state::ClusterState& wanted) {
  if (!current.topics || !wanted.topics) return absl::OkStatus();
  for (const auto& [name, topic] : *wanted.topics) {
    const auto old = current.topics->find(name);
    if (old == current.topics->end() || topic.partitions <= old->second.partitions) continue;
    CAIRN_RETURN_IF_ERROR(CheckKeysMayMove(client, name, topic.partitions));
  }
  return absl::OkStatus();
}

// The node rejects such a rule, too, but only after the earlier changes.
absl::Status CheckDenialsAreEnforced(const std::shared_ptr<Client>& client,
                                     const state::Plan& plan) {
  const auto adds_denial = [](const state::Change& change) {
    const auto* const rule = std::get_if<security::AclRule>(&change.edit);
    return rule != nullptr && rule->deny && change.action != state::Action::kDelete;
  };
  if (std::ranges::none_of(plan.changes, adds_denial)) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const AclsInfo acls, Admin(client).ListAcls());
  if (acls.in_use) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the nodes do not use ACL rules, so the rules that deny would have no effect; start them "
      "with acl_rules, or add --stage to store the rules in advance");
}

absl::StatusOr<state::Plan> PlanForApply(const std::shared_ptr<Client>& client,
                                         const StateFlags& flags, state::Document document) {
  const state::Sections sections = flags.Select(SectionsOf(document.state));
  CAIRN_RETURN_IF_ERROR(CheckIsComplete(document, PrunedSections(flags, sections)));
  CAIRN_ASSIGN_OR_RETURN(const state::StateReading current, ReadCairnState(client, {sections}));
  if (SectionsOf(current.state) != sections) {
    return absl::FailedPreconditionError(base::StrCat("cannot compare the file with the cluster (",
                                                      base::JoinItems(current.warnings, "; "),
                                                      "); select other sections with --only"));
  }
  if (!current.state.topics) document.state.topics.reset();
  if (!current.state.offsets) document.state.offsets.reset();
  if (!current.state.acls) document.state.acls.reset();
  if (!current.state.quotas) document.state.quotas.reset();
  if (const absl::Status status = ResolveQuotaPatterns(current.state, document); !status.ok())
    return InvalidStateFile(flags, status.message());
  if (const absl::Status status = CheckBareNumbers(current.state, document); !status.ok())
    return InvalidStateFile(flags, status.message());
  if (const absl::Status status = CheckLiteralPatterns(current.state, document); !status.ok())
    return InvalidStateFile(flags, status.message());
  if (!flags.moves_keys) {
    CAIRN_RETURN_IF_ERROR(CheckAddedPartitions(client, current.state, document.state));
  }

  CAIRN_ASSIGN_OR_RETURN(auto options, OptionsForApply(client, flags, document.state));
  CAIRN_ASSIGN_OR_RETURN(const TargetTopics targets,
                         ReadTargetTopics(client, document.state, options.log_ends));
  const state::OffsetChoice choice{.resets = flags.resets_offsets, .trusts = flags.trusts_offsets};
  CAIRN_ASSIGN_OR_RETURN(const auto fitted, FitOffsets(current.state, targets, choice, document));
  state::Plan plan = MakePlan(current.state, document.state, options);
  if (!plan.rejected.empty()) {
    const state::Rejection& first = plan.rejected.front();
    return InvalidStateFile(flags, base::StrCat("line ", document.lines[first.subject], ": ",
                                                first.subject, ": ", first.why));
  }
  if (flags.unenforced == Unenforced::kReject) {
    CAIRN_RETURN_IF_ERROR(CheckDenialsAreEnforced(client, plan));
  }
  for (const auto* lines : {&fitted, &current.warnings})
    plan.warnings.insert(plan.warnings.begin(), lines->begin(), lines->end());
  return plan;
}

CommandResult ResultOfApply(const state::Plan& plan, const std::vector<absl::Status>& results,
                            bool dry_run) {
  CommandResult result;
  for (size_t i = 0; i < results.size(); ++i) {
    if (!results[i].ok())
      result.AddMissing(base::StrCat(plan.changes[i].subject, ": ", results[i].message()));
  }
  if (!dry_run) result.AddMissing(ShortfallsOf(plan));
  return result;
}

void PrintAppliedJson(const state::Plan& plan, const std::vector<absl::Status>& results,
                      const CommandResult& result, bool dry_run) {
  constexpr std::array kActions = {"create", "alter", "delete"};
  auto rows = nlohmann::ordered_json::array();
  for (size_t i = 0; i < results.size(); ++i) {
    const state::Change& change = plan.changes[i];
    rows.push_back({{"action", kActions.at(static_cast<size_t>(change.action))},
                    {"subject", change.subject},
                    {"details", change.details}});
    if (!results[i].ok()) rows.back()["error"] = std::string(results[i].message());
  }
  std::cout
      << base::DumpJson(result.AddedTo(nlohmann::ordered_json{
             {"dry_run", dry_run}, {"changes", std::move(rows)}, {"warnings", OmissionsOf(plan)}}))
      << '\n';
}

void PrintAppliedText(const std::vector<absl::Status>& results, const CommandResult& result,
                      bool dry_run) {
  std::cout << result.Text("NOT APPLIED");
  const auto count = std::ranges::count(results, absl::OkStatus());
  std::cout << (results.empty() ? "no changes\n"
                                : base::StrCat(dry_run ? "would apply " : "applied ", count,
                                               count == 1 ? " change\n" : " changes\n"));
}

absl::Status ApplyStateFile(const StateFlags& flags) {
  auto document = ReadStateFile(flags.file);
  if (!document.ok()) return InvalidStateFile(flags, document.status().message());
  CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(const state::Plan plan, PlanForApply(client, flags, *std::move(document)));
  const bool json = flags.client.output == OutputFormat::kJson;
  if (!json) {
    for (const state::Change& change : plan.changes) std::cout << Describe(change) << '\n';
    std::cout.flush();
    PrintStateWarnings(flags.dry_run ? OmissionsOf(plan) : WarningsOf(plan));
  }
  std::vector<absl::Status> results(plan.changes.size());
  if (!flags.dry_run && !plan.changes.empty()) {
    if (flags.deletes || flags.deletes_topics || flags.resets_offsets) {
      CAIRN_RETURN_IF_ERROR(Confirm("Apply these changes", flags.client, flags.yes));
    }
    results = ApplyPlan(client, plan, flags.unenforced);
    if (std::ranges::any_of(plan.changes, MayWithdrawAccess)) {
      Admin admin(client);
      WarnOfOtherNodes(admin);
    }
  }

  const CommandResult result = ResultOfApply(plan, results, flags.dry_run);
  json ? PrintAppliedJson(plan, results, result, flags.dry_run)
       : PrintAppliedText(results, result, flags.dry_run);
  return result.is_complete() ? absl::OkStatus()
                              : absl::AbortedError("some changes were not applied");
}

void FinishStateCommand(CLI::App& command, Chosen& chosen, const std::shared_ptr<StateFlags>& flags,
                        absl::Status (*work)(const StateFlags&)) {
  const std::vector<std::string> names(state::kSectionNames.begin(), state::kSectionNames.end());
  command
      .add_option("--only", flags->only, "Limit the command to these sections, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("SECTION")
      ->transform(CLI::IsMember(names, CLI::ignore_case));
  AddClientFlags(command, flags->client);
  OnChosen(command, chosen, flags->client.output, [&chosen, flags, work] {
    const absl::Status status = work(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace

void AddExportCommand(CLI::App& app, Chosen& chosen) {
  const auto flags = std::make_shared<StateFlags>();
  CLI::App* const command = app.add_subcommand(
      "export", "Print the topics, users, ACLs, quotas and consumer groups of a cluster as YAML");
  command->add_flag("--password-verifiers", flags->with_verifiers,
                    "Include the users' SCRAM credentials. Requires a super user");
  command->add_flag("--allow-partial", flags->allows_partial,
                    "Exit with status 0 even if something is left out");
  AddSourceFlags(*command, flags->source);
  // The variable of a mirror must not change which cluster is exported.
  command->get_option("--from-profile")->envname("");
  command->get_option("--from")->envname("")->description(
      "Export this Apache Kafka or cairn cluster instead of the one at --addr");
  FinishStateCommand(*command, chosen, flags, ExportState);
}

void AddApplyCommand(CLI::App& app, Chosen& chosen) {
  const auto flags = std::make_shared<StateFlags>();
  CLI::App* const command = app.add_subcommand(
      "apply", "Show how the cluster differs from a YAML file, and apply the differences");
  command
      ->add_option("FILE", flags->file,
                   "A file as `cairn export` prints it, or - for standard input")
      ->required();
  command->add_flag("--dry-run", flags->dry_run, "Show the differences, and change nothing");
  command->add_flag("--delete", flags->deletes,
                    "Delete the topic configs, users, ACLs, quotas and group settings that the "
                    "file's sections do not list");
  command->add_flag("--delete-topics", flags->deletes_topics,
                    "Delete the topics that the file does not list, with their records");
  command->add_flag("--reset-offsets", flags->resets_offsets,
                    "Set the groups back to the file's offsets, even where they have committed "
                    "others or theirs have expired");
  command->add_flag("--trust-offsets", flags->trusts_offsets,
                    "Set offsets on topics that have the exported records under another topic ID");
  command->add_flag("--move-keys", flags->moves_keys,
                    "Add partitions to compacted topics, although keys keep their old values");
  AddStageFlag(*command, flags->unenforced);
  AddYesFlag(*command, flags->yes);
  FinishStateCommand(*command, chosen, flags, ApplyStateFile);
}

}  // namespace cairn::apps
