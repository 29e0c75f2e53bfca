#include "cloud/bucket_url.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/strings.h"

namespace cairn::cloud {
namespace {

// Amazon's clouds that share nothing with the others, by how the names of their regions begin.
constexpr std::array<std::pair<std::string_view, std::string_view>, 2> kDomains = {
    {{"cn-", "amazonaws.com.cn"}, {"eusc-", "amazonaws.eu"}}};

}  // namespace

std::string_view DomainOf(std::string_view region) {
  const auto* const found = std::ranges::find_if(
      kDomains, [&](const auto& domain) { return region.starts_with(domain.first); });
  return found == kDomains.end() ? "amazonaws.com" : found->second;
}

std::string BucketUrl(std::string_view endpoint, std::string_view region, std::string_view bucket) {
  if (endpoint.empty()) {
    const std::string host = base::StrCat("s3.", region, ".", DomainOf(region));
    // Amazon's certificates are for *.s3.REGION…: the star stands for a name without dots.
    if (bucket.contains('.')) {
      return base::StrCat("https://", host, "/", bucket, "/");
    }
    return base::StrCat("https://", bucket, ".", host, "/");
  }
  while (endpoint.ends_with('/')) endpoint.remove_suffix(1);
  const size_t place = endpoint.find(kBucketPlace);
  if (place == std::string_view::npos) return base::StrCat(endpoint, "/", bucket, "/");
  return base::StrCat(endpoint.substr(0, place), bucket,
                      endpoint.substr(place + kBucketPlace.size()), "/");
}

UrlParts SplitUrl(std::string_view url) {
  const size_t scheme = url.find("://");
  const std::string_view own_port = url.starts_with("https") ? ":443" : ":80";
  if (scheme != std::string_view::npos) url.remove_prefix(scheme + 3);
  const size_t slash = std::min(url.find('/'), url.size());
  UrlParts parts{.host = url.substr(0, slash), .path = url.substr(slash), .query = ""};
  if (parts.host.ends_with(own_port)) parts.host.remove_suffix(own_port.size());
  const size_t question = parts.path.find('?');
  if (question != std::string_view::npos) {
    parts.query = parts.path.substr(question + 1);
    parts.path = parts.path.substr(0, question);
  }
  return parts;
}

std::string EscapeForUrl(std::string_view text, bool keep_slashes) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string escaped;
  for (const char letter : text) {
    const bool plain = (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
                       (letter >= '0' && letter <= '9') ||
                       std::string_view("-._~").find(letter) != std::string_view::npos ||
                       (letter == '/' && keep_slashes);
    if (plain) {
      escaped += letter;
      continue;
    }
    const auto value = static_cast<unsigned char>(letter);
    escaped += {'%', kDigits[value >> 4], kDigits[value & 15]};
  }
  return escaped;
}

}  // namespace cairn::cloud
