#include "apps/queues/job_command.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <future>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "apps/interrupt.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

constexpr int kExitOfSignals = 128;
constexpr auto kJobCheckInterval = std::chrono::milliseconds(50);
// Between SIGTERM and SIGKILL, at the time limit.
constexpr auto kJobGracePeriod = std::chrono::seconds(5);

// A second shell signals the job's processes, so that this also happens if the worker dies. It
// reads "TERM" or "KILL" from a pipe that only the worker can write; the end of the pipe means
// "KILL". Programs such as timeout(1) have process groups of their own, which only /proc reveals.
constexpr std::string_view kJobWatchdog = R"sh(
trap '' TERM
signal_session() {
  signal=$1 found=
  kill -s "$signal" -- "-$session"
  read -r own rest </proc/self/stat && [ "$own" = $$ ] || return
  for file in /proc/[0-9]*/stat; do
    read -r line <"$file" || continue
    set -- ${line##*) }
    [ "$4" = "$session" ] && [ "$3" != "$session" ] && [ "$1" != Z ] || continue
    kill -s "$signal" "${line%% *}" && found=yes
  done
  [ -n "$found" ]
} 2>/dev/null
while read -r order && [ "$order" = TERM ]; do signal_session TERM; done
for round in 1 2 3 4 5 6 7 8 9 10; do signal_session KILL || break; done
)sh";

// Returns 0 or an errno value.
int SpawnJobShell(std::string& command, int input, char* const* environment, pid_t& child) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  // This process ignores SIGPIPE, on which pipelines depend.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  sigaddset(&signals, SIGTSTP);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID);
  std::string name = "sh";
  std::string flag = "-c";
  const std::array<char*, 4> arguments = {name.data(), flag.data(), command.data(), nullptr};
  const int error =
      posix_spawn(&child, "/bin/sh", &files, &attributes, arguments.data(), environment);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

// With WNOWAIT the child stays a zombie, so its id cannot be reused. Returns -1 after an error.
int AwaitJobChild(pid_t child, int options = 0) {
  siginfo_t info{};
  while (waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | options) < 0) {
    if (errno != EINTR) return -1;
  }
  return info.si_code == CLD_EXITED ? info.si_status : kExitOfSignals + info.si_status;
}

// If the watchdog cannot be reached, only the shell's own process group gets the signal.
void SignalJob(pid_t child, int watchdog_input, int signal) {
  const std::string_view order = signal == SIGTERM ? "TERM\n" : "KILL\n";
  const bool is_ordered = write(watchdog_input, order.data(), order.size()) == std::ssize(order);
  if (!is_ordered || signal == SIGKILL) kill(-child, signal);
}

JobExit SuperviseJob(pid_t child, int watchdog_input, const Job& job, int64_t limit_ms) {
  using Cause = JobExit::Cause;
  auto ended = std::async(std::launch::async, AwaitJobChild, child, WNOWAIT);
  const auto limit = std::chrono::steady_clock::now() + std::chrono::milliseconds(limit_ms);
  Cause cause = Cause::kOwn;
  while (ended.wait_for(kJobCheckInterval) != std::future_status::ready) {
    if (!job.IsLocked() || InterruptedAgain()) {
      cause = job.IsLocked() ? Cause::kInterrupt : Cause::kLockLost;
      break;
    }
    const auto now = std::chrono::steady_clock::now();
    if (limit_ms == 0 || now < limit) continue;
    if (std::exchange(cause, Cause::kTimeLimit) == Cause::kOwn)
      SignalJob(child, watchdog_input, SIGTERM);
    if (now > limit + kJobGracePeriod) break;
  }
  if (cause != Cause::kOwn) SignalJob(child, watchdog_input, SIGKILL);
  return {cause, ended.get()};
}

absl::StatusOr<JobExit> SuperviseWithWatchdog(pid_t child, const Job& job, int64_t limit_ms) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "cannot create a pipe");
  const absl::Cleanup closes = [&ends] {
    for (const int end : ends) close(end);
  };
  std::string script = base::StrCat("session=", child, kJobWatchdog);
  pid_t watchdog = 0;
  if (const int error = SpawnJobShell(script, ends[0], environ, watchdog); error != 0)
    return absl::ErrnoToStatus(error, "cannot start /bin/sh");
  const JobExit result = SuperviseJob(child, ends[1], job, limit_ms);
  // Otherwise it ends when it has killed the job's processes.
  if (result.cause == JobExit::Cause::kOwn) kill(watchdog, SIGKILL);
  AwaitJobChild(watchdog);
  return result;
}

}  // namespace

absl::StatusOr<JobExit> RunJobCommand(std::string command, const Job& job, std::string_view input,
                                      int64_t limit_ms) {
  // Unlike a pipe, a file cannot block this process if the command does not read it.
  const int file = memfd_create("job", MFD_CLOEXEC);
  if (file < 0) return absl::ErrnoToStatus(errno, "cannot create the command's input");
  const absl::Cleanup closes = [file] { close(file); };
  for (size_t at = 0; at < input.size();) {
    const ssize_t written =
        pwrite(file, input.data() + at, input.size() - at, static_cast<off_t>(at));
    if (written < 0) return absl::ErrnoToStatus(errno, "cannot write the command's input");
    at += static_cast<size_t>(written);
  }

  const OwnedRecord& record = job.record();
  std::array added = {base::StrCat("CAIRN_JOB_TOPIC=", record.topic),
                      base::StrCat("CAIRN_JOB_PARTITION=", record.partition),
                      base::StrCat("CAIRN_JOB_OFFSET=", record.offset),
                      base::StrCat("CAIRN_JOB_DELIVERY_COUNT=", job.delivery_count())};
  std::vector<char*> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (!std::string_view(*variable).starts_with("CAIRN_JOB_")) environment.push_back(*variable);
  }
  for (std::string& variable : added) environment.push_back(variable.data());
  environment.push_back(nullptr);

  pid_t child = 0;
  if (const int error = SpawnJobShell(command, file, environment.data(), child); error != 0) {
    return absl::ErrnoToStatus(error, "cannot start /bin/sh");
  }
  auto result = SuperviseWithWatchdog(child, job, limit_ms);
  if (!result.ok()) kill(-child, SIGKILL);
  if (AwaitJobChild(child) < 0) return absl::ErrnoToStatus(errno, "cannot wait for the command");
  return result;
}

}  // namespace cairn::apps
