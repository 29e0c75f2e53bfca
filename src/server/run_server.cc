#include "server/run_server.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/check_hook.h"
#include "base/malloc_tuning.h"
#include "base/strings.h"
#include "cluster/node/registration.h"
#include "otel/grpc_log.h"
#include "otel/left_behind.h"
#include "otel/sdk_log.h"
#include "server/cpu_limit.h"
#include "server/leave_cluster.h"
#include "server/memory_budget.h"
#include "server/memory_limit.h"
#include "server/process_events.h"
#include "server/process_tuning.h"
#include "server/server.h"
#include "server/service_manager.h"

namespace cairn::server {
namespace {

sigset_t EndingSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  return signals;
}

// The exit code that tells systemd and others not to restart the node.
constexpr int kNeverServes = 2;
constexpr int kFailed = 1;

// Whether a start with this error will fail again until an operator changes the node's
// configuration, its machine or its data directory.
bool IsForGood(const absl::Status& failed) {
  return absl::IsInvalidArgument(failed) || absl::IsUnimplemented(failed);
}

int ExitCodeOf(cluster::NodeEnd end) {
  switch (end) {
    case cluster::NodeEnd::kCopied:
    case cluster::NodeEnd::kRefused:
    case cluster::NodeEnd::kOtherCluster:
      return kNeverServes;
    case cluster::NodeEnd::kRemoved:
    case cluster::NodeEnd::kGivesWay:
    case cluster::NodeEnd::kWentBack:
      break;
  }
  return 0;
}

bool HasSecrets(const ServerConfig& config) {
  return !config.server_tls.key.empty() || !config.peer_tls.key.empty() ||
         !config.encrypt.empty() || !config.keyring_file.empty();
}

// systemd waits until it hears that the server is ready. A failure to tell it is logged.
void Tell(std::string_view state, monitoring::Logger& logger) {
  const absl::Status told = TellServiceManager(state);
  if (told.ok()) return;
  logger.Log(
      monitoring::LogModule::kServer, monitoring::LogLevel::kWarn,
      "the service manager was not told",
      {{"state", std::string(state)}, {"error", std::string(base::StdView(told.message()))}});
}

// Ends the process when the stop hangs or the user insists. Each log that is closed extends the
// deadline, and that of systemd.
void Watch(monitoring::Logger& logger, int64_t deadline_ms,
           const std::atomic<uint64_t>& closed_logs, const std::atomic<bool>& stopped) {
  constexpr int64_t kReportMs = 5'000;
  int64_t reported_ms = 0;
  uint64_t closed = 0;
  const sigset_t signals = EndingSignals();
  constexpr int64_t kStepMs = 50;
  const timespec step{.tv_sec = 0, .tv_nsec = kStepMs * 1'000'000};
  for (int64_t waited_ms = 0; waited_ms < deadline_ms; waited_ms += kStepMs) {
    if (stopped) return;
    if (closed != closed_logs) {
      closed = closed_logs;
      deadline_ms = std::max(deadline_ms, waited_ms + kStopDeadlineMs);
      if (waited_ms - reported_ms >= kReportMs) {
        reported_ms = waited_ms;
        logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kInfo, "closing logs",
                   {{"closed", static_cast<int64_t>(closed)}});
        Tell(base::StrCat("EXTEND_TIMEOUT_USEC=", 2 * kStopDeadlineMs * 1'000), logger);
      }
    }
    if (sigtimedwait(&signals, nullptr, &step) > 0) {
      logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError,
                 "second signal: ending without a clean stop");
      logger.Flush();
      _exit(1);
    }
  }
  if (stopped) return;
  logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError,
             "the stop makes no progress: ending without closing the logs cleanly");
  logger.Flush();
  _exit(1);
}

// A failed check ends the process. The log names the check, and keeps the earlier lines.
class LogFailedCheck {
 public:
  explicit LogFailedCheck(monitoring::Logger& logger) {
    logger_ = &logger;
    base::SetCheckFailedHook([](const base::FailedCheck& failed) {
      monitoring::Logger& to = *logger_.load();
      to.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError, "check failed",
             {{"error", failed.why},
              {"check", failed.condition},
              {"at", failed.at},
              {"stack", failed.stack}});
      to.Flush();
    });
  }
  ~LogFailedCheck() { base::SetCheckFailedHook(nullptr); }
  LogFailedCheck(const LogFailedCheck&) = delete;
  LogFailedCheck& operator=(const LogFailedCheck&) = delete;

 private:
  static inline std::atomic<monitoring::Logger*> logger_{nullptr};  // the hook has no argument
};

std::string NameOf(int signal_number) { return signal_number == SIGINT ? "SIGINT" : "SIGTERM"; }

// A start recovers logs, which may take long. A stop signal does not wait for that: all
// acknowledged records are on the disk, as after a crash.
absl::StatusOr<std::unique_ptr<Server>> StartUnlessStopped(const ServerConfig& config,
                                                           monitoring::Logger& logger,
                                                           ProcessEvents& events,
                                                           const Server::Reread& reread,
                                                           Server::EndCallback on_end) {
  absl::StatusOr<std::unique_ptr<Server>> server;
  std::atomic<bool> started{false};
  std::thread starter([&] {
    server = Server::Start(config, logger, std::move(on_end), reread);
    started = true;
    events.Wake();
  });
  bool reload = false;
  while (!started) {
    const int signal_number = events.Next();
    reload |= signal_number == SIGHUP;
    if (signal_number != SIGTERM && signal_number != SIGINT) continue;
    logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kInfo,
               "stopped before it served", {{"signal", NameOf(signal_number)}});
    logger.Flush();
    _exit(0);
  }
  starter.join();
  if (reload) kill(getpid(), SIGHUP);  // send it again, now that the server can handle it
  return server;
}

// Returns the reread configuration, or the previous configuration when the new one is broken.
ServerConfig Reread(const std::function<absl::StatusOr<ServerConfig>()>& reread,
                    ServerConfig before, monitoring::Logger& logger) {
  if (!reread) return before;
  absl::StatusOr<ServerConfig> config = reread();
  if (config.ok()) return *std::move(config);
  logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError,
             "configuration refused, the last good one stays",
             {{"error", std::string(base::StdView(config.status().message()))}});
  return before;
}

// Serves until a signal asks for the end, and returns the signal's name. Returns "" when the node
// has ended.
std::string Serve(Server& server, ServerConfig config, monitoring::Logger& logger,
                  ProcessEvents& events,
                  const std::function<absl::StatusOr<ServerConfig>()>& reread,
                  const std::atomic<std::optional<cluster::NodeEnd>>& end) {
  while (!end.load()) {
    const int signal_number = events.Next();
    if (signal_number == SIGTERM || signal_number == SIGINT) return NameOf(signal_number);
    if (signal_number != SIGHUP) continue;
    logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kInfo, "reloading",
               {{"signal", std::string("SIGHUP")}});
    logger.Reopen();
    config = Reread(reread, std::move(config), logger);
    server.Reload(config);
  }
  return "";
}

// One life of the server. Returns the exit code, or nullopt when it has to be started again.
std::optional<int> RunOnce(const ServerConfig& config, monitoring::Logger& logger,
                           ProcessEvents& events,
                           const std::function<void(const std::string& address)>& ready,
                           const std::function<absl::StatusOr<ServerConfig>()>& reread) {
  std::atomic<std::optional<cluster::NodeEnd>> end{std::nullopt};
  auto server = StartUnlessStopped(config, logger, events, reread, [&](cluster::NodeEnd why) {
    end = why;
    events.Wake();
  });
  if (!server.ok()) {
    logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError, "cannot start",
               {{"code", absl::StatusCodeToString(server.status().code())},
                {"error", std::string(base::StdView(server.status().message()))}});
    return IsForGood(server.status()) ? kNeverServes : kFailed;
  }
  logger.Flush();  // a script that reads the address may read the log next
  if (ready) {
    ready((*server)->address());
    Tell(kReadyState, logger);
  }
  const std::string reason = Serve(**server, config, logger, events, reread, end);
  logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kInfo, "stopping",
             {{"signal", reason}});
  // A node that gives way to another cluster, or whose disk went back in time, starts again at
  // once.
  const bool gives_way = reason.empty() && end.load() == cluster::NodeEnd::kGivesWay;
  const bool again = gives_way || (reason.empty() && end.load() == cluster::NodeEnd::kWentBack);
  if (!again) Tell(kStoppingState, logger);
  std::atomic<bool> stopped{false};
  const int64_t deadline_ms = kStopDeadlineMs + (config.leave_on_stop ? kLeaveMs : 0);
  const auto closed_logs = (*server)->node().host().stopped_replicas();
  std::thread watchdog([&] { Watch(logger, deadline_ms, *closed_logs, stopped); });
  (*server)->Stop();
  if (gives_way) {
    const absl::Status forgotten = (*server)->node().registration().ForgetUnusedCluster();
    if (!forgotten.ok()) {
      logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kWarn,
                 "not giving way to the other cluster",
                 {{"error", std::string(base::StdView(forgotten.message()))}});
    }
  }
  server->reset();
  stopped = true;
  watchdog.join();
  if (again) return std::nullopt;
  const std::optional<cluster::NodeEnd> ended = end.load();
  const int exit_code = ended ? ExitCodeOf(*ended) : 0;
  if (otel::export_left_behind) {
    logger.Flush();
    _exit(exit_code);
  }
  return exit_code;
}

}  // namespace

int RunServer(const ServerConfig& config,
              const std::function<void(const std::string& address)>& ready,
              const std::function<absl::StatusOr<ServerConfig>()>& reread) {
  base::LimitArenas(DivideMemory(config, MemoryLimit()).limit, CpuLimit());
  KeepLoopbackFromProxies();
  ProcessEvents events;
  signal(SIGPIPE,
         SIG_IGN);  // a reader of our stderr that goes away must not take the server with it

  if (HasSecrets(config)) DenyCoreDumps();

  auto opened = monitoring::Logger::Open(
      {.levels = config.log_level, .format = config.log_format, .file = config.log_file});
  if (!opened.ok()) {
    monitoring::Logger::ToDescriptor(STDERR_FILENO, {.format = config.log_format})
        ->Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError, "cannot start",
              {{"code", absl::StatusCodeToString(opened.status().code())},
               {"error", base::StrCat("--log-file: ", base::StdView(opened.status().message()))}});
    return 1;
  }
  const std::unique_ptr<monitoring::Logger> logger = *std::move(opened);
  const LogFailedCheck log_failed_check(*logger);
  otel::SetGrpcLogSink([logger = logger.get()](const std::string& message) {
    logger->Log(monitoring::LogModule::kRpc, monitoring::LogLevel::kWarn, "grpc",
                {{"error", message}});
  });
  otel::SetSdkLogSink([logger = logger.get()](const std::string& message, uint64_t suppressed) {
    logger->Log(monitoring::LogModule::kServer, monitoring::LogLevel::kWarn, "opentelemetry",
                {{"error", message}, {"suppressed", static_cast<int64_t>(suppressed)}});
  });
  const auto silence = absl::MakeCleanup([] {
    otel::SetGrpcLogSink(nullptr);
    otel::SetSdkLogSink(nullptr);
  });
  bool first = true;
  while (true) {
    const auto exit_code = RunOnce(config, *logger, events, first ? ready : nullptr, reread);
    if (exit_code) return *exit_code;
    first = false;
  }
}

}  // namespace cairn::server
