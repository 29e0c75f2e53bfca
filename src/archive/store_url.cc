#include "archive/store_url.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cloud/aws_endpoints.h"
#include "cloud/azure.h"
#include "cloud/credential_chain.h"
#include "cloud/google.h"
#include "cloud/s3_store.h"
#include "env/directory_store.h"
#include "env/url.h"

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

bool IsBucketName(std::string_view name, bool is_google) {
  const auto letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return name.size() >= 3 && name.size() <= (is_google ? 222U : 63U) && letter(name.front()) &&
         letter(name.back()) && std::ranges::all_of(name, [&](char c) {
           return letter(c) || c == '-' || c == '.' || (is_google && c == '_');
         });
}

absl::Status CheckEndpoint(const std::string& endpoint, bool insecure) {
  std::string_view rest = endpoint;
  if (rest.empty()) return absl::OkStatus();
  const bool plain = TakeScheme(rest, kHttp);
  if ((!plain && !TakeScheme(rest, kHttps)) || rest.empty() || rest.front() == '/') {
    return Unfit("the store's endpoint", endpoint, "https://HOST[:PORT]");
  }
  if (!insecure && !env::IsProtectedUrl(endpoint)) {
    return absl::InvalidArgumentError(
        base::StrCat("the store's endpoint ", endpoint,
                     " is not encrypted, so records could be read in transit; use https://"));
  }
  return absl::OkStatus();
}

// Sets the endpoint, region and credentials, from the settings or else from the AWS environment.
absl::Status ConfigureAccess(const StoreSettings& settings, const StoreDependencies& dependencies,
                             cloud::S3Options& options) {
  const cloud::AwsEnvironment environment(dependencies.variables, *dependencies.fs);
  cloud::Profile profile;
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
                           cloud::S3Endpoint(environment, profile, options.region, options.bucket));
  }
  CAIRN_RETURN_IF_ERROR(CheckEndpoint(options.endpoint, settings.insecure));
  if (settings.credentials_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(
        options.credentials,
        cloud::FindCredentials(
            environment, profile,
            {.region = options.region, .ca_file = options.ca_file, .insecure = settings.insecure},
            *dependencies.clock));
    return absl::OkStatus();
  }
  // Read for each request, so that keys can be rotated.
  options.credentials =
      [environment, file = settings.credentials_file](
          const std::atomic<bool>& /*stop*/) -> absl::StatusOr<cloud::Credentials> {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, environment.ReadFile(file));
    return cloud::ParseCredentials(text);
  };
  return options.credentials(std::atomic<bool>(false)).status();
}

}  // namespace

absl::StatusOr<std::unique_ptr<env::ObjectStore>> OpenStore(const StoreSettings& settings,
                                                            const StoreDependencies& dependencies) {
  constexpr std::string_view kWanted =
      "s3://BUCKET/PREFIX or file:///DIR, or gs://BUCKET/PREFIX or az://CONTAINER/PREFIX";
  std::string_view rest = settings.url;
  if (TakeScheme(rest, "file://")) {
    if (!rest.starts_with('/')) return Unfit("the store's URL", settings.url, kWanted);
    return std::make_unique<env::DirectoryStore>(std::string(rest), *dependencies.executor,
                                                 *dependencies.random);
  }
  if (rest.contains('?')) {
    return absl::InvalidArgumentError(
        "the store's URL must have no query; a SAS token belongs in AZURE_STORAGE_SAS_TOKEN");
  }
  const bool is_google = TakeScheme(rest, "gs://");
  const bool is_azure = !is_google && TakeScheme(rest, "az://");
  if (!is_google && !is_azure && !TakeScheme(rest, "s3://"))
    return Unfit("the store's URL", settings.url, kWanted);
  const std::string_view bucket = rest.substr(0, rest.find('/'));
  rest.remove_prefix(std::min(bucket.size() + 1, rest.size()));
  while (rest.ends_with('/')) rest.remove_suffix(1);
  if (!IsBucketName(bucket, is_google)) {
    return Unfit("the bucket", bucket, "3 to 63 lower-case letters, digits, '-' and '.'");
  }
  if (!rest.empty() && !env::ValidateObjectName(rest).ok()) {
    return Unfit("the prefix in the bucket", rest,
                 "letters, digits, '-', '.', '_' and '~' between slashes");
  }
  const cloud::HttpStore::Dependencies with{.executor = dependencies.executor,
                                            .clock = dependencies.clock,
                                            .random = dependencies.random,
                                            .on_clock = dependencies.on_clock};
  cloud::HttpStore::Options http{.prefix = std::string(rest), .ca_file = settings.ca_file};
  if (settings.patience_ms != 0)
    http.read_patience_ms = http.write_patience_ms = settings.patience_ms;
  if (is_google || is_azure) {
    const cloud::CloudSettings access{.environment = {dependencies.variables, *dependencies.fs},
                                      .clock = dependencies.clock,
                                      .bucket = std::string(bucket),
                                      .endpoint = settings.endpoint,
                                      .credentials_file = settings.credentials_file,
                                      .ca_file = settings.ca_file,
                                      .insecure = settings.insecure};
    CAIRN_ASSIGN_OR_RETURN(auto protocol, is_google ? cloud::NewGoogleProtocol(access)
                                                    : cloud::NewAzureProtocol(access));
    return std::make_unique<cloud::HttpStore>(with, std::move(http), std::move(protocol));
  }
  cloud::S3Options options{.bucket = std::string(bucket),
                           .prefix = http.prefix,
                           .ca_file = http.ca_file,
                           .read_patience_ms = http.read_patience_ms,
                           .write_patience_ms = http.write_patience_ms};
  CAIRN_RETURN_IF_ERROR(ConfigureAccess(settings, dependencies, options));
  return std::make_unique<cloud::S3Store>(with, options);
}

}  // namespace cairn::archive
