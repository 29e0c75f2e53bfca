// Where a bucket is. Pure.
#pragma once

#include <string>
#include <string_view>

namespace cairn::cloud {

// In an endpoint it stands for the bucket's name: some stores want that in the name of the host.
inline constexpr std::string_view kBucketPlace = "{bucket}";

// The URL that the names of the bucket's objects are appended to. `endpoint`: "https://HOST[:PORT]"
// or "https://{bucket}.HOST[:PORT]"; "": Amazon's, by the region.
std::string BucketUrl(std::string_view endpoint, std::string_view region, std::string_view bucket);

// The domain of Amazon's endpoints in a region, such as "amazonaws.com".
std::string_view DomainOf(std::string_view region);

// The parts of a URL that are signed: "HOST[:PORT]" without the scheme's own port, the path, and
// what follows "?". Views into `url`.
struct UrlParts {
  std::string_view host;
  std::string_view path;
  std::string_view query;
};
UrlParts SplitUrl(std::string_view url);

// For a name or a value in a URL, where a slash stays one when `keep_slashes`.
std::string EscapeForUrl(std::string_view text, bool keep_slashes);

}  // namespace cairn::cloud
