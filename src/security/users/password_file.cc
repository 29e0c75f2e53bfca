#include "security/users/password_file.h"

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/text_file.h"
#include "security/users/password.h"

namespace cairn::security {

absl::StatusOr<std::string> ReadPasswordFile(env::FileSystem& fs, const std::string& path) {
  constexpr uint64_t kMaxFileBytes = 4 * kMaxPasswordBytes;  // in UTF-16, with an end of line
  CAIRN_ASSIGN_OR_RETURN(std::string password, env::ReadTextFile(fs, path, kMaxFileBytes));
  while (password.ends_with('\n')) password.pop_back();
  if (password.contains('\n')) {
    return absl::InvalidArgumentError(
        base::StrCat(path, " has more than one line; it must contain only the password"));
  }
  const absl::Status valid = ValidatePassword(password);
  if (!valid.ok()) {
    return absl::InvalidArgumentError(base::StrCat(path, ": ", base::StdView(valid.message())));
  }
  return password;
}

}  // namespace cairn::security
