// The value of a job's header `cairn-deliver-at`. A pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cairn::groups {

// Accepts a recent Unix time in seconds or milliseconds, with any fraction or exponent; 0 or -1,
// for no delay; or a time of RFC 3339. Returns Unix milliseconds, rounded up and not negative;
// nullopt for other texts.
std::optional<int64_t> ParseDeliveryTime(std::string_view text);

}  // namespace cairn::groups
