// cairn archive check | inherit: whether a bucket or a directory can hold an archive, and which
// cluster owns it.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "apps/command.h"
#include "apps/report.h"
#include "apps/storage/opened_store.h"
#include "archive/store_check.h"
#include "archive/tree_owner.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "env/posix.h"
#include "env/waiting.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct ArchiveFlags {
  archive::StoreSettings store{.patience_ms = 5'000};
  OutputFormat output = OutputFormat::kText;
};

void PrintText(const std::vector<archive::CheckedRequest>& requests) {
  for (const archive::CheckedRequest& one : requests) {
    std::cout << (one.status.ok() ? "yes  " : "NO   ") << one.what << '\n';
    if (!one.status.ok()) {
      std::cout << "     " << Printable(base::StdView(one.status.message())) << '\n';
    }
  }
  if (archive::IsUsable(requests)) {
    std::cout << "This store is suitable for an archive.\n";
  } else if (archive::CanHoldBackup(requests)) {
    std::cout << "This store is suitable only for backups (`cairn backup`), one at a time: it does "
                 "not protect against concurrent writers.\n";
  } else {
    std::cout << "This store is not suitable for an archive.\n";
  }
}

void PrintJson(const std::vector<archive::CheckedRequest>& requests) {
  Json rows = Json::array();
  for (const archive::CheckedRequest& one : requests) {
    Json row = {{"request", one.what}, {"ok", one.status.ok()}, {"needed", one.needed}};
    if (!one.status.ok()) row["error"] = std::string(base::StdView(one.status.message()));
    rows.push_back(std::move(row));
  }
  std::cout << base::DumpJson(Json{{"usable", archive::IsUsable(requests)},
                                   {"usable_for_backups", archive::CanHoldBackup(requests)},
                                   {"requests", rows}})
            << '\n';
}

int Check(const Chosen& chosen, const ArchiveFlags& flags) {
  OpenedStore opened;
  if (absl::Status status = opened.Open(flags.store); !status.ok()) return Fail(chosen, status);
  const auto requests = env::Await<std::vector<archive::CheckedRequest>>([&](auto done) {
    archive::CheckStore(opened.store(), base::StrCat(env::SystemRandom().Next()), std::move(done));
  });
  flags.output == OutputFormat::kJson ? PrintJson(requests) : PrintText(requests);
  return archive::IsUsable(requests) ? kDone : kFailed;
}

struct InheritFlags {
  ClientFlags client;
  archive::StoreSettings store{.patience_ms = 5'000};
  std::string cluster;
};

// Returns the cluster that inherits.
absl::StatusOr<base::Uuid> Inherit(const InheritFlags& flags) {
  const auto lost = base::Uuid::Parse(flags.cluster);
  if (!lost.ok()) return absl::InvalidArgumentError(lost.status().message());
  OpenedStore opened;
  CAIRN_RETURN_IF_ERROR(opened.Open(flags.store));
  CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo info, Admin(client).DescribeCluster());
  CAIRN_ASSIGN_OR_RETURN(const base::Uuid own, base::Uuid::Parse(info.id));
  if (own == *lost) {
    return absl::InvalidArgumentError("this is the current cluster; specify the lost one");
  }
  using Answer = absl::StatusOr<base::Uuid>;
  CAIRN_RETURN_IF_ERROR(env::Await<Answer>([&](auto done) {
                          archive::ReadTree(opened.store(), *lost, archive::TreeOwner::kArchive,
                                            std::move(done));
                        }).status());
  CAIRN_ASSIGN_OR_RETURN(const base::Uuid heir, env::Await<Answer>([&](auto done) {
                           archive::MakeHeir(opened.store(), *lost, own, std::move(done));
                         }));
  if (heir == own) return own;
  return absl::FailedPreconditionError(
      base::StrCat("cluster ", heir.ToString(), " has already inherited this archive"));
}

int RunInherit(const Chosen& chosen, const InheritFlags& flags) {
  const auto heir = Inherit(flags);
  if (!heir.ok()) return Fail(chosen, heir.status());
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(Json{{"cluster", flags.cluster}, {"heir", heir->ToString()}})
              << '\n';
  } else {
    std::cout << "cluster " << heir->ToString() << " has inherited the archive of " << flags.cluster
              << '\n';
  }
  return kDone;
}

}  // namespace

void AddArchiveCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* archive =
      app.add_subcommand("archive", "Check, inspect and repair the archive (tiered storage)");
  archive->require_subcommand(1);
  AddArchiveAdminCommands(*archive, chosen);
  auto flags = std::make_shared<ArchiveFlags>();
  CLI::App* check = archive->add_subcommand("check",
                                            "Test whether an object store is suitable for an "
                                            "archive. Writes and deletes a few small objects");
  AddStoreUrlFlags(*check, flags->store);
  AddOutputFlag(*check, flags->output);
  OnChosen(*check, chosen, flags->output, [&chosen, flags] { return Check(chosen, *flags); });

  AddArchiveVerifyCommands(*archive, chosen);
  auto heir = std::make_shared<InheritFlags>();
  CLI::App* inherit =
      archive->add_subcommand("inherit",
                              "Take ownership of the archive of a permanently lost cluster, so "
                              "that retention on restored topics also deletes old records from it. "
                              "The other cluster can no longer write to the archive");
  inherit->add_option("CLUSTER", heir->cluster, "ID of the lost cluster")->required();
  AddStoreUrlFlags(*inherit, heir->store);
  AddClientFlags(*inherit, heir->client);
  OnChosen(*inherit, chosen, heir->client.output,
           [&chosen, heir] { return RunInherit(chosen, *heir); });
}

}  // namespace cairn::apps
