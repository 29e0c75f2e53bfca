#include "process/child_process.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <thread>

#include "process/conditions.h"

namespace cairn::testing {

FinishedProcess RunCommand(const std::vector<std::string>& arguments, const std::string& input,
                           std::chrono::seconds limit) {
  // Files rather than pipes: nothing to deadlock on, however much the command prints.
  const ScratchDir scratch;
  const std::string in = scratch / "in";
  const std::string out = scratch / "out";
  const std::string err = scratch / "err";
  WriteWholeFile(in, input);
  const pid_t pid = fork();
  if (pid == 0) {
    const int in_fd = open(in.c_str(), O_RDONLY);
    const int out_fd = open(out.c_str(), O_WRONLY | O_CREAT, 0600);
    const int err_fd = open(err.c_str(), O_WRONLY | O_CREAT, 0600);
    dup2(in_fd, STDIN_FILENO);
    dup2(out_fd, STDOUT_FILENO);
    dup2(err_fd, STDERR_FILENO);
    std::vector<char*> argv;
    for (const std::string& argument : arguments)
      argv.push_back(const_cast<char*>(argument.c_str()));
    argv.push_back(nullptr);
    execvp(argv[0], argv.data());
    _exit(127);
  }
  FinishedProcess result;
  int status = 0;
  const auto deadline = std::chrono::steady_clock::now() + limit;
  while (waitpid(pid, &status, WNOHANG) == 0) {
    if (std::chrono::steady_clock::now() > deadline) {
      ADD_FAILURE() << arguments[0] << " " << (arguments.size() > 1 ? arguments[1] : "")
                    << " takes too long";
      kill(pid, SIGKILL);
      waitpid(pid, &status, 0);
      break;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  result.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  result.out = ReadWholeFile(out);
  result.err = ReadWholeFile(err);
  return result;
}

std::vector<std::string> Cairn(std::vector<std::string> arguments) {
  for (size_t i = 1; i < arguments.size(); ++i) {
    const auto secured =
        arguments[i - 1] == "--addr" ? SecuredDirectoryOf(arguments[i]) : std::nullopt;
    if (!secured) continue;
    arguments.insert(arguments.begin(), "run");
    return ConditionStep(*secured, std::move(arguments));
  }
  const char* other = std::getenv("CAIRN_TEST_BINARY");
  arguments.insert(arguments.begin(), other != nullptr ? other : CAIRN_BINARY);
  return arguments;
}

ScratchDir::ScratchDir() {
  const char* base = std::getenv("TMPDIR");
  path_ = std::string(base != nullptr ? base : "/tmp") + "/cairn-test-XXXXXX";
  EXPECT_NE(mkdtemp(path_.data()), nullptr);
}

ScratchDir::~ScratchDir() {
  std::error_code error;
  std::filesystem::remove_all(path_, error);
}

std::string ReadWholeFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return std::string(std::istreambuf_iterator<char>(file), {});
}

void WriteWholeFile(const std::string& path, const std::string& content) {
  std::ofstream(path, std::ios::binary) << content;
}

}  // namespace cairn::testing
