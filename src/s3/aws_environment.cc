#include "s3/aws_environment.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/match.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/text_file.h"

namespace cairn::s3 {

std::string ProcessVariable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string AwsEnvironment::Variable(const char* name) const {
  return std::string(base::Trim(variables_(name)));
}

std::string AwsEnvironment::Setting(const char* variable, const Profile& profile,
                                    std::string_view key) const {
  const std::string value = Variable(variable);
  return value.empty() ? profile.Get(key) : value;
}

absl::StatusOr<std::string> AwsEnvironment::ReadFile(const std::string& path) const {
  constexpr uint64_t kMaxFileBytes = 1 << 20;
  return env::ReadTextFile(*fs_, path, kMaxFileBytes);
}

absl::StatusOr<Profile> AwsEnvironment::ReadProfile() const {
  const std::string named = Variable("AWS_PROFILE");
  const std::string name = named.empty() ? "default" : named;
  const std::string home = Variable("HOME");
  Profile profile;
  for (const auto& [variable, file] : {std::pair("AWS_CONFIG_FILE", "/.aws/config"),
                                       {"AWS_SHARED_CREDENTIALS_FILE", "/.aws/credentials"}}) {
    std::string path = Variable(variable);
    const bool is_default = path.empty();
    if (is_default && home.empty()) continue;
    if (is_default) path = home + file;
    if (path.starts_with("~/")) path.replace(0, 1, home);
    const absl::StatusOr<std::string> text = ReadFile(path);
    // A service is often denied its home directory.
    if (absl::IsNotFound(text.status()) || (is_default && absl::IsPermissionDenied(text.status())))
      continue;
    CAIRN_RETURN_IF_ERROR(text.status());
    CAIRN_RETURN_IF_ERROR(profile.Add(*text, name, path));
  }
  if (!profile.exists() && name != "default") {
    return absl::InvalidArgumentError(base::StrCat(
        "AWS_PROFILE is '", name, "', but the AWS config and credentials files lack that profile"));
  }
  return profile;
}

std::string AwsEnvironment::Region(const Profile& profile) const {
  const std::string region = Variable("AWS_REGION");
  return region.empty() ? Setting("AWS_DEFAULT_REGION", profile, "region") : region;
}

std::string AwsEnvironment::Endpoint(const char* service_variable, const Profile& profile) const {
  const std::string ignore =
      Setting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", profile, "ignore_configured_endpoint_urls");
  if (absl::EqualsIgnoreCase(ignore, "true")) return "";
  const std::string endpoint = Variable(service_variable);
  return endpoint.empty() ? Setting("AWS_ENDPOINT_URL", profile, "endpoint_url") : endpoint;
}

}  // namespace cairn::s3
