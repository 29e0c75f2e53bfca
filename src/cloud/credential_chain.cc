#include "cloud/credential_chain.h"

#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cloud/aws_endpoints.h"
#include "cloud/credential_cache.h"
#include "cloud/credential_process.h"
#include "cloud/role_credentials.h"
#include "env/url.h"

namespace cairn::cloud {
namespace {

using Stop = const std::atomic<bool>&;
using Fetched = absl::StatusOr<ExpiringCredentials>;

absl::StatusOr<CredentialSource> FromWebIdentity(const AwsEnvironment& environment,
                                                 const Profile& profile,
                                                 const ChainOptions& options,
                                                 const std::string& token_file, env::Clock& clock) {
  WebIdentity identity{
      .endpoint = environment.Endpoint("sts", profile),
      .ca_file = options.ca_file,
      .role_arn = environment.Setting("AWS_ROLE_ARN", profile, "role_arn"),
      .session_name = environment.Setting("AWS_ROLE_SESSION_NAME", profile, "role_session_name"),
      .token = ""};
  if (identity.role_arn.empty()) {
    return absl::InvalidArgumentError("a web identity token file is set, but AWS_ROLE_ARN is not");
  }
  if (identity.session_name.empty()) identity.session_name = "cairn";
  if (identity.endpoint.empty()) {
    identity.ca_file = environment.CaBundle(profile);
    identity.endpoint = AmazonStsEndpoint(environment, profile, options.region);
  }
  if (!options.insecure && !env::IsProtectedUrl(identity.endpoint)) {
    return absl::InvalidArgumentError(
        base::StrCat("the STS endpoint ", identity.endpoint,
                     " is not encrypted, so the token could be read in transit; use https://"));
  }
  return Cached(
      "STS with the web identity of role " + identity.role_arn,
      [environment, identity, token_file](Stop stop) -> Fetched {
        // Kubernetes replaces the token regularly.
        CAIRN_ASSIGN_OR_RETURN(const std::string token, environment.ReadFile(token_file));
        WebIdentity current = identity;
        current.token = base::Trim(token);
        return AssumeRoleWithWebIdentity(current, stop);
      },
      clock);
}

absl::StatusOr<CredentialSource> FromContainer(const AwsEnvironment& environment,
                                               const std::string& url, env::Clock& clock) {
  const std::string_view host = env::HostOfUrl(url);
  if (!env::IsProtectedUrl(url) && host != "169.254.170.2" && host != "169.254.170.23" &&
      host != "fd00:ec2::23") {
    return absl::InvalidArgumentError(
        "the container credentials URI must use https://, a loopback address, or the address of "
        "the ECS or EKS agent");
  }
  return Cached(
      "the container endpoint",
      [environment, url](Stop stop) -> Fetched {
        std::string token = environment.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
        const std::string file = environment.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        if (!file.empty()) {
          CAIRN_ASSIGN_OR_RETURN(token, environment.ReadFile(file));
        }
        return FetchContainerCredentials(url, std::string(base::Trim(token)), stop);
      },
      clock);
}

// The firmware tells, so other machines never contact the metadata address or wait for it.
bool IsEc2Instance(const AwsEnvironment& environment) {
  const auto starts = [&environment](const char* path, const char* prefix) {
    const absl::StatusOr<std::string> text = environment.ReadFile(path);
    return text.ok() && absl::StartsWithIgnoreCase(*text, prefix);
  };
  return starts("/sys/class/dmi/id/sys_vendor", "Amazon EC2") ||
         starts("/sys/hypervisor/uuid", "ec2");
}

// "" if the instance role is not to be used.
std::string InstanceEndpoint(const AwsEnvironment& environment, const Profile& profile) {
  if (absl::EqualsIgnoreCase(environment.Variable("AWS_EC2_METADATA_DISABLED"), "true")) return "";
  std::string endpoint = environment.Setting("AWS_EC2_METADATA_SERVICE_ENDPOINT", profile,
                                             "ec2_metadata_service_endpoint");
  if (!endpoint.empty() || !IsEc2Instance(environment)) return endpoint;
  const std::string mode = environment.Setting("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", profile,
                                               "ec2_metadata_service_endpoint_mode");
  return absl::EqualsIgnoreCase(mode, "IPv6") ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
}

// Falling through to a later source would act as a different identity.
absl::Status RejectSettings(const Profile& profile, std::initializer_list<const char*> keys) {
  for (const char* const key : keys) {
    if (profile.Get(key).empty()) continue;
    return absl::InvalidArgumentError(base::StrCat(
        "the AWS profile uses ", key,
        ", which cairn does not support; use a profile with 'credential_process = aws configure "
        "export-credentials --profile NAME --format process'"));
  }
  return absl::OkStatus();
}

// Empty if the profile has no credentials.
absl::StatusOr<CredentialSource> FromProfile(const AwsEnvironment& environment,
                                             const Profile& profile, env::Clock& clock) {
  CAIRN_RETURN_IF_ERROR(RejectSettings(
      profile, {"role_arn", "sso_session", "sso_start_url", "sso_account_id", "sso_role_name"}));
  if (!profile.has_keys_in_credentials()) {
    CAIRN_RETURN_IF_ERROR(RejectSettings(profile, {"login_session"}));
    if (const std::string command = profile.Get("credential_process"); !command.empty()) {
      return Cached(
          "the profile's credential_process",
          [command](Stop stop) -> Fetched {
            CAIRN_ASSIGN_OR_RETURN(const std::string json, RunCredentialProcess(command, stop));
            return ParseCredentialsJson(json);
          },
          clock);
    }
  }
  if (profile.Get("aws_access_key_id").empty()) return CredentialSource();
  CAIRN_RETURN_IF_ERROR(profile.Keys().status());
  // Read for each request, so that keys can be rotated.
  return [environment](Stop /*stop*/) -> absl::StatusOr<Credentials> {
    CAIRN_ASSIGN_OR_RETURN(const Profile current, environment.ReadProfile());
    return current.Keys();
  };
}

}  // namespace

absl::StatusOr<CredentialSource> FindCredentials(const AwsEnvironment& environment,
                                                 const Profile& profile,
                                                 const ChainOptions& options, env::Clock& clock) {
  Credentials keys{.access_key = environment.Variable("AWS_ACCESS_KEY_ID"),
                   .secret_key = environment.Variable("AWS_SECRET_ACCESS_KEY"),
                   .session_token = environment.Variable("AWS_SESSION_TOKEN")};
  if (std::string older = environment.Variable("AWS_SECURITY_TOKEN"); !older.empty()) {
    keys.session_token = std::move(older);
  }
  if (keys.access_key.empty() != keys.secret_key.empty()) {
    return absl::InvalidArgumentError(
        "set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither");
  }
  if (!keys.access_key.empty()) return [keys](Stop /*stop*/) { return keys; };

  // A role in the profile comes before the web identity that EKS gives to the pod.
  if (!profile.Get("role_arn").empty() && profile.Get("web_identity_token_file").empty()) {
    CAIRN_RETURN_IF_ERROR(RejectSettings(profile, {"source_profile", "credential_source"}));
    if (environment.Setting("AWS_ROLE_ARN", profile, "role_arn") != profile.Get("role_arn")) {
      return RejectSettings(profile, {"role_arn"});
    }
  }
  const std::string token_file =
      environment.Setting("AWS_WEB_IDENTITY_TOKEN_FILE", profile, "web_identity_token_file");
  if (!token_file.empty()) return FromWebIdentity(environment, profile, options, token_file, clock);

  CAIRN_ASSIGN_OR_RETURN(CredentialSource of_profile, FromProfile(environment, profile, clock));
  if (of_profile) return of_profile;
  if (!environment.Variable("AWS_CREDENTIAL_FILE").empty()) {
    return absl::InvalidArgumentError(
        "cairn does not support AWS_CREDENTIAL_FILE; use AWS_SHARED_CREDENTIALS_FILE");
  }

  const std::string relative = environment.Variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const std::string url = relative.empty()
                              ? environment.Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                              : "http://169.254.170.2" + relative;
  if (!url.empty()) return FromContainer(environment, url, clock);

  if (const std::string endpoint = InstanceEndpoint(environment, profile); !endpoint.empty()) {
    return Cached(
        "the instance metadata service",
        [endpoint](Stop stop) { return FetchInstanceCredentials(endpoint, stop); }, clock);
  }
  return absl::InvalidArgumentError(
      "S3 credentials are required: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, specify a "
      "credentials file or AWS_PROFILE, or attach an IAM role");
}

}  // namespace cairn::cloud
