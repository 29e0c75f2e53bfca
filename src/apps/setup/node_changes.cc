#include "apps/setup/node_changes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "apps/setup/authorities.h"
#include "apps/setup/node_address.h"
#include "apps/setup/node_files.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"

namespace cairn::apps {
namespace {

// Of a file that the operator has put beside a node's configuration, such as a policy.
constexpr uint64_t kMaxSharedFileBytes = 64 << 20;

absl::Status RequireOwnCertificate(const ClusterDirectory& directory,
                                   const Authorities& authorities, const DefinedNode& node) {
  CAIRN_ASSIGN_OR_RETURN(const bool is_own, UsesOwnCertificate(directory, authorities, node));
  if (is_own) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      node.name, " has a certificate of your own, so you must replace it yourself; if you delete ",
      directory.PathOf(node.File("node.pem")), ", the node gets the directory's certificate"));
}

// Errors: INVALID_ARGUMENT, also if it overlaps the address of a node other than `name`.
absl::StatusOr<env::HostPort> ParseFreeAddress(const ClusterDirectory& directory,
                                               const std::string& address,
                                               const std::string& name) {
  std::vector<std::string> all = {address};
  for (const DefinedNode& node : directory.nodes()) {
    if (node.name != name) all.push_back(RpcAddressOf(node.address));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto parsed, ParseNodeAddresses(all));
  if (parsed.size() == all.size()) return parsed.front();
  return absl::InvalidArgumentError(base::StrCat("\"", address, "\" is not one address"));
}

// The node listens as `model` does.
SettingChanges AddressSettings(const env::HostPort& address, const DefinedNode& model) {
  const bool is_wildcard = !model.is_local && model.config.bind_addr.starts_with("0.0.0.0:");
  const Listens listens = is_wildcard ? Listens::kEverywhere : Listens::kAtItsAddress;
  return {{"advertise_addr", RpcAddressOf(address)},
          {"bind_addr", BindAddressOf(address, listens)},
          {"rpc_port", address.port}};
}

absl::Status IssueNodeCertificate(const ClusterDirectory& directory, const std::string& name,
                                  std::vector<std::string> hosts) {
  return directory.CertificatesIn("certs").IssueAgain(
      {.common_name = name, .hosts = std::move(hosts), .server = true}, kClusterNodeDays);
}

// A node whose files were deleted may still be a member, and a new node with its name would replace
// it. Its certificate shows that the name was in use.
absl::StatusOr<std::string> ChooseUnusedName(const ClusterDirectory& directory) {
  CAIRN_ASSIGN_OR_RETURN(const auto issued, directory.CertificatesIn("certs").ListIssued());
  for (auto number = directory.nodes().back().number + 1;; ++number) {
    std::string name = base::StrCat("node-", number);
    if (!issued.contains(name)) return name;
  }
}

// The settings that describe one machine, although a single node cannot show that.
bool DescribesMachine(std::string_view setting) {
  return setting == "rack" || setting == "gossip_advertise_host";
}

// Whether a new node can inherit the setting from the first one.
bool IsSharedSetting(const ClusterDirectory& directory, const server::ConfigKey& key) {
  const auto value_of = [&key](const DefinedNode& node) {
    return absl::StrReplaceAll(key.show(node.config), {{node.installed + "/", ""}});
  };
  const std::string first = value_of(directory.nodes().front());
  if (DescribesMachine(key.name) && !first.empty()) return false;
  return std::ranges::all_of(directory.nodes(),
                             [&](const DefinedNode& node) { return value_of(node) == first; });
}

struct NewNodeSettings {
  SettingChanges changes;
  std::vector<std::string> warnings;
};

NewNodeSettings PlanNewNode(const ClusterDirectory& directory, const std::string& name,
                            const env::HostPort& address) {
  std::vector<std::string> join_addresses;
  for (const DefinedNode& node : directory.nodes()) {
    join_addresses.push_back(GossipAddressOf(node.address));
  }
  join_addresses.push_back(GossipAddressOf(address));

  // The new node only joins, so that bootstrap_expect stays a majority of those that have it.
  NewNodeSettings settings{.changes = AddressSettings(address, directory.nodes().front()),
                           .warnings = {}};
  settings.changes.insert({{"node_name", name},
                           {"start_join_addrs", join_addresses},
                           {"bootstrap", nullptr},
                           {"bootstrap_expect", nullptr}});

  for (const server::ConfigKey& key : server::ConfigKeys()) {
    const std::string setting(key.name);
    if (settings.changes.contains(setting) || IsSharedSetting(directory, key)) continue;
    // Without these, the node would not be secured like the others, or have no place for its data.
    const bool is_essential = key.is_path() || key.is_switch() || setting == "peer_names";
    if (!is_essential) settings.changes[setting] = nullptr;
    settings.warnings.push_back(base::StrCat(
        setting, " may differ between machines; ", name,
        is_essential ? " has the value of " + directory.nodes().front().name : " has the default"));
  }
  return settings;
}

absl::Status CopySharedFiles(const ClusterDirectory& directory, const DefinedNode& model,
                             const std::string& target) {
  const std::set<std::string> own = {"cairn.yaml", "node.pem", "node-key.pem"};
  CAIRN_ASSIGN_OR_RETURN(const auto entries,
                         env::ListThroughLinks(directory.fs(), directory.PathOf(model.name)));
  for (const env::DirectoryEntry& entry : entries) {
    // A local node may write its logs here.
    const auto is_log = [&](const std::string& log) {
      return !log.empty() && model.InstalledFile(entry.name).starts_with(log);
    };
    const bool is_output = is_log(model.config.log_file) || is_log(model.config.audit.path);
    if (entry.is_directory || is_output || own.contains(entry.name)) continue;

    CAIRN_ASSIGN_OR_RETURN(const std::string content,
                           env::ReadFile(directory.fs(), directory.PathOf(model.File(entry.name)),
                                         kMaxSharedFileBytes));
    CAIRN_RETURN_IF_ERROR(
        env::ReplacePrivateFile(directory.fs(), env::JoinPath(target, entry.name), content));
  }
  return absl::OkStatus();
}

// The directory gets its name when it is complete.
absl::Status WriteNewNode(ClusterDirectory& directory, const std::string& name,
                          const SettingChanges& changes) {
  const DefinedNode& model = directory.nodes().front();
  CAIRN_ASSIGN_OR_RETURN(std::string config, directory.Read(model.File("cairn.yaml")));
  if (model.is_local) {
    config = absl::StrReplaceAll(config, {{"/" + model.name + "/", "/" + name + "/"}});
  }
  CAIRN_ASSIGN_OR_RETURN(
      config, ChangeSettings(config, changes, directory.PathOf(model.File("cairn.yaml"))));

  const std::string unfinished = directory.PathOf(name + ".new");
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(directory.fs(), unfinished));
  CAIRN_RETURN_IF_ERROR(CopySharedFiles(directory, model, unfinished));
  CAIRN_RETURN_IF_ERROR(
      env::ReplacePrivateFile(directory.fs(), env::JoinPath(unfinished, "cairn.yaml"), config));
  return directory.Rename(name + ".new", name);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> AddDefinedNode(ClusterDirectory& directory,
                                                        const std::string& address) {
  CAIRN_ASSIGN_OR_RETURN(const auto given, ParseNodeAddresses({address}));
  const auto has_address = [&given](const DefinedNode& node) {
    return given.size() == 1 && RpcAddressOf(node.address) == RpcAddressOf(given.front());
  };
  if (std::ranges::any_of(directory.nodes(), has_address)) return std::vector<std::string>();

  CAIRN_ASSIGN_OR_RETURN(const std::string name, ChooseUnusedName(directory));
  CAIRN_ASSIGN_OR_RETURN(const env::HostPort added, ParseFreeAddress(directory, address, name));
  CAIRN_ASSIGN_OR_RETURN(const Authorities authorities, LoadAuthorities(directory));
  CAIRN_RETURN_IF_ERROR(RequireOwnCertificate(directory, authorities, directory.nodes().front()));
  NewNodeSettings settings = PlanNewNode(directory, name, added);

  // With join addresses alone, a single node that has not started yet would never form a cluster.
  SettingChanges of_others;
  const bool is_second =
      directory.nodes().size() == 1 && !directory.nodes().front().config.is_told_to_join();
  if (is_second) {
    settings.changes["bootstrap_expect"] = 2;
    of_others["bootstrap_expect"] = 2;
  }
  CAIRN_RETURN_IF_ERROR(IssueNodeCertificate(directory, name, {added.host}));
  CAIRN_RETURN_IF_ERROR(WriteNewNode(directory, name, settings.changes));

  for (const DefinedNode& node : directory.nodes()) {
    std::vector<std::string> join_addresses = node.config.start_join_addrs;
    join_addresses.push_back(GossipAddressOf(added));
    of_others["start_join_addrs"] = join_addresses;
    CAIRN_RETURN_IF_ERROR(directory.Configure(node, of_others));
  }
  CAIRN_RETURN_IF_ERROR(directory.ReadNodes());
  return std::move(settings.warnings);
}

absl::Status ReplaceDefinedNode(ClusterDirectory& directory, const std::string& replacement) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(replacement, absl::MaxSplits('=', 1));
  const std::string& name = parts.first;
  const auto node = std::ranges::find(directory.nodes(), name, &DefinedNode::name);
  if (node == directory.nodes().end()) {
    return absl::NotFoundError(base::StrCat(directory.path(), " has no node \"", name, "\""));
  }
  CAIRN_ASSIGN_OR_RETURN(const Authorities authorities, LoadAuthorities(directory));
  CAIRN_RETURN_IF_ERROR(RequireOwnCertificate(directory, authorities, *node));

  const env::HostPort before = node->address;
  env::HostPort after = before;
  if (replacement != name) {
    CAIRN_ASSIGN_OR_RETURN(after, ParseFreeAddress(directory, parts.second, name));
  }

  // The certificate may have further hosts, such as that of a load balancer.
  CertificateDirectory certificates = directory.CertificatesIn("certs");
  CAIRN_ASSIGN_OR_RETURN(const auto issued, certificates.ListIssued());
  if (after.host == before.host && issued.contains(name)) {
    CAIRN_RETURN_IF_ERROR(certificates.Reissue(name, issued.at(name).certificate.pem,
                                               certificates.AfterDays(kClusterNodeDays)));
  } else {
    std::vector<std::string> hosts;
    if (issued.contains(name)) hosts = security::HostsOf(issued.at(name).certificate);
    std::erase(hosts, before.host);
    std::erase(hosts, after.host);
    hosts.insert(hosts.begin(), after.host);
    CAIRN_RETURN_IF_ERROR(IssueNodeCertificate(directory, name, std::move(hosts)));
  }
  if (RpcAddressOf(after) == RpcAddressOf(before)) return absl::OkStatus();

  // The node's own address changes last, so that a second run still finds the old one.
  for (const DefinedNode& other : directory.nodes()) {
    std::vector<std::string> join_addresses = other.config.start_join_addrs;
    std::ranges::replace(join_addresses, GossipAddressOf(before), GossipAddressOf(after));
    if (join_addresses == other.config.start_join_addrs) continue;
    CAIRN_RETURN_IF_ERROR(directory.Configure(other, {{"start_join_addrs", join_addresses}}));
  }
  return directory.Configure(*node, AddressSettings(after, *node));
}

absl::Status RenewNodeCertificates(ClusterDirectory& directory) {
  CAIRN_RETURN_IF_ERROR(RequireOwnCertificates(directory));
  CAIRN_ASSIGN_OR_RETURN(const Authorities authorities, LoadAuthorities(directory));
  if (authorities.own.front().not_after_s <= directory.now_s())
    return absl::FailedPreconditionError("the CA has expired; replace it with --rotate-ca");

  CertificateDirectory certificates = directory.CertificatesIn("certs");
  CAIRN_ASSIGN_OR_RETURN(const auto issued, certificates.ListIssued());

  // UpdateNodeFiles replaces a revoked certificate.
  std::vector<std::string> names;
  for (const DefinedNode& node : directory.nodes()) {
    const bool is_revoked = issued.contains(node.name) && issued.at(node.name).is_revoked;
    if (!is_revoked) names.push_back(node.name);
  }
  return certificates.Renew(names, kClusterNodeDays).status();
}

absl::Status RequireOwnCertificates(ClusterDirectory& directory) {
  CAIRN_ASSIGN_OR_RETURN(const Authorities authorities, LoadAuthorities(directory));
  for (const DefinedNode& node : directory.nodes()) {
    CAIRN_RETURN_IF_ERROR(RequireOwnCertificate(directory, authorities, node));
  }
  return absl::OkStatus();
}

absl::Status RotateAdminPassword(ClusterDirectory& directory) {
  for (const DefinedNode& node : directory.nodes()) {
    const std::string expected = node.InstalledFile("admin-password");
    if (node.config.admin_password_file == expected) continue;
    return absl::FailedPreconditionError(
        base::StrCat("the admin_password_file of ", node.name, " is not ", expected));
  }
  return directory.Write("admin-password", NewAdminPasswordFile());
}

absl::StatusOr<bool> SetGossipKey(ClusterDirectory& directory, const std::string& key) {
  bool is_changed = false;
  for (const DefinedNode& node : directory.nodes()) {
    // A node without the setting has a keyring file of the operator.
    if (node.config.encrypt.empty() || node.config.encrypt == key) continue;
    CAIRN_RETURN_IF_ERROR(directory.Configure(node, {{"encrypt", key}}));
    is_changed = true;
  }
  return is_changed;
}

}  // namespace cairn::apps
