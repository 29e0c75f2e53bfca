// cairn certs init|issue|renew|revoke: a minimal certificate authority, in a directory.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "apps/certificate_files.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/setup/authorities.h"
#include "base/json.h"
#include "env/posix.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct CertsFlags {
  std::string directory = "certs";
  std::string name;
  bool node = false;
  std::vector<std::string> hosts;
  std::vector<std::string> revoked;
  std::vector<std::string> renewed;
  int64_t days = 0;
  OutputFormat output = OutputFormat::kText;
};

void Print(const std::vector<std::string>& files, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    std::cout << base::DumpJson(Json{{"files", files}}) << '\n';
    return;
  }
  for (const std::string& file : files) std::cout << file << '\n';
}

CertificateDirectory::Files Issue(CertificateDirectory& directory, const CertsFlags& flags) {
  security::CertificateRequest request = {.common_name = flags.name, .server = flags.node};
  if (flags.node) {
    request.hosts = flags.hosts.empty() ? std::vector<std::string>{"localhost", "127.0.0.1", "::1"}
                                        : flags.hosts;
  }
  return directory.Issue(std::move(request), flags.days);
}

// The directory of `cairn cluster init` that has this CA, if there is one.
std::optional<std::string> FindClusterDirectory(const CertsFlags& flags) {
  std::error_code error;  // the advice is then the general one
  const std::filesystem::path cluster =
      std::filesystem::canonical(flags.directory, error).parent_path();
  if (error || !std::filesystem::exists(cluster / "admin-password", error)) return std::nullopt;
  return cluster.string();
}

CertificateDirectory::Files Renew(CertificateDirectory& directory, const CertsFlags& flags) {
  CertificateDirectory::Files files = directory.Renew(flags.renewed, flags.days);
  const std::optional<std::string> cluster = FindClusterDirectory(flags);
  const auto is_node = [](const std::string& name) { return name.starts_with("node-"); };
  if (files.ok() && cluster && std::ranges::any_of(flags.renewed, is_node)) {
    std::cerr << "warning: a node keeps its old certificate until you run `cairn cluster update "
              << *cluster << "`\n";
  }
  return files;
}

CertificateDirectory::Files Revoke(CertificateDirectory& directory, const CertsFlags& flags) {
  CertificateDirectory::Files files = RevokeUnderEveryAuthority(
      directory.fs(), flags.directory, directory.now_s(), flags.revoked, flags.days);
  if (!files.ok() || flags.revoked.empty()) return files;

  const std::optional<std::string> cluster = FindClusterDirectory(flags);
  std::cerr << "warning: the revocation is not in effect until "
            << (cluster ? "you run `cairn cluster update " + *cluster + "`"
                        : "every node has the list in server_tls_crl_file and peer_tls_crl_file")
            << '\n';
  return files;
}

// Adds one subcommand whose work is `work(directory, flags)`.
template <typename Work>
CLI::App* AddSubcommand(CLI::App& parent, Chosen& chosen, const char* name, const char* what,
                        const std::shared_ptr<CertsFlags>& flags, int64_t days, Work work) {
  CLI::App* command = parent.add_subcommand(name, what);
  flags->days = days;
  command
      ->add_option("--dir", flags->directory,
                   "Directory containing the certificate authority (CA) and its certificates")
      ->type_name("DIR")
      ->capture_default_str();
  constexpr int64_t kCentury = 36'500;
  AddNumber(*command, "--days", flags->days, base::unit::kDays, "Validity period in days")
      ->type_name("DAYS")
      ->check(CLI::Range(int64_t{1}, kCentury))
      ->capture_default_str();
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags, work] {
    const auto fs = env::NewPosixFileSystem();
    CertificateDirectory directory(*fs, flags->directory, env::SystemClock().WallMs() / 1000);
    const CertificateDirectory::Files files = work(directory, *flags);
    if (!files.ok()) return Fail(chosen, files.status());
    Print(*files, flags->output);
    return kDone;
  });
  return command;
}

void AddInit(CLI::App& certs, Chosen& chosen) {
  auto flags = std::make_shared<CertsFlags>();
  flags->name = "cairn development CA";
  AddSubcommand(certs, chosen, "init", "Create a certificate authority (CA): ca.pem and ca-key.pem",
                flags, 3650,
                [](CertificateDirectory& directory, const CertsFlags& given) {
                  return directory.Init(given.name, given.days);
                })
      ->add_option("--name", flags->name, "Common name of the CA")
      ->type_name("NAME")
      ->capture_default_str();
}

void AddIssue(CLI::App& certs, Chosen& chosen) {
  auto flags = std::make_shared<CertsFlags>();
  CLI::App* issue = AddSubcommand(certs, chosen, "issue",
                                  "Issue a client certificate, or a node certificate with --node. "
                                  "Writes NAME.pem and NAME-key.pem",
                                  flags, 365, Issue);
  issue
      ->add_option(
          "NAME", flags->name,
          "Common name, which identifies the client in the policy. Also used for the file names")
      ->required();
  CLI::Option* node =
      issue->add_flag("--node", flags->node,
                      "Issue a node certificate, valid for both server and client authentication");
  issue
      ->add_option("--host", flags->hosts,
                   "Host name or IP address of the node; may be repeated (default: localhost, "
                   "127.0.0.1 and ::1)")
      ->type_name("HOST")
      ->allow_extra_args(false)
      ->needs(node);
}

void AddRenew(CLI::App& certs, Chosen& chosen) {
  auto flags = std::make_shared<CertsFlags>();
  AddSubcommand(certs, chosen, "renew",
                "Replace NAME.pem with a certificate that has the same key, names and hosts, and a "
                "new validity period",
                flags, 365, Renew)
      ->add_option("NAME", flags->renewed, "Name of a certificate in the directory")
      ->required();
}

void AddRevoke(CLI::App& certs, Chosen& chosen) {
  auto flags = std::make_shared<CertsFlags>();
  AddSubcommand(
      certs, chosen, "revoke",
      "Revoke certificates. Adds them to revoked.txt and writes the revocation list ca-crl.pem. "
      "Without NAME, only renews the list, which you must do before it expires",
      flags, 30, Revoke)
      ->add_option("NAME", flags->revoked,
                   "Name of a certificate in the directory, or the path of a certificate file");
}

}  // namespace

void AddCertsCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* certs = app.add_subcommand(
      "certs", "Manage a minimal certificate authority (CA). Does not require a server");
  certs->require_subcommand(1);
  AddInit(*certs, chosen);
  AddIssue(*certs, chosen);
  AddRenew(*certs, chosen);
  AddRevoke(*certs, chosen);
}

}  // namespace cairn::apps
