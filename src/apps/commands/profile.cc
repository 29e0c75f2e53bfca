// cairn profile set|use|list|delete

#include <CLI/CLI.hpp>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "apps/command.h"
#include "apps/flags/profiles.h"
#include "apps/output/interactive.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

struct ProfileFlags {
  std::string name;
  Profiles::Profile options;
  bool none = false;
  OutputFormat output = OutputFormat::kText;
};

absl::Status SetProfile(const ProfileFlags& flags, Profiles& profiles) {
  if (flags.name.empty()) return absl::InvalidArgumentError("the profile name is empty");
  Profiles::Profile& profile = profiles.by_name[flags.name];
  for (const auto& [option, value] : flags.options) {
    // A profile is used from any directory.
    std::error_code error;
    const bool is_path = option.ends_with("-file") && !value.empty();
    profile[option] = is_path ? std::filesystem::absolute(value, error).string() : value;
    if (error) return absl::ErrnoToStatus(error.value(), value);
    if (value.empty()) profile.erase(option);
  }
  if (!profile.contains("addr")) return absl::InvalidArgumentError("a profile requires --addr");
  return profiles.Save();
}

absl::Status UseProfile(const ProfileFlags& flags, Profiles& profiles) {
  if (flags.none != flags.name.empty())
    return absl::InvalidArgumentError("specify either a profile name or --none");
  if (!flags.none) CAIRN_RETURN_IF_ERROR(profiles.Find(flags.name).status());
  profiles.current = flags.name;
  return profiles.Save();
}

absl::Status ListProfiles(const ProfileFlags& flags, Profiles& profiles) {
  if (flags.output == OutputFormat::kJson) {
    const nlohmann::json json = {
        {"current", profiles.current.empty() ? nlohmann::json() : nlohmann::json(profiles.current)},
        {"profiles", profiles.by_name}};
    std::cout << base::DumpJson(json) << '\n';
    return absl::OkStatus();
  }
  TextRows rows = {{"PROFILE", "ADDRESS", "USER", "TLS", "CURRENT"}};
  for (auto& [name, profile] : profiles.by_name) {
    const bool current = name == profiles.current;
    rows.push_back({name, profile["addr"], profile["user"],
                    profile["tls-ca-file"].empty() ? "no" : "yes", current ? "*" : ""});
    if (!PrintsToTerminal())
      std::cout << name << "  " << profile["addr"] << (current ? " (current)\n" : "\n");
  }
  if (PrintsToTerminal()) std::cout << AlignedTable(rows);
  return absl::OkStatus();
}

absl::Status DeleteProfile(const ProfileFlags& flags, Profiles& profiles) {
  CAIRN_RETURN_IF_ERROR(profiles.Find(flags.name).status());
  profiles.by_name.erase(flags.name);
  if (profiles.current == flags.name) profiles.current.clear();
  return profiles.Save();
}

}  // namespace

void AddProfileCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* parent =
      app.add_subcommand("profile", "Store the connection options of several clusters");
  parent->require_subcommand(1);
  const auto flags = std::make_shared<ProfileFlags>();
  const auto add = [&](const char* name, const char* what,
                       absl::Status (*work)(const ProfileFlags&, Profiles&)) {
    CLI::App* command = parent->add_subcommand(name, what);
    OnChosen(*command, chosen, flags->output, [flags, work, &chosen] {
      auto profiles = Profiles::Load();
      const absl::Status status = profiles.ok() ? work(*flags, *profiles) : profiles.status();
      return status.ok() ? kDone : Fail(chosen, status);
    });
    return command;
  };
  CLI::App* set =
      add("set", "Create a profile, or change the given options. An empty value removes an option",
          SetProfile);
  set->add_option("PROFILE", flags->name, "Profile name")->required();
  CLI::App model;
  ClientFlags unused;
  AddClientFlags(model, unused);
  for (const ProfileOption& option : kProfileOptions) {
    const std::string flag = base::StrCat("--", option.name);
    const CLI::Option* like = model.get_option(flag);
    const auto store = [flags, name = option.name](const std::string& value) {
      flags->options[name] = value;
    };
    if (like->get_expected_max() == 0) {
      set->add_flag_function(
          flag, [store](int64_t count) { store(count > 0 ? "true" : ""); },
          like->get_description());
    } else {
      set->add_option_function<std::string>(flag, store, like->get_description())
          ->type_name(like->get_type_name());
    }
  }
  CLI::App* use =
      add("use", "Select the profile for commands that are given neither an address nor a profile",
          UseProfile);
  use->add_option("PROFILE", flags->name, "Profile name");
  use->add_flag("--none", flags->none, "Use no profile by default");
  AddOutputFlag(*add("list", "List profiles", ListProfiles), flags->output);
  add("delete", "Delete a profile", DeleteProfile)
      ->add_option("PROFILE", flags->name, "Profile name")
      ->required();
}

}  // namespace cairn::apps
