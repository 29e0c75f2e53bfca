#include "archive/store_url.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/directory_store.h"
#include "s3/aws_endpoints.h"
#include "s3/bucket_url.h"
#include "s3/credential_chain.h"
#include "s3/s3_store.h"

namespace cairn::archive {
namespace {

constexpr std::string_view kHttps = "https://";
constexpr std::string_view kHttp = "http://";

absl::Status Unfit(std::string_view setting, std::string_view value, std::string_view wanted) {
  return absl::InvalidArgumentError(base::StrCat(setting, " is '", value, "'; expected ", wanted));
}

// Takes `scheme` from the front of `url`, in whatever letter case.
bool TakeScheme(std::string_view& url, std::string_view scheme) {
  const bool same = url.size() >= scheme.size() &&
                    std::equal(scheme.begin(), scheme.end(), url.begin(), [](char a, char b) {
                      return a == (b >= 'A' && b <= 'Z' ? b - 'A' + 'a' : b);
                    });
  if (same) url.remove_prefix(scheme.size());
  return same;
}

bool IsBucketName(std::string_view name) {
  const auto letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return name.size() >= 3 && name.size() <= 63 && letter(name.front()) && letter(name.back()) &&
         std::ranges::all_of(name, [&](char c) { return letter(c) || c == '-' || c == '.'; });
}

absl::Status CheckEndpoint(const std::string& endpoint, bool insecure) {
  std::string_view rest = endpoint;
  if (rest.empty()) return absl::OkStatus();
  const bool plain = TakeScheme(rest, kHttp);
  if ((!plain && !TakeScheme(rest, kHttps)) || rest.empty() || rest.front() == '/') {
    return Unfit("the store's endpoint", endpoint, "https://HOST[:PORT]");
  }
  if (!insecure && !s3::IsProtected(endpoint)) {
    return absl::InvalidArgumentError(
        base::StrCat("the store's endpoint ", endpoint,
                     " is not encrypted, so records could be read in transit; use https://"));
  }
  return absl::OkStatus();
}

// Sets the endpoint, region and credentials, from the settings or else from the AWS environment.
absl::Status ConfigureAccess(const StoreSettings& settings, const StoreDependencies& dependencies,
                             s3::S3Options& options) {
  const s3::AwsEnvironment environment(dependencies.variables, *dependencies.fs);
  s3::Profile profile;
  if (settings.credentials_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(profile, environment.ReadProfile());
  }
  const std::string region =
      settings.region.empty() ? environment.Region(profile) : settings.region;
  if (!region.empty()) options.region = region;
  if (options.ca_file.empty()) options.ca_file = environment.CaBundle(profile);
  options.endpoint = settings.endpoint;
  if (options.endpoint.empty()) {
    // AWS tools use this endpoint and earlier releases did not, so an archive may be at either.
    if (!profile.is_named && !environment.Variable("AWS_ACCESS_KEY_ID").empty() &&
        environment.Endpoint("s3", profile) != environment.Endpoint("s3", {})) {
      return absl::InvalidArgumentError(
          "the keys come from AWS_ACCESS_KEY_ID, but the default AWS profile changes the "
          "endpoint_url; set AWS_PROFILE=default to use the profile, or "
          "AWS_CONFIG_FILE=/nonexistent to ignore it");
    }
    CAIRN_ASSIGN_OR_RETURN(options.endpoint,
                           s3::S3Endpoint(environment, profile, options.region, options.bucket));
  }
  CAIRN_RETURN_IF_ERROR(CheckEndpoint(options.endpoint, settings.insecure));
  if (settings.credentials_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(options.credentials, s3::FindCredentials(environment, profile,
                                                                    {.region = options.region,
                                                                     .ca_file = options.ca_file,
                                                                     .insecure = settings.insecure},
                                                                    *dependencies.clock));
    return absl::OkStatus();
  }
  // Read for each request, so that keys can be rotated.
  options.credentials = [environment, file = settings.credentials_file](
                            const std::atomic<bool>& /*stop*/) -> absl::StatusOr<s3::Credentials> {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, environment.ReadFile(file));
    return s3::ParseCredentials(text);
  };
  return options.credentials(std::atomic<bool>(false)).status();
}

}  // namespace

absl::StatusOr<std::unique_ptr<env::ObjectStore>> OpenStore(const StoreSettings& settings,
                                                            const StoreDependencies& dependencies) {
  constexpr std::string_view kWanted = "s3://BUCKET/PREFIX or file:///DIR";
  std::string_view rest = settings.url;
  if (TakeScheme(rest, "file://")) {
    if (!rest.starts_with('/')) return Unfit("the store's URL", settings.url, kWanted);
    return std::make_unique<env::DirectoryStore>(std::string(rest), *dependencies.executor,
                                                 *dependencies.random);
  }
  if (!TakeScheme(rest, "s3://")) return Unfit("the store's URL", settings.url, kWanted);
  const std::string_view bucket = rest.substr(0, rest.find('/'));
  rest.remove_prefix(std::min(bucket.size() + 1, rest.size()));
  while (rest.ends_with('/')) rest.remove_suffix(1);
  if (!IsBucketName(bucket)) {
    return Unfit("the bucket", bucket, "3 to 63 lower-case letters, digits, '-' and '.'");
  }
  if (!rest.empty() && !env::ValidateObjectName(rest).ok()) {
    return Unfit("the prefix in the bucket", rest,
                 "letters, digits, '-', '.', '_' and '~' between slashes");
  }
  s3::S3Options options{
      .bucket = std::string(bucket), .prefix = std::string(rest), .ca_file = settings.ca_file};
  CAIRN_RETURN_IF_ERROR(ConfigureAccess(settings, dependencies, options));
  if (settings.patience_ms != 0) {
    options.read_patience_ms = options.write_patience_ms = settings.patience_ms;
  }
  return std::make_unique<s3::S3Store>(s3::S3Store::Dependencies{.executor = dependencies.executor,
                                                                 .clock = dependencies.clock,
                                                                 .random = dependencies.random,
                                                                 .on_clock = dependencies.on_clock},
                                       std::move(options));
}

}  // namespace cairn::archive
