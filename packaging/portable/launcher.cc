// bin/cairn of the self-contained archive: a static program that starts the real one with the
// archive's own loader and libraries. It changes no environment variable, so child processes use
// the system's libraries.
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstring>
#include <string>
#include <vector>

namespace {

int Fail(const std::string& what, const char* advice) {
  const std::string cause = std::strerror(errno);
  std::fputs(("cairn: " + what + " (" + cause + "); " + advice + "\n").c_str(), stderr);
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  std::array<char, PATH_MAX> self{};
  if (readlink("/proc/self/exe", self.data(), self.size() - 1) < 0) {
    return Fail("cannot read /proc/self/exe", "is /proc mounted?");
  }
  std::string root = self.data();
  root.erase(root.rfind('/'));
  root += "/..";
  // The loader would split a path at ':' and ';', so it finds the libraries relative to the
  // program. Its file is named cairn, because that becomes the name of the process.
  const std::string loader = root + "/libexec/cairn";
  const std::string program = root + "/libexec/program";
  std::vector<const char*> arguments = {
      argv[0],          "--inhibit-cache", "--library-path",
      "$ORIGIN/../lib", "--preload",       "libcairn_isolation.so",
      "--argv0",        argv[0],           program.c_str()};
  arguments.insert(arguments.end(), argv + 1, argv + argc + 1);
  execv(loader.c_str(), const_cast<char* const*>(arguments.data()));
  return Fail("cannot run " + loader,
              "keep the unpacked directory complete, and link to bin/cairn instead of copying it");
}
