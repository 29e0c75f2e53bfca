// The value of a job's header `cairn-deliver-at`. A pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cairn::groups {

// Accepts a Unix time since 2001 in seconds or milliseconds, with any fraction or exponent; a
// number up to 0, for no delay; or a time of RFC 3339. Returns Unix milliseconds, rounded up and
// not negative; nullopt for other texts.
std::optional<int64_t> ParseDeliveryTime(std::string_view text);

}  // namespace cairn::groups
