#include "env/posix_error.h"

#include <sys/resource.h>

#include <cerrno>
#include <map>
#include <string>
#include <system_error>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"

namespace cairn::env {
namespace {

absl::StatusCode CodeOf(int error) {
  switch (error) {
    case ENOENT:
      return absl::StatusCode::kNotFound;
    case EEXIST:
      return absl::StatusCode::kAlreadyExists;
    case EACCES:
    case EPERM:
      return absl::StatusCode::kPermissionDenied;
    case ENOSPC:
    case EDQUOT:
      return absl::StatusCode::kResourceExhausted;
    case ENOTDIR:
    case EISDIR:
    case ENOTEMPTY:
      return absl::StatusCode::kFailedPrecondition;
    default:
      return absl::StatusCode::kInternal;
  }
}

absl::Status OutOfDescriptors(int error, std::string_view operation, std::string_view path) {
  rlimit limit{};
  std::map<std::string, std::string> metadata;
  std::string of = "the system";
  if (error == EMFILE && ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    of = base::StrCat("the process, whose limit is ", limit.rlim_cur,
                      " (ulimit -n, or LimitNOFILE= in systemd)");
    metadata["limit"] = base::StrCat(limit.rlim_cur);
  }
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat(operation, " ", path, ": no file descriptors are left for ", of),
      base::reason::kOutOfDescriptors, std::move(metadata));
}

}  // namespace

absl::Status PosixError(int error, std::string_view operation, std::string_view path) {
  if (error == EMFILE || error == ENFILE) return OutOfDescriptors(error, operation, path);
  return absl::Status(CodeOf(error), base::StrCat(operation, " ", path, ": ",
                                                  std::generic_category().message(error)));
}

}  // namespace cairn::env
