#include "env/url.h"

#include "absl/strings/match.h"
#include "base/strings.h"
#include "env/host_port.h"

namespace cairn::env {

std::string_view HostOfUrl(std::string_view url) {
  if (const size_t scheme = url.find("://"); scheme != std::string_view::npos)
    url.remove_prefix(scheme + 3);
  url = url.substr(0, url.find_first_of("/?#"));
  if (const size_t user = url.rfind('@'); user != std::string_view::npos)
    url.remove_prefix(user + 1);
  return url.starts_with('[') ? url.substr(1, url.find(']') - 1) : url.substr(0, url.find(':'));
}

bool IsProtectedUrl(std::string_view url) {
  return absl::StartsWithIgnoreCase(base::AbslView(url), "https://") || IsLoopback(HostOfUrl(url));
}

}  // namespace cairn::env
