// cairn archive verify | accept | prune: checks a store's contents, accepts a loss that cannot be
// repaired, and deletes objects that belong to no topic.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "apps/command.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "apps/storage/opened_store.h"
#include "archive/chain_start.h"
#include "backup/object_sequence.h"
#include "backup/store_verify.h"
#include "backup/stored_topics.h"
#include "backup/unlisted_topics.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/posix.h"
#include "env/waiting.h"

namespace cairn::apps {
namespace {

using VerifyJson = nlohmann::ordered_json;

// A deleted topic that expires within this time may be removed during a verification.
constexpr int64_t kVerificationMs = 3'600'000;

struct VerifyFlags {
  archive::StoreSettings store{.patience_ms = 5'000};
  OutputFormat output = OutputFormat::kText;
  std::string topic;  // "": all
  bool deep = false;
  bool dry_run = false;
  bool yes = false;
};

using UnlistedTopics = std::vector<backup::UnlistedTopic>;

absl::StatusOr<UnlistedTopics> SelectUnlisted(env::ObjectStore& store,
                                              const std::vector<env::ObjectInfo>& objects,
                                              const std::string& topic) {
  CAIRN_ASSIGN_OR_RETURN(UnlistedTopics unlisted, backup::FindUnlistedTopics(store, objects));
  if (!topic.empty()) std::erase_if(unlisted, [&](const auto& one) { return one.name != topic; });
  return unlisted;
}

// `if_deletable` ends the line of a topic that need not be kept.
void PrintUnlisted(const UnlistedTopics& unlisted, std::string_view if_deletable) {
  for (const backup::UnlistedTopic& topic : unlisted) {
    std::cout << "UNLISTED  " << Printable(topic.folder) << "  " << topic.objects.size()
              << " objects  " << topic.bytes << " bytes  "
              << (topic.kept_because.empty() ? if_deletable : "kept, because ")
              << topic.kept_because << '\n';
  }
}

VerifyJson UnlistedJson(const UnlistedTopics& unlisted) {
  VerifyJson rows = VerifyJson::array();
  for (const backup::UnlistedTopic& topic : unlisted) {
    rows.push_back({{"folder", topic.folder},
                    {"topic", topic.name},
                    {"objects", topic.objects.size()},
                    {"bytes", topic.bytes},
                    {"kept_because", topic.kept_because}});
  }
  return rows;
}

bool IsIntact(const archive::ChainVerifier& verifier) {
  return verifier.findings().empty() && verifier.unchecked().empty();
}

void PrintVerified(const archive::ChainVerifier& verifier, const UnlistedTopics& unlisted) {
  for (const archive::VerifiedChain& chain : verifier.chains()) {
    std::cout << chain.place.topic << '/' << chain.place.partition << "  to offset " << chain.end
              << "  " << chain.objects << " objects  " << chain.bytes << " bytes";
    if (chain.skipped > 0) std::cout << "  " << chain.skipped << " offsets skipped";
    std::cout << '\n';
  }
  PrintUnlisted(unlisted, "delete them with `cairn archive prune`");
  for (const std::string& finding : verifier.findings()) {
    std::cout << "WRONG  " << Printable(finding) << '\n';
  }
  for (const std::string& object : verifier.unchecked()) {
    std::cout << "NOT CHECKED  " << Printable(object) << '\n';
  }
  if (!verifier.findings().empty()) {
    std::cout << "The archive is corrupt.\n";
  } else if (!verifier.unchecked().empty()) {
    std::cout << "The archive could not be checked completely. The rest is intact.\n";
  } else if (verifier.chains().empty()) {
    std::cout << "There are no records yet.\n";
  } else {
    std::cout << "The archive is intact.\n";
  }
}

void PrintVerifiedJson(const archive::ChainVerifier& verifier, const UnlistedTopics& unlisted) {
  VerifyJson chains = VerifyJson::array();
  for (const archive::VerifiedChain& chain : verifier.chains()) {
    chains.push_back({{"folder", chain.place.folder},
                      {"topic", chain.place.topic},
                      {"partition", chain.place.partition.value()},
                      {"start_offset", chain.first.value()},
                      {"end_offset", chain.end.value()},
                      {"objects", chain.objects},
                      {"bytes", chain.bytes},
                      {"records", chain.records},
                      {"skipped", chain.skipped}});
  }
  std::cout << base::DumpJson(VerifyJson{{"whole", IsIntact(verifier)},
                                         {"partitions", std::move(chains)},
                                         {"findings", verifier.findings()},
                                         {"unchecked", verifier.unchecked()},
                                         {"unlisted", UnlistedJson(unlisted)}})
            << '\n';
}

// For a store without records: OK when it could have some. Errors: NOT_FOUND when no cluster has
// written there, or no cluster knows the topic.
absl::Status CheckExpected(env::ObjectStore& store, const std::string& url,
                           const std::string& topic) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<base::Uuid> clusters, backup::ListClusters(store));
  if (clusters.empty()) {
    return absl::NotFoundError(
        base::StrCat("no archive or backup found in ", url, "; check the location"));
  }
  if (topic.empty()) return absl::OkStatus();
  for (const base::Uuid& cluster : clusters) {
    const auto list = backup::ReadAllTopics(store, cluster);
    if (!list.ok() && !absl::IsNotFound(list.status())) return list.status();
    if (list.ok() && list->list.Find(topic) != nullptr) return absl::OkStatus();
  }
  return absl::NotFoundError(
      base::StrCat("no cluster with records in ", url, " has a topic '", topic, "'"));
}

int Verify(const Chosen& chosen, const VerifyFlags& flags) {
  OpenedStore opened;
  if (absl::Status status = opened.Open(flags.store); !status.ok()) return Fail(chosen, status);
  auto objects = env::ListObjects(opened.store(), "", "");
  if (!objects.ok()) return Fail(chosen, objects.status());
  absl::Status lists = backup::OmitExpiredTopics(
      opened.store(), env::SystemClock().WallMs() + kVerificationMs, *objects);
  auto unlisted = SelectUnlisted(opened.store(), *objects, flags.topic);
  lists.Update(unlisted.status());
  if (!unlisted.ok()) unlisted = UnlistedTopics();

  auto verifier = backup::VerifyObjects(opened.store(), *objects, flags.topic, flags.deep);
  if (!verifier.ok()) return Fail(chosen, verifier.status());
  if (!lists.ok()) verifier->NoteError("cannot check for unlisted objects", lists);
  if (verifier->chains().empty() && IsIntact(*verifier)) {
    const absl::Status expected = CheckExpected(opened.store(), flags.store.url, flags.topic);
    if (!expected.ok()) return Fail(chosen, expected);
  }
  flags.output == OutputFormat::kJson ? PrintVerifiedJson(*verifier, *unlisted)
                                      : PrintVerified(*verifier, *unlisted);
  return IsIntact(*verifier) ? kDone : kFailed;
}

// Accepts the missing beginnings of the topic's chains, and returns these chains.
absl::StatusOr<std::vector<archive::VerifiedChain>> AcceptStarts(env::ObjectStore& store,
                                                                 const std::string& url,
                                                                 const std::string& topic) {
  CAIRN_ASSIGN_OR_RETURN(const auto verifier,
                         backup::VerifyStore(store, "", topic, /*deep=*/false));
  if (verifier.chains().empty()) CAIRN_RETURN_IF_ERROR(CheckExpected(store, url, topic));
  std::vector<archive::VerifiedChain> accepted = verifier.chains();
  std::erase_if(accepted, [](const auto& chain) { return !chain.missing_from.has_value(); });
  for (const archive::VerifiedChain& chain : accepted) {
    if (chain.objects == 0) {
      // The leader marks the chain again after its next upload.
      CAIRN_ASSIGN_OR_RETURN(const auto markers,
                             env::ListObjects(store, archive::StartFolder(chain.place.folder), ""));
      CAIRN_RETURN_IF_ERROR(backup::DeleteObjects(store, markers));
      continue;
    }
    CAIRN_RETURN_IF_ERROR(env::Await<absl::Status>([&](auto done) {
      archive::PutStartMarker(store, chain.place.folder, chain.first, std::move(done));
    }));
  }
  return accepted;
}

int Accept(const Chosen& chosen, const VerifyFlags& flags) {
  OpenedStore opened;
  if (absl::Status status = opened.Open(flags.store); !status.ok()) return Fail(chosen, status);
  const auto accepted = AcceptStarts(opened.store(), flags.store.url, flags.topic);
  if (!accepted.ok()) return Fail(chosen, accepted.status());
  VerifyJson rows = VerifyJson::array();
  for (const archive::VerifiedChain& chain : *accepted) {
    rows.push_back({{"topic", chain.place.topic},
                    {"partition", chain.place.partition.value()},
                    {"start_offset", chain.first.value()}});
    if (flags.output == OutputFormat::kJson) continue;
    std::cout << "the archive of " << chain.place.topic << '/' << chain.place.partition
              << (chain.objects == 0 ? " begins with its next upload"
                                     : " begins at offset " + WithCommas(chain.first.value()))
              << " from now on\n";
  }
  if (flags.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(VerifyJson{{"partitions", std::move(rows)}}) << '\n';
  } else if (accepted->empty()) {
    std::cout << "no records are missing from the start of the archive\n";
  }
  return kDone;
}

absl::Status PruneUnlisted(const VerifyFlags& flags) {
  OpenedStore opened;
  CAIRN_RETURN_IF_ERROR(opened.Open(flags.store));
  CAIRN_RETURN_IF_ERROR(CheckExpected(opened.store(), flags.store.url, ""));
  CAIRN_ASSIGN_OR_RETURN(const auto objects, env::ListObjects(opened.store(), "", ""));
  CAIRN_ASSIGN_OR_RETURN(const auto unlisted, SelectUnlisted(opened.store(), objects, flags.topic));
  std::vector<env::ObjectInfo> deletable;
  for (const backup::UnlistedTopic& topic : unlisted) {
    if (topic.kept_because.empty())
      deletable.insert(deletable.end(), topic.objects.begin(), topic.objects.end());
  }
  if (flags.output != OutputFormat::kJson) PrintUnlisted(unlisted, "to be deleted");
  if (!flags.dry_run && !deletable.empty()) {
    ClientFlags target;
    target.address = flags.store.url;
    target.output = flags.output;
    CAIRN_RETURN_IF_ERROR(Confirm(base::StrCat("Permanently delete ", deletable.size(), " objects"),
                                  target, flags.yes));
    CAIRN_RETURN_IF_ERROR(backup::DeleteObjects(opened.store(), deletable));
  }
  if (flags.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(
                     VerifyJson{{"deleted_objects", flags.dry_run ? 0 : deletable.size()},
                                {"unlisted", UnlistedJson(unlisted)}})
              << '\n';
  } else {
    std::cout << (flags.dry_run ? "would delete " : "deleted ") << WithCommas(deletable.size())
              << " objects\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddArchiveVerifyCommands(CLI::App& archive, Chosen& chosen) {
  auto flags = std::make_shared<VerifyFlags>();
  CLI::App* verify = archive.add_subcommand(
      "verify",
      "Check an archive for missing, corrupt or unknown objects. Does not require a server. Exits "
      "with status 1 if it finds any, cannot read an object, or finds no archive");
  verify->add_option("TOPIC", flags->topic, "Limit the command to this topic");
  verify->add_flag("--deep", flags->deep, "Read all records and verify their checksums");
  AddStoreUrlFlags(*verify, flags->store);
  AddOutputFlag(*verify, flags->output);
  OnChosen(*verify, chosen, flags->output, [&chosen, flags] { return Verify(chosen, *flags); });

  auto accepted = std::make_shared<VerifyFlags>();
  CLI::App* accept = archive.add_subcommand(
      "accept",
      "Acknowledge that the oldest records of a topic are missing from the archive, so that nodes "
      "and `cairn archive verify` stop reporting the loss");
  accept->add_option("TOPIC", accepted->topic, "Topic name")->required();
  AddStoreUrlFlags(*accept, accepted->store);
  AddOutputFlag(*accept, accepted->output);
  OnChosen(*accept, chosen, accepted->output,
           [&chosen, accepted] { return Accept(chosen, *accepted); });

  auto pruned = std::make_shared<VerifyFlags>();
  CLI::App* prune =
      archive.add_subcommand("prune",
                             "Permanently delete the objects that `cairn archive verify` reports "
                             "as unlisted. Does not require a server");
  prune->add_option("TOPIC", pruned->topic, "Limit the command to this topic");
  prune->add_flag("--dry-run", pruned->dry_run, "Show what would be deleted");
  AddYesFlag(*prune, pruned->yes);
  AddStoreUrlFlags(*prune, pruned->store);
  AddOutputFlag(*prune, pruned->output);
  OnChosen(*prune, chosen, pruned->output, [&chosen, pruned]() -> int {
    const absl::Status status = PruneUnlisted(*pruned);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace cairn::apps
