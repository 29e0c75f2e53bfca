#include "apps/flags/profiles.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/posix.h"
#include "env/text_file.h"

namespace cairn::apps {
namespace {

constexpr uint64_t kMaxProfilesBytes = 1 << 20;

std::string VariableOrEmpty(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// "": there is no home directory.
std::string ProfilesPath() {
  std::string directory = VariableOrEmpty("XDG_CONFIG_HOME");
  const std::string home = VariableOrEmpty("HOME");
  if (directory.empty() && !home.empty()) directory = env::JoinPath(home, ".config");
  return directory.empty() ? "" : env::JoinPath(directory, "cairn/profiles.json");
}

std::optional<std::string> FlagValueIn(const std::vector<std::string>& arguments,
                                       const std::string& flag) {
  for (size_t i = 0; i < arguments.size() && arguments[i] != "--"; ++i) {
    if (arguments[i] == flag && i + 1 < arguments.size()) return arguments[i + 1];
    if (arguments[i].starts_with(flag + "=")) return arguments[i].substr(flag.size() + 1);
  }
  return std::nullopt;
}

// A node prefers a password to a certificate, so a merged identity would be the wrong one.
void DropOverriddenIdentity(const std::vector<std::string>& arguments, const std::string& user_flag,
                            Profiles::Profile& profile) {
  const auto has = [&arguments](const char* flag) {
    return FlagValueIn(arguments, flag).has_value();
  };
  const std::optional<std::string> user = FlagValueIn(arguments, user_flag);
  const bool has_certificate = has("--tls-cert-file");
  const bool has_token = has("--token-file") || has("--token-command");
  if (!user && !has_certificate && !has_token) return;

  if (user != profile["user"]) {
    profile.erase("user");
    profile.erase("password-file");
  }
  profile.erase("token-file");
  profile.erase("token-command");
  // A renewed certificate may have the profile's key.
  profile.erase("tls-cert-file");
  if (!has_certificate) profile.erase("tls-key-file");
}

}  // namespace

absl::StatusOr<Profiles> Profiles::Load() {
  const std::string path = ProfilesPath();
  Profiles profiles;
  if (path.empty()) return profiles;
  const auto text = env::ReadTextFile(*env::NewPosixFileSystem(), path, kMaxProfilesBytes);
  if (absl::IsNotFound(text.status())) return profiles;
  CAIRN_RETURN_IF_ERROR(text.status());
  const auto malformed = [&path](std::string_view why) {
    return absl::FailedPreconditionError(base::StrCat(path, ": ", why));
  };
  nlohmann::json json = base::ParseJson(*text);
  if (!json.is_object() || !json["profiles"].is_object() ||
      !(json["current"].is_null() || json["current"].is_string())) {
    return malformed(R"(expected a JSON object with "profiles" and, optionally, "current")");
  }
  if (json["current"].is_string()) profiles.current = json["current"].get<std::string>();
  for (const auto& entry : json["profiles"].items()) {
    if (!entry.value().is_object() || !entry.value().contains("addr")) {
      return malformed(base::StrCat("the profile ", entry.key(), " has no addr"));
    }
    for (const auto& member : entry.value().items()) {
      const auto is_named = [&member](const ProfileOption& option) {
        return member.key() == option.name;
      };
      if (!member.value().is_string() || std::ranges::none_of(kProfileOptions, is_named)) {
        return malformed(
            base::StrCat("the profile ", entry.key(), " has an invalid option ", member.key()));
      }
      profiles.by_name[entry.key()][member.key()] = member.value().get<std::string>();
    }
  }
  return profiles;
}

absl::Status Profiles::Save() const {
  const std::string path = ProfilesPath();
  if (path.empty())
    return absl::FailedPreconditionError("set HOME or XDG_CONFIG_HOME to store profiles");
  nlohmann::json json = {{"profiles", by_name}};
  if (!current.empty()) json["current"] = current;
  const auto disk = env::NewPosixFileSystem();
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(*disk, env::DirName(path)));
  return env::ReplacePrivateFile(*disk, path, base::DumpJson(json, {.indent = 2}) + "\n");
}

absl::StatusOr<Profiles::Profile> Profiles::Find(const std::string& name) const {
  if (const auto found = by_name.find(name); found != by_name.end()) return found->second;
  std::string names;
  for (const auto& [other, profile] : by_name)
    names += base::StrCat(names.empty() ? "" : ", ", other);
  return absl::NotFoundError(base::StrCat(
      "there is no profile \"", name, "\"; ",
      names.empty() ? "create it with `cairn profile set`" : "the profiles are ", names));
}

absl::Status ApplyProfile(const std::vector<std::string>& arguments, const std::string& user_flag) {
  const std::string named =
      FlagValueIn(arguments, "--profile").value_or(VariableOrEmpty("CAIRN_PROFILE"));
  const auto is_set = [](const ProfileOption& option) {
    return !VariableOrEmpty(option.variable).empty();
  };
  if (named.empty() &&
      (FlagValueIn(arguments, "--addr") || std::ranges::any_of(kProfileOptions, is_set))) {
    return absl::OkStatus();
  }
  // A service account may inherit a home directory that it cannot enter.
  if (named.empty() && access(ProfilesPath().c_str(), F_OK) != 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const Profiles profiles, Profiles::Load());
  const std::string& name = named.empty() ? profiles.current : named;
  if (name.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(Profiles::Profile profile, profiles.Find(name));
  DropOverriddenIdentity(arguments, user_flag, profile);
  for (const ProfileOption& option : kProfileOptions) {
    const std::string& value = profile[option.name];
    if ((value.empty() ? unsetenv(option.variable) : setenv(option.variable, value.c_str(), 1)) !=
        0) {
      return absl::ErrnoToStatus(errno, option.variable);
    }
  }
  if (named.empty() && isatty(STDERR_FILENO) == 1)
    std::cerr << "profile " << name << " (" << profile["addr"] << ")\n";
  return absl::OkStatus();
}

}  // namespace cairn::apps
