#include "security/users/user.h"

#include <algorithm>

#include "base/json_bytes.h"
#include "base/strings.h"

namespace cairn::security {

absl::Status ValidateUserName(std::string_view name) {
  if (name.empty() || name.size() > kMaxUserNameBytes) {
    return absl::InvalidArgumentError(base::StrCat("a user name must have 1 to ", kMaxUserNameBytes,
                                                   " bytes, not ", name.size()));
  }
  const bool steers = std::ranges::any_of(
      name, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; });
  if (steers || !base::IsUtf8(name)) {
    return absl::InvalidArgumentError("a user name must be UTF-8 without control characters");
  }
  if (name.contains(':')) {
    return absl::InvalidArgumentError(
        "a user name must not contain a colon, which HTTP Basic authentication does not allow");
  }
  return absl::OkStatus();
}

}  // namespace cairn::security
