#include "cloud/aws_endpoints.h"

#include "absl/strings/match.h"
#include "base/strings.h"
#include "cloud/bucket_url.h"
#include "env/url.h"

namespace cairn::cloud {
namespace {

bool IsEnabled(const std::string& setting) { return absl::EqualsIgnoreCase(setting, "true"); }

bool UsesFips(const AwsEnvironment& environment, const Profile& profile) {
  return IsEnabled(environment.Setting("AWS_USE_FIPS_ENDPOINT", profile, "use_fips_endpoint"));
}

bool UsesDualStack(const AwsEnvironment& environment, const Profile& profile) {
  return IsEnabled(
      environment.Setting("AWS_USE_DUALSTACK_ENDPOINT", profile, "use_dualstack_endpoint"));
}

std::string WithBucketInHost(std::string endpoint) {
  const std::string_view host = env::HostOfUrl(endpoint);
  const bool is_address =
      host.contains(':') || host.find_first_not_of("0123456789.") == std::string_view::npos;
  const size_t scheme = endpoint.find("://");
  if (!is_address && scheme != std::string::npos && !endpoint.contains(kBucketPlace)) {
    endpoint.insert(scheme + 3, base::StrCat(kBucketPlace, "."));
  }
  return endpoint;
}

}  // namespace

absl::StatusOr<std::string> S3Endpoint(const AwsEnvironment& environment, const Profile& profile,
                                       std::string_view region, std::string_view bucket) {
  const std::string style = profile.Get("s3.addressing_style");
  const bool fits_host = !bucket.contains('.');
  if (const std::string configured = environment.Endpoint("s3", profile); !configured.empty()) {
    return style == "virtual" && fits_host ? WithBucketInHost(configured) : configured;
  }
  const bool fips = UsesFips(environment, profile);
  const bool dual_stack =
      UsesDualStack(environment, profile) || IsEnabled(profile.Get("s3.use_dualstack_endpoint"));
  const char* const stack = dual_stack ? ".dualstack." : ".";
  if (IsEnabled(profile.Get("s3.use_accelerate_endpoint"))) {
    if (fips || !fits_host) {
      return absl::InvalidArgumentError(
          "use_accelerate_endpoint excludes use_fips_endpoint, and bucket names with dots");
    }
    return WithBucketInHost(base::StrCat("https://s3-accelerate", stack, DomainOf(region)));
  }
  if (!fips && !dual_stack && style != "path") return "";
  const std::string endpoint =
      base::StrCat(fips ? "https://s3-fips" : "https://s3", stack, region, ".", DomainOf(region));
  return style != "path" && fits_host ? WithBucketInHost(endpoint) : endpoint;
}

std::string AmazonStsEndpoint(const AwsEnvironment& environment, const Profile& profile,
                              std::string_view region) {
  const bool dual_stack = UsesDualStack(environment, profile);
  // The standard endpoints of the US government regions comply with FIPS.
  const bool fips =
      UsesFips(environment, profile) && (dual_stack || !region.starts_with("us-gov-"));
  std::string domain(DomainOf(region));
  if (dual_stack) {
    domain = domain == "amazonaws.com" ? "api.aws"
                                       : "api.amazonwebservices" + domain.substr(domain.find('.'));
  }
  return base::StrCat(fips ? "https://sts-fips." : "https://sts.", region, ".", domain, "/");
}

}  // namespace cairn::cloud
