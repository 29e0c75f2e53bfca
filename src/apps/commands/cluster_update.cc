// cairn cluster update: changes the directory of `cairn cluster init`, and deploys it.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "apps/commands/cluster_setup.h"
#include "apps/flags/number_flag.h"
#include "apps/flags/profiles.h"
#include "apps/output/command_result.h"
#include "apps/setup/authorities.h"
#include "apps/setup/deployment.h"
#include "apps/setup/gossip_key.h"
#include "apps/setup/node_address.h"
#include "apps/setup/node_changes.h"
#include "apps/setup/node_files.h"
#include "apps/setup/node_state.h"
#include "apps/setup/node_trust.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/posix.h"

namespace cairn::apps {
namespace {

struct UpdateFlags {
  std::string directory;
  std::vector<std::string> added;
  std::string replaced;
  std::string trusted;
  std::optional<RotationStep> ca_step;
  bool renews = false;
  bool rotates_gossip_key = false;
  bool rotates_password = false;

  std::string deploy_command;
  bool drops_settings = false;
  bool is_offline = false;
  double timeout_s = 120;
  OutputFormat output = OutputFormat::kText;

  DeployOptions deployment() const {
    return {.command = deploy_command,
            .timeout = absl::Seconds(timeout_s),
            .drops_settings = drops_settings};
  }
  // A node that misses an earlier step would be cut off by these.
  bool needs_deployed_cluster() const {
    return rotates_gossip_key || (ca_step && ca_step != RotationStep::kTrust);
  }
};

std::vector<std::string> RpcAddressesOf(const ClusterDirectory& directory) {
  std::vector<std::string> addresses;
  for (const DefinedNode& node : directory.nodes()) addresses.push_back(RpcAddressOf(node.address));
  return addresses;
}

// Updates the profiles that log in with the directory's password at nodes of `before`. A profile
// with another address, such as that of a load balancer, stays.
absl::Status UpdateProfiles(const ClusterDirectory& directory,
                            const std::vector<std::string>& before) {
  const std::vector<std::string> after = RpcAddressesOf(directory);
  if (after == before) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(Profiles profiles, Profiles::Load());
  bool is_changed = false;
  for (auto& [name, profile] : profiles.by_name) {
    const auto password = profile.find("password-file");
    std::error_code error;  // a missing file is another one
    const bool has_password =
        password != profile.end() &&
        std::filesystem::equivalent(password->second, directory.PathOf("admin-password"), error);
    const std::vector<std::string_view> addresses = base::ItemsOf(profile["addr"], ",");
    const bool has_node = std::ranges::find_first_of(before, addresses) != before.end();
    if (!has_password || !has_node) continue;
    profile["addr"] = base::JoinItems(after, ",");
    is_changed = true;
  }
  return is_changed ? profiles.Save() : absl::OkStatus();
}

class ClusterUpdate {
 public:
  ClusterUpdate(ClusterDirectory& directory, const UpdateFlags& flags)
      : directory_(directory), flags_(flags) {}

  absl::Status Run() {
    if (flags_.needs_deployed_cluster()) CAIRN_RETURN_IF_ERROR(Converge());
    if (!result_.is_complete()) {
      Print();
      return result_.ToStatus("nothing was rotated: take these steps, and repeat the command");
    }

    CAIRN_RETURN_IF_ERROR(ChangeCredentials());
    CAIRN_RETURN_IF_ERROR(ChangeNodes());
    CAIRN_RETURN_IF_ERROR(Converge());
    CAIRN_RETURN_IF_ERROR(CheckGossipKeys());
    if (!flags_.is_offline && result_.is_complete())
      CAIRN_RETURN_IF_ERROR(ForgetPasswords(directory_));
    CAIRN_RETURN_IF_ERROR(AddNotes());
    Print();
    return result_.ToStatus(
        base::StrCat("the change is not in effect: take these steps in order, and check with "
                     "`cairn cluster update ",
                     flags_.directory, "`"));
  }

 private:
  absl::Status Converge() {
    CAIRN_RETURN_IF_ERROR(UpdateNodeFiles(directory_, result_));
    // Files that lack a part, such as the list of a new CA, could lock nodes out.
    if (flags_.is_offline || !result_.is_complete()) return absl::OkStatus();
    return DeployDirectory(directory_, flags_.deployment(), result_);
  }

  absl::Status CheckGossipKeys() {
    if (flags_.is_offline || !result_.is_complete()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(Admin admin, AdminOfNode(directory_, directory_.nodes().front()));
    const absl::Status status = RequireOneGossipKey(directory_, admin);
    if (!status.ok()) result_.AddMissing(base::StrCat("cluster: ", status.message()));
    return absl::OkStatus();
  }

  absl::Status ChangeCredentials() {
    // With a new password, no node can be compared before it has the files.
    if (flags_.rotates_password && !flags_.is_offline)
      CAIRN_RETURN_IF_ERROR(CheckNothingIsLost(directory_, flags_.deployment()));
    // This comes first, while the nodes accept the directory's password and CAs.
    if (flags_.rotates_gossip_key) {
      CAIRN_ASSIGN_OR_RETURN(Admin admin, AdminOfNode(directory_, directory_.nodes().front()));
      CAIRN_RETURN_IF_ERROR(RotateGossipKey(directory_, admin));
    }
    if (flags_.ca_step) {
      CAIRN_RETURN_IF_ERROR(RequireOwnCertificates(directory_));
      CAIRN_RETURN_IF_ERROR(RotateAuthority(directory_, *flags_.ca_step));
    }
    if (!flags_.trusted.empty()) {
      CAIRN_ASSIGN_OR_RETURN(ClusterDirectory site,
                             ClusterDirectory::Open(directory_.fs(), flags_.trusted));
      CAIRN_RETURN_IF_ERROR(TrustSite(directory_, site));
    }
    if (flags_.renews) CAIRN_RETURN_IF_ERROR(RenewNodeCertificates(directory_));
    if (flags_.rotates_password) CAIRN_RETURN_IF_ERROR(RotateAdminPassword(directory_));
    return absl::OkStatus();
  }

  absl::Status ChangeNodes() {
    const std::vector<std::string> before = RpcAddressesOf(directory_);
    if (!flags_.replaced.empty()) {
      CAIRN_RETURN_IF_ERROR(ReplaceDefinedNode(directory_, flags_.replaced));
    }
    for (const std::string& address : flags_.added) {
      CAIRN_ASSIGN_OR_RETURN(const auto warnings, AddDefinedNode(directory_, address));
      notes_.insert(notes_.end(), warnings.begin(), warnings.end());
    }
    return UpdateProfiles(directory_, before);
  }

  // The steps that no node can confirm.
  absl::Status AddNotes() {
    CAIRN_ASSIGN_OR_RETURN(const Authorities authorities, LoadAuthorities(directory_));
    const std::string certs = directory_.PathOf("certs");
    if (authorities.step == RotationStep::kTrust) {
      notes_.push_back("give every client " + certs + "/ca.pem; then use --rotate-ca switch");
    } else if (authorities.step == RotationStep::kSwitch) {
      notes_.push_back("give each client that has a certificate its new files from " + certs +
                       "; then use --rotate-ca finish");
    } else if (!flags_.trusted.empty()) {
      notes_.push_back("clients that have " + certs + "/ca.pem can connect to both sites");
    }

    const bool concerns_sites = flags_.ca_step || authorities.has_revoked;
    if (concerns_sites && !authorities.of_sites.empty()) {
      notes_.push_back("another site learns of new CAs and revocations only with --trust " +
                       directory_.path());
    }
    if (flags_.is_offline) {
      notes_.emplace_back("no node was asked, so a change is not in effect until you deploy it");
    }
    return absl::OkStatus();
  }

  void Print() const {
    if (flags_.output == OutputFormat::kJson) {
      const nlohmann::ordered_json json = {{"changed", directory_.written()}, {"notes", notes_}};
      std::cout << base::DumpJson(result_.AddedTo(json)) << '\n';
      return;
    }

    for (const std::string& file : directory_.written()) std::cout << "changed " << file << '\n';
    std::cout << result_.Text("NOT DEPLOYED");
    if (result_.is_complete() && !flags_.is_offline) {
      std::cout << "every node uses the files of " << directory_.path() << '\n';
    }
    for (const std::string& note : notes_) std::cout << "note: " << note << '\n';
    std::cout.flush();
  }

  ClusterDirectory& directory_;
  const UpdateFlags& flags_;
  CommandResult result_;
  std::vector<std::string> notes_;
};

absl::Status UpdateCluster(const UpdateFlags& flags) {
  const auto fs = env::NewPosixFileSystem();
  CAIRN_ASSIGN_OR_RETURN(ClusterDirectory directory, ClusterDirectory::Open(*fs, flags.directory));
  return ClusterUpdate(directory, flags).Run();
}

void AddUpdateJobs(CLI::App& command, UpdateFlags& flags) {
  static const std::map<std::string, RotationStep> kSteps = {{"trust", RotationStep::kTrust},
                                                             {"switch", RotationStep::kSwitch},
                                                             {"finish", RotationStep::kFinish}};
  command.add_option("--add", flags.added, "Add a node at HOST or HOST:PORT. May be repeated")
      ->type_name("ADDRESS")
      ->allow_extra_args(false);
  command
      .add_option("--replace", flags.replaced,
                  "Prepare a node for a new machine, with a new key and optionally a new address")
      ->type_name("NODE[=ADDRESS]");
  command.add_flag("--renew", flags.renews, "Renew the certificates of all nodes for a year");
  command
      .add_option_function<std::string>(
          "--rotate-ca", [&flags](const std::string& name) { flags.ca_step = kSteps.at(name); },
          "Take a step towards a new CA: trust, switch or finish")
      ->check(CLI::IsMember({"trust", "switch", "finish"}))
      ->type_name("STEP");
  command.add_flag("--rotate-gossip-key", flags.rotates_gossip_key, "Replace the gossip key");
  command.add_flag("--rotate-admin-password", flags.rotates_password,
                   "Replace the password of admin");
  command
      .add_option("--trust", flags.trusted,
                  "Trust the CA of another site's directory for clients, but not for nodes")
      ->type_name("DIR");
}

}  // namespace

void AddClusterUpdateCommand(CLI::App& cluster, Chosen& chosen) {
  const auto flags = std::make_shared<UpdateFlags>();
  CLI::App* const command = cluster.add_subcommand(
      "update",
      "Update the node files in a directory of `cairn cluster init`, and compare them with the "
      "running nodes. Lists the remaining steps and exits with status 1 until all nodes use them");
  command->add_option("DIR", flags->directory, "The cluster's directory")->required();
  AddUpdateJobs(*command, *flags);

  command
      ->add_option("--deploy", flags->deploy_command,
                   "Take those steps with this shell command. Its arguments are a node's "
                   "directory, its host, and `copy` or `restart`, which also copies")
      ->type_name("COMMAND");
  command->add_flag("--drop-settings", flags->drops_settings,
                    "Deploy a cairn.yaml even if it lacks settings that its node runs with");
  command->add_flag("--offline", flags->is_offline, "Only update the files")
      ->excludes("--rotate-gossip-key");
  AcceptUnits(command->add_option("--timeout", flags->timeout_s, "Limit of each wait for a node"),
              base::unit::kSeconds)
      ->type_name("SECONDS")
      ->check(CLI::Range(0.001, 86'400.0))
      ->capture_default_str();
  AddOutputFlag(*command, flags->output);

  OnChosen(*command, chosen, flags->output, [&chosen, flags] {
    const absl::Status status = UpdateCluster(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace cairn::apps
