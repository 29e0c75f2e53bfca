// Where the requests to a URL go. Pure.
#pragma once

#include <string_view>

namespace cairn::env {

// The host of a URL, without user, port and brackets. A view into `url`.
std::string_view HostOfUrl(std::string_view url);

// Whether requests to the URL are encrypted or stay on this machine.
bool IsProtectedUrl(std::string_view url);

}  // namespace cairn::env
