#include "apps/queues/job_command.h"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

constexpr int kExitOfSignals = 128;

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
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  std::string name = "sh";
  std::string flag = "-c";
  const std::array<char*, 4> arguments = {name.data(), flag.data(), command.data(), nullptr};
  const int error =
      posix_spawn(&child, "/bin/sh", &files, &attributes, arguments.data(), environment);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

}  // namespace

absl::StatusOr<int> RunJobCommand(std::string command, const Job& job, std::string_view input) {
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
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return absl::ErrnoToStatus(errno, "cannot wait for the command");
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : kExitOfSignals + WTERMSIG(status);
}

}  // namespace cairn::apps
