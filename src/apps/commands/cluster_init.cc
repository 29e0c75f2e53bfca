// cairn cluster init: the files of a new secured cluster.
#include <sys/stat.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>

#include "apps/certificate_files.h"
#include "apps/commands/cluster_setup.h"
#include "apps/flags/profiles.h"
#include "apps/report.h"
#include "apps/setup/cluster_directory.h"
#include "apps/setup/node_address.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/host_port.h"
#include "env/posix.h"
#include "env/posix_error.h"
#include "env/random_uuid.h"
#include "security/tls/tls_context.h"

namespace cairn::apps {
namespace {

struct InitFlags {
  std::vector<std::string> addresses;
  std::string name = "cluster";
  std::string directory;
  bool local = false;
  OutputFormat output = OutputFormat::kText;
};

// Writes the files of a new cluster into an empty directory.
class ClusterFiles {
 public:
  ClusterFiles(env::FileSystem& fs, const InitFlags& flags, std::string directory,
               std::vector<env::HostPort> nodes)
      : fs_(fs), flags_(flags), directory_(std::move(directory)), nodes_(std::move(nodes)) {
    for (const env::HostPort& node : nodes_) addresses_.push_back(RpcAddressOf(node));
  }

  absl::Status Write() {
    CAIRN_RETURN_IF_ERROR(certificates_.Init(flags_.name + " CA", kClusterAuthorityDays).status());
    CAIRN_RETURN_IF_ERROR(
        env::ReplacePrivateFile(fs_, PathOf("admin-password"), NewAdminPasswordFile()));
    for (size_t i = 0; i < nodes_.size(); ++i) CAIRN_RETURN_IF_ERROR(WriteNode(i));
    return fs_.SyncDir(env::DirName(directory_));
  }

  Profiles::Profile profile() const {
    return {{"addr", base::JoinItems(addresses_, ",")},
            {"tls-ca-file", PathOf("certs/ca.pem")},
            {"user", "admin"},
            {"password-file", PathOf("admin-password")}};
  }

  void Print() const {
    auto nodes = nlohmann::ordered_json::array();
    std::string steps;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      const std::string files = PathOf(NameOf(i));
      nodes.push_back({{"name", NameOf(i)}, {"address", addresses_[i]}, {"directory", files}});
      steps += flags_.local ? base::StrCat("  cairn server --config-file ", files, "/cairn.yaml\n")
                            : base::StrCat("  ", nodes_[i].host, "  ", files, "/*\n");
    }
    if (flags_.output == OutputFormat::kJson) {
      std::cout << base::DumpJson(nlohmann::ordered_json{
                       {"profile", flags_.name}, {"directory", directory_}, {"nodes", nodes}})
                << '\n';
      return;
    }
    std::cout << "created the profile " << flags_.name << " and " << directory_
              << "; keep that directory private\n"
              << (flags_.local ? "start each node:\n"
                               : "copy each node's files to /etc/cairn, make them readable for the "
                                 "service, and restart it:\n")
              << steps << "then run: cairn cluster health --wait --profile " << flags_.name << '\n';
  }

 private:
  static std::string NameOf(size_t node) { return base::StrCat("node-", node + 1); }
  std::string PathOf(std::string_view name) const { return env::JoinPath(directory_, name); }

  absl::Status WriteNode(size_t node) {
    const std::string name = NameOf(node);
    CAIRN_ASSIGN_OR_RETURN(
        const auto issued,
        certificates_.Issue({.common_name = name, .hosts = {nodes_[node].host}, .server = true},
                            kClusterNodeDays));
    CAIRN_RETURN_IF_ERROR(env::CreateDirs(fs_, PathOf(name)));
    for (const auto& [from, to] :
         {std::pair(PathOf("certs/ca.pem"), "ca.pem"), std::pair(issued[0], "node.pem"),
          std::pair(issued[1], "node-key.pem"),
          std::pair(PathOf("admin-password"), "admin-password")}) {
      CAIRN_ASSIGN_OR_RETURN(const std::string text,
                             env::ReadFile(fs_, from, security::kMaxPemBytes));
      CAIRN_RETURN_IF_ERROR(env::ReplacePrivateFile(fs_, env::JoinPath(PathOf(name), to), text));
    }
    return env::ReplacePrivateFile(fs_, PathOf(name + "/cairn.yaml"), ConfigOf(node));
  }

  std::string ConfigOf(size_t node) const {
    const env::HostPort& own = nodes_[node];
    const std::string files = flags_.local ? PathOf(NameOf(node)) : "/etc/cairn";
    std::string text =
        "# Written by `cairn cluster init`. `cairn server --help` lists all settings.\n";
    // JSON values are valid YAML.
    const auto set = [&text](std::string_view key, const nlohmann::json& value) {
      text += base::StrCat(key, ": ", base::DumpJson(value), "\n");
    };
    set("node_name", NameOf(node));
    set("cluster_name", flags_.name);
    set("cluster_identity", identity_);
    set("data_dir", flags_.local ? files + "/data" : "/var/lib/cairn");
    set("bind_addr",
        BindAddressOf(own, flags_.local ? Listens::kAtItsAddress : Listens::kEverywhere));
    set("rpc_port", own.port);
    set("advertise_addr", addresses_[node]);
    if (nodes_.size() > 1) {
      text += "\n# The cluster forms when all these nodes have met.\n";
      // An RPC port would work too, but it logs a warning when gossip tries it.
      std::vector<std::string> gossip;
      std::ranges::transform(nodes_, std::back_inserter(gossip), GossipAddressOf);
      set("start_join_addrs", gossip);
      set("bootstrap_expect", nodes_.size());
    }
    text += "\n# TLS for clients, mutual TLS between nodes, and encrypted gossip.\n";
    for (const std::string side : {"server", "peer"}) {
      set(side + "_tls_cert_file", files + "/node.pem");
      set(side + "_tls_key_file", files + "/node-key.pem");
      set(side + "_tls_ca_file", files + "/ca.pem");
    }
    set("peer_names", nlohmann::json::array({"node-*"}));
    set("encrypt", gossip_key_);
    text += "\n# Clients log in with a password or a certificate. All but admin need ACL rules.\n";
    set("passwords", true);
    set("admin_password_file", files + "/admin-password");
    set("acl_rules", true);
    return text;
  }

  env::FileSystem& fs_;
  const InitFlags& flags_;
  const std::string directory_;
  const std::vector<env::HostPort> nodes_;
  std::vector<std::string> addresses_;
  CertificateDirectory certificates_{fs_, PathOf("certs"), env::SystemClock().WallMs() / 1000};
  const std::string gossip_key_ = NewGossipKey();
  const std::string identity_ = env::RandomUuid(env::SystemRandom()).ToString();
};

absl::Status InitCluster(const InitFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(auto nodes, ParseNodeAddresses(flags.addresses));
  if (flags.name.empty()) return absl::InvalidArgumentError("--name is empty");
  CAIRN_ASSIGN_OR_RETURN(Profiles profiles, Profiles::Load());
  if (profiles.by_name.contains(flags.name)) {
    return absl::AlreadyExistsError(
        base::StrCat("the profile ", flags.name, " already exists; choose another --name"));
  }
  std::error_code error;
  const auto absolute =
      std::filesystem::absolute(flags.directory.empty() ? flags.name : flags.directory, error);
  if (error) return absl::ErrnoToStatus(error.value(), "the current directory");
  const std::string directory = (absolute / "").parent_path().string();
  const auto fs = env::NewPosixFileSystem();
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(*fs, env::DirName(directory)));
  if (::mkdir(directory.c_str(), S_IRWXU) != 0) {
    if (errno != EEXIST) return env::PosixError(errno, "create directory", directory);
    return absl::AlreadyExistsError(
        base::StrCat(directory, " already exists; choose another --dir"));
  }
  if (nodes.size() == 2) std::cerr << "warning: two nodes tolerate no failure; use three\n";
  ClusterFiles files(*fs, flags, directory, std::move(nodes));
  profiles.by_name[flags.name] = files.profile();
  absl::Status status = files.Write();
  if (status.ok()) status = profiles.Save();
  if (status.ok()) {
    files.Print();
  } else {
    env::RemoveTree(*fs, directory).IgnoreError();  // the next attempt reports what is left
  }
  return status;
}

}  // namespace

void AddClusterInitCommand(CLI::App& cluster, Chosen& chosen) {
  const auto flags = std::make_shared<InitFlags>();
  CLI::App* const command =
      cluster.add_subcommand("init",
                             "Write the configuration and certificates for each node of a new "
                             "secured cluster, the password of the user admin, and a profile. "
                             "Overwrites nothing, and does not require a server");
  command
      ->add_option(
          "ADDRESS", flags->addresses,
          "HOST or HOST:PORT of each node. The port defaults to 8400, and gossip uses the next one")
      ->required();
  command->add_option("--name", flags->name, "Name of the new profile")
      ->type_name("NAME")
      ->capture_default_str();
  command->add_option("--dir", flags->directory, "New directory for the files (default: NAME)")
      ->type_name("DIR");
  command->add_flag("--local", flags->local,
                    "Run the nodes from that directory, instead of /etc/cairn and /var/lib/cairn");
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags] {
    const absl::Status status = InitCluster(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace cairn::apps
