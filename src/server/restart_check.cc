#include "server/restart_check.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "archive/store_url.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cloud/digest.h"
#include "cluster/membership/gossip_files.h"
#include "cluster/plan/health/stop_check.h"
#include "env/files.h"
#include "env/host_port.h"
#include "env/posix.h"
#include "env/posix_error.h"
#include "env/text_file.h"
#include "security/tls/revoked_serials.h"
#include "server/membership_options.h"
#include "server/node_security.h"

namespace cairn::server {
namespace {

constexpr int64_t kRestartPollNs = 1'000'000'000;
// A certificate becomes valid, or expires, without a change of its file.
constexpr int64_t kVerdictLifeNs = 10'000'000'000;

// A member does not use the first three, and SIGHUP applies the others.
constexpr std::array<std::string_view, 6> kSettingsWithoutRestart = {
    "start_join_addrs", "bootstrap_expect", "encrypt",
    "log_level",        "max_connections",  "max_connections_per_address"};

std::vector<std::string> ChangedSettings(const ServerConfig& running, const ServerConfig& next) {
  std::vector<std::string> changed;
  for (const ConfigKey& key : ConfigKeys()) {
    const bool needs_restart = !std::ranges::contains(kSettingsWithoutRestart, key.name);
    if (needs_restart && key.show(running) != key.show(next)) changed.emplace_back(key.name);
  }
  return changed;
}

absl::Status CheckNewLogPath(std::string_view setting, const std::string& now,
                             const std::string& next) {
  if (next.empty() || next == now) return absl::OkStatus();
  const bool exists = ::access(next.c_str(), F_OK) == 0;
  if (::access((exists ? next : env::DirName(next)).c_str(), W_OK) == 0) return absl::OkStatus();
  return env::PosixError(errno, base::StrCat("write the ", setting), next);
}

// The running node proves that its own locations work.
absl::Status CheckNewLocations(env::FileSystem& fs, env::Executor& executor,
                               const ServerConfig& running, const ServerConfig& next) {
  if (next.data_dir != running.data_dir) {
    const auto identity = fs.Stat(env::JoinPath(next.data_dir, "cairn.json"));
    if (!identity.ok()) {
      return absl::FailedPreconditionError(
          base::StrCat("it would start without its records: they are in ", running.data_dir,
                       ", but data_dir is now ", next.data_dir));
    }
  }
  CAIRN_RETURN_IF_ERROR(CheckNewLogPath("log_file", running.log_file, next.log_file));
  CAIRN_RETURN_IF_ERROR(CheckNewLogPath("audit_log", running.audit.path, next.audit.path));

  if (next.archive.url.empty() || next.archive.url == running.archive.url) return absl::OkStatus();
  return archive::OpenStore(next.archive, {.executor = &executor,
                                           .fs = &fs,
                                           .clock = &env::SystemClock(),
                                           .random = &env::SystemRandom()})
      .status();
}

nlohmann::ordered_json DigestsOf(env::FileSystem& fs, const ServerConfig& config) {
  nlohmann::ordered_json digests = {{"config_file", config.file_digest}};
  for (const auto& [setting, path] : TlsFilesBySetting(config)) {
    // Check reports a file that cannot be read.
    const auto text = env::ReadTextFile(fs, path, security::kMaxPemBytes);
    if (text.ok()) digests[setting] = cloud::Sha256Hex(*text);
  }
  return digests;
}

}  // namespace

void RestartCheck::Start() {
  dependencies_.executor->Post([this] { Poll(); });
}

void RestartCheck::Stop(absl::AnyInvocable<void()> done) {
  dependencies_.executor->Post([this, done = std::move(done)]() mutable {
    dependencies_.executor->Cancel(timer_);
    done();
  });
}

void RestartCheck::Poll() {
  timer_ = dependencies_.executor->PostAfter(kRestartPollNs, [this] { Poll(); });
  const absl::Status status = Check();
  if (status == reported_) return;

  reported_ = status;
  finding_ = nullptr;
  if (status.ok()) return;
  finding_ = dependencies_.add_finding(base::StrCat(cluster::kRestartTrouble, status.message()));
  dependencies_.logger->Log(monitoring::LogModule::kServer, monitoring::LogLevel::kWarn,
                            "the node could not restart",
                            {{"error", std::string(status.message())}});
}

absl::StatusOr<ServerConfig> RestartCheck::ReadNextConfig() const {
  if (!dependencies_.reread) return *dependencies_.running;
  return dependencies_.reread();
}

absl::Status RestartCheck::Check() {
  CAIRN_ASSIGN_OR_RETURN(const ServerConfig next, ReadNextConfig());
  // With ignore_security_mode it would start, but that must not look like a healthy cluster.
  CAIRN_RETURN_IF_ERROR(
      cluster::CheckSecurity(dependencies_.cluster_settings(), SecurityModeOf(next)));
  CAIRN_RETURN_IF_ERROR(cluster::ReadKeyring(*dependencies_.fs, KeyringFileOf(next)).status());
  CAIRN_RETURN_IF_ERROR(
      CheckNewLocations(*dependencies_.fs, *dependencies_.executor, *dependencies_.running, next));
  return CheckSecurityFiles(next);
}

absl::Status RestartCheck::CheckSecurityFiles(const ServerConfig& next) {
  const SecurityFiles::Options options = SecurityFiles::OptionsFor(next);
  CAIRN_ASSIGN_OR_RETURN(SecurityFiles::Texts texts,
                         SecurityFiles::Read(*dependencies_.fs, options));
  CAIRN_ASSIGN_OR_RETURN(const env::HostPort own,
                         env::ParseHostPort(AdvertisedAddress(next, dependencies_.bound_address)));

  const int64_t now_ns = dependencies_.clock->MonotonicNs();
  const base::MutexLock lock(mutex_);
  const bool holds = verdict_ && verdict_->config_digest == next.file_digest &&
                     verdict_->texts == texts && now_ns - verdict_->made_ns < kVerdictLifeNs;
  if (holds) return verdict_->status;

  absl::Status status = SecurityFiles::Check(*dependencies_.fs, options, texts, own.host);
  verdict_ = Verdict{.config_digest = next.file_digest,
                     .texts = std::move(texts),
                     .made_ns = now_ns,
                     .status = status};
  return status;
}

nlohmann::ordered_json RestartCheck::Describe() {
  const ServerConfig& running = *dependencies_.running;
  nlohmann::ordered_json files = {{"digests", nlohmann::ordered_json::object()},
                                  {"changed_settings", nlohmann::ordered_json::array()}};
  if (const auto next = ReadNextConfig(); next.ok()) {
    files["digests"] = DigestsOf(*dependencies_.fs, *next);
    files["changed_settings"] = ChangedSettings(running, *next);
  }

  const auto on_disk =
      security::ReadTlsIdentity(*dependencies_.fs, SecurityFiles::OptionsFor(running).tls);
  files["loaded"] = on_disk.ok() && *on_disk == dependencies_.security->tls_in_use();
  // The node has loaded this list, so it is intact.
  files["revoked"] =
      security::ReadRevokedSerials(dependencies_.security->tls_in_use().server.revocations)
          .value_or(security::RevokedSerials());
  files["restart_error"] = std::string(Check().message());
  return files;
}

}  // namespace cairn::server
