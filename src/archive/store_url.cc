#include "archive/store_url.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/directory_store.h"
#include "env/text_file.h"
#include "s3/s3_store.h"

namespace cairn::archive {
namespace {

constexpr uint64_t kMaxCredentialsBytes = 1 << 20;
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

bool IsLoopback(std::string_view host) {
  return host.starts_with("127.") || host.starts_with("localhost") || host.starts_with("[::1]");
}

absl::Status CheckEndpoint(const StoreSettings& settings) {
  std::string_view rest = settings.endpoint;
  if (rest.empty()) return absl::OkStatus();
  const bool plain = TakeScheme(rest, kHttp);
  if ((!plain && !TakeScheme(rest, kHttps)) || rest.empty() || rest.front() == '/') {
    return Unfit("the store's endpoint", settings.endpoint, "https://HOST[:PORT]");
  }
  if (plain && !settings.insecure && !IsLoopback(rest)) {
    return absl::InvalidArgumentError(
        base::StrCat("the store's endpoint ", settings.endpoint,
                     " is not encrypted, so records could be read in transit; use https://"));
  }
  return absl::OkStatus();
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
  CAIRN_RETURN_IF_ERROR(CheckEndpoint(settings));
  s3::S3Options options{.bucket = std::string(bucket),
                        .prefix = std::string(rest),
                        .endpoint = settings.endpoint,
                        .ca_file = settings.ca_file};
  if (!settings.region.empty()) options.region = settings.region;
  if (settings.patience_ms != 0) {
    options.read_patience_ms = options.write_patience_ms = settings.patience_ms;
  }
  if (settings.credentials_file.empty()) {
    if (settings.credentials.access_key.empty() || settings.credentials.secret_key.empty()) {
      return absl::InvalidArgumentError(
          "S3 credentials are required: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
          "specify a credentials file");
    }
    options.credentials = [credentials = settings.credentials] { return credentials; };
  } else {
    // Read for each request: whoever makes new keys writes the file.
    options.credentials = [fs = dependencies.fs,
                           file = settings.credentials_file]() -> absl::StatusOr<s3::Credentials> {
      CAIRN_ASSIGN_OR_RETURN(const std::string text,
                             env::ReadTextFile(*fs, file, kMaxCredentialsBytes));
      return s3::ParseCredentials(text);
    };
    CAIRN_RETURN_IF_ERROR(options.credentials().status());
  }
  return std::make_unique<s3::S3Store>(s3::S3Store::Dependencies{.executor = dependencies.executor,
                                                                 .clock = dependencies.clock,
                                                                 .random = dependencies.random,
                                                                 .on_clock = dependencies.on_clock},
                                       std::move(options));
}

}  // namespace cairn::archive
