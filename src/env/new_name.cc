#include "env/new_name.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "base/strings.h"
#include "env/posix_error.h"

namespace cairn::env {
namespace {

// link(2) has EPERM for file systems without links; some in user space say one of the others.
bool MeansNoLinks(int error) {
  return error == EPERM || error == EOPNOTSUPP || error == ENOSYS || error == EINVAL;
}

}  // namespace

absl::Status GiveNewName(const std::string& from, const std::string& to) {
  return GiveNewName(from, to, ::link);
}

absl::Status GiveNewName(const std::string& from, const std::string& to, LinkCall link_call) {
  if (link_call(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
  const int error = errno;
  if (!MeansNoLinks(error)) return PosixError(error, "create", to);
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0) {
    return absl::OkStatus();
  }
  const int rename_error = errno;
  if (rename_error != EINVAL && rename_error != ENOSYS) {
    return PosixError(rename_error, "create", to);
  }
  return absl::FailedPreconditionError(base::StrCat(
      "create ", to,
      ": this file system supports neither hard links nor non-replacing renames, so two writers "
      "could overwrite each other; choose a directory on another file system"));
}

}  // namespace cairn::env
