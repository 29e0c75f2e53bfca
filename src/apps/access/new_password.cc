#include "apps/access/new_password.h"

#include <termios.h>
#include <unistd.h>

#include <iostream>

#include "base/printable.h"
#include "base/status_macros.h"
#include "security/users/password.h"

namespace cairn::apps {
namespace {

// What is typed is not shown while this lives.
class Silence {
 public:
  Silence() {
    is_set_ = tcgetattr(STDIN_FILENO, &before_) == 0;
    termios silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    if (is_set_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
  }
  ~Silence() {
    if (is_set_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
  }
  Silence(const Silence&) = delete;
  Silence& operator=(const Silence&) = delete;

 private:
  termios before_ = {};
  bool is_set_ = false;
};

std::string ReadLine(const std::string& question) {
  if (!question.empty()) std::cerr << question << std::flush;
  std::string line;
  std::getline(std::cin, line);
  if (!question.empty()) std::cerr << '\n';
  return line;
}

}  // namespace

std::string AskPassword(const std::string& user) {
  const Silence silence;
  return ReadLine("Password for " + base::Printable(user) + ": ");
}

absl::StatusOr<std::string> AskNewPassword(const std::string& user) {
  std::string password;
  if (isatty(STDIN_FILENO) == 1) {
    const Silence silence;
    password = ReadLine("New password for " + base::Printable(user) + ": ");
    if (ReadLine("Retype the password: ") != password) {
      return absl::InvalidArgumentError("the passwords do not match");
    }
  } else {
    password = ReadLine("");
  }
  CAIRN_RETURN_IF_ERROR(security::ValidatePassword(password));
  return password;
}

}  // namespace cairn::apps
