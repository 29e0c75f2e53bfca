// RestartCheck: whether the node's next start would accept the files that are on its disk now.
//
// A running node keeps its last valid configuration and certificates, so it would otherwise look
// healthy until its next restart. Thread-safe; every function may block for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "monitoring/logger.h"
#include "server/security_files.h"
#include "server/server_config.h"

namespace cairn::server {

class RestartCheck {
 public:
  // All of them outlive Stop.
  struct Dependencies {
    env::FileSystem* fs;
    const env::Clock* clock;
    env::Executor* executor;
    monitoring::Logger* logger;
    const ServerConfig* running;
    const SecurityFiles* security;
    // Returns the configuration of the next start. Null: it is `running`.
    std::function<absl::StatusOr<ServerConfig>()> reread;
    std::string bound_address;
    // Shows a line to operators until the result is destroyed.
    std::function<std::shared_ptr<const void>(std::string line)> add_finding;
    std::function<cluster::ClusterSettings()> cluster_settings;
  };
  explicit RestartCheck(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Checks every second, and reports a failure in the log and as a finding.
  void Start();
  // `done` runs on the executor.
  void Stop(absl::AnyInvocable<void()> done);

  // Reads the files. Returns why the node would not start, or why its peers would then reject it.
  absl::Status Check();

  // The member "files" of the diagnostics, from which `cairn cluster update` learns what is
  // deployed:
  //   digests           the SHA-256 of the configuration file and each TLS file, by setting
  //   loaded            whether the node uses the TLS files that are on its disk
  //   revoked           the serial numbers in the list that it uses for clients, by CA
  //   changed_settings  the settings that take effect only with a restart
  //   restart_error     the result of Check, or ""
  nlohmann::ordered_json Describe();

 private:
  // Loading certificates and a policy takes long, so a verdict holds while its inputs do.
  struct Verdict {
    std::string config_digest;
    SecurityFiles::Texts texts;
    int64_t made_ns = 0;
    absl::Status status;
  };

  absl::StatusOr<ServerConfig> ReadNextConfig() const;
  absl::Status CheckSecurityFiles(const ServerConfig& next);
  void Poll();

  const Dependencies dependencies_;
  base::Mutex mutex_;
  std::optional<Verdict> verdict_ CAIRN_GUARDED_BY(mutex_);

  // These belong to the executor.
  absl::Status reported_;
  std::shared_ptr<const void> finding_;
  env::Executor::TimerId timer_ = 0;
};

}  // namespace cairn::server
