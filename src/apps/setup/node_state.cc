#include "apps/setup/node_state.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "apps/command.h"
#include "apps/setup/authorities.h"
#include "apps/setup/node_address.h"
#include "apps/setup/node_trust.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cloud/digest.h"
#include "security/tls/revoked_serials.h"
#include "security/users/user.h"

namespace cairn::apps {
namespace {

using DeployedKind = DeployedState::Kind;

// After ten wrong passwords, a node delays each login by 5 s.
constexpr double kInspectTimeoutS = 7;

// "" unless `path` leads to a string.
std::string TextAt(const nlohmann::json& json, const std::string& path) {
  const nlohmann::json::json_pointer pointer(path);
  const bool is_text = json.contains(pointer) && json[pointer].is_string();
  return is_text ? json[pointer].get<std::string>() : "";
}

absl::StatusOr<std::set<std::string>> FindOutdatedFiles(const ClusterDirectory& directory,
                                                        const DefinedNode& node,
                                                        const nlohmann::json& diagnostics) {
  std::set<std::string> files;
  if (TextAt(diagnostics, "/files/digests/config_file") != node.config.file_digest) {
    files.insert("cairn.yaml");
  }

  const std::string prefix = node.installed + "/";
  for (const auto& [setting, path] : server::TlsFilesBySetting(node.config)) {
    // Some other tool may maintain a file on the machine.
    if (!path.starts_with(prefix)) continue;
    const std::string file = path.substr(prefix.size());
    CAIRN_ASSIGN_OR_RETURN(const auto text, directory.ReadIfPresent(node.File(file)));
    if (!text) continue;

    const std::string deployed = TextAt(diagnostics, "/files/digests/" + setting);
    if (deployed != cloud::Sha256Hex(*text)) files.insert(file);
  }
  return files;
}

bool PassesMemberCheck(const nlohmann::json& diagnostics) {
  const nlohmann::json passed = {{"name", "member"}, {"ok", true}};
  return diagnostics.contains("health") &&
         std::count(diagnostics["health"].begin(), diagnostics["health"].end(), passed) > 0;
}

bool HasNewTlsSettings(const DefinedNode& node, const nlohmann::json& diagnostics) {
  for (const auto& [setting, path] : server::TlsFilesBySetting(node.config)) {
    if (TextAt(diagnostics, "/config/" + setting) != path) return true;
  }
  return false;
}

// A revocation that the node has and its files lack; "" if there is none.
absl::StatusOr<std::string> FindLostRevocation(const ClusterDirectory& directory,
                                               const DefinedNode& node,
                                               const nlohmann::json& report) {
  const std::string& setting = node.config.server_tls.revocations;
  const bool is_own_list = setting.empty() || setting == node.InstalledFile("crl.pem");
  if (!is_own_list || !report.contains("revoked")) return "";
  CAIRN_ASSIGN_OR_RETURN(const auto text, directory.ReadIfPresent(node.File("crl.pem")));
  CAIRN_ASSIGN_OR_RETURN(auto kept,
                         security::ReadRevokedSerials(setting.empty() ? "" : text.value_or("")));
  CAIRN_ASSIGN_OR_RETURN(const auto trusted, ReadCertificateFile(directory, "certs/ca.pem"));

  for (const security::Certificate& authority : trusted) {
    const auto serials = report["revoked"].find(authority.subject);
    if (serials == report["revoked"].end()) continue;
    for (const nlohmann::json& serial : *serials) {
      if (!serial.is_string() || kept[authority.subject].contains(serial.get<std::string>()))
        continue;
      return base::StrCat(serial.get<std::string>(), " of \"", authority.subject, "\"");
    }
  }
  return "";
}

// Why outdated files must not be replaced; "" if they may.
absl::StatusOr<std::string> FindLoss(const ClusterDirectory& directory, const DefinedNode& node,
                                     const std::set<std::string>& files,
                                     const nlohmann::json& diagnostics) {
  const std::string data_dir = TextAt(diagnostics, "/config/data_dir");
  if (files.contains("cairn.yaml") && data_dir != node.config.data_dir) {
    return base::StrCat("its records are in ", data_dir, "; set that data_dir in ",
                        directory.PathOf(node.File("cairn.yaml")));
  }
  if (files.contains("ca.pem") || files.contains("node.pem")) {
    CAIRN_ASSIGN_OR_RETURN(
        const bool is_ahead,
        IsAheadInRotation(directory, node, TextAt(diagnostics, "/files/digests/peer_tls_ca_file")));
    if (is_ahead) return "it has taken a later step of the CA rotation; use the current directory";
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string revocation,
                         FindLostRevocation(directory, node, diagnostics["files"]));
  if (revocation.empty()) return "";
  return base::StrCat("it has revoked the certificate ", revocation,
                      ", which this directory has not; use the current directory, or add the "
                      "number to its revoked.txt");
}

std::string FindDroppedSettings(const DefinedNode& node, const nlohmann::json& diagnostics) {
  const server::ServerConfig defaults;
  std::vector<std::string> lacking;
  for (const server::ConfigKey& key : server::ConfigKeys()) {
    const std::string name(key.name);
    const std::string running = TextAt(diagnostics, "/config/" + name);
    const bool is_only_there = !running.empty() && running != key.show(defaults) &&
                               key.show(node.config) == key.show(defaults);
    if (is_only_there && !name.starts_with("bootstrap")) lacking.push_back(name);
  }
  return base::JoinItems(lacking, ", ");
}

absl::StatusOr<DeployedState> CompareWithDiagnostics(const ClusterDirectory& directory,
                                                     const DefinedNode& node,
                                                     const nlohmann::json& diagnostics) {
  if (!diagnostics.is_object() || !diagnostics.contains("files")) {
    return DeployedState{.kind = DeployedKind::kBlocked,
                         .step = "it cannot report its files; upgrade it to 0.7, or use --offline"};
  }
  const nlohmann::json& report = diagnostics["files"];
  if (!report.is_object()) {
    return DeployedState{.kind = DeployedKind::kLoading, .step = "it is starting"};
  }

  CAIRN_ASSIGN_OR_RETURN(const auto files, FindOutdatedFiles(directory, node, diagnostics));
  CAIRN_ASSIGN_OR_RETURN(const std::string loss, FindLoss(directory, node, files, diagnostics));
  if (!loss.empty())
    return DeployedState{.kind = DeployedKind::kBlocked, .step = loss, .would_lose = true};

  if (!files.empty()) {
    const bool needs_restart = HasNewTlsSettings(node, diagnostics);
    return DeployedState{
        .kind = DeployedKind::kOutdated,
        .step = base::StrCat("copy ", base::JoinItems(files, ", "), " to ", node.installed,
                             needs_restart ? ", and restart it" : ""),
        .has_new_key = files.contains("node-key.pem"),
        .dropped_settings =
            files.contains("cairn.yaml") ? FindDroppedSettings(node, diagnostics) : ""};
  }

  if (const std::string error = TextAt(report, "/restart_error"); !error.empty()) {
    return DeployedState{.kind = DeployedKind::kBlocked, .step = "correct its files: " + error};
  }
  const nlohmann::json changed = report.value("changed_settings", nlohmann::json::array());
  if (!changed.empty()) {
    return DeployedState{.kind = DeployedKind::kNeedsRestart,
                         .step = "restart it, for the settings " + base::DumpJson(changed)};
  }
  if (report.value("loaded", nlohmann::json()) != true) {
    return DeployedState{.kind = DeployedKind::kLoading,
                         .step = "it has not loaded its certificates; see its log"};
  }
  return DeployedState{.kind = DeployedKind::kCurrent};
}

absl::StatusOr<Admin> LogIn(const ClusterDirectory& directory, const DefinedNode& node,
                            const std::string& password_file) {
  ClientFlags flags;
  flags.address = RpcAddressOf(node.address);
  flags.tls.ca_file = directory.PathOf("certs/ca.pem");
  flags.user = security::kAdminUser;
  flags.password_file = password_file;
  flags.timeout_s = kInspectTimeoutS;

  CAIRN_ASSIGN_OR_RETURN(ClientOptions options, OptionsOf(flags));
  CAIRN_ASSIGN_OR_RETURN(auto client, Client::Create(std::move(options)));
  return Admin(std::move(client));
}

std::string CopyAllStep(const ClusterDirectory& directory, const DefinedNode& node) {
  return base::StrCat("copy ", directory.PathOf(node.name), "/* to ", node.installed);
}

DeployedState Unverified(const ClusterDirectory& directory, const DefinedNode& node,
                         std::string_view why) {
  return {.kind = DeployedKind::kUnverified,
          .step = base::StrCat("it is running, but ", why,
                               "; use the cluster's current directory; if this is the one, ",
                               node.is_local ? "" : CopyAllStep(directory, node) + " and ",
                               "restart the node yourself")};
}

// Nullopt if the node accepts none of them.
absl::StatusOr<std::optional<DeployedState>> InspectWithEarlierPasswords(
    const ClusterDirectory& directory, const DefinedNode& node) {
  CAIRN_ASSIGN_OR_RETURN(const auto passwords, ListEarlierPasswords(directory));
  for (const std::string& password_file : passwords) {
    CAIRN_ASSIGN_OR_RETURN(Admin admin, LogIn(directory, node, password_file));
    const absl::StatusOr<std::string> diagnostics = admin.GetDiagnostics(0);
    if (!diagnostics.ok()) continue;

    CAIRN_ASSIGN_OR_RETURN(DeployedState state,
                           CompareWithDiagnostics(directory, node, base::ParseJson(*diagnostics)));
    state.is_verified = true;
    if (state.would_lose) return state;
    state.kind = DeployedKind::kOutdated;
    state.step = CopyAllStep(directory, node) + "; it has another admin-password";
    return state;
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<Admin> AdminOfNode(const ClusterDirectory& directory, const DefinedNode& node) {
  return LogIn(directory, node, directory.PathOf("admin-password"));
}

absl::StatusOr<DeployedState> InspectNode(const ClusterDirectory& directory,
                                          const DefinedNode& node) {
  CAIRN_ASSIGN_OR_RETURN(Admin admin, AdminOfNode(directory, node));
  absl::StatusOr<std::string> diagnostics = admin.GetDiagnostics(0);
  if (absl::IsUnauthenticated(diagnostics.status())) {
    CAIRN_ASSIGN_OR_RETURN(auto state, InspectWithEarlierPasswords(directory, node));
    if (state) return *std::move(state);
    // The node may have loaded the new password meanwhile.
    CAIRN_ASSIGN_OR_RETURN(admin, AdminOfNode(directory, node));
    diagnostics = admin.GetDiagnostics(0);
  }
  const absl::Status& error = diagnostics.status();

  if (absl::IsUnauthenticated(error))
    return Unverified(directory, node, "it has another admin-password");
  if (absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error)) {
    CAIRN_ASSIGN_OR_RETURN(const std::string mismatch, FindMismatch(directory, node));
    if (!mismatch.empty()) return Unverified(directory, node, mismatch);
    return DeployedState{
        .kind = DeployedKind::kSilent,
        .step = base::StrCat(node.is_local ? "" : CopyAllStep(directory, node) + ", and ",
                             "start it, or delete its directory if it is retired (",
                             error.message(), ")")};
  }
  if (!error.ok()) {
    return DeployedState{.kind = DeployedKind::kBlocked, .step = std::string(error.message())};
  }

  const nlohmann::json report = base::ParseJson(*diagnostics);
  CAIRN_ASSIGN_OR_RETURN(DeployedState state, CompareWithDiagnostics(directory, node, report));
  state.is_verified = true;
  state.accepts_login = true;
  state.is_member = PassesMemberCheck(report);
  return state;
}

}  // namespace cairn::apps
