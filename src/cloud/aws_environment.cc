#include "cloud/aws_environment.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/text_file.h"

namespace cairn::cloud {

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

absl::StatusOr<ProfileFile> AwsEnvironment::ReadSections(const char* variable,
                                                         const char* name) const {
  const std::string home = Variable("HOME");
  std::string path = Variable(variable);
  const bool is_default = path.empty();
  if (is_default && home.empty()) return ProfileFile();
  if (is_default) path = base::StrCat(home, "/.aws/", name);
  for (const std::string_view start : {"~/", "$HOME/", "${HOME}/"}) {
    if (path.starts_with(start)) path.replace(0, start.size() - 1, home);
  }
  const absl::StatusOr<std::string> text = ReadFile(path);
  if (absl::IsNotFound(text.status()) && path.contains('$')) {
    return absl::InvalidArgumentError(
        base::StrCat(variable, " is '", path, "', but cairn expands only a leading $HOME"));
  }
  // A service is often denied its home directory.
  if (absl::IsNotFound(text.status()) || (is_default && absl::IsPermissionDenied(text.status()))) {
    return ProfileFile();
  }
  CAIRN_RETURN_IF_ERROR(text.status());
  return ParseProfileFile(*text, path);
}

absl::StatusOr<Profile> AwsEnvironment::ReadProfile() const {
  const char* const variable =
      Variable("AWS_PROFILE").empty() ? "AWS_DEFAULT_PROFILE" : "AWS_PROFILE";
  const std::string named = Variable(variable);
  if (const std::string older = Variable("AWS_DEFAULT_PROFILE"); !older.empty() && older != named) {
    return absl::InvalidArgumentError("AWS_PROFILE and AWS_DEFAULT_PROFILE differ; unset one");
  }
  CAIRN_ASSIGN_OR_RETURN(ProfileFile config, ReadSections("AWS_CONFIG_FILE", "config"));
  CAIRN_ASSIGN_OR_RETURN(ProfileFile credentials,
                         ReadSections("AWS_SHARED_CREDENTIALS_FILE", "credentials"));

  std::string in_credentials = named.empty() ? "default" : named;
  std::string in_config = "profile " + in_credentials;
  const auto exists = [&] {
    return config.contains(in_config) || credentials.contains(in_credentials);
  };
  if (in_credentials == "default") {
    if (!config.contains(in_config)) {
      in_config = "default";
    } else if (config.contains("default")) {
      return absl::InvalidArgumentError(
          "the AWS config file has both [default] and [profile default]; merge them");
    }
  } else {
    // AWS tools ignore a section in the other file's form, so it counts only where they would fail.
    if (!exists()) std::swap(in_config, in_credentials);
    if (!exists()) {
      return absl::InvalidArgumentError(
          base::StrCat(variable, " is '", named,
                       "', but the AWS config and credentials files lack that profile"));
    }
  }
  Profile profile{.config = config[in_config],
                  .credentials = credentials[in_credentials],
                  .is_named = !named.empty()};
  if (const std::string services = profile.Get("services"); !services.empty()) {
    profile.services = config["services " + services];
    if (profile.services.empty()) {
      return absl::InvalidArgumentError(base::StrCat(
          "the AWS profile sets services, but the config file lacks [services ", services, "]"));
    }
  }
  return profile;
}

std::string AwsEnvironment::Region(const Profile& profile) const {
  const std::string region = Variable("AWS_REGION");
  return region.empty() ? Setting("AWS_DEFAULT_REGION", profile, "region") : region;
}

std::string AwsEnvironment::Endpoint(std::string_view service, const Profile& profile) const {
  const std::string ignore =
      Setting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", profile, "ignore_configured_endpoint_urls");
  if (absl::EqualsIgnoreCase(ignore, "true")) return "";
  const std::string own = absl::AsciiStrToUpper(base::StrCat("AWS_ENDPOINT_URL_", service));
  for (const std::string& endpoint :
       {Variable(own.c_str()), Variable("AWS_ENDPOINT_URL"),
        SettingOf(profile.services, base::StrCat(service, ".endpoint_url"))}) {
    if (!endpoint.empty()) return endpoint;
  }
  return profile.Get("endpoint_url");
}

}  // namespace cairn::cloud
